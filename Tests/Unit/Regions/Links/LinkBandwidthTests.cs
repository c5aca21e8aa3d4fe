using Federation.Core.Health;
using Federation.Core.Links;
using Kernel.Machines;

namespace Tests.Unit.Links;

public class LinkBandwidthTests
{
    private const double Waits = double.PositiveInfinity;

    [Fact]
    public void A_tenant_gets_no_more_because_it_has_more_streams_and_unused_shares_go_to_the_others()
    {
        var rates = LinkBandwidth.Divide(1000, [Of(("wide", Waits), ("small", 100)), Of(("wide", Waits)), Of(("wide", 50), ("narrow", Waits)), Of()]);
        Assert.Equal([300, 200, 500, 0], rates.Select(static rate => rate.BytesPerSecond));
        Assert.Equal((450, 200, 450), (rates[0].FairShare, rates[0].Shares["wide"], rates[2].Shares["narrow"]));
        Assert.False(rates[0].Shares.ContainsKey("small"));
    }

    [Fact]
    public void The_rates_add_up_to_the_part_of_the_processes_that_were_heard()
    {
        var prng = new Prng(1);
        for (var i = 0; i < 500; i++)
        {
            var demands = Enumerable.Range(0, 1 + prng.Next(5))
                .Select(_ => Of([.. Enumerable.Range(0, 6).Where(_ => prng.Chance(0.4)).Select(t => ($"t{t}", prng.Chance(0.2) ? Waits : 1 + prng.Next(400)))])).ToList();
            Assert.Equal(1000, LinkBandwidth.Divide(2000, demands, heardPart: 0.5).Sum(static rate => rate.BytesPerSecond), 1e-6);
        }
    }

    [Fact]
    public void A_limit_that_delays_records_for_long_is_a_finding()
    {
        Assert.Null(MirrorChecks.Limited(LinkLedger.Eu, LinkLedger.Us, 2_000_000, ["acme"], TimeSpan.FromSeconds(3)));
        Assert.Equal(
            "the link from eu to us has been at its limit of 2 MB/s for 30 s, so the mirrors of acme, globex lag",
            MirrorChecks.Limited(LinkLedger.Eu, LinkLedger.Us, 2_000_000, ["acme", "globex"], TimeSpan.FromSeconds(30))!.Evidence);
    }

    private static Dictionary<string, double> Of(params (string Tenant, double Demand)[] demands) => demands.ToDictionary();
}
