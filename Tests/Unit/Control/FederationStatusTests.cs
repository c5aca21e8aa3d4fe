using Consensus;
using Federation.Control.Health;
using Federation.Control.Quorum;
using Federation.Control.Regions;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Hosting.Ledgers;
using Protocol.Contracts.Control;

namespace Tests.Unit.Control;

/// <summary>What `fed status` advises.</summary>
public sealed class FederationStatusTests
{
    private static readonly (RegionAddresses, RegionReport) Ready = (new(new("eu")), new([], new Dictionary<string, string?>(), []));

    [Fact]
    public void Nothing_is_advised_when_all_is_well() => Assert.Empty(Advise([Ready], Quorum("eu", 10, 10), FederationImage.Empty));

    [Fact]
    public void A_region_whose_clients_all_sign_in_shows_that_address()
    {
        var region = Assert.Single(Status([(Ready.Item1 with { SignIn = new("eu.example:9093", "SASL_SSL") }, Ready.Item2)], null, FederationImage.Empty).Regions);
        Assert.Equal((null, "eu.example:9093"), (region.Kafka, region.SignIn));
    }

    [Fact]
    public void A_silent_control_node_is_to_be_started_before_another_one_fails() =>
        Assert.Equal(["Start the control node us: if another one fails, nothing can be changed."], Advise([Ready], Quorum("eu", 60_000, 10), FederationImage.Empty));

    [Fact]
    public void A_region_that_does_not_lead_the_quorum_gives_the_same_advice() =>
        Assert.Contains(
            "Start the control node us: if another one fails, nothing can be changed.",
            Advise([Ready, Lost("us")], Quorum("eu", null, null), FederationImage.Empty));

    /// <summary>Its successor has never heard from it.</summary>
    [Fact]
    public void The_lost_leader_of_the_quorum_is_silent_too()
    {
        Voter[] voters = [new(new ReplicaKey(1, Guid.NewGuid())), new(new ReplicaKey(2, Guid.NewGuid()))];
        var status = new LedgerStatus(
            NodeId: 1, RaftRole.Leader, Leader: voters[0], Epoch: 5, SinceMs: 0, SinceChange: TimeSpan.FromSeconds(9), HighWatermark: 10, LogEnd: 10, Level: 1, voters,
            [new(2, voters[1].Key.Directory, IsVoter: true, Lag: 10, SilentMs: null)], Trouble: null);
        Assert.Equal(new QuorumNode("us", "voter", null, 9000), QuorumEndpoint.Describe(status, voters[1], "us"));
    }

    [Fact]
    public void Without_a_leader_the_majority_is_to_be_started() =>
        Assert.StartsWith("Nothing can be changed until 2 of the control nodes eu, us, ap are connected", Assert.Single(Advise([Ready], Quorum(null, null, null), FederationImage.Empty)), StringComparison.Ordinal);

    [Fact]
    public void A_lost_region_with_homes_can_be_failed_over()
    {
        var ledger = new FederationLedger();
        ledger.Apply(new FederationRecord.RegionJoined("eu", 0));
        ledger.Apply(new FederationRecord.TopicCreated("demo", "a", 3, "eu", ["us"], 1, new Dictionary<string, string>()));
        var advice = Assert.Single(Advise([Lost("eu")], null, ledger.Image));
        Assert.Contains("1 topic has its home there", advice, StringComparison.Ordinal);
        Assert.EndsWith("`fed failover --region eu --accept-loss` gives another home to the topic.", advice, StringComparison.Ordinal);

        ledger.Apply(new FederationRecord.TopicCreated("demo", "b", 3, "eu", [], 2, new Dictionary<string, string>()));
        advice = Assert.Single(Advise([Lost("eu")], null, ledger.Image));
        Assert.EndsWith("`fed failover --region eu --accept-loss` gives another home to the topic that has a mirror.", advice, StringComparison.Ordinal);
    }

