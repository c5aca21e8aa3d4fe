using System.Collections.Immutable;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Measurements;
using Federation.Core.RegionControl;
using Federation.Core.Restoring;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire.Messages;

namespace Tests.Unit.Copies;

/// <summary>The federation's decisions about tiered topics. The region eu has lost its disks, and its bucket has the offsets 0 to 99 of demo.orders.</summary>
public sealed class RestoreRulesTests
{
    private static readonly RegionId Eu = new("eu"), Us = new("us"), Ap = new("ap");
    private static readonly Guid Id = new("11111111-0000-0000-0000-000000000000"), OtherId = new("22222222-0000-0000-0000-000000000000");

    private static readonly FederatedTopic Orders =
        new(TenantId.Development, "orders", 1, Eu, [], 1, ImmutableSortedDictionary<string, string>.Empty.Add(TieredTopics.Setting, "true")) { HomeId = Id };

    private static readonly FederatedTopic Restoring = Orders with { Mirrors = [Us], FencingEpoch = 18, Move = new(Eu, Eu, MovePhase.Promoting, 0, IsFailover: true) };

    private readonly DescribeBucketResponse _bucket = new() { Topics = [Stored(Id)] };
    private readonly Dictionary<RegionId, Dictionary<Guid, ReplicaState>> _replicas = new() { [Eu] = [] };
    private readonly HashSet<string> _names = [];

    [Fact]
    public void A_topic_without_a_mirror_is_restored_whether_or_not_the_ledger_has_it()
    {
        Assert.Equal((RestoreState.Restorable, Orders), Decide(Orders) is [var step] ? (step.State, step.Federated) : default);
        Assert.Equal(RestoreState.Restorable, StateOf(null));
    }

    [Theory]
    [InlineData(101L, RestoreState.Elsewhere)]
    [InlineData(100L, RestoreState.Restorable)]
    [InlineData(-1L, RestoreState.Refused)]
    [InlineData(null, RestoreState.Refused)]
    public void A_mirror_that_has_or_may_have_newer_records_prevents_it(long? mirrorEnd, RestoreState expected)
    {
        if (mirrorEnd is { } end)
        {
            _replicas[Us] = new() { [Id] = new(Id, "eu", 1, [end]) };
        }

        Assert.Equal(expected, StateOf(Orders with { Mirrors = [Us] }));
    }

    [Fact]
    public void Nothing_is_replaced_or_brought_back_against_the_ledger()
    {
        Assert.Equal(RestoreState.Elsewhere, StateOf(Orders with { Home = Us, Mirrors = [Eu] }));
        Assert.Equal([RestoreState.Deleted, RestoreState.Lost], Decide(Orders with { HomeId = OtherId }).Select(static step => step.State));
        _names.Add("demo.orders");
        Assert.Equal(RestoreState.Refused, StateOf(Orders));
        _replicas[Eu][Id] = new(Id, null, 1, [0]);
        Assert.Equal((RestoreState.Present, RestoreState.Present), (StateOf(Orders), StateOf(null)));
    }

    [Fact]
    public void A_topic_that_the_ledger_does_not_know_may_be_deleted_and_has_to_be_named()
    {
        var plan = new RestorePlan(Eu, FederationImage.Empty, _bucket, static _ => true);
        var step = Assert.Single(plan.Decide(_names, _replicas, new HashSet<Guid>()));
        Assert.Equal(RestoreState.Refused, step.State);
        Assert.Contains("`fed restore orders --tenant demo`", step.Reason, StringComparison.Ordinal);

        // Its restore has begun.
        _replicas[Eu][Id] = new(Id, "eu", 1, [0]);
        Assert.Equal(RestoreState.Restorable, Assert.Single(plan.Decide(_names, _replicas, new HashSet<Guid>())).State);
    }

