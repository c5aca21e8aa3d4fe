using Federation.Standalone.Parts;
using Hosting;
using Microsoft.Extensions.Time.Testing;
using Tests.Unit.HttpDoor;

namespace Tests.Unit.Gateway;

/// <summary>A starting gateway whose region has its schema registry in another process.</summary>
public sealed class RegistryWaitTests
{
    private readonly TaskCompletionSource _over = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public async Task It_waits_until_that_registry_has_read_its_logs()
    {
        await using var registry = await FakeService.StartAsync("registry");
        registry.Handler = static http => Task.FromResult(http.Response.StatusCode = 503);
        await using var wait = new RegistryWaitPart(() => (true, registry.Url), secure: null, Clock.System, _over);

        await Wait.UntilAsync(() => registry.Requests.Count > 1);
        Assert.False(_over.Task.IsCompleted);
        registry.Handler = static _ => Task.CompletedTask;
        await Wait.UntilAsync(() => _over.Task.IsCompleted);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task It_waits_for_a_limited_time_unless_the_ledger_says_that_there_is_none(bool hasLedger)
    {
        var time = new FakeTimeProvider();
        await using var wait = new RegistryWaitPart(() => (hasLedger, null), secure: null, new Clock(time), _over);

        Assert.Equal(hasLedger, _over.Task.IsCompleted);
        time.Advance(RegistryWaitPart.Timeout);
        await Wait.UntilAsync(() => _over.Task.IsCompleted);
    }
}
