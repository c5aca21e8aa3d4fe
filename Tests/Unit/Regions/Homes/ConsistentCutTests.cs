using System.Collections.Immutable;
using Broker.Core.Append;
using Broker.Core.Bundles;
using Broker.Core.Metadata;
using Broker.Node.Bundles;
using Federation.Core.Bundles;
using Federation.Core.Cuts;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Xunit;

namespace Tests.Unit.Homes;

/// <summary>The cases of a bundle's cut that simulated runs rarely or never have.</summary>
public sealed class ConsistentCutTests
{
    private static readonly FederatedBundle Bundle = new(new("demo"), "app", "app-", ["orders"]);
    private static readonly Guid Member = new(1, 0, 0, new byte[8]);
    private static readonly Guid Other = new(2, 0, 0, new byte[8]);
    private static readonly BundleReplica Replica = new(Bundle, new Dictionary<Guid, IReadOnlyList<long>> { [Member] = [10] });

    [Theory]
    [InlineData("demo.app-new", false, 2)]
    [InlineData("demo.app-deleted", true, 4)]
    [InlineData("demo.elsewhere", false, 4)]
    public void Only_a_topic_that_has_no_mirror_yet_ends_the_prefix(string topic, bool isInCheckpoint, long end)
    {
        var checkpoint = new CommitLogValue { Ranges = [Range(Member, "demo.orders", 0, 0), .. isInCheckpoint ? new[] { Range(Other, topic, 0, 5) } : []] };
        LoggedRecord[] records = [new(0, checkpoint), Commit(1, Range(Member, "demo.orders", 0, 2)), Commit(2, Range(Other, topic, 5, 6)), Commit(3, Range(Member, "demo.orders", 3, 4))];
        Assert.Equal(end, ConsistentCut.Find(records, Replica)?.LogEnd);
    }

    [Theory]
    [InlineData(10, 2)]
    [InlineData(11, 1)]
    public void A_transaction_needs_the_input_that_it_has_read(long readTo, long end) =>
        Assert.Equal(end, ConsistentCut.Find([new(0, new()), Commit(1, Range(Member, "demo.orders", -1, readTo))], Replica)?.LogEnd);

    [Fact]
    public void The_search_for_markers_begins_at_a_transaction_that_was_open_at_the_checkpoint() => Assert.Equal(
        3, ConsistentCut.Find([new(0, new() { Ranges = [Range(Member, "demo.orders", 3, 8)] })], Replica)!.Search(Member, 0).Next);

    [Theory]
    [InlineData(3, 0)]
    [InlineData(5, 1)]
    public void A_checkpoint_replaces_a_transaction_only_when_it_has_its_markers(long lastStable, long replayFrom)
    {
        var (ledger, driver) = (new OrdersLedger(), new MachineDriver(OrdersLedger.Eu));
        ledger.Do(new FederationCommand.CreateBundle("demo", "app", "app-", ["orders"], "eu", ["us", "ap"]));
        ledger.Do(new FederationCommand.NoteHome("demo", "__bundle_commits.app-", Other));
        var transaction = Commit(0, Range(OrdersLedger.OrdersId, "demo.orders", 3, 4)).Value;
        driver.Run(ledger, seconds: 0, static _ => null);
        driver.Machine.Start(new CheckpointWriter(driver.Machine, homeSince: 0).Run(ledger.Image.BundleOf(ledger.Orders)!));
        driver.Run(ledger, seconds: 0, call => call switch
        {
            BundleCall.DescribeRanges => new DescribeRangesResponse
            {
                Ranges = [Range(Other, "", 1, 1), Range(OrdersLedger.OrdersId, "demo.orders", lastStable, 5)],
            },
            BundleCall.ReadRecords => (CommitLog.ToBatch(CommitLog.Encode(transaction), 0), 0L),
            _ => 1L,
        });
        Assert.Equal(replayFrom, Assert.Single(driver.Calls.OfType<BundleCall.AppendCheckpoint>()).Checkpoint.ReplayFrom);
    }