    [Fact]
    public void A_topic_with_transactions_needs_the_consent_to_split_them()
    {
        _bucket.Topics[0].Partitions[0].HasTransactions = true;
        Assert.Equal((RestoreState.Refused, RestoreState.Refused), (StateOf(Orders), StateOf(null)));
        var plan = new RestorePlan(Eu, FederationImage.Empty, _bucket, _ => true) { AreTopicsNamed = true, SplitsTransactions = true };
        Assert.Equal(RestoreState.Restorable, Assert.Single(plan.Decide(_names, _replicas, new HashSet<Guid>())).State);
    }

    [Fact]
    public void A_topic_that_all_regions_have_deleted_stays_deleted()
    {
        var plan = new RestorePlan(Eu, FederationImage.Empty with { DeletedTopics = [new("demo.orders", Id)] }, _bucket, static _ => true);
        Assert.Equal(RestoreState.Deleted, Assert.Single(plan.Decide(_names, _replicas, new HashSet<Guid>())).State);
    }

    [Theory]
    [InlineData(0L, RestoreState.Restorable)]
    [InlineData(99L, RestoreState.Restorable)]
    [InlineData(100L, RestoreState.Present)]
    [InlineData(-1L, RestoreState.Present)]
    public void A_mirror_is_restored_only_while_it_has_fewer_records_than_the_bucket(long end, RestoreState expected)
    {
        _replicas[Eu][Id] = new(Id, "us", 1, [end]);
        _replicas[Us] = new() { [Id] = new(Id, null, 1, [100]) };
        Assert.Equal(expected, StateOf(Orders with { Home = Us, Mirrors = [Eu] }));

        // A failover has removed the last record.
        _replicas[Us][Id] = new(Id, null, 1, [99]);
        Assert.Equal(RestoreState.Present, StateOf(Orders with { Home = Us, Mirrors = [Eu] }));
    }

