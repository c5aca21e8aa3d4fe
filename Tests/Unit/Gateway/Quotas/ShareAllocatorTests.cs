using Kernel.Machines;
using Loadtests.Measure;
using QuotaService.Core.Quotas;
using QuotaService.Core.Regions;

namespace Tests.Unit.Quotas;

public class ShareAllocatorTests
{
    private static readonly QuotaKey Key = new(new QuotaEntity("acme"), QuotaDimension.Produce);

    [Fact]
    public void An_instance_that_has_ended_needs_nothing_any_more()
    {
        string[] regions = ["ap", "eu", "us"];
        var allocator = new ShareAllocator(ShareTimes.Default, default);
        var held = regions.Select(region => New(region, "1", regions.Length)).ToArray();
        allocator.Take(regions, New("eu", "2", regions.Length).Ask(new Dictionary<QuotaKey, double> { [Key] = 1 }, default), default);

        var now = default(Instant);
        for (var i = 0; i < 300; i++)
        {
            now += ShareTimes.Default.Contact;
            for (var region = 0; region < regions.Length; region++)
            {
                var demands = new Dictionary<QuotaKey, double> { [Key] = regions[region] == "us" ? 1 : 0 };
                held[region].Answer(allocator.Take(regions, held[region].Ask(demands, now), now), now);
            }
        }

        // Region eu keeps its equal share, because its silent instance may only be disconnected.
        Assert.InRange(held[2].Part(Key, now), 0.6, 0.7);
    }

    [Fact]
    public void A_region_confirms_a_smaller_part_after_its_gateways_know_it()
    {
        var held = New("ap", "1", 2);
        var now = default(Instant);
        held.Answer(new ShareAnswer(held.Ask(new Dictionary<QuotaKey, double>(), now).Sequence, 0.5, [new SharePart(Key, 1)]), now);
        held.Answer(new ShareAnswer(held.Ask(new Dictionary<QuotaKey, double>(), now).Sequence, 0.5, [new SharePart(Key, 0.1)]), now);
        now += ShareTimes.Default.Contact;
        Assert.Equal(1, Assert.Single(held.Ask(new Dictionary<QuotaKey, double>(), now, waited: TimeSpan.FromMilliseconds(100)).Uses).Part);
        Assert.Equal(0.1, Assert.Single(held.Ask(new Dictionary<QuotaKey, double>(), now).Uses).Part);
    }

    [Fact]
    public void A_region_keeps_its_equal_part_until_it_can_know_that_another_one_needs_more()
    {
        string[] regions = ["ap", "eu"];
        var allocator = new ShareAllocator(ShareTimes.Default, default);
        var (ap, eu) = (New("ap", "1", 2), New("eu", "1", 2));
        var now = default(Instant);
        for (var i = 0; i < 100; i++)
        {
            Ask(ap, 0.3);
            Ask(eu, 0.3);
        }

        // Region eu may have sent this request before its own clients needed more too.
        Ask(ap, 1);
        Ask(eu, 0.3);
        Assert.Equal(0.5, eu.Part(Key, now));
        Ask(eu, 0.3);
        Assert.Equal(0.3, eu.Part(Key, now), 3);

        void Ask(HeldShares region, double demand)
        {
            now += ShareTimes.Default.Contact;
            region.Answer(allocator.Take(regions, region.Ask(new Dictionary<QuotaKey, double> { [Key] = demand }, now), now), now);
        }
    }

    [Fact]
    public void An_instance_whose_clock_went_back_before_its_restart_gets_answers_again()
    {
        string[] regions = ["ap", "eu"];
        var allocator = new ShareAllocator(ShareTimes.Default, default);
        Assert.True(IsAnswered(incarnation: 1000, default));
        Assert.False(IsAnswered(incarnation: 1, default(Instant) + ShareTimes.Default.Contact));
        Assert.True(IsAnswered(incarnation: 1, default(Instant) + (ShareTimes.Default.Lease * 1.1)));

        bool IsAnswered(long incarnation, Instant now)
        {
            var held = new HeldShares("eu", "1", incarnation, ShareTimes.Default, now);
            held.SetRegions(regions.Length);
            held.Answer(allocator.Take(regions, held.Ask(new Dictionary<QuotaKey, double>(), now), now), now);
            return held.AreKnown(now);
        }
    }