    [Fact]
    public void Schemas_cannot_be_registered_while_their_home_is_lost()
    {
        var ledger = new FederationLedger();
        ledger.Apply(new FederationRecord.TopicCreated("acme", FederatedTopic.SchemaLogName, 1, "eu", ["us"], 1, new Dictionary<string, string>()));
        ledger.Apply(new FederationRecord.TopicCreated("demo", FederatedTopic.SchemaLogName, 1, "us", ["eu"], 1, new Dictionary<string, string>()));
        Assert.Equal(
            [
                "Start eu or repair its network: it then catches up by itself.",
                "If eu will not return soon, `fed failover --region eu --accept-loss` gives the schemas another home.",
            ],
            Advise([Lost("eu")], null, ledger.Image));
    }

    [Fact]
    public void If_the_only_control_node_is_lost_another_region_can_keep_the_ledger() =>
        Assert.Contains(
            "name another region first in the `control-nodes`",
            Assert.Single(Advise([Ready], null, FederationImage.Empty, silentNode: "eu:18082")),
            StringComparison.Ordinal);

    [Fact]
    public void An_automatic_failover_is_explained_until_the_lost_region_returns()
    {
        var ledger = new FederationLedger();
        ledger.Apply(new FederationRecord.TopicCreated("demo", "a", 1, "eu", ["us"], 1, new Dictionary<string, string>()));
        ledger.Apply(new FederationRecord.HomeMoved("demo", "a", "us", 2, 0, IsFailover: true, Cause: "eu had not renewed its lease for 6.2 s"));
        ledger.Apply(new FederationRecord.MoveEnded("demo", "a", [5], 100));
        var findings = Status([Ready], null, ledger.Image).Findings!;
        Assert.Equal(["automatic-failover", "loss-open"], findings.Select(static finding => finding.Code).Order(StringComparer.Ordinal));
        Assert.Contains(findings, static finding => finding.Evidence.Contains("because eu had not renewed its lease", StringComparison.Ordinal));
        ledger.Apply(new FederationRecord.ReplicaRejoined("demo", "a", "eu", 2));
        Assert.Empty(Advise([Ready], null, ledger.Image));
    }

    [Fact]
    public void A_region_with_a_warning_is_degraded_and_has_advice_but_one_with_a_notice_is_ready()
    {
        var finding = FindingKind.QuotaStoreDown.About(FindingSubject.OwnRegion, "no answer");
        var status = Status(
            [(new(new("eu")), Ready.Item2 with { Findings = [finding with { Severity = Severity.Notice }] }), (new(new("us")), Ready.Item2 with { Findings = [finding] })], null, FederationImage.Empty);
        Assert.Equal(["ready", "degraded"], status.Regions.Select(region => region.State));
        Assert.Equal(["no answer"], status.Regions.SelectMany(region => region.Reasons));
        Assert.Equal([finding.Remedy], status.Advice);
        Assert.Equal(new FindingResource("quota-store-down", "warning", "us", new("region", "us"), "no answer", finding.Remedy, 0, 0), status.Findings![0]);
    }

    private static (RegionAddresses, RegionReport) Lost(string region) => (new(new(region)), RegionReport.Unreachable("unreachable") with { SilentSinceMs = 1 });

    private static StatusResource Status(IReadOnlyList<(RegionAddresses, RegionReport)> regions, QuorumResource? control, FederationImage image, string? silentNode = null) =>
        FederationStatus.Describe("eu", regions, control, silentNode, image, nowMs: 0);

    private static IReadOnlyList<string> Advise(IReadOnlyList<(RegionAddresses, RegionReport)> regions, QuorumResource? control, FederationImage image, string? silentNode = null) =>
        Status(regions, control, image, silentNode).Advice;

    private static QuorumResource Quorum(string? leader, long? us, long? ap) =>
        new("eu", leader, 1, default, 1, [new("eu", "leader", null, null), new("us", "voter", 0, us), new("ap", "voter", 0, ap)], null);
}
