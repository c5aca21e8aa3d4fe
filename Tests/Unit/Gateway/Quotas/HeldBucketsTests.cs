using Kernel.Machines;
using QuotaService.Core.Leases;
using QuotaService.Core.Quotas;

namespace Tests.Unit.Quotas;

/// <summary>A gateway's buckets and the store that leases tokens to them, while clients come and go.</summary>
public class HeldBucketsTests
{
    private const long Rate = 1000;
    private static readonly QuotaTable Limits = new(1, [new QuotaRule(Bucket(QuotaEntity.Each), Rate)]);
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan TenMinutes = TimeSpan.FromMinutes(10);

    private readonly HeldBuckets _buckets = new("gateway/0", 1, LeaseTimes.Default);
    private readonly Dictionary<QuotaKey, LeaseBucket> _store = [];
    private Instant _now = new(TimeSpan.TicksPerDay);

    public HeldBucketsTests() => _buckets.Apply(Limits);

    [Fact]
    public void Only_clients_that_are_active_keep_a_bucket()
    {
        Use("gone", 1);
        Run(TenMinutes + Tick, () => Use("active", 1));
        Assert.Equal([Bucket("active")], _buckets.All.Keys);
    }

    [Fact]
    public void A_long_client_id_counts_as_its_beginning()
    {
        var id = new string('x', QuotaEntity.MaxNameChars);
        Assert.Equal([Bucket(id)], Limits.BucketsOf("acme", "", id + "1", QuotaDimension.Produce));
        Assert.Equal([Bucket(id[1..])], Limits.BucketsOf("acme", "", id[1..] + "\U0001f600", QuotaDimension.Produce));
    }

    [Fact]
    public void A_client_that_returns_does_not_get_its_earlier_tokens_again()
    {
        Run(TimeSpan.FromMinutes(1), () => Use("a", 40));
        var before = _buckets.Find(Bucket("a"), _now);
        Run(TenMinutes);
        var after = _buckets.Find(Bucket("a"), _now)!;
        Assert.NotSame(before, after);
        Run(Tick * 4);
        Assert.InRange(after.Balance, 1, Rate);
    }

