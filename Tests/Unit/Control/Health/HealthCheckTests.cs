using System.Collections.Immutable;
using Federation.Control.Peers;
using Federation.Control.Regions;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.Regions;
using Google.Protobuf;
using Kernel.Machines;
using Protocol.Contracts.Peers;

namespace Tests.Unit.Health;

/// <summary>The health checks, each also with a healthy state that looks similar.</summary>
public sealed class HealthCheckTests
{
    private static readonly PartitionMirrorStatus Following = new("demo.t", 0, "eu", "us", MirrorState.Following, 10, 10, 0, null);
    private readonly FederationLedger _ledger = new();

    public HealthCheckTests() => _ledger.Apply(new FederationRecord.TopicCreated("acme", "t", 3, "eu", ["us"], 1, new Dictionary<string, string>()));

    [Theory]
    [InlineData(MirrorFault.Temporary, "mirror-paused")]
    [InlineData(MirrorFault.Diverged, "mirror-diverged")]
    [InlineData(MirrorFault.NameTaken, "mirror-name-taken")]
    [InlineData(MirrorFault.Unsupported, "mirror-unsupported")]
    [InlineData(MirrorFault.Refused, "mirror-refused")]
    public void The_stopped_partitions_of_a_mirror_are_one_finding(MirrorFault fault, string code)
    {
        var stopped = Following with { Fault = fault, Error = "why" };
        var finding = Assert.Single(MirrorChecks.Of([Following, stopped with { Partition = 1 }, stopped with { Partition = 2 }], _ledger.Image));
        Assert.Equal((code, FindingSubject.Topic("demo.t"), 2), (finding.Code, finding.Subject, finding.Partitions));
        Assert.Equal("mirror of demo.t-1 from eu and 1 other partition: why", finding.Evidence);
    }

    [Fact]
    public void The_manual_explains_every_code()
    {
        var manual = File.ReadAllText(Path.Combine(SourceTree.Root, "docs", "reference", "findings.md"));
        var kinds = typeof(FindingKind).GetFields().Select(field => (FindingKind)field.GetValue(null)!).ToList();
        Assert.Distinct(kinds.Select(kind => kind.Code));
        Assert.All(kinds, kind => Assert.Contains($"| `{kind.Code}` | {kind.Severity.ToString().ToLowerInvariant()}", manual, StringComparison.Ordinal));
    }

    [Fact]
    public void The_remedy_for_a_diverged_mirror_saves_its_records_first_and_deletes_no_other_topic()
    {
        var remedy = Assert.Single(MirrorChecks.Of([Following with { Topic = "acme.t", Fault = MirrorFault.Diverged, Error = "why" }], _ledger.Image)).Remedy;
        Assert.Contains("`fed mirror verify t --tenant acme`", remedy, StringComparison.Ordinal);
        Assert.Contains(@"First save these records with a consumer in us. Then run `kafka-topics.sh --delete --topic 'acme\.t'`", remedy, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, "does not copy it back within a minute", "with the settings retention.bytes=7, retention.ms=5, rpo.max=0, and")]
    [InlineData(true, "`fed failover --region eu --accept-loss`", "with the settings retention.bytes=7, retention.ms=5, and")]
    public void The_advice_for_a_lost_topic_fits_its_cluster_and_keeps_its_settings(bool isOnKafka, string wayOut, string settings)
    {
        var topic = _ledger.Image.Topics["acme.t"];
        var image = _ledger.Image.WithTopic(topic with
        {
            HomeId = Guid.AllBitsSet,
            Configs = topic.Configs.Add("retention.ms", "5").Add("rpo.max", "0"),
            Defaults = topic.Configs.Add("retention.ms", "-1").Add("retention.bytes", "7"),
            KafkaReplicas = isOnKafka ? [new(new("eu"), Guid.AllBitsSet, IsFilling: false)] : [],
        });
        var remedy = Assert.Single(MissingTopicChecks.Of(new("eu"), image, [], new HashSet<string>(), image)).Remedy;
        Assert.Contains(wayOut, remedy, StringComparison.Ordinal);
        Assert.Contains(settings, remedy, StringComparison.Ordinal);
    }

