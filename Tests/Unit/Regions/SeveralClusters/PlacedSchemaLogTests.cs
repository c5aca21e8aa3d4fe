using Federation.Clusters;
using Federation.Core.Homes;
using Federation.Standalone.Parts;
using Hosting;
using SchemaRegistry.Service.Log;
using Tests.Unit.Control;
using Tests.Unit.Tenancy;

namespace Tests.Unit.SeveralClusters;

/// <summary>A tenant's schema registry follows it to another cluster.</summary>
public sealed class PlacedSchemaLogTests
{
    [Fact]
    public async Task After_a_move_the_old_cluster_gets_no_write_and_is_not_waited_for()
    {
        var (ledger, appends) = (new MemoryLedger(Clock.System, Accounts.Ledger().Image), new List<string>());
        ledger.Execute(ClusterRulesTests.Add("eu-2"));
        await using var log = new PlacedSchemaLog(new MemberClusters(new("eu"), ledger, new([])), "demo", cluster => new SilentLog(() => appends.Add(cluster.Name)));
        await log.OpenAsync(CancellationToken.None);
        await log.AppendAsync([], 0, CancellationToken.None);
        var reading = log.ReadAsync(0, CancellationToken.None);

        ledger.Execute(new FederationCommand.PlaceTenant("demo", "eu-2"));
        await Assert.ThrowsAsync<IOException>(() => log.AppendAsync([], 0, CancellationToken.None));
        await Assert.ThrowsAsync<IOException>(() => reading);
        await log.OpenAsync(CancellationToken.None);
        await log.AppendAsync([], 0, CancellationToken.None);
        Assert.Equal(["eu", "eu-2"], appends);
    }

    private sealed class SilentLog(Action appended) : ISchemaLog
    {
        public Task<SchemaLogBounds> OpenAsync(CancellationToken cancel) => Task.FromResult(new SchemaLogBounds(Guid.NewGuid(), 0, 0));

        public Task<long> AppendAsync(IReadOnlyList<SchemaLogEntry> entries, long expectedOffset, CancellationToken cancel)
        {
            appended();
            return Task.FromResult(expectedOffset);
        }

        public Task<SchemaLogPage> ReadAsync(long offset, CancellationToken cancel) => new TaskCompletionSource<SchemaLogPage>().Task.WaitAsync(cancel);

        public ValueTask DisposeAsync() => default;
    }
}
