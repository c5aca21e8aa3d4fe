using System.Collections.Immutable;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Tests.Unit.Homes;

/// <summary>Region eu was lost. Region us has become the home, with offset 30 in partition 0 and offset 39 in partition 1.</summary>
public sealed class LossReportTests
{
    private static readonly RegionId Eu = new("eu");
    private static readonly ReplicaCut Cut = new(Eu, 2, [30, 39]);

    [Fact]
    public void A_home_that_accepted_no_writes_has_not_lost_the_records_of_the_one_before_it()
    {
        var evidence = new FailoverEvidence([new(0, 468, 468)], SilentMs: -1) { HadNoWrites = true };
        var facts = new LossFacts(new(new("us"), evidence), FencingEpoch: 7, Start: [464]) { HasReturned = true };
        Assert.Equal(Loss.None, LossReport.Of(facts).Loss);
        Assert.Equal(Loss.None, LossReport.Of(facts with { Fork = new(new("us"), 7, "orders.fork", []) }).Loss);
    }

    [Fact]
    public void While_the_old_home_is_away_its_last_message_limits_the_loss()
    {
        var report = LossReport.Of(Orders(new([new(0, 28, 30), new(1, 39, 40)], SilentMs: 70)));
        Assert.Equal((Loss.Possible, LossEvidence.Heartbeat), (report.Loss, report.Evidence));
        Assert.Equal([new OffsetRange(0, 30, 30), new OffsetRange(1, 39, 40)], report.Ranges);

        report = LossReport.Of(Orders(new([], SilentMs: -1)));
        Assert.Equal((Loss.Possible, LossEvidence.None), (report.Loss, report.Evidence));
    }

    /// <summary>Gateways know more about partition 0 than the link, and less about partition 1.</summary>
    [Theory]
    [InlineData(70, LossEvidence.Heartbeat)]
    [InlineData(-1, LossEvidence.None)]
    public void Records_that_gateways_know_to_be_acknowledged_are_in_the_report(long silentMs, LossEvidence evidence)
    {
        var known = new GatewayEvidence(HomeSince: 0, [new(0, 35), new(1, 20)], Missing: []);
        var orders = Orders(new([new(0, 28, 30), new(1, 39, 40)], silentMs) { Gateways = known });
        var report = LossReport.Of(orders);
        Assert.Equal((Loss.Possible, evidence), (report.Loss, report.Evidence));
        Assert.Equal([new OffsetRange(0, 30, 35), new OffsetRange(1, 39, 40)], report.Ranges);
        Assert.Equal([new OffsetRange(0, 30, 35)], report.Acknowledged);

        // The region returns with an older disk, so acknowledged records are lost.
        var older = LossReport.Of(orders with { Cuts = [], Forks = [new(Eu, 2, "orders.fork", [new(0, 30, 32), new(1, 39, 40)])] });
        Assert.Equal(Loss.Lost, older.Loss);
        Assert.Equal([new OffsetRange(0, 32, 35)], older.Ranges);
    }

    /// <summary>Producers have left out 7 records in partition 0. In partition 1, the old home's last message shows more than the producers do.</summary>
    [Fact]
    public void Gaps_in_the_sequences_of_returning_producers_are_in_the_report()
    {
        var orders = Orders(new([new(0, 28, 32), new(1, 39, 45)], SilentMs: 70));
        orders = orders with { LastMove = orders.LastMove! with { Skipped = [new(0, 7), new(1, 2)] } };
        var report = LossReport.Of(orders);
        Assert.Equal([new OffsetRange(0, 30, 37), new OffsetRange(1, 39, 45)], report.Ranges);
        Assert.Equal([new OffsetRange(0, 30, 37)], report.Skipped);

        // The producers may have given up on some records. So the old home does not lack any if it returns with what it had at its last message.
        Assert.Equal(Loss.Kept, LossReport.Of(orders with { Cuts = [], Forks = [new(Eu, 2, "orders.fork", [new(0, 30, 32), new(1, 39, 45)])] }).Loss);
    }

    [Fact]
    public void A_home_that_had_stopped_accepting_writes_has_nothing_more_than_it_reported()
    {
        var report = LossReport.Of(Orders(new([new(0, 30, 30), new(1, 38, 40)], 0) { IsFenced = true }));
        Assert.Equal((Loss.Possible, LossEvidence.Fence), (report.Loss, report.Evidence));
        Assert.Equal([new OffsetRange(1, 39, 40)], report.Ranges);

        report = LossReport.Of(Orders(new([new(0, 30, 30), new(1, 38, 39)], 0) { IsFenced = true }));
        Assert.Equal((Loss.None, LossEvidence.Fence), (report.Loss, report.Evidence));
    }

    [Fact]
    public void A_home_that_returned_says_what_it_had()
    {
        var returned = Orders(new([new(0, 30, 30), new(1, 39, 40)], 70)) with { Cuts = [] };
        var fork = new TopicFork(Eu, 2, "orders.fork", [new(1, 39, 45)]);
        Assert.Equal(Loss.Kept, LossReport.Of(returned with { Forks = [fork] }).Loss);
        Assert.Equal(Loss.Reconciled, LossReport.Of(returned with { Forks = [fork with { State = ForkState.Reconciled }] }).Loss);

        // It has an older disk, or an empty one. Its last message proves that it had offset 39.
        var older = LossReport.Of(returned with { Forks = [fork with { Ranges = [] }] });
        Assert.Equal(Loss.Lost, older.Loss);
        Assert.Equal([new OffsetRange(1, 39, 40)], older.Ranges);
        Assert.Equal(Loss.Lost, LossReport.Of(returned).Loss);
    }

    private static FederatedTopic Orders(FailoverEvidence evidence) =>
        new(new TenantId("demo"), "orders", 2, new RegionId("us"), [Eu], 2, ImmutableSortedDictionary<string, string>.Empty)
        {
            HomeStart = [30, 39], Cuts = [Cut], LastMove = new(Eu, new RegionId("us"), IsFailover: true, TookMs: 5, evidence) { FencingEpoch = 2 },
        };
}