    [Fact]
    public void The_advice_for_a_removed_mirror_with_a_fork_names_the_fork()
    {
        var fork = new TopicFork(new("us"), 2, "t.fork-2", [new(0, 10, 15)]) { InTopic = "t" };
        var image = _ledger.Image.WithTopic(_ledger.Image.Topics["acme.t"] with { Forks = [fork] });
        Assert.Contains("the fork t.fork-2", RemovalChecks.OfKept(new("us"), "acme.t", "why", image).Remedy, StringComparison.Ordinal);
    }

    [Fact]
    public void No_advice_deletes_a_topic_whose_removed_mirror_may_have_the_only_copy()
    {
        string[] Advice() =>
        [
            MissingTopicChecks.WhyNotInHome(_ledger.Image.Topics["acme.t"], present: null)!,
            Assert.Single(MissingTopicChecks.Of(new("eu"), _ledger.Image, [], new HashSet<string>(), _ledger.Image)).Remedy,
            Assert.Single(TopicChecks.OfUnreachable(new("eu"), "no answer", _ledger.Image)).Remedy,
            RemovalChecks.OfKept(new("us"), "acme.t", "why", _ledger.Image).Remedy,
        ];
        _ledger.Apply(new FederationRecord.HomeMade("acme", "t", Guid.NewGuid()));
        _ledger.Apply(new FederationRecord.MirrorRemoved("acme", "t", "us"));
        Assert.All(Advice(), static advice =>
        {
            Assert.Contains("`fed topic alter t --tenant acme --mirror us`", advice, StringComparison.Ordinal);
            Assert.DoesNotMatch("fed topic delete|No other region", advice);
        });

        _ledger.Apply(new FederationRecord.FormerMirrorChanged("acme", "t", "us", FormerMirrorState.Deleted));
        Assert.Contains("`fed topic delete t --tenant acme`", Advice()[0], StringComparison.Ordinal);
    }

    [Fact]
    public void A_deleted_topic_that_a_cluster_has_again_is_a_finding_unlike_a_new_one_with_its_name()
    {
        var id = Guid.NewGuid();
        var deleted = FederationImage.Empty with { DeletedTopics = [new("acme.t", id)] };
        static IEnumerable<string> Codes(FederationImage before, Guid present, FederationImage after) =>
            ReturnedTopics.Of(new("eu"), before, new Dictionary<string, Guid> { ["acme.t"] = present }, after).Select(one => one.Code);

        Assert.Equal(["topic-returned"], Codes(deleted, id, deleted));
        Assert.Empty(Codes(deleted, Guid.NewGuid(), deleted));
        Assert.Empty(Codes(_ledger.Image, id, deleted));
        Assert.Empty(Codes(deleted, id, _ledger.Image));
        var imported = deleted with { Clusters = deleted.Clusters.Add("company", new("company", new("eu"), 0) { Owner = "acme" }) };
        Assert.Empty(Codes(deleted, id, imported));

        // The home of a newer topic cannot copy its records back.
        _ledger.Apply(new FederationRecord.HomeMade("acme", "t", Guid.NewGuid()));
        Assert.Equal(["topic-returned"], Codes(deleted, id, _ledger.Image));
    }

    [Fact]
    public void A_topic_that_a_cluster_lacks_is_a_finding_unless_it_is_being_created_or_deleted()
    {
        var open = Following with { Topic = "acme.t" };
        IEnumerable<string> Codes(string region, PartitionMirrorStatus mirror, FederationImage? after = null, params string[] present) =>
            MissingTopicChecks.Of(new(region), _ledger.Image, [mirror], present.ToHashSet(), after ?? _ledger.Image).Select(finding => finding.Code);
        Assert.Empty(Codes("eu", open));
        _ledger.Apply(new FederationRecord.HomeMade("acme", "t", Guid.NewGuid()));
        Assert.Equal(["topic-missing"], Codes("eu", open));
        Assert.Equal(["mirror-missing"], Codes("us", open));
        Assert.Empty(Codes("us", open with { CopyLogEnd = -1 }));
        Assert.Empty(Codes("us", open, FederationImage.Empty));
        Assert.Empty(Codes("us", open, null, "acme.t"));
    }

