using System.Collections.Immutable;
using Broker.Core.Configs;
using Broker.Core.Groups;
using Broker.Core.Groups.Modern;
using Broker.Core.Metadata;
using Federation.Core.ApacheKafka;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Tests.Unit.Groups;
using Tests.Unit.Homes;

namespace Tests.Unit.Mirroring;

/// <summary>A group continues at its last commit, in whichever region that was (rule N9).</summary>
public sealed class LastCommitTests
{
    private const string Group = "demo.app-group";
    private const string Topic = "demo.orders";
    private const int SessionMs = 45_000;

    private static readonly TopicImage Orders = new(OrdersLedger.OrdersId, Topic, 1, ImmutableSortedDictionary<string, string>.Empty);
    private static readonly TopicImage CommitLog = Orders with { Id = Guid.NewGuid(), Name = "demo.__bundle_commits.app-" };

    private readonly GroupWorld _world = new();
    private bool _awaitsOffsets;

    public LastCommitTests() => SetTopics(Orders);

    private long? Stored => _world.Machine.Ledger.FindOffset(Group, Topic, 0)?.Offset;

    [Theory]
    [InlineData(GroupType.Classic, true)]
    [InlineData(GroupType.Consumer, true)]
    [InlineData(GroupType.Share, true)]
    [InlineData(GroupType.Classic, false)]
    [InlineData(GroupType.Consumer, false)]
    [InlineData(GroupType.Share, false)]
    public void Members_that_are_gone_do_not_keep_out_a_later_commit(GroupType type, bool restarts)
    {
        var isShare = type == GroupType.Share;
        Import(10, timeMs: 100, isShare: isShare);
        Join(type, "old");
        Assert.Equal(ErrorCode.NonEmptyGroup, Import(110, timeMs: 200, isShare: isShare));
        Assert.Equal(ErrorCode.None, Import(10, timeMs: 100, isShare: isShare));
        if (restarts)
        {
            _world.Restart();
            SetTopics(Orders);
        }
        else
        {
            _world.Advance(TimeSpan.FromSeconds(17));
        }

        // This member waits for the partitions of the old one.
        if (!isShare)
        {
            Join(type, "new");
        }

        Assert.Equal(ErrorCode.None, Import(110, timeMs: 200, isShare: isShare));
        Assert.Equal(110, Stored);
    }

    [Theory]
    [InlineData(GroupType.Classic)]
    [InlineData(GroupType.Consumer)]
    [InlineData(GroupType.Share)]
    public void Members_that_return_to_an_empty_disk_get_their_offsets_back(GroupType type)
    {
        Join(type, "first");
        Assert.Equal(ErrorCode.None, Import(110, timeMs: 200, isShare: type == GroupType.Share));
        Assert.Equal(110, Stored);
    }

