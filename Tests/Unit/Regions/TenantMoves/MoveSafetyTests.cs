using System.Collections.Immutable;
using Federation.Core.Consumers;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.TenantMoves;
using Federation.Gateway.Apis;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Tests.Unit.TenantMoves;

/// <summary>What a move must leave alone, and what it tells operators and clients.</summary>
public sealed class MoveSafetyTests
{
    private static readonly MovedTopic Orders = new("acme.orders", Guid.NewGuid(), Guid.NewGuid(), 1, IsMirror: false);
    private static readonly OldCopy Old = new(
        1, "old", ClusterKind.ApacheKafka, ImmutableSortedDictionary<string, MovedTopic>.Empty.Add(Orders.Name, Orders), ImmutableSortedDictionary<string, long>.Empty.Add("acme.group", 0));

    private readonly ClusterTopics _present = new(new("acme"), "old", ClusterKind.ApacheKafka);

    [Fact]
    public void A_clean_up_leaves_a_group_whose_members_consume_nothing()
    {
        var group = new GroupSample("acme.group", GroupType.Classic, "Stable", [], new Dictionary<TopicPartition, SampledOffset>());
        Assert.True(OldCopies.IsLeft(group, Old, _present));
        Assert.False(OldCopies.IsLeft(group with { Members = [new("registry", null, "client", GroupType.Classic, Assigned: null)] }, Old, _present));
    }

    [Fact]
    public void A_clean_up_leaves_the_group_of_a_newer_topic_with_an_old_name()
    {
        var group = new GroupSample("acme.group", GroupType.Classic, "Empty", [], new Dictionary<TopicPartition, SampledOffset> { [new(Orders.Name, 0)] = new(5) });
        _present.Topics[Orders.Name] = new(Orders.Name, Orders.SourceId, 1, []);
        Assert.True(OldCopies.IsLeft(group, Old, _present));
        _present.Topics[Orders.Name] = new(Orders.Name, Guid.NewGuid(), 1, []);
        Assert.False(OldCopies.IsLeft(group, Old, _present));
    }

    [Theory]
    [InlineData(7, false, true)]
    [InlineData(5, false, false)]
    [InlineData(7, true, false)]
    public void A_move_sets_no_offset_that_another_region_commits_meanwhile(long offset, bool hasMembers, bool isLeftToLinks)
    {
        var partition = new TopicPartition(Orders.Name, 0);
        GroupSample At(long at) =>
            new("acme.group", GroupType.Classic, "Empty", [], new Dictionary<TopicPartition, SampledOffset> { [partition] = new(at) });

        var now = At(offset) with { Members = hasMembers ? [new("reader", null, "client", GroupType.Classic, Assigned: null)] : [] };
        Assert.Equal(isLeftToLinks, new ImportedOffsets([At(5)]).Follows(At(3), now, partition));
        Assert.False(new ImportedOffsets([At(5)]).Follows(copy: null, now, partition));
    }

    [Theory]
    [InlineData("retention.ms", true)]
    [InlineData("segment.ms", false)]
    public void A_target_must_accept_the_retention_of_each_topic(string setting, bool isRefused)
    {
        SampledTopic Topic(string value) => new(Orders.Name, Guid.Empty, 1, []) { Settings = ImmutableSortedDictionary<string, string>.Empty.Add(setting, value) };

        var tried = MovePlan.SettingsToTry([Topic("60000"), Topic("-1")]);
        var trials = tried.Select(static one => new TopicTrial("trial", one.Value == "-1" ? ErrorCode.PolicyViolation : ErrorCode.None, null, 1, ImmutableDictionary<string, string>.Empty));
        Assert.Equal(isRefused, MovePlan.WhyNotKept("old", tried, trials)?.Contains("does not accept retention.ms=-1", StringComparison.Ordinal) == true);
    }

    [Theory]
    [InlineData("remote.storage.enable", "true", "delete")]
    [InlineData("cleanup.policy", "compact", "compact")]
    [InlineData("retention.ms", "-1", null)]
    public void Tiered_storage_is_tried_without_the_default_cleanup_policy_of_the_target(string setting, string value, string? policy)
    {
        var trial = MovePlan.TrialOf(new(setting, value));
        Assert.Equal((value, policy), (trial[setting], trial.GetValueOrDefault("cleanup.policy")));
    }

    /// <summary>An imported cluster may have both orders and acme.orders.</summary>
    [Fact]
    public void Remedies_name_a_topic_as_its_imported_cluster_does()
    {
        var ledger = new FederationLedger();
        FederationCommand[] commands =
        [
            new FederationCommand.JoinRegion(new("eu")),
            new FederationCommand.AddCluster("old", "eu", ClusterKind.ApacheKafka, "id", ["broker:9092"], null),
            new FederationCommand.CreateTenant("acme", [], null) { Imports = "old" },
        ];
        Array.ForEach(commands, command => ledger.Decide(command, default).Records.ToList().ForEach(ledger.Apply));
        _present.Topics[Orders.Name] = new(Orders.Name, Orders.SourceId, 1, [new(0, 2, 2, 0)]);
        Assert.Contains("2 record(s) to orders on old", OldCopies.WhyWritten(ledger.Image, new("acme"), Old, _present), StringComparison.Ordinal);

        var diverged = new PartitionMirrorStatus(Orders.Name, 0, "us", "eu", MirrorState.Failed, 1, 2, 0, "why") { Fault = MirrorFault.Diverged };
        Assert.Contains("--topic 'orders'` against a broker of old", Assert.Single(MirrorChecks.Of([diverged], ledger.Image)).Remedy, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, 3, ErrorCode.UnknownMemberId)]
    [InlineData(true, -1, ErrorCode.GroupIdNotFound)]
    [InlineData(false, 3, ErrorCode.GroupIdNotFound)]
    public void A_member_whose_group_the_new_cluster_lacks_joins_again(bool hasMoved, int epoch, ErrorCode expected)
    {
        var response = new OffsetCommitResponse { Topics = [new() { Partitions = [new() { ErrorCode = (short)ErrorCode.GroupIdNotFound }] }] };
        OffsetCommitApi.ForMembers(hasMoved ? Arrival.None with { EpochShift = 1 } : Arrival.None, new() { GenerationIdOrMemberEpoch = epoch }, response);
        Assert.Equal(expected, (ErrorCode)response.Topics[0].Partitions[0].ErrorCode);
    }
}