    [Fact]
    public void A_mirror_is_lagging_only_after_minutes()
    {
        var behind = Following with { State = MirrorState.CatchingUp, CopyLogEnd = 3, LagMs = MirrorChecks.MaxLagMs };
        Assert.Empty(MirrorChecks.Of([behind], _ledger.Image));
        Assert.Equal("mirror of demo.t-0 from eu: 301 s and 7 records behind", Assert.Single(MirrorChecks.Of([behind with { LagMs = 301_000 }], _ledger.Image)).Evidence);
    }

    [Theory]
    [InlineData(MirrorFault.Link, 1)]
    [InlineData(MirrorFault.Diverged, FindingSummary.MaxPerCode)]
    public void A_report_with_20000_stopped_partitions_is_small_and_arrives_unchanged(MirrorFault fault, int findings)
    {
        List<PartitionMirrorStatus> mirrors =
            [.. Enumerable.Range(0, 20_000).Select(i => Following with { Topic = $"demo.{new string('t', 100)}{i / 20}", Partition = i % 20, Error = new('e', 200) })];
        var found = FindingSummary.Of(MirrorChecks.Of(mirrors.ConvertAll(mirror => mirror with { Fault = fault }), _ledger.Image));
        Assert.Equal(findings, found.Count);
        Assert.Equal(20_000, found.Sum(finding => finding.Partitions * (1 + finding.More)));

        var bytes = PeerCodec.Write(new RegionReport(mirrors, new Dictionary<string, string?>(), found)).ToByteArray();
        Assert.InRange(bytes.Length, 0, 1_000_000);
        var read = PeerCodec.Read(ReportReply.Parser.ParseFrom(bytes), "us");
        Assert.Equal(found, read.Findings);
        Assert.True(mirrors.SequenceEqual(read.Mirrors));
    }

    [Theory]
    [InlineData(2, 10)]
    [InlineData(1000, 2)]
    public void The_findings_of_other_tenants_do_not_hide_those_of_the_last_one_in_a_report(int tenants, int own)
    {
        List<Finding> all =
        [
            .. from tenant in Enumerable.Range(1001, tenants) from topic in Enumerable.Range(10, 20)
               select FindingKind.PartitionsOffline.About(FindingSubject.Topic($"t{tenant}.{topic}"), new('e', 2000)),
        ];
        var bytes = PeerCodec.Write(new RegionReport([], new Dictionary<string, string?>(), FindingSummary.WithEachTenant(all))).ToByteArray();
        Assert.InRange(bytes.Length, 0, 1_500_000);
        var read = PeerCodec.Read(ReportReply.Parser.ParseFrom(bytes), "us").Findings;
        Assert.Equal(own, TenantFindings.For(read, tenant => tenant == $"t{1000 + tenants}").Count());
        Assert.Equal(FindingSummary.Of(all), FindingSummary.Of(read));
    }

    [Fact]
    public void A_tenant_learns_that_a_cluster_has_no_controller() => Assert.Equal(
        "brokers of eu do not answer, so reads and writes may fail there",
        Assert.Single(TenantFindings.For([ClusterChecks.WithoutController([2, 3]).In(new("eu"))], static _ => true)).Evidence);

    [Fact]
    public void A_broker_that_is_down_is_one_finding_and_neither_a_removed_broker_nor_a_new_replica_is_one()
    {
        BrokerFacts[] brokers = [new(1, "a:1", false), new(2, "b:1", false), new(3, "c:1", true)];
        IEnumerable<string> Codes(params PartitionFacts[] partitions) => ClusterChecks.Of(brokers, partitions).Select(finding => $"{finding.Code} {finding.Partitions}");
        var lagging = new PartitionFacts("demo.t", 0, 1, [1, 2], [1], MinInSync: 1);
        Assert.Empty(Codes(lagging with { InSync = [1, 2] }, lagging with { Adding = [2] }));
        Assert.Equal(["replicas-out-of-sync 2"], Codes(lagging, lagging));
        Assert.Equal(["broker-down 2"], Codes(lagging with { Replicas = [1, 3] }, lagging with { Replicas = [1, 3] }));
        Assert.Equal(["partitions-under-min-isr 1"], Codes(lagging with { MinInSync = 2 }));
        Assert.Equal(["broker-down 1", "partitions-offline 1"], Codes(lagging with { Leader = -1, Replicas = [9], InSync = [9] }));
    }

