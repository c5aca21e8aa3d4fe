using System.Net;
using Hosting;
using Microsoft.Extensions.Time.Testing;
using QuotaService.Core.Leases;
using QuotaService.Core.Quotas;
using QuotaService.Service;
using QuotaService.Service.Store;

namespace Tests.Unit.Quotas;

public class LeaseBatcherTests
{
    private static readonly QuotaKey Key = new(new QuotaEntity("acme"), QuotaDimension.Produce);

    [Fact]
    public async Task A_gateway_that_waited_for_the_store_in_vain_learns_that_the_region_part_has_shrunk()
    {
        var limits = new TestLimits();
        limits.Set(new QuotaRule(Key, 1000));
        var part = 1.0;
        await using var store = new FailingStore(() => part = 0.25);
        var batcher = new LeaseBatcher(store, new QuotaNodeOptions
        {
            Name = "a", Bind = new IPEndPoint(IPAddress.Loopback, 0), Limits = limits, RegionPart = (_, limit) => new(limit.Rate * part, limit.Burst * part),
        });
        var answer = Assert.Single(await batcher.TakeAsync([new StoreAsk(Key, new BucketLimit(1000, 1000), default)]));
        Assert.Equal((LeaseStatus.Unavailable, 250), (answer.Status, answer.Rate));
    }

    [Fact]
    public async Task When_the_shares_from_the_store_have_ended_each_gateway_gets_an_equal_one()
    {
        var time = new FakeTimeProvider();
        var limits = new TestLimits();
        limits.Set(new QuotaRule(Key, 1000));
        await using var store = new FailingStore(static () => { });
        var batcher = new LeaseBatcher(store, new QuotaNodeOptions
        {
            Name = "a", Bind = new IPEndPoint(IPAddress.Loopback, 0), Limits = limits, Gateways = static () => 4, Clock = new Clock(time),
        });
        Assert.Equal(0, await ShareAsync());
        time.Advance(LeaseTimes.Default.Fallback - TimeSpan.FromSeconds(1));
        Assert.Equal(0, await ShareAsync());
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(0.25, await ShareAsync());

        async Task<double> ShareAsync() => Assert.Single(await batcher.TakeAsync([new StoreAsk(Key, new BucketLimit(1000, 1000), default)])).Share;
    }

    /// <summary>Its answers do not reach the gateways, which therefore cannot use the shares in them.</summary>
    [Fact]
    public async Task A_store_that_always_answers_too_late_counts_as_down()
    {
        var time = new FakeTimeProvider();
        var limits = new TestLimits();
        limits.Set(new QuotaRule(Key, 1000));
        await using var store = new SlowStore();
        var batcher = new LeaseBatcher(store, new QuotaNodeOptions
        {
            Name = "a", Bind = new IPEndPoint(IPAddress.Loopback, 0), Limits = limits, Gateways = static () => 4, Clock = new Clock(time),
        });
        Assert.Equal(0, await ShareAsync());
        await Wait.UntilAsync(() => !batcher.IsInTime);
        time.Advance(LeaseTimes.Default.Fallback);
        Assert.Equal(0.25, await ShareAsync());

        async Task<double> ShareAsync()
        {
            var asked = batcher.TakeAsync([new StoreAsk(Key, new BucketLimit(1000, 1000), default)]);
            time.Advance(TimeSpan.FromSeconds(1));
            var share = Assert.Single(await asked).Share;
            store.Answer();
            return share;
        }
    }

    /// <summary>Answers when the test says so.</summary>
    private sealed class SlowStore : ILeaseStore
    {
        private TaskCompletionSource<IReadOnlyList<LeaseAnswer>> _answer = new();

        public Task<IReadOnlyList<LeaseAnswer>> TakeAsync(IReadOnlyList<StoreAsk> asks) => (_answer = new()).Task;

        public void Answer() => _answer.TrySetResult([default]);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }

    private sealed class FailingStore(Action asked) : ILeaseStore
    {
        public Task<IReadOnlyList<LeaseAnswer>> TakeAsync(IReadOnlyList<StoreAsk> asks)
        {
            asked();
            return Task.FromException<IReadOnlyList<LeaseAnswer>>(new StoreException("the store is down"));
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
