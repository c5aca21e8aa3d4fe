using System.Collections.Concurrent;
using Federation.Control.Ledger;
using Federation.Control.Verification;
using Federation.Core.Homes;
using Federation.Core.Verification;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Tests.Unit.Control;
using static Tests.Unit.Verification.MemoryLog;

namespace Tests.Unit.Verification;

/// <summary>The file with the progress of the background comparison.</summary>
public sealed class BackgroundVerificationTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("verify-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("progress", 8)]
    [InlineData("not-a-folder", 0)]
    public async Task A_restart_continues_at_a_difference_if_the_progress_can_be_saved(string folder, long continuesAt)
    {
        using var store = ControlStore.Open(_folder, Clock.System);
        await store.ExecuteAsync(new FederationCommand.JoinRegion(new("eu")));
        await store.ExecuteAsync(new FederationCommand.JoinRegion(new("us")));
        await store.ExecuteAsync(new FederationCommand.CreateTopic("demo", "t", 1, "eu", ["us"], new Dictionary<string, string>()));
        await store.ExecuteAsync(new FederationCommand.NoteHome("demo", "t", Guid.NewGuid()));
        File.Create(Path.Combine(_folder, "not-a-folder")).Dispose();
        var file = Path.Combine(_folder, folder, "us");
        Assert.Equal(0, await RunUntilFindingAsync(store, file));
        Assert.Equal(continuesAt, await RunUntilFindingAsync(store, file));
    }

    /// <summary>Returns the lowest offset that was read.</summary>
    private static async Task<long> RunUntilFindingAsync(ControlStore store, string file)
    {
        var (time, requests) = (new FakeTimeProvider(), new ConcurrentQueue<DigestRequest>());
        FakeRegion RegionOf(string name) => new(name)
        {
            Digest = request =>
            {
                requests.Enqueue(request);
                return new MemoryLog([.. Pairs(4), Batch(8, 2, value: (byte)name[0])]).Digest(request);
            },
        };

        await using var running = new BackgroundVerification(
            new("us"), store, region => RegionOf(region.Name), new Clock(time), NullLogger.Instance, file);
        await Wait.UntilAsync(
            () =>
            {
                time.Advance(VerifySchedule.Retry);
                return Task.FromResult(running.Findings().Count > 0);
            },
            "the difference is not found");
        return requests.Where(static request => request.To > request.From).Min(static request => request.From);
    }
}