    [Theory]
    [InlineData("demo.t", "so this mirror shows no new records;")]
    [InlineData("demo.other", "so writes with acks=all are refused;")]
    public void Too_few_replicas_in_sync_refuse_writes_only_in_a_home(string mirror, string effect)
    {
        var found = ClusterChecks.Of([new(1, "a:1", false), new(2, "b:1", false)], [new("demo.t", 0, 1, [1, 2], [1], MinInSync: 2)], name => name == mirror);
        Assert.Contains(effect, Assert.Single(found).Evidence, StringComparison.Ordinal);
    }

    [Fact]
    public void A_fork_waits_until_an_operator_decides()
    {
        _ledger.Apply(new FederationRecord.ForkKept("acme", "t", "us", 2, [new(0, 5, 8), new(1, 0, 1)], "t.fork-2"));
        var finding = Assert.Single(TopicChecks.Of(_ledger.Image, 0));
        Assert.Equal("acme.t lacks up to 4 records that the fork t.fork-2 in us has", finding.Evidence);
        Assert.StartsWith("If an application computes these records from other topics", finding.Remedy, StringComparison.Ordinal);
        Assert.EndsWith(
            "`fed moves discard t.fork-2 --tenant acme`. Otherwise: "
                + "Append them to the topic with `fed moves reconcile t.fork-2 --tenant acme`.",
            finding.Remedy,
            StringComparison.Ordinal);
        _ledger.Apply(new FederationRecord.ForkSettled("acme", "t", "t.fork-2", ForkState.Reconciled));
        Assert.Empty(TopicChecks.Of(_ledger.Image, 0));
    }

    [Fact]
    public void A_move_is_stuck_after_a_minute()
    {
        _ledger.Apply(new FederationRecord.MoveBegun("acme", "t", "us", 1000));
        Assert.Empty(TopicChecks.Of(_ledger.Image, 1000 + TopicChecks.MaxMoveMs));
        Assert.Contains("`fed topic move t --tenant acme --cancel`", Assert.Single(TopicChecks.Of(_ledger.Image, 1001 + TopicChecks.MaxMoveMs)).Remedy, StringComparison.Ordinal);
    }

    [Fact]
    public void A_process_passes_on_its_findings_until_it_is_silent()
    {
        RegionNode Node(string name, params string[] addresses) => new(new("eu"), name, addresses.ToImmutableSortedDictionary(key => key, _ => "1", StringComparer.Ordinal));
        RegionNode[] nodes = [Node("control"), Node("gateway", "gateway", "gateway-check"), Node("node", "broker"), Node("quota", "quota")];
        var image = FederationImage.Empty with { Nodes = nodes.ToImmutableSortedDictionary(node => node.Key, node => node, StringComparer.Ordinal) };
        var reports = new ProcessReports(default).With("quota", [FindingKind.QuotaStoreDown.About(FindingSubject.OwnRegion, "no answer")], default).With("quota", null, default);
        var limit = default(Instant) + ProcessReports.MaxSilence;
        string Unheard(ProcessReports known, Instant now) => string.Concat(known.UnheardGateways(image, new("eu"), "control", now));
        Assert.Equal(
            ("gateway", "", "gateway"),
            (Unheard(reports, default), Unheard(reports.With("gateway", null, default), limit), Unheard(reports.With("gateway", null, default), limit + TimeSpan.FromSeconds(1))));
        Assert.Equal("process quota: no answer", Assert.Single(reports.Judge(image, new("eu"), "control", default(Instant) + ProcessReports.MaxFindingsAge)).Evidence);
        Assert.Equal("process quota has not reported for 15 s", Assert.Single(reports.Judge(image, new("eu"), "control", limit)).Evidence);
        Assert.Equal(
            ["process-silent gateway Warning", "process-silent node Warning", "process-silent quota Warning"],
            reports.Judge(image, new("eu"), "control", limit + TimeSpan.FromSeconds(1)).Select(finding => $"{finding.Code} {finding.Subject.Name} {finding.Severity}"));
    }
}
