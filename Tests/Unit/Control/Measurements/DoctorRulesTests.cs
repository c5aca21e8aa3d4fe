using Federation.Core.Connections;
using Federation.Core.Consumers;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Measurements;
using Federation.Core.Tenancy.Acls;
using Tests.Unit.GroupOperations;
using static Tests.Unit.Measurements.Sampled;

namespace Tests.Unit.Measurements;

/// <summary>Each rule of the doctor, with a healthy state that looks similar.</summary>
public sealed class DoctorRulesTests
{
    private readonly FederationLedger _ledger = Ledger("orders");

    [Theory]
    [InlineData("apache-kafka-java", "", -1, "producer-not-idempotent", "`enable.idempotence=true`")]
    [InlineData("confluent-kafka-dotnet", "", 1, "producer-weak-acks", "`Acks = Acks.All`")]
    [InlineData("sarama", "", 0, "producer-weak-acks", "sarama.WaitForAll")]
    [InlineData("", "kafkajs", -1, "producer-not-idempotent", "`idempotent: true`")]
    [InlineData("", "shop", -1, "producer-not-idempotent", "In KafkaJS, that is `idempotent: true`")]
    [InlineData("other", "", 1, "producer-weak-acks", "that Kafka's Java client calls")]
    public void A_producer_gets_the_settings_of_its_library(string software, string clientId, short acks, string code, string setting)
    {
        var finding = Assert.Single(Examine(Facts() with { Producers = [Producer("acme.orders", software, clientId, acks)] }));
        Assert.Equal((code, false), (finding.Code, finding.IsLikely));
        Assert.Contains(setting, finding.Remedy, StringComparison.Ordinal);
    }

    [Fact]
    public void Writes_over_http_and_to_the_schema_log_are_no_finding() =>
        Assert.Empty(Examine(Facts() with { Producers = [Producer("acme.orders", "federation-http"), Producer("acme._schemas")] }));

    [Fact]
    public void A_partition_is_hot_if_it_gets_far_more_for_three_periods()
    {
        Assert.Equal((1, false, 100, 10), Hot(4, static (_, partition) => partition == 1 ? 100 : 10) is [var hot] ? (hot.Partition.Partition, hot.IsBytes, hot.Rate, hot.OthersRate) : default);
        Assert.True(Assert.Single(Hot(4, static (_, partition) => partition == 1 ? 1_000_000 : 1000, isBytes: true)).IsBytes);
        Assert.Empty(Hot(3, static (_, partition) => partition == 1 ? 100 : 10));
        Assert.Empty(Hot(9, static (_, partition) => partition == 1 ? 200 : 100));
        Assert.Empty(Hot(9, static (_, partition) => partition == 1 ? 5 : 0));

        // A producer without keys changes its partition, and retention makes the others smaller.
        Assert.Empty(Hot(9, static (period, partition) => partition == period / 2 % 3 ? 100 : 0));
        Assert.Empty(Hot(9, static (_, partition) => partition == 1 ? 1_000_000 : -1000, isBytes: true));
    }

