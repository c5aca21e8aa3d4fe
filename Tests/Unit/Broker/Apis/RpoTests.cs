using System.Collections.Immutable;
using Broker.Core.Configs;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Partitions;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Partitions;
using Tests.Unit.Storage;
using AnsweredPartition = Protocol.Wire.Messages.ProduceResponse.TopicProduceResponse.PartitionProduceResponse;

namespace Tests.Unit.Apis;

/// <summary>Writes to topics with rpo.max, which wait for other regions.</summary>
public sealed class RpoTests
{
    private static PartitionImage OnTwoBrokers { get; } = PartitionImage.New([DataNode.NodeId, 9], [DataNode.NodeId, 9]);

    [Fact]
    public async Task A_record_is_acknowledged_when_another_region_has_it()
    {
        await using var node = new DataNode();
        var topic = node.Topic("t", settings: new LogSettings { Rpo = new Rpo(TimeSpan.Zero, 1) });
        var answer = node.Start(DataNode.Produce(topic, 1, (0, DataNode.Batch(2))), 13);
        Assert.Equal(ErrorCode.None, await NoteAsync(1));
        Assert.False(answer.IsCompleted, "acknowledged before the other region had the second record");
        Assert.Equal(ErrorCode.None, await NoteAsync(2));
        Assert.Equal((ErrorCode.None, 0), ResultOf(await answer));
        Assert.Equal(Answer.None, await node.Start(DataNode.Produce(topic, 0, (0, DataNode.Batch())), 13));

        // A copy of another log.
        answer = node.Start(DataNode.Produce(topic, -1, (0, DataNode.Batch())), 13);
        Assert.Equal(ErrorCode.None, await NoteAsync(99));
        Assert.False(answer.IsCompleted, "acknowledged because of another log");

        // Without the setting, nobody waits.
        node.Partitions.Put(topic.Image, new LogSettings { RetentionAge = null }, 0);
        Assert.Equal((ErrorCode.None, 3), ResultOf(await answer));

        async Task<ErrorCode> NoteAsync(long end)
        {
            var request = new NoteCopiesRequest { Region = "us", Partitions = [new() { TopicId = topic.Id, Index = 0, EndOffset = end }] };
            return (ErrorCode)(await node.AskAsync<NoteCopiesRequest, NoteCopiesResponse>(request)).ErrorCode;
        }
    }

    [Fact]
    public async Task The_records_of_a_fork_wait_for_other_regions_too()
    {
        var time = new FakeTimeProvider();
        await using var node = Node(new Clock(time), FlushMode.Os, new FaultyStorage());
        var topic = node.Topic("t", settings: new LogSettings { Rpo = new Rpo(TimeSpan.Zero, 1) });
        var late = AppendAsync();
        time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal(ErrorCode.RequestTimedOut, await late);
        Assert.Equal(ErrorCode.NotEnoughReplicas, await AppendAsync());

        topic.Find(0)!.Rpo.NoteCopy("us", 1);
        var copied = AppendAsync();
        topic.Find(0)!.Rpo.NoteCopy("us", 2);
        Assert.Equal(ErrorCode.None, await copied);

        async Task<ErrorCode> AppendAsync() => (ErrorCode)(await node.AskAsync<MirrorAppendRequest, MirrorAppendResponse>(
            new() { TopicId = topic.Id, IsFromFork = true, Partitions = [new() { Records = new(PartitionWorld.Batch(records: 1)) }] }))
            .Partitions[0].ErrorCode;
    }

