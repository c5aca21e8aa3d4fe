using System.Net;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using QuotaService.Core.Leases;
using QuotaService.Core.Quotas;
using QuotaService.Service;
using QuotaService.Service.Regions;
using QuotaService.Service.Store;

namespace Tests.Unit.Quotas;

/// <summary>The quota service's background work continues after an unexpected error.</summary>
public class RenewalTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task The_service_renews_its_own_leases_after_an_error()
    {
        var time = new FailingTime();
        var store = new Store();
        var options = Options(new Clock(time));
        await using var leases = new LocalLeases(options, new LeaseBatcher(store, options), new UsageBook(options.Clock), NullLogger.Instance);

        // While there are no leases, only the background work reads the clock.
        time.FailOnce();
        await time.HasFailed.Task.WaitAsync(Limit);
        leases.Take(new QuotaEntity("acme"), QuotaDimension.Produce, 1);
        await store.IsAsked.Task.WaitAsync(Limit);
    }

    [Fact]
    public async Task A_region_asks_for_its_part_of_the_quotas_after_an_error()
    {
        var isAskedAgain = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var requests = 0;
        var link = new RegionLink("eu", () => 2, (_, _) =>
        {
            if (++requests == 2)
            {
                throw new InvalidOperationException("an error that nobody expects");
            }

            if (requests == 3)
            {
                isAskedAgain.TrySetResult();
            }

            throw new IOException("no answer");
        });
        var options = Options(Clock.System);
        await using var shares = new RegionShares(options, link, new UsageBook(options.Clock), static () => TimeSpan.Zero, NullLogger.Instance);
        await shares.StartAsync();
        await isAskedAgain.Task.WaitAsync(Limit);
    }

    private static QuotaNodeOptions Options(Clock clock)
    {
        var limits = new TestLimits();
        limits.Set(new QuotaRule(new QuotaKey(new QuotaEntity("acme"), QuotaDimension.Produce), 1000));
        return new() { Name = "q", Bind = new IPEndPoint(IPAddress.Loopback, 0), Limits = limits, Clock = clock };
    }

    /// <summary>A clock that cannot be read once.</summary>
    private sealed class FailingTime : TimeProvider
    {
        private int _fails;

        public TaskCompletionSource HasFailed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void FailOnce() => Volatile.Write(ref _fails, 1);

        public override long GetTimestamp()
        {
            if (Interlocked.Exchange(ref _fails, 0) == 0)
            {
                return base.GetTimestamp();
            }

            HasFailed.TrySetResult();
            throw new InvalidOperationException("no time");
        }
    }

    private sealed class Store : ILeaseStore
    {
        public TaskCompletionSource IsAsked { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<IReadOnlyList<LeaseAnswer>> TakeAsync(IReadOnlyList<StoreAsk> asks)
        {
            IsAsked.TrySetResult();
            return Task.FromResult<IReadOnlyList<LeaseAnswer>>([.. asks.Select(static ask => LeaseAnswer.Unavailable(ask.Ask.Sequence, ask.Limit.Rate))]);
        }

        public ValueTask DisposeAsync() => default;
    }
}