    [Fact]
    public void A_hot_key_is_shown_by_its_offset_only()
    {
        Finding With(Func<int, string?> key) => Assert.Single(Examine(Facts() with
        {
            Hot = [new(new("acme.orders", 1), false, 100, 10, TimeSpan.FromSeconds(90))
            {
                Keys = KeySample.Of([.. Enumerable.Range(0, 100).Select(n => ((long)n, key(n) is { } text ? System.Text.Encoding.UTF8.GetBytes(text) : null))]),
            }],
        }));

        var hot = With(static n => n < 80 ? "secret" : $"k{n}");
        Assert.Equal(("hot-key", true), (hot.Code, hot.IsLikely));
        Assert.StartsWith("`fed consume orders --partition 1 --from 79 --count 1`", hot.Remedy, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", hot.Evidence + hot.Remedy, StringComparison.Ordinal);
        Assert.All([With(static n => $"k{n % 10}"), With(static _ => null)], static finding => Assert.Equal(("hot-partition", false), (finding.Code, finding.IsLikely)));
    }

    [Fact]
    public void Members_without_a_partition_are_a_finding_unless_the_group_rebalances()
    {
        var group = new WatchedCluster { Members = { ["a"] = [0], ["b"] = null } };
        Assert.Empty(Of(group, seconds: 1));
        group.Members["b"] = [];
        Assert.Contains("`fed topic alter orders --tenant acme --partitions 2`", Assert.Single(Of(group, seconds: 1)).Remedy, StringComparison.Ordinal);
        Assert.Empty(Of(new WatchedCluster(2) { Members = { ["a"] = [0], ["b"] = [1] } }, seconds: 1));
    }

    [Theory]
    [InlineData(0, 1, 0, "group-stopped")]
    [InlineData(1, 1, 0, "group-stalled")]
    [InlineData(1, 2, 1, "group-falling-behind")]
    [InlineData(2, 2, 1, "group-needs-partitions")]
    [InlineData(1, 2, 10, null)]
    [InlineData(0, 1, 10, null)]
    public void Lag_is_a_finding_if_it_is_not_worked_off(int members, int partitions, int read, string? code)
    {
        var group = new WatchedCluster(partitions);
        for (var member = 0; member < members; member++)
        {
            group.Members[$"m{member}"] = [.. Enumerable.Range(0, partitions).Where(partition => partition % members == member)];
        }

        void Second()
        {
            for (var partition = 0; partition < partitions; partition++)
            {
                group.Write(10, partition);
                group.Committed[partition] += read;
            }
        }

        Assert.Empty(Of(group, seconds: 50, Second));
        Assert.Equal(code, Of(group, seconds: 50, Second).SingleOrDefault()?.Code);
    }

    [Fact]
    public void A_group_behind_an_open_transaction_is_blocked_and_has_time_to_commit_after_its_end()
    {
        var group = new WatchedCluster { Members = { ["a"] = [0] }, Read = static at => new(at, null, 0) { Transaction = new(7, "load") } };
        group.Write(10);
        var finding = Assert.Single(Of(group, seconds: 100));
        Assert.Equal("group-blocked", finding.Code);
        Assert.Contains("the open transaction 'load' in orders:0", finding.Evidence, StringComparison.Ordinal);

        group.Read = static offset => new(offset, -1, 100);
        Assert.Empty(Of(group, seconds: 20));
        Assert.Equal("group-stalled", Assert.Single(Of(group, seconds: 20)).Code);
    }

    [Fact]
    public void A_stopped_group_is_no_finding_within_its_own_limit_or_where_its_offsets_are_copies()
    {
        var group = new WatchedCluster();
        group.Write(10);
        var stopped = Assert.Single(Of(group, seconds: 100));
        Assert.Empty(Examine(Facts() with { Region = new("us"), Groups = [group.Described] }));
        Assert.Equal("group-stalled", Assert.Single(Doctor.Join([stopped.In(new("eu")), FindingKind.GroupStalled.About(stopped.Subject, "").In(new("us"))])).Code);
        _ledger.Apply(new FederationRecord.GroupChanged("acme", "billing", new(new(null, 86_400), 0, 0)));
        Assert.Empty(Of(group, seconds: 1));
    }

    [Theory]
    [InlineData(10, 15, 20, true)]
    [InlineData(10, 11, 20, true)]
    [InlineData(10, 10, 20, false)]
    [InlineData(10, 11, 11, false)]
    public void Records_below_the_start_of_the_log_were_deleted_unread_unless_it_is_a_last_marker(long committed, long start, long end, bool isFound)
    {
        var group = new WatchedCluster { Committed = { [0] = committed }, Logs = { [0] = new(start, end) } };
        Assert.Equal(isFound ? "records-deleted-unread" : null, Of(group, seconds: 1).SingleOrDefault()?.Code);
    }

    [Fact]
    public void Old_offsets_in_a_topic_that_the_members_no_longer_read_are_no_finding()
    {
        var group = new WatchedCluster { Logs = { [0] = new(50, 100) }, Members = { ["a"] = [0] } };
        Assert.NotEmpty(Of(group, seconds: 100));
        Assert.Empty(Examine(Facts() with { Groups = [group.Described with { AssignedTopics = new HashSet<string> { "acme.other" } }] }));
    }

    [Fact]
    public void Topics_need_replicas_and_a_mirror_where_that_is_possible()
    {
        _ledger.Apply(new FederationRecord.TopicCreated("acme", "alone", 1, "eu", [], 1, new Dictionary<string, string>()));
        _ledger.Apply(new FederationRecord.TenantCreated("near", ["eu"], null));
        var cluster = ClusterAt(
            0, Topic("acme.orders", replicas: 1), Topic("acme.alone"), Topic("demo.local"), Topic("near.t"), Topic("acme._schemas", replicas: 1), Topic("acme.orders.fork-2-eu"),
            Topic("__consumer_offsets", replicas: 1), Topic("no-tenant.t", replicas: 1));
        Assert.Equal(
            ["fed topic reassign orders --tenant acme --replicas 3", "fed topic alter alone --tenant acme --mirror us",
                "fed topic alter local --region eu --mirror us"],
            Examine(Facts() with { Cluster = cluster }).Select(static finding => finding.Remedy.Split('`')[1]));
        var small = Facts() with { Cluster = ClusterAt(0, Topic("acme.orders", replicas: 1), Topic("near.t", replicas: 1)) with { Brokers = [BrokerOf(1)] } };
        var single = Assert.Single(Examine(small));
        Assert.Equal(("cluster-one-broker", Severity.Notice, "2 topics have only one replica, because the cluster of eu has one broker"), (single.Code, single.Severity, single.Evidence));
        Assert.StartsWith("1 topic of acme has", Assert.Single(Doctor.Examine(small, new(["acme"]))).Evidence, StringComparison.Ordinal);
    }

    [Fact]
    public void A_remedy_says_so_if_its_reader_may_not_run_it()
    {
        var (facts, tenant) = (Facts() with { Cluster = ClusterAt(0, Topic("acme.local", replicas: 1)) }, new Audience(["acme"]));
        IEnumerable<string> Ends(Audience audience) => Doctor.Examine(facts, audience).Select(static finding => finding.Remedy.Split(' ')[^1]);
        Assert.Equal(["--url.", "us`."], Ends(Audience.All));
        Assert.Equal(["that.", "us`."], Ends(tenant));
        Assert.Equal(["that.", "credential."], Ends(tenant with { Principal = "User:app", Host = "10.0.0.1" }));
    }

    [Fact]
    public void Brokers_are_judged_by_their_partitions_and_leaders()
    {
        static string? CodeOf(params BrokerSample[] brokers) => CapacityChecks.Of(brokers, []).SingleOrDefault()?.Code;
        Assert.Equal("broker-many-partitions", CodeOf(BrokerOf(1, replicas: 1001), BrokerOf(2, replicas: 1000)));
        Assert.Equal("leaders-unbalanced", CodeOf(BrokerOf(1, leads: 16), BrokerOf(2, leads: 14), BrokerOf(3, leads: 0)));
        Assert.Null(CodeOf(BrokerOf(1, leads: 16), BrokerOf(2, leads: 14), BrokerOf(3, leads: 0, state: BrokerState.Fenced)));
        Assert.Null(CodeOf(BrokerOf(1, leads: 4), BrokerOf(2, leads: 0)));
        Assert.Null(CodeOf(BrokerOf(1, leads: 110), BrokerOf(2, leads: 90)));
    }

    [Theory]
    [InlineData(9, null, 1, "disk-nearly-full")]
    [InlineData(50, 3600.0, 20, "disk-filling")]
    [InlineData(50, 3600.0, 2, null)]
    [InlineData(11, 900_000.0, 60, null)]
    public void A_disk_is_a_finding_when_it_is_nearly_or_soon_full(long free, double? fullIn, int minutes, string? code) =>
        Assert.Equal(code, CapacityChecks.Of([], [new(1, new("/data", 100, free, 0), fullIn, TimeSpan.FromMinutes(minutes))]).SingleOrDefault()?.Code);

    [Fact]
    public void A_tenant_sees_neither_other_tenants_nor_what_its_acls_hide_and_not_their_number()
    {
        _ledger.Apply(new FederationRecord.AclsChanged("acme", [new(AclResource.Topic, "hidden", AclPattern.Literal, "User:boss", "*", AclOperation.All, AclPermission.Allow)], []));
        var facts = Facts() with
        {
            Cluster = ClusterAt(0, [Topic("acme.open"), Topic("acme.hidden"), .. Enumerable.Range(0, 10_000).Select(static n => Topic($"globex.t{n}"))]) with { Brokers = [BrokerOf(1, replicas: 2000)] },
        };
        var client = new Audience(["acme"]) { Principal = "User:app", Host = "10.0.0.1" };
        Assert.Equal([("acme.open", 0)], Doctor.Examine(facts, client).Select(static finding => (finding.Subject.Name, finding.More)));
        Assert.Equal(2, Doctor.Examine(facts, client with { Principal = "User:boss" }).Count);
        Assert.Equal(10_003, Examine(facts).Sum(static finding => 1 + finding.More));

        Finding[] health =
        [
            FindingKind.PartitionsOffline.About(FindingSubject.Topic("acme.open"), "10.1.1.1 refuses") with { More = 7 },
            FindingKind.PartitionsOffline.About(FindingSubject.Topic("globex.t"), ""), FindingKind.BrokerDown.About(FindingSubject.Broker(1), ""),
        ];
        var shown = Assert.Single(Doctor.OfHealth(health, client, facts.Image));
        Assert.Equal(("the health checks report this problem for topic open of acme", 0), (shown.Evidence, shown.More));
    }

    [Fact]
    public void Names_that_clients_choose_reach_neither_a_terminal_nor_a_shell()
    {
        var group = new WatchedCluster();
        group.Write(10);
        group.Run(100);
        var findings = Examine(Facts() with { Groups = [group.Described with { Name = "acme.x;`rm`\u001b[2J" }], Producers = [Producer("acme.orders", clientId: "a\nb`")] });
        Assert.Equal(2, findings.Count);
        Assert.All(findings, static finding => Assert.DoesNotContain(finding.Evidence, static c => char.IsControl(c) || c == '`'));
        Assert.Contains("`fed group delete GROUP --tenant acme`", findings[1].Remedy, StringComparison.Ordinal);
    }

    private static WatchedProducer Producer(string topic, string software = "librdkafka", string clientId = "app", short acks = -1) =>
        new(topic, new(new("acme", topic, default), "User:app", new ClientSoftware(software, "1.0"), clientId, acks, 10), 3);

    /// <summary>Every command that a finding names has to be one that `fed` accepts.</summary>
    private static IReadOnlyList<Finding> Examine(DoctorFacts facts)
    {
        var findings = Doctor.Examine(facts, Audience.All);
        var commands = findings.SelectMany(static finding => finding.Remedy.Split('`')).Where(static text => text.StartsWith("fed ", StringComparison.Ordinal));
        Assert.All(commands, static command => Assert.Empty(Federation.Cli.CommandTree.ErrorsIn(command.Split(' ')[1..])));
        return findings;
    }

    /// <param name="rate">What a partition gets per second in a period.</param>
    private static IReadOnlyList<HotPartition> Hot(int samples, Func<int, int, long> rate, bool isBytes = false)
    {
        var (watch, sums) = (new SkewWatch(), new long[] { 1 << 30, 1 << 30, 1 << 30 });
        for (var period = 0; period < samples; period++)
        {
            var topic = Topic("acme.orders", 3);
            var partitions = topic.Partitions.Select(at => isBytes ? at with { SizeBytes = sums[at.Index] } : at with { Log = new LogSample(0, sums[at.Index]) });
            watch.Observe(ClusterAt(30 * period, topic with { Partitions = [.. partitions] }), static _ => true);
            sums = [.. sums.Select((sum, partition) => sum + (30 * rate(period, partition)))];
        }

        return watch.Hot;
    }

    private DoctorFacts Facts(int partitions = 3) => new(new("eu"), _ledger.Image, ClusterAt(0, Topic("acme.orders", partitions)));

    private IReadOnlyList<Finding> Of(WatchedCluster group, int seconds, Action? each = null)
    {
        group.Run(seconds, each);
        return Examine(Facts(group.Logs.Length) with { Groups = [group.Described] });
    }
}