    [Fact]
    public async Task While_no_region_has_the_records_producers_pause_then_wait_and_then_learn_why()
    {
        var time = new FakeTimeProvider();
        await using var node = Node(new Clock(time), FlushMode.Os, new FaultyStorage());
        var topic = node.Topic("t", settings: new LogSettings { Rpo = new Rpo(TimeSpan.FromSeconds(5), 1) });
        ValueTask<Answer> Produce() => node.Start(DataNode.Produce(topic, -1, (0, DataNode.Batch())), 13);
        Assert.Equal(TimeSpan.Zero, (await Produce()).Mute);

        time.Advance(TimeSpan.FromSeconds(3));
        var paused = await Produce();
        Assert.Equal(TimeSpan.FromSeconds(0.5), paused.Mute);
        Assert.Equal(500, DataNode.Read<ProduceResponse>(paused, 13).ThrottleTimeMs);

        // The request has a time limit of 30 s.
        time.Advance(TimeSpan.FromSeconds(2));
        var late = Produce();
        Assert.False(late.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(16));
        var answer = Single(await late);
        Assert.Equal(ErrorCode.RequestTimedOut, (ErrorCode)answer.ErrorCode);
        Assert.Contains("rpo.max", answer.ErrorMessage, StringComparison.Ordinal);
        Assert.Contains("rpo.max", topic.Find(0)!.RpoTrouble, StringComparison.Ordinal);

        // The producer tries again. Nothing more is stored before the other region has the records.
        Assert.Equal(ErrorCode.NotEnoughReplicas, (ErrorCode)Single(await Produce()).ErrorCode);
        Assert.Equal(3, topic.Find(0)!.LogEndOffset);
        Assert.True(topic.Find(0)!.NoteCopy("us", 3));
        Assert.Null(topic.Find(0)!.RpoTrouble);
        Assert.Equal((ErrorCode.None, 3), ResultOf(await Produce()));
    }