    [Fact]
    public void Members_wait_while_their_offsets_return_in_steps()
    {
        GroupReply.Fetched Fetch() =>
            _world.ReplyTo<GroupReply.Fetched>(_world.Send(request => new GroupInput.FetchOffsets(request, Group, [new(Topic, 0)])))!;

        _awaitsOffsets = true;
        Join(GroupType.Consumer, "first");
        Assert.Equal(ErrorCode.None, Import(40, timeMs: 100));
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, Fetch().Error);
        Assert.Equal(ErrorCode.None, Import(110, timeMs: 200));
        _awaitsOffsets = false;
        Assert.Equal(110, Assert.Single(Fetch().Found).Value!.Offset);
    }

    [Fact]
    public void The_members_of_a_bundles_group_count_only_in_its_home()
    {
        SetTopics(Orders, CommitLog);
        Import(10, timeMs: 100);
        Join(GroupType.Consumer, "old");
        Assert.Equal(ErrorCode.NonEmptyGroup, Import(110, timeMs: 200));
        SetTopics(Orders, CommitLog with { Mirror = new("us", 2) });
        Assert.Equal(ErrorCode.None, Import(110, timeMs: 200));
        Assert.Equal(110, Stored);
    }

    [Theory]
    [InlineData(GroupType.Classic, false)]
    [InlineData(GroupType.Classic, true)]
    [InlineData(GroupType.Consumer, false)]
    [InlineData(GroupType.Share, true)]
    public void A_bundle_that_returns_does_not_wait_for_the_members_of_its_earlier_stay(GroupType type, bool restarts)
    {
        GroupListing Listed() =>
            Assert.Single(_world.ReplyTo<GroupReply.Listed>(_world.Send(static request => new GroupInput.List(request)))!.Groups);

        SetTopics(Orders, CommitLog);
        Join(type, "old");
        SetTopics(Orders with { Mirror = new("us", 2) }, CommitLog);
        Assert.NotEqual(GroupState.Empty, Listed().State);
        if (restarts)
        {
            _world.Restart();
        }

        SetTopics(Orders, CommitLog with { Mirror = new("us", 2) });
        Assert.Equal((GroupState.Empty, 0), (Listed().State, Listed().ExpiredMembers));

        _world.Restart();
        SetTopics(Orders, CommitLog);
        Assert.Equal(GroupState.Empty, Listed().State);
        Join(type, "new");
        Assert.Equal(GroupState.Stable, Listed().State);
    }

    [Fact]
    public void A_commit_from_before_a_failover_does_not_win_because_its_clock_was_ahead()
    {
        SetTopics(Orders with { HomeEpoch = 2 });
        var later = Commit(110, inTransaction: false);
        var earlier = later with { Offset = 12, CommittedMs = later.CommittedMs + 3_600_000, FencingEpoch = 1 };
        Import(earlier.Offset, earlier.CommittedMs, earlier.FencingEpoch);
        Assert.Equal(110, Stored);

        var pending = new PendingCommits();
        Array.ForEach([earlier, later, earlier], pending.Add);
        Assert.Equal(later, Assert.Single(Assert.Single(pending.Take(1))));

        Import(120, timeMs: 1, epoch: 3);
        Assert.Equal(120, Stored);
        Assert.Equal(3, Commit(130, inTransaction: false).FencingEpoch);
    }

    [Fact]
    public void A_commit_from_before_a_restore_does_not_grow_into_the_new_records()
    {
        var (ledger, commit) = (new OrdersLedger(), Commit(172, inTransaction: false));
        ledger.Do(new FederationCommand.RestoreHome("demo", "orders", Orders.Id, ledger.Orders.FencingEpoch, false, "an empty disk"));
        Assert.Equal(long.MaxValue, CommitRules.HighestOffset(commit, ledger.Image));
        ledger.Report([161, 5], OrdersLedger.Eu);
        Assert.Equal(161, CommitRules.HighestOffset(commit, ledger.Image));
        ledger.Report([161, 5], OrdersLedger.Eu);
        Assert.Equal(161, CommitRules.HighestOffset(commit, ledger.Image));
        Assert.Equal(long.MaxValue, CommitRules.HighestOffset(commit with { FencingEpoch = ledger.Orders.FencingEpoch }, ledger.Image));

        // Apache Kafka does not say in which epoch a commit was made.
        Assert.Equal(long.MaxValue, CommitRules.HighestOffset(commit with { FencingEpoch = 0 }, ledger.Image));
    }

    [Fact]
    public void Commits_on_Apache_Kafka_follow_the_imported_one_although_its_clock_is_behind()
    {
        var own = new GroupCommit(Group, Topic, 0, 110, -1, "", CommittedMs: 50);
        GroupCommit[] log = [own with { CommittedMs = 900, IsImported = true }, own, own, own with { CommittedMs = 2000 }];
        var times = new KafkaCommitTimes();
        Assert.Equal([900L, 901L, 902L, 2000L], log.Select((commit, at) => times.Next(commit, Guid.Empty, at).CommittedMs));
    }

    [Fact]
    public void All_readers_of_the_commits_on_Apache_Kafka_give_the_last_one_the_latest_time()
    {
        var own = new GroupCommit(Group, Topic, 0, 110, -1, "", CommittedMs: 50);
        GroupCommit[] log = [own, own with { CommittedMs = 900, IsImported = true }, own, own];
        var times = new KafkaCommitTimes();
        long[] Read(params int[] offsets) => Array.ConvertAll(offsets, at => times.Next(log[at], Guid.Empty, at).CommittedMs);

        Assert.Equal([50, 900, 901], Read(0, 1, 2));
        Assert.Equal([901, 902], Read(2, 3));
        Assert.Equal([50, 900, 50, 902], Read(0, 1, 2, 3));
        Assert.Equal(own, times.Next(own, Guid.NewGuid(), 4));
    }

    [Fact]
    public void A_change_of_a_bundle_sends_no_offset_ahead_of_its_transaction()
    {
        var ledger = new OrdersLedger();
        var beforeBundle = Commit(5, inTransaction: true);
        ledger.Do(new FederationCommand.CreateBundle("demo", "app", "app-", ["orders"], "eu", ["us", "ap"]));
        ledger.Do(new FederationCommand.NoteHome("demo", "__bundle_commits.app-", CommitLog.Id));
        SetTopics(Orders, CommitLog);
        var (plain, logged) = (Commit(6, inTransaction: false), Commit(55, inTransaction: true));

        _world.Advance(TimeSpan.FromMinutes(1));
        var alter = new FederationCommand.AlterBundle("demo", "app", ["audit"], []);
        (_, ledger.Image) = FederationLedger.Simulate(ledger.Image, alter, _world.Now);
        Assert.Equal([beforeBundle, plain], CommitRules.ForPresentTopics([beforeBundle, plain, logged], ledger.Image));

        ledger.Do(new FederationCommand.AlterBundle("demo", "app", [], ["orders"]));
        Assert.Equal([logged], CommitRules.ForPresentTopics([logged], ledger.Image));
    }

    private static OffsetToCommit At(long offset) => new(Topic, Orders.Id, 0, offset, -1, null);

    /// <summary>Returns the commit as the link reads it from the log.</summary>
    private GroupCommit Commit(long offset, bool inTransaction)
    {
        _world.Send(request => new GroupInput.CommitOffsets(request, Group, "", null, -1, -1, [At(offset)])
        {
            Producer = inTransaction ? new Broker.Core.Coordinators.TransactionalProducer(7, 0) : null,
        });
        using FrameWriter key = new(), value = new();
        GroupRecordCodec.WriteKey(_world.Log[^1], key);
        Assert.True(GroupRecordCodec.TryWriteValue(_world.Log[^1], value));
        return GroupCommit.Read(key.ToArray(), value.ToArray())! with { IsTransactional = inTransaction };
    }

    private ErrorCode Import(long offset, long timeMs, long epoch = 1, bool isShare = false)
    {
        var imported = new ImportedOffset(At(offset), timeMs) { FencingEpoch = epoch, IsShare = isShare };
        return _world.ReplyTo<GroupReply.Offsets>(_world.Send(request => new GroupInput.ImportOffsets(request, Group, [imported])))!.Error;
    }

    private void Join(GroupType type, string member)
    {
        if (type != GroupType.Classic)
        {
            _world.Send(request => new GroupInput.ModernHeartbeat(request, Group, type, member, 0, "client", "/host")
            {
                RebalanceTimeoutMs = SessionMs, Topics = [Topic], Owned = type == GroupType.Share ? null : new HashSet<PartitionId>(),
            });
        }
        else if (_world.ReplyTo<GroupReply.Joined>(_world.BeginJoin(sessionMs: SessionMs, group: Group)) is { } joined)
        {
            _world.Send(request => new GroupInput.Sync(request, Group, joined.MemberId, null, joined.Generation, null, null, []));
        }
    }

    private void SetTopics(params TopicImage[] topics)
    {
        var cluster = topics.Aggregate(ClusterImage.Empty, static (image, topic) =>
            image with { Topics = image.Topics.Add(topic.Name, topic), TopicsById = image.TopicsById.Add(topic.Id, topic) });
        _world.Step(new GroupInput.ClusterChanged(new(cluster, StaticBrokerConfigs.Default) { AwaitsOffsets = _ => _awaitsOffsets }));
    }
}