    /// <summary>
    /// Region eu was cut off when the allocator started. Its second instance has had no answer for so long that it uses its equal part. The allocator hears of the
    /// first instance only.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_region_that_comes_back_lends_nothing_until_all_its_instances_have_asked(bool wasHeardBefore)
    {
        string[] regions = ["ap", "eu"];
        var allocator = new ShareAllocator(ShareTimes.Default, default);
        var (ap, first, second) = (New("ap", "1", 2), New("eu", "1", 2), New("eu", "2", 2));
        for (var now = default(Instant); now < default(Instant) + TimeSpan.FromSeconds(10); now += ShareTimes.Default.Contact)
        {
            ap.Answer(allocator.Take(regions, ap.Ask(new Dictionary<QuotaKey, double> { [Key] = 1 }, now), now), now);
            if (now - default(Instant) is var time && (time > TimeSpan.FromSeconds(9) || (wasHeardBefore && time < TimeSpan.FromSeconds(1))))
            {
                first.Answer(allocator.Take(regions, first.Ask(new Dictionary<QuotaKey, double> { [Key] = 0 }, now), now), now);
            }

            Assert.InRange(ap.Part(Key, now) + second.Part(Key, now), 0, 1.0001);
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Tenants_share_a_region_that_is_too_small_in_proportion_to_their_quotas(int regions)
    {
        foreach (var rates in RatesWithHalfTheCapacity(regions, [1, 1, 1]))
        {
            Assert.InRange(rates.Sum(), 0.99 * 3.5 / regions, 1.0001 * 3.5 / regions);

            // Each tenant's rate counts in relation to its quota.
            Assert.InRange(JainIndex.Of([rates[0] / 1, rates[1] / 2, rates[2] / 4]), 0.99, 1.0001);
        }
    }

    [Fact]
    public void Tenants_get_what_others_do_not_need_of_a_region()
    {
        var rates = Assert.Single(RatesWithHalfTheCapacity(1, [1, 1, 0.25]));
        Assert.Equal((2.5, 2.0), (Math.Round(rates[0] + rates[1], 3), Math.Round(rates[1] / rates[0], 3)));
    }

    /// <summary>Three tenants have quotas of 1, 2 and 4 MB/s, and the regions have half of that. Returns the MB/s that each region gives to each tenant.</summary>
    /// <param name="demands">What the tenants need of their quotas, in each region.</param>
    private static List<double[]> RatesWithHalfTheCapacity(int count, double[] demands)
    {
        string[] regions = [.. Enumerable.Range(1, count).Select(i => $"region-{i}")];
        QuotaKey[] keys = [.. demands.Select((_, i) => new QuotaKey(new QuotaEntity($"tenant-{i}"), QuotaDimension.Produce))];
        var limits = new QuotaTable(1,
        [
            .. keys.Select((key, i) => new QuotaRule(key, 1_000_000L << i)),
            new QuotaRule(new QuotaKey(QuotaEntity.AllTenants, QuotaDimension.Produce), 3_500_000 / count),
        ]);
        var allocator = new ShareAllocator(ShareTimes.Default, default);
        var held = regions.Select(region => New(region, "1", count)).ToArray();
        var needed = keys.Zip(demands).ToDictionary(pair => pair.First, pair => pair.Second);
        var now = default(Instant);
        for (var i = 0; i < 300; i++)
        {
            now += ShareTimes.Default.Contact;
            foreach (var shares in held)
            {
                shares.Answer(allocator.Take(regions, shares.Ask(needed, now), now, limits), now);
            }
        }

        return [.. held.Select(shares => keys.Select((key, i) => shares.Part(key, now) * (1 << i)).ToArray())];
    }

    private static HeldShares New(string region, string instance, int regions)
    {
        var shares = new HeldShares(region, instance, 1, ShareTimes.Default, default);
        shares.SetRegions(regions);
        return shares;
    }
}