    /// <summary>What other regions had of the last leader's log says nothing about this one.</summary>
    [Fact]
    public async Task An_election_ends_the_wait()
    {
        await using var node = new DataNode();
        var settings = new LogSettings { Rpo = new Rpo(TimeSpan.Zero, 1), RetentionAge = null };
        var topic = node.Topic("t", settings: settings);
        var answer = node.Start(DataNode.Produce(topic, -1, (0, DataNode.Batch())), 13);
        node.Partitions.Put(topic.Image, settings, leaderEpoch: 1);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, ResultOf(await answer).Error);
    }

    /// <summary>An election may come between the append and the wait. Then nothing else would end this wait.</summary>
    [Fact]
    public async Task A_wait_that_begins_after_an_election_ends_at_once()
    {
        var regions = new OtherRegions(new Rpo(TimeSpan.Zero, 1), leaderEpoch: 0, logEnd: 0, Clock.System, NullLogger.Instance);
        regions.End(ErrorCode.NotLeaderOrFollower);
        var waiter = new PartitionWorld.Committed();
        regions.Await(1, waiter, 0);
        Assert.True(waiter.Task.IsCompleted, "the producer still waits");
        Assert.Equal(ErrorCode.NotLeaderOrFollower, await waiter.Task);
    }

    [Fact]
    public async Task With_a_mirror_on_Apache_Kafka_a_transaction_waits_only_at_its_commit()
    {
        var regions = new OtherRegions(new Rpo(TimeSpan.Zero, 1), leaderEpoch: 0, logEnd: 0, Clock.System, NullLogger.Instance);
        PartitionWorld.Committed records = new(), plain = new(), commit = new(), repeated = new();
        regions.AwaitInTransaction(producerId: 7, end: 2, logEnd: 2, records, 0);
        regions.Await(3, plain, 0);
        Assert.False(records.Task.IsCompleted);
        regions.Copied("us", 0, isCommittedOnly: true);
        Assert.Equal((true, false), (records.Task.IsCompleted, plain.Task.IsCompleted));

        regions.GiveUp();
        Assert.NotNull(regions.WhyRefused());
        Assert.Null(regions.WhyRefused(isInTransaction: true));

        // A later transaction may keep the marker from the mirror.
        regions.AwaitCommit(producerId: 7, markerEnd: 5, commit);
        Assert.False(commit.Task.IsCompleted);
        regions.Copied("us", 2, isCommittedOnly: true);
        Assert.True(commit.Task.IsCompleted);
        Assert.Equal(ErrorCode.None, await commit.Task);

        // Federation's brokers would abort records without a marker.
        regions.Copied("ap", 4);
        regions.AwaitCommit(producerId: 7, markerEnd: 5, repeated);
        Assert.False(repeated.Task.IsCompleted);
    }

    [Fact]
    public async Task A_failed_log_ends_the_wait()
    {
        var disk = new FaultyStorage();
        await using var node = Node(Clock.System, FlushMode.Batch, disk);
        var topic = node.Topic("t", settings: new LogSettings { Rpo = new Rpo(TimeSpan.Zero, 1) });
        var answer = node.Start(DataNode.Produce(topic, -1, (0, DataNode.Batch())), 13);
        Assert.Equal(ErrorCode.None, (await PartitionWorld.AppendAsync(topic.Find(0)!, DataNode.Batch())).Error);

        disk.OnSync = static _ => throw new IOException("EIO");
        Assert.Equal(ErrorCode.KafkaStorageError, (await PartitionWorld.AppendAsync(topic.Find(0)!, DataNode.Batch())).Error);
        disk.OnSync = null;
        Assert.Equal(ErrorCode.KafkaStorageError, ResultOf(await answer).Error);
    }

    /// <summary>Other regions copy only committed records, so the producer would wait in vain, and learn a wrong reason.</summary>
    [Fact]
    public async Task A_producer_whose_records_are_not_committed_learns_it_at_once()
    {
        await using var node = new DataNode();
        var settings = new LogSettings { Rpo = new Rpo(TimeSpan.Zero, 1), MinInSyncReplicas = 2, RetentionAge = null };
        var topic = node.Partitions.Put(Image(OnTwoBrokers), settings, leaderEpoch: 0);
        var answer = node.Start(DataNode.Produce(topic, -1, (0, DataNode.Batch())), 13);

        node.Partitions.Put(Image(OnTwoBrokers with { InSync = [DataNode.NodeId], PartitionEpoch = 1 }), settings, leaderEpoch: 0);
        Assert.Equal(ErrorCode.NotEnoughReplicasAfterAppend, ResultOf(await answer).Error);
    }

    /// <summary>A producer that is paused finds the new leader later.</summary>
    [Fact]
    public async Task A_broker_that_no_longer_leads_pauses_no_producer()
    {
        var time = new FakeTimeProvider();
        await using var node = Node(new Clock(time), FlushMode.Os, new FaultyStorage());
        var settings = new LogSettings { Rpo = new Rpo(TimeSpan.FromSeconds(5), 1), RetentionAge = null };
        var topic = node.Partitions.Put(Image(OnTwoBrokers), settings, leaderEpoch: 0);
        Assert.Equal(ErrorCode.None, topic.Find(0)!.Append(DataNode.Batch(), 13).Error);

        node.Partitions.Put(Image(OnTwoBrokers with { Leader = 9, LeaderChanges = 1, PartitionEpoch = 1 }), settings, leaderEpoch: 0);
        for (var attempt = 0; attempt < 2; attempt++)
        {
            var answer = await node.Start(DataNode.Produce(topic, -1, (0, DataNode.Batch())), 13);
            Assert.Equal((ErrorCode.NotLeaderOrFollower, TimeSpan.Zero), (ResultOf(answer).Error, answer.Mute));
            time.Advance(TimeSpan.FromSeconds(4));
        }
    }

    private static TopicImage Image(PartitionImage partition) =>
        new(PartitionWorld.TopicId, "t", [partition], ImmutableSortedDictionary<string, string>.Empty);

    private static DataNode Node(Clock clock, FlushMode flush, FaultyStorage disk) => new(
        partitions: new PartitionTable(new PartitionTableOptions("/logs", flush, clock, NullLogger.Instance, Storage: disk) { NodeId = DataNode.NodeId }),
        clock: clock);

    private static AnsweredPartition Single(Answer answer) => Assert.Single(Assert.Single(DataNode.Read<ProduceResponse>(answer, 13).Responses).PartitionResponses);

    private static (ErrorCode Error, long Offset) ResultOf(Answer answer)
    {
        var result = Single(answer);
        return ((ErrorCode)result.ErrorCode, result.BaseOffset);
    }
}