    [Theory]
    [InlineData(2, null, 1)]
    [InlineData(1, null, -1)]
    [InlineData(1, -1L, -1)]
    [InlineData(1, 2L, 2)]
    public void No_offset_of_a_removed_transaction_stays_although_its_record_is_deleted(long removedFrom, long? inHome, long expected)
    {
        var (ledger, driver) = (new OrdersLedger(), new MachineDriver(OrdersLedger.Us));
        ledger.Do(new FederationCommand.CreateBundle("demo", "app", "app-", ["orders"], "eu", ["us", "ap"]));
        ledger.Do(new FederationCommand.NoteHome("demo", "__bundle_commits.app-", Other));
        var transaction = Commit(2, Range(OrdersLedger.OrdersId, "demo.orders", -1, 3)).Value;
        transaction.Offsets.Add(new() { Group = "demo.app-group", TopicId = OrdersLedger.OrdersId, Offset = 3, PreviousOffset = 1 });
        var batch = CommitLog.ToBatch(CommitLog.Encode(transaction), 0);
        RecordBatch.PatchOffsets(batch, 2, 0);
        driver.Run(ledger, seconds: 0, static _ => null);
        driver.Machine.Start(CutSteps.UndoOffsets(driver.Machine, ledger.Image.Topics[Bundle.LogClusterName], new(0, removedFrom, 3)));
        var checkpoint = new CommitLogValue();
        if (inHome >= 0)
        {
            checkpoint.Offsets.Add(new() { Group = "demo.app-group", TopicId = OrdersLedger.OrdersId, Offset = inHome.Value });
        }

        driver.Run(ledger, seconds: 0, call => call switch
        {
            BundleCall.ReadRecords => (batch, 2L),
            RegionCall.ReadRecords when inHome is null => new RegionFailure("the home does not answer"),
            RegionCall.ReadRecords { Region.Name: "eu" } => (CommitLog.ToBatch(CommitLog.Encode(checkpoint), 0), 0L),
            _ => null,
        });
        Assert.Equal(expected, Assert.Single(Assert.Single(driver.Calls.OfType<BundleCall.ReplaceOffsets>()).Offsets).Offset.Offset);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 0)]
    [InlineData(3, 3)]
    public void A_mirror_copies_its_commit_log_again_if_a_truncation_would_leave_no_checkpoint(long divergedFrom, long expected)
    {
        var (ledger, driver, removed) = (new OrdersLedger(), new MachineDriver(OrdersLedger.Us), new List<OffsetRange>());
        ledger.Do(new FederationCommand.CreateBundle("demo", "app", "app-", ["orders"], "eu", ["us", "ap"]));
        ledger.Do(new FederationCommand.NoteHome("demo", "__bundle_commits.app-", Other));
        var checkpoint = CommitLog.ToBatch(CommitLog.Encode(new() { ReplayFrom = 2 }), 0);
        RecordBatch.PatchOffsets(checkpoint, 2, 0);
        driver.Run(ledger, seconds: 0, static _ => null);
        var log = ledger.Image.Topics[Bundle.LogClusterName];
        driver.Machine.Start(CutSteps.FindRemoved(driver.Machine, log, new(0, divergedFrom, 4), removed.Add));
        driver.Run(ledger, seconds: 0, call => call is BundleCall.ReadRecords ? (checkpoint, 2L) : null);
        Assert.Equal([new(0, expected, 4)], removed);
    }

    [Fact]
    public void A_record_that_a_former_coordinator_repeats_late_brings_no_older_offset_back()
    {
        var offsets = new LoggedOffsets(Bundle, new HashSet<Guid> { Member });
        foreach (var (offset, timeMs) in ((long, long)[])[(5, 100), (9, 200), (5, 100)])
        {
            offsets.Add(new() { Offsets = [new() { Group = "demo.app-group", TopicId = Member, Offset = offset, CommittedMs = timeMs }] });
        }

        Assert.Equal(9, Assert.Single(offsets.ToList(homeSince: 0)).Offset);
    }

    [Fact]
    public void Each_later_home_learns_when_an_offset_was_committed_and_its_own_commits_replace_it()
    {
        HashSet<Guid> members = [Member];
        var (first, second) = (new LoggedOffsets(Bundle, members), new LoggedOffsets(Bundle, members));
        first.Add(Committed(homeSince: 0, offset: 5, timeMs: 900));
        Assert.Equal(-900, Assert.Single(first.ForNewHome()).CommittedMs);

        second.Add(new() { HomeSince = 2, Offsets = first.ToList(homeSince: 2) });
        Assert.Equal(-900, Assert.Single(second.ForNewHome()).CommittedMs);

        // An older broker commits with its own time.
        second.Add(Committed(homeSince: 2, offset: 9, timeMs: 100));
        Assert.Equal(9, Assert.Single(second.ForNewHome()).Offset.Offset);

        static CommitLogValue Committed(long homeSince, long offset, long timeMs) => new()
        {
            HomeSince = homeSince,
            Offsets = [new() { Group = "demo.app-group", TopicId = Member, Offset = offset, CommittedMs = timeMs }],
        };
    }

    [Theory]
    [InlineData(3, ErrorCode.None)]
    [InlineData(2, ErrorCode.TransactionCoordinatorFenced)]
    public void A_former_coordinator_is_not_told_about_the_next_transaction(int coordinatorEpoch, ErrorCode expected) =>
        Assert.Equal(expected, CommitRanges.CheckCoordinator(new ActiveProducer { CoordinatorEpoch = 3 }, coordinatorEpoch));

    [Fact]
    public void A_mirror_that_lacks_the_records_of_every_checkpoint_has_no_cut() =>
        Assert.Null(ConsistentCut.Find([new(0, new() { Ranges = [Range(Member, "demo.orders", 11, 11)] })], Replica));

    [Theory]
    [InlineData(3, 2)]
    [InlineData(5, 1)]
    public void Records_of_another_leader_epoch_do_not_count(int epoch, long end)
    {
        DescribeRangesResponse.PartitionEpoch[] epochs = [new() { LeaderEpoch = 3 }, new() { LeaderEpoch = 4, StartOffset = 2 }];
        var replica = new BundleReplica(Bundle, new Dictionary<Guid, IReadOnlyList<long>> { [Member] = [10] }) { Epochs = epochs.ToLookup(static _ => (Member, 0)) };
        Assert.Equal(end, ConsistentCut.Find([new(0, new()), Commit(1, new() { TopicId = Member, First = 0, End = 2, LeaderEpoch = epoch })], replica)?.LogEnd);
    }

    [Theory]
    [InlineData(1_000, null)]
    [InlineData(100_001, 1L)]
    public void A_topic_that_joins_is_not_truncated_at_its_earlier_transactions(long markerMs, long? found)
    {
        var search = ConsistentCut.Find([new(0, new() { SampledMs = 100_000 })], Replica)!.Search(Member, 0);
        var data = new RecordBatchBuilder { ProducerId = 7, ProducerEpoch = 0, BaseSequence = 0, IsTransactional = true };
        data.Append(0, NullableBytes.Null, NullableBytes.Null);
        var marker = new TransactionMarker(IsCommit: true, 0).ToBatch(7, 0, markerMs);
        RecordBatch.PatchOffsets(marker, 1, 0);
        search.Take([.. data.Build(), .. marker], 0);
        Assert.Equal(found, search.Found);
    }

    [Fact]
    public void Brokers_keep_the_records_that_a_cut_may_need_again()
    {
        var log = new TopicImage(new Guid(3, 0, 0, new byte[8]), Bundle.LogClusterName, 1, ImmutableSortedDictionary<string, string>.Empty);
        var image = ClusterImage.Empty with { Topics = ClusterImage.Empty.Topics.Add(log.Name, log), TopicsById = ClusterImage.Empty.TopicsById.Add(log.Id, log) };
        var holds = new BundleHolds(() => image);
        Assert.Equal((0, long.MaxValue), (holds.CleanableEnd(Other, "demo.elsewhere", 0), holds.CleanableEnd(Other, "acme.orders", 0)));

        var checkpoint = new CommitLogValue { Ranges = [Range(Member, "demo.orders", 8, 9)], Offsets = [new() { TopicId = Member, Offset = 5 }] };
        holds.Take(new() { LogId = log.Id, Topics = [Member], Partitions = BundleUpkeep.HoldsOf(checkpoint) });
        Assert.Equal((8, 5), (holds.CleanableEnd(Member, "demo.orders", 0), holds.DeletableEnd(Member, "demo.orders", 0)));
        Assert.Equal((0, 0), (holds.CleanableEnd(Member, "demo.orders", 1), holds.DeletableEnd(Other, "demo.app-new", 0)));
        Assert.Equal((long.MaxValue, long.MaxValue), (holds.DeletableEnd(Other, "demo.elsewhere", 0), holds.DeletableEnd(log.Id, log.Name, 0)));
    }

    [Fact]
    public void The_offsets_of_a_bundles_transactions_are_not_copied_to_other_regions()
    {
        var ledger = new FederationLedger();
        FederationCommand[] commands =
        [
            new FederationCommand.JoinRegion(new("eu")),
            new FederationCommand.CreateTopic("demo", "orders", 1, "eu", [], new Dictionary<string, string>()),
            new FederationCommand.CreateBundle("demo", "app", "app-", ["orders"], "eu", []),
        ];
        Array.ForEach(commands, command => ledger.Decide(command, default).Records.ToList().ForEach(ledger.Apply));
        var plain = new GroupCommit("demo.app-group", "demo.orders", 0, 1, -1, "", 60_000);
        var outside = plain with { Group = "demo.group", IsTransactional = true };
        var beforeBundle = plain with { IsTransactional = true, CommittedMs = 0 };
        Assert.Equal([plain, outside, beforeBundle], CommitRules.ForPresentTopics([plain, plain with { IsTransactional = true }, outside, beforeBundle], ledger.Image));
    }

    [Fact]
    public void The_stored_offsets_of_a_topic_are_copied_again_when_its_bundle_has_changed_or_is_gone()
    {
        string[] topics = ["demo.same", "demo.changed", "demo.left"];
        var progress = new FollowProgress();
        progress.NoteBundles(topics.ToDictionary(static topic => topic, static _ => 1L));
        progress.AddTopics(topics);
        progress.NoteBundles(new Dictionary<string, long> { ["demo.same"] = 1, ["demo.changed"] = 2 });
        Assert.Equal(["demo.changed", "demo.left"], progress.FindNewTopics(topics));
    }

    [Fact]
    public void A_damaged_record_is_read_or_refused_as_malformed()
    {
        var value = CommitLog.Encode(new() { ProducerId = 7, Ranges = [Range(Member, "demo.orders", 1, 2)], Offsets = [new() { Group = "demo.app-group", Offset = 3 }] });
        Assert.Equal(value, CommitLog.Encode(CommitLog.Read(CommitLog.ToBatch(value, 0))));
        var random = new Prng(1);
        for (var i = 0; i < 5000; i++)
        {
            var damaged = value[..(1 + random.Next(value.Length))];
            damaged[random.Next(damaged.Length)] = (byte)random.Next(256);
            Assert.True(Record.Exception(() => CommitLog.Read(CommitLog.ToBatch(damaged, 0))) is null or WireFormatException);
        }
    }

    private static CommitLogValue.PartitionRange Range(Guid id, string topic, long first, long end) => new() { TopicId = id, Topic = topic, First = first, End = end };

    private static LoggedRecord Commit(long offset, CommitLogValue.PartitionRange range) => new(offset, new() { ProducerId = 7, Ranges = [range] });
}