    [Fact]
    public void A_limit_that_is_removed_and_set_again_does_not_grant_earlier_tokens_again()
    {
        Run(TimeSpan.FromMinutes(1), () => Use("a", 40));
        _buckets.Apply(QuotaTable.Empty);
        _buckets.Apply(Limits);
        var after = _buckets.Find(Bucket("a"), _now)!;
        Run(Tick * 4);
        Assert.InRange(after.Balance, 0, Rate);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_client_keeps_its_bucket_until_its_debt_is_paid(bool isStoreReachable)
    {
        Use("a", Rate * 1800);
        Run(TimeSpan.FromMinutes(29), isStoreReachable: isStoreReachable);
        Assert.Single(_buckets.All);
        Run(TimeSpan.FromMinutes(2), isStoreReachable: isStoreReachable);
        Assert.Empty(_buckets.All);
    }

    [Fact]
    public void A_bucket_without_clients_saves_nothing_while_the_store_is_unreachable()
    {
        Run(TimeSpan.FromSeconds(2), () => Use("a", 10));
        Run(TimeSpan.FromSeconds(2), isStoreReachable: false);
        long highest = 0;
        Run(TimeSpan.FromSeconds(2), () => highest = Math.Max(highest, _buckets.Find(Bucket("a"), _now)!.Balance), isStoreReachable: false);
        Assert.Equal(0, highest);
    }

    [Fact]
    public void A_debt_is_paid_while_clients_pause_and_the_store_is_unreachable()
    {
        Run(TimeSpan.FromSeconds(2), () => Use("a", 10));
        Use("a", Rate * 5);
        Run(TimeSpan.FromSeconds(10), isStoreReachable: false);
        Assert.InRange(_buckets.Find(Bucket("a"), _now)!.Balance, 0, Rate);
    }

    [Theory]
    [InlineData(Rate)]
    [InlineData(5L)]
    public void Without_the_store_a_bucket_uses_the_share_that_the_quota_service_names(long rate)
    {
        var bucket = new HeldBucket("gateway/0", 1, BucketLimit.Of(rate), LeaseTimes.Default, _now);
        var spent = 0L;
        for (var sequence = 1; sequence <= 1000; sequence++)
        {
            _now += TimeSpan.FromMilliseconds(10);
            while (bucket.TryTake(1))
            {
                spent++;
            }

            bucket.Expect(1);
            if (bucket.Ask(sequence, _now) is { } ask)
            {
                bucket.Answer(LeaseAnswer.Unavailable(ask.Sequence, rate) with { Share = 0.5 }, _now);
            }
        }

        // In ten seconds.
        Assert.InRange(spent, rate * 4, rate * 5);
    }

    /// <summary>The store begins with an empty bucket, and callers of the quota service cannot pause.</summary>
    [Fact]
    public void The_first_requests_are_allowed_before_the_store_has_tokens()
    {
        var limit = BucketLimit.Of(10);
        var store = new LeaseBucket(LeaseTimes.Default);
        var bucket = new HeldBucket("service/q", 1, limit, LeaseTimes.Default, _now);
        Assert.False(bucket.TryTakeInAdvance(1));
        Renew(1);
        Assert.False(bucket.TryTake(1));
        Assert.True(bucket.TryTakeInAdvance(5));
        Assert.False(bucket.TryTakeInAdvance(1));

        _now += LeaseTimes.Default.Contact;
        Renew(2);
        Assert.Equal(0, bucket.Balance);
        Assert.False(bucket.TryTakeInAdvance(1));

        void Renew(long sequence) =>
            bucket.Answer(store.Take(limit, bucket.Ask(sequence, _now)!.Value, _now.Ticks / TimeSpan.TicksPerMicrosecond), _now);
    }

    [Theory]
    [InlineData(Rate, true)]
    [InlineData(Rate + 1, false)]
    public void A_request_that_exceeds_the_burst_keeps_no_tokens_from_other_holders(long amount, bool isPossible)
    {
        var bucket = new HeldBucket("service/q", 1, BucketLimit.Of(Rate), LeaseTimes.Default, _now);
        _now += LeaseTimes.Default.Idle;
        bucket.Expect(amount);
        var ask = bucket.Ask(1, _now)!.Value;
        Assert.Equal((isPossible ? amount : 0, isPossible), (ask.Wanted, ask.IsBusy));
    }

    [Fact]
    public void What_remains_of_a_limit_is_here_and_at_the_store()
    {
        var bucket = new HeldBucket("gateway/0", 1, BucketLimit.Of(Rate), LeaseTimes.Default, _now);
        bucket.Ask(1, _now);
        bucket.Answer(new LeaseAnswer(LeaseStatus.Taken, 1, Total: 300, Share: 1, Left: 200, Rate, Rate), _now);
        bucket.Take(100);
        Assert.Equal(400, bucket.Remaining(_now));

        // The store has not answered since.
        Assert.Equal(200, bucket.Remaining(_now + LeaseTimes.Default.Lease));
    }

    [Fact]
    public void A_bucket_whose_clients_return_waits_for_the_present_rate_before_it_uses_its_share()
    {
        var bucket = new HeldBucket("gateway/0", 1, BucketLimit.Of(Rate), LeaseTimes.Default, _now);
        bucket.Ask(1, _now);
        bucket.Answer(new LeaseAnswer(LeaseStatus.Taken, 1, 0, 1, 0, Rate, Rate), _now);
        _now += TimeSpan.FromSeconds(5);
        bucket.Ask(2, _now);
        bucket.Answer(LeaseAnswer.Unavailable(2, Rate), _now);

        _now += TimeSpan.FromMilliseconds(100);
        bucket.Expect(10);
        Assert.True(bucket.Ask(3, _now)!.Value.IsBusy);
        _now += TimeSpan.FromMilliseconds(100);
        bucket.Ask(4, _now);
        Assert.Equal(0, bucket.Balance);

        bucket.Answer(LeaseAnswer.Unavailable(3, Rate / 10), _now);
        _now += TimeSpan.FromMilliseconds(20);
        bucket.Ask(5, _now);
        Assert.Equal(2, bucket.Balance);
    }

    /// <summary>The quota is used up until the clients stop.</summary>
    [Theory]
    [InlineData(10)]
    [InlineData(100)]
    public void Clients_that_are_silent_for_longer_than_usual_need_nothing(int usualMs)
    {
        var bucket = new HeldBucket("gateway/0", 1, BucketLimit.Of(Rate), LeaseTimes.Default, _now);
        var (sequence, total) = (0L, 0L);
        for (var ms = 10; ms <= 1000; ms += 10)
        {
            Tick(isUsed: ms % usualMs == 0);
        }

        Assert.True(bucket.IsShort);
        for (var ms = 10; ms <= usualMs * 2; ms += 10)
        {
            Tick(isUsed: false);
        }

        Assert.True(bucket.Demand > 0);
        for (var ms = 10; ms <= usualMs * 2; ms += 10)
        {
            Tick(isUsed: false);
        }

        Assert.Equal((0, false, TimeSpan.Zero), (bucket.Demand, bucket.IsShort, bucket.WaitForTokens(_now)));

        void Tick(bool isUsed)
        {
            _now += TimeSpan.FromMilliseconds(10);
            if (isUsed)
            {
                while (bucket.TryTake(1))
                {
                }

                bucket.Expect(1);
            }

            if (bucket.Ask(++sequence, _now) is { } ask)
            {
                bucket.Answer(new LeaseAnswer(LeaseStatus.Taken, ask.Sequence, Total: ++total, Share: 1, Left: 0, Rate, Rate), _now);
            }
        }
    }

    private static QuotaKey Bucket(string client) => new(new QuotaEntity("acme", "", client), QuotaDimension.Produce);

    private void Use(string client, long amount) => _buckets.Find(Bucket(client), _now)!.Take(amount);

    private void Run(TimeSpan time, Action? use = null, bool isStoreReachable = true)
    {
        var asks = new List<(QuotaKey Key, LeaseAsk Ask)>();
        var end = _now + time;
        while (_now < end)
        {
            _now += Tick;
            use?.Invoke();
            asks.Clear();
            _buckets.Ask(_now, asks);
            foreach (var (key, ask) in isStoreReachable ? asks : [])
            {
                if (!_store.TryGetValue(key, out var bucket))
                {
                    _store[key] = bucket = new LeaseBucket(LeaseTimes.Default);
                }

                _buckets.Answer(key, bucket.Take(BucketLimit.Of(Rate), ask, _now.Ticks / TimeSpan.TicksPerMicrosecond), _now);
            }
        }
    }
}
