using System.Collections.Concurrent;
using Hosting;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using QuotaService.Core.Leases;
using QuotaService.Core.Quotas;
using QuotaService.Holder;
using QuotaService.Service.Api;

namespace QuotaService.Service;

/// <summary>An amount that a request wants to use. With 0, the request only checks that something remains.</summary>
internal readonly record struct QuotaUse(QuotaEntity Who, QuotaDimension Dimension, long Amount);

/// <summary>The service's own leases. With them it decides for callers that hold no leases, without a call to the store. Thread-safe.</summary>
internal sealed class LocalLeases : IAsyncDisposable
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(5);

    /// <summary>Callers choose client ids freely, so the number of remembered ones is limited.</summary>
    private const int MaxFound = 10_000;

    private readonly Clock _clock;
    private readonly LeaseHolder _holder;
    private readonly ClientBuckets _buckets;
    private readonly ConcurrentDictionary<(QuotaEntity Who, QuotaDimension Dimension), (QuotaTable Table, HeldBucket[] Buckets)> _found = new();

    public LocalLeases(QuotaNodeOptions options, LeaseBatcher batcher, UsageBook usage, ILogger log)
    {
        _clock = options.Clock;
        _holder = new LeaseHolder(
            $"service/{options.Name}", Tick, options.Limits, options.Times, options.Clock, log, (request, _) => QuotaApi.RenewAsync(request, options, batcher, usage));
        _buckets = new ClientBuckets(_holder.Buckets);
    }

    /// <summary>
    /// Counts a request against all buckets of all its uses, or against none. Returns the buckets that lack tokens; none if the request is admitted. If uses share a bucket,
    /// the largest amount counts against it.
    /// </summary>
    /// <param name="maxWait">How long the caller can wait for tokens that the store has, but this instance has not leased yet.</param>
    public ValueTask<IReadOnlyList<HeldBucket>> TryTakeAsync(IReadOnlyList<QuotaUse> uses, TimeSpan maxWait)
    {
        var until = _clock.Monotonic + maxWait;
        var renewed = _holder.Renewed;
        var (lacking, mayBeCovered) = TryTake(uses, until);
        return mayBeCovered ? RetryAsync(uses, renewed, maxWait, until) : new(lacking);
    }

    /// <summary>Counts an amount that was already used. Returns the longest time until it is paid off, and the bucket.</summary>
    public (TimeSpan Wait, QuotaKey? Key) Take(QuotaEntity who, QuotaDimension dimension, long amount)
    {
        (TimeSpan Wait, QuotaKey? Key) longest = default;
        foreach (var bucket in Find(who, dimension))
        {
            if (bucket.Take(amount) is < 0 and var balance && bucket.WaitFor(balance, _clock.Monotonic) is var wait && wait > longest.Wait)
            {
                longest = (wait, bucket.Key);
            }
        }

        return longest;
    }

    /// <summary>Of the limits that a request counts against, the one of which least remains; null if there are none.</summary>
    public HeldBucket? Scarcest(QuotaEntity who, QuotaDimension dimension)
    {
        var now = _clock.Monotonic;
        return Find(who, dimension).MinBy(bucket => bucket.Remaining(now));
    }

    public ValueTask DisposeAsync() => _holder.DisposeAsync();

    private async ValueTask<IReadOnlyList<HeldBucket>> RetryAsync(IReadOnlyList<QuotaUse> uses, Task renewed, TimeSpan maxWait, Instant until)
    {
        var late = Task.Delay(maxWait, _clock.Provider);
        while (true)
        {
            await Task.WhenAny(renewed, late).ConfigureAwait(false);
            renewed = _holder.Renewed;
            var (lacking, mayBeCovered) = TryTake(uses, until);
            if (!mayBeCovered || late.IsCompleted)
            {
                return lacking;
            }
        }
    }

    /// <summary>Returns the buckets that lack tokens, and whether there are some and all of them may get enough in time.</summary>
    private (IReadOnlyList<HeldBucket> Lacking, bool MayBeCovered) TryTake(IReadOnlyList<QuotaUse> uses, Instant until)
    {
        var amounts = new Dictionary<HeldBucket, long>();
        foreach (var (who, dimension, amount) in uses)
        {
            foreach (var bucket in Find(who, dimension))
            {
                amounts[bucket] = Math.Max(amounts.GetValueOrDefault(bucket), amount);
            }
        }

        List<HeldBucket> lacking = [];
        var mayBeCovered = true;
        foreach (var (bucket, amount) in amounts)
        {
            // Taking makes the balance negative for a moment. If the store saw that, it would charge an amount above the burst, and block the tenant for long.
            var needed = Math.Max(1, amount);
            if (needed > Math.Max(bucket.Limit.Burst, bucket.Balance) || !(bucket.TryTake(needed) || bucket.TryTakeInAdvance(needed)))
            {
                bucket.Expect(needed);
                lacking.Add(bucket);
                mayBeCovered &= bucket.MayCover(needed, until);
            }
        }

        foreach (var (bucket, amount) in amounts)
        {
            if ((lacking.Count > 0 || amount == 0) && !lacking.Contains(bucket))
            {
                bucket.GiveBack(Math.Max(1, amount));
            }
        }

        return (lacking, lacking.Count > 0 && mayBeCovered);
    }

    /// <summary>The buckets that a request counts against. They are looked up only when they have changed, because every decision needs them.</summary>
    public HeldBucket[] Find(QuotaEntity who, QuotaDimension dimension)
    {
        var table = _holder.Buckets.Table;
        if (_found.TryGetValue((who, dimension), out var found) && found.Table == table && !HeldBucket.HaveEnded(found.Buckets))
        {
            return found.Buckets;
        }

        if (_found.Count >= MaxFound)
        {
            _found.Clear();
        }

        var buckets = _buckets.Find(who.Tenant, who.Application, who.Client, dimension, _clock.Monotonic);
        _found[(who, dimension)] = (table, buckets);
        return buckets;
    }
}
