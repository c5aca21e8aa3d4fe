using Federation.Core.ApacheKafka;
using Federation.Core.Clusters;
using Federation.Core.Consumers;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Tests.Unit.Homes;
using static Tests.Unit.Homes.OrdersLedger;
using Replicas = Federation.Core.ApacheKafka.KafkaReplicas;

namespace Tests.Unit.KafkaReplicas;

/// <summary>The mirror of us on Apache Kafka had a fork from offset 20 on, and is created again.</summary>
public sealed class ReplacedOffsetsTests
{
    private readonly OrdersLedger _ledger = new();
    private readonly KafkaModel _kafka = new();
    private readonly MachineDriver _driver = new(Us);
    private readonly List<(string Group, long Offset, bool IsHidden)> _commits = [];
    private bool _homeAnswers = true;

    private bool IsHidden => _ledger.Orders.KafkaReplicaIn(Us)!.IsFilling;

    [Fact]
    public void Groups_with_members_get_their_offsets_before_gateways_show_the_topic()
    {
        Start(hadFork: true);
        Assert.Equal([("demo.ahead", 20, true), ("demo.behind", 7, true)], _commits);
        Assert.Equal(
            ["demo.ahead", "demo.behind", "demo.uncommitted"],
            _driver.Calls.OfType<TenantCall.RemoveMembers>().Select(static one => one.Group.Name));
        Assert.False(IsHidden);
    }

    [Fact]
    public void The_topic_stays_hidden_until_the_home_has_named_the_offsets()
    {
        _homeAnswers = false;
        Start(hadFork: true);
        Assert.Equal((true, 0), (IsHidden, _commits.Count));

        _homeAnswers = true;
        _driver.Run(_ledger, seconds: 15, Answer);
        Assert.Equal((false, 2), (IsHidden, _commits.Count));
    }

    [Fact]
    public void A_mirror_that_had_no_fork_sets_no_group_back()
    {
        Start(hadFork: false);
        Assert.Equal((false, 0), (IsHidden, _commits.Count));
    }

    private static RegionOffset InHome(string group, long offset) => new(group, new("demo.orders", 0), offset, false, IsShare: false);

    private static GroupSample Group(string name, params GroupMember[] members) =>
        new($"demo.{name}", GroupType.Classic, "Stable", members, new Dictionary<TopicPartition, SampledOffset>());

    private void Start(bool hadFork)
    {
        _ledger.Image = _ledger.Image.WithTopic(_ledger.Orders with { Discarded = hadFork ? [new(Us, 1, [20, 0])] : null });
        _ = new Replicas(_driver.Machine);
        _driver.Run(_ledger, seconds: 3, Answer);
    }

    private object? Answer(RegionCall call)
    {
        if (call is TenantCall.SetOffsets set)
        {
            _commits.Add((set.Group, Assert.Single(set.Offsets).Value.Offset, IsHidden));
        }

        var member = new GroupMember("member", null, "app", GroupType.Classic, null);
        GroupSample[] here = [Group("ahead", member), Group("behind", member), Group("idle"), Group("other", member)];
        here = [.. here, Group("uncommitted", member with { Assigned = [new("demo.orders", 0)] })];
        return call switch
        {
            KafkaCall kafka => kafka.SendWith(_kafka),
            RegionCall.Execute execute => _ledger.Do(execute.Command),
            RegionCall.ReadKind => ClusterKind.ApacheKafka,
            RegionCall.ReadRecords => (Array.Empty<byte>(), 0L),
            ReadGroupOffsets when !_homeAnswers => new RegionFailure("eu does not answer"),
            ReadGroupOffsets => new[] { InHome("ahead", 35), InHome("behind", 7), InHome("idle", 7) },
            TenantCall.ReadNamedGroups read => Array.FindAll(here, group => read.IsWanted(group.Name)),
            _ => null,
        };
    }
}