    [Fact]
    public void The_operator_learns_before_the_restore_that_missing_objects_shorten_the_log()
    {
        _bucket.Topics[0].Partitions[0].Missing.Add(new() { From = 10, To = 20 });
        Assert.Null(Assert.Single(Decide(Orders)).Reason);
        _bucket.Topics[0].Partitions[0].Missing.Add(new() { From = 100, To = 120 });
        Assert.StartsWith("the newest objects of partition 0 are missing", Assert.Single(Decide(Orders)).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void An_interrupted_restore_continues()
    {
        _names.Add("demo.orders");
        _replicas[Eu][Id] = new(Id, "eu", 2, [100]);
        Assert.Equal((RestoreState.Restorable, RestoreState.Restoring), (StateOf(null), StateOf(Restoring)));
    }

    [Fact]
    public void Of_several_topics_with_one_name_the_operator_chooses_one()
    {
        _bucket.Topics.Add(Stored(OtherId));
        Assert.All(Decide(null).Concat(Decide(null, Id, OtherId)), static step => Assert.Equal(RestoreState.Refused, step.State));
        Assert.Equal([RestoreState.Refused, RestoreState.Restorable], Decide(null, OtherId).Select(static step => step.State));
    }

    [Fact]
    public void A_damaged_manifest_and_an_unknown_tenant_are_refused()
    {
        _bucket.Topics[0].Name = "acme.orders";
        Assert.Equal("there is no tenant acme; create it first", Assert.Single(Decide(null)).Reason);
        _bucket.Topics[0].Partitions[0].IsDamaged = true;
        Assert.StartsWith("a manifest is damaged", Assert.Single(Decide(null)).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void A_home_copies_from_its_mirror_only_what_its_bucket_lacks()
    {
        var (calls, failure) = Gather(TimeSpan.Zero);
        Assert.Equal(99, Assert.Single(calls.OfType<RegionCall.ReadRecords>()).Offset);
        Assert.Empty(calls.OfType<RegionCall.OpenReplica>());
        Assert.Equal("the store is down", failure?.Message);
    }

    [Fact]
    public void A_home_does_not_continue_without_the_records_of_a_mirror_whose_store_is_down() =>
        Assert.StartsWith("us has records that eu lacks", Gather(TimeSpan.FromHours(1)).Failure?.Message, StringComparison.Ordinal);

    [Fact]
    public void Objects_are_repaired_only_from_replicas_that_have_no_fork()
    {
        var topic = Orders with { Mirrors = [Us, Ap], Cuts = [new(Ap, 2, [5])] };
        Assert.Equal([Us], TieredTopics.RepairSources(topic, Eu));
        Assert.Equal([Eu], TieredTopics.RepairSources(topic, Us));
        Assert.Equal([Eu, Us], TieredTopics.RepairSources(topic, Ap));
    }

    [Fact]
    public void The_finding_about_a_failing_store_says_how_long_the_disk_lasts()
    {
        var finding = FindingKind.RemoteStoreFailing.About(FindingSubject.Broker(2), "broker 2: the store is down");
        var disk = new DiskSample("/data", 9_000_000_000, 3_000_000_000, 0);
        var evidence = CapacityChecks.WithForecast(finding, [new(1, disk, 60, TimeSpan.FromHours(1)), new(2, disk, 5 * 3600, TimeSpan.FromHours(1))]).Evidence;
        Assert.EndsWith("If it fills as in the last 60 min, it is full in 5 h", evidence, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, false, true)]
    [InlineData(5, false, false)]
    [InlineData(0, true, false)]
    public void A_failover_asks_the_bucket_if_no_replica_has_records(long end, bool hasMirror, bool asks)
    {
        var topic = Restoring with { Partitions = 1, Mirrors = hasMirror ? [Us] : [], Move = Restoring.Move! with { From = new("ap") } };
        Assert.Equal(asks, Gather(TimeSpan.Zero, topic, [end]).Calls.OfType<RegionCall.RestoreLogs>().Any());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_failover_copies_from_the_old_home_only_if_the_new_one_has_lost_its_replica(bool isLost)
    {
        var topic = Restoring with { Move = Restoring.Move! with { From = Us, AtRisk = new([], SilentMs: -1) } };
        var reads = Gather(TimeSpan.Zero, topic, isLost ? [] : [140]).Calls.OfType<RegionCall.ReadRecords>();
        Assert.Equal(isLost, reads.Any(static read => read.Region == Us));
    }

    private static DescribeBucketResponse.BucketTopic Stored(Guid id) => new() { TopicId = id, Name = "demo.orders", Partitions = [new() { EndOffset = 100 }] };

    /// <summary>One attempt to gather, some time after the first. The mirror in us has 150 records, and cannot read them.</summary>
    private static (List<RegionCall> Calls, RegionFailure? Failure) Gather(
        TimeSpan after, FederatedTopic? topic = null, long[]? ends = null)
    {
        var (machine, outbox, calls) = (new RegionMachine(Eu, 1), new Outbox<RegionCall>(), new List<RegionCall>());
        machine.Start(new Gathering(machine, topic ?? Restoring).Run(ends ?? []));
        for (var input = new RegionInput(FederationImage.Empty, null); !machine.IsIdle; outbox.Clear())
        {
            machine.Step(input, new(default(Instant) + after, 0), outbox);
            calls.AddRange(outbox.Effects);
            input = (input with { Call = calls.LastOrDefault(), Result = null, Failure = null }) switch
            {
                { Call: RegionCall.ReadReplicas } next => next with { Result = new ReplicaState[] { new(Id, "eu", 18, [150]) } },
                { Call: RegionCall.RestoreLogs } next => next with { Result = new long[] { 100 } },
                { Call: RegionCall.ReadRecords } next => next with { Failure = new("the store is down") },
                var next => next,
            };
        }

        return (calls, machine.Failure);
    }

    private RestoreState StateOf(FederatedTopic? topic) => Assert.Single(Decide(topic)).State;

    private List<RestoreStep> Decide(FederatedTopic? topic, params Guid[] chosen)
    {
        var image = topic is null ? FederationImage.Empty : FederationImage.Empty with { Topics = FederationImage.Empty.Topics.Add(topic.ClusterName, topic) };
        var plan = new RestorePlan(Eu, image, _bucket, static tenant => tenant == "demo") { AreTopicsNamed = true };
        return plan.Decide(_names, _replicas, chosen.ToHashSet());
    }
}
