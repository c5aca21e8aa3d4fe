using Broker.Core.Fetching;
using Broker.Core.Groups;
using Broker.Core.Metadata;
using Broker.Node.Fetching;
using Broker.Node.Coordinators;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Tests.Simulation.Cluster;

// The requests that the broker serves, as the production APIs do.
internal sealed partial class SimulatedBroker
{
    private const short AcksAll = -1;

    private SimulatedCoordinator? _coordinator;

    public void Produce(byte[] bytes, Action<byte[]> respond)
    {
        var request = MessageBytes.Read<ProduceRequest>(bytes, MessageBytes.ProduceVersion);
        var topic = request.TopicData[0];
        var asked = topic.PartitionData[0];
        if (Partitions.Find(topic.TopicId, asked.Index) is not { } partition)
        {
            Answer(ErrorCode.UnknownTopicId, -1);
            return;
        }

        // If the batch is a duplicate of a committed one, the callback runs before Append returns.
        var (baseOffset, error) = (-1L, (ErrorCode?)null);
        var committed = new CommitCall(result =>
        {
            Invariant.Require("P2", result != ErrorCode.None || !partition.HasFailed, $"{this} acknowledges records of {partition.Name} after its log has failed");
            error = result;
            AnswerIfKnown();
        });
        var outcome = partition.Append(asked.Records.Memory.ToArray(), MessageBytes.ProduceVersion, committed, 0, request.Acks == AcksAll);
        if (outcome.Error != ErrorCode.None)
        {
            if (outcome.Error == ErrorCode.KafkaStorageError)
            {
                Cover("refuse records (disk)", "leader");
                FlushSoon(partition);
            }

            Answer(outcome.Error, -1);
            return;
        }

        baseOffset = outcome.BaseOffset;
        AnswerIfKnown();
        FlushSoon(partition);

        void AnswerIfKnown()
        {
            if (baseOffset >= 0 && error is { } known)
            {
                Cover(request.Acks == AcksAll ? "produce (acks=all)" : "produce (acks=1)", "leader");
                Answer(known, baseOffset);
            }
        }

        void Answer(ErrorCode result, long offset) => respond(MessageBytes.Write(
            new ProduceResponse
            {
                Responses = [new() { TopicId = topic.TopicId, PartitionResponses = [new() { Index = asked.Index, ErrorCode = (short)result, BaseOffset = offset }] }],
            },
            MessageBytes.ProduceVersion));
    }

    /// <summary>Appends a link's batch to the mirror. Responds with no bytes once it is committed, and not at all after an error.</summary>
    public void AppendMirrored(byte[] batch, Action<byte[]> respond)
    {
        if (Partitions.Find(ClusterSimulation.Mirror, 0) is { } partition)
        {
            partition.AppendMirrored(batch, ModelLink.FencingEpoch, sourceLogStartOffset: 0, new CommitCall(Committed));
            FlushSoon(partition);
        }

        void Committed(ErrorCode error)
        {
            if (error == ErrorCode.None)
            {
                Cover("append to a mirror", "leader");
                respond([]);
            }
        }
    }

    /// <summary>Serves followers and consumers, without waiting for records.</summary>
    public byte[] Fetch(byte[] bytes)
    {
        var request = MessageBytes.Read<FetchRequest>(bytes, MessageBytes.FetchVersion);
        var replica = request.ReplicaState;
        var topic = request.Topics[0];
        var asked = topic.Partitions[0];
        if (replica.ReplicaId >= 0)
        {
            Partitions.Find(topic.TopicId, asked.Partition)?.OnFollowerFetch(
                replica.ReplicaId, replica.ReplicaEpoch, asked.CurrentLeaderEpoch, asked.FetchOffset, asked.LastFetchedEpoch);
        }

        var partition = new WatchedSession(reusesPartitions: false).Put(new FetchKey(null, topic.TopicId, asked.Partition));
        (partition.FetchOffset, partition.MaxBytes, partition.IsFollower) = (asked.FetchOffset, asked.PartitionMaxBytes, replica.ReplicaId >= 0);
        (partition.CurrentLeaderEpoch, partition.LastFetchedEpoch) = (asked.CurrentLeaderEpoch, asked.LastFetchedEpoch);
        var budget = new FetchBudget(request.MaxBytes, request.MaxBytes);
        PartitionFetch.Resolve(partition, Partitions);
        PartitionFetch.Read(partition, ref budget, MessageBytes.FetchVersion);
        if (!partition.IsFollower && partition.Error == ErrorCode.None)
        {
            Cover("consume", "leader");
            world.Checks.Exposed(this, partition.Found!, partition.HighWatermark);
        }

        using var writer = FetchAnswer.Write(MessageBytes.FetchVersion, 0, ErrorCode.None, 0, [partition], readCommitted: false);
        return writer.ToArray();
    }

    /// <summary>A follower does not fetch a partition, because its log has failed.</summary>
    public void ForgetFollower(byte[] bytes)
    {
        var request = MessageBytes.Read<FetchRequest>(bytes, MessageBytes.FetchVersion);
        var topic = request.ForgottenTopicsData[0];
        Partitions.Find(topic.TopicId, topic.Partitions[0])?.OnFollowerStopped(request.ReplicaState.ReplicaId, request.ReplicaState.ReplicaEpoch);
    }

    public void CommitOffset(byte[] bytes, Action<byte[]> respond)
    {
        var request = MessageBytes.Read<OffsetCommitRequest>(bytes, MessageBytes.OffsetCommitVersion);
        var topic = request.Topics[0];
        var asked = topic.Partitions[0];
        if (FindCoordinator() is not { } coordinator)
        {
            Answer(ErrorCode.NotCoordinator);
            return;
        }

        coordinator.Ask(
            number => new GroupInput.CommitOffsets(
                number,
                request.GroupId,
                request.MemberId,
                request.GroupInstanceId,
                request.GenerationIdOrMemberEpoch,
                request.RetentionTimeMs,
                [new OffsetToCommit(topic.Name, Guid.Empty, asked.PartitionIndex, asked.CommittedOffset, asked.CommittedLeaderEpoch, asked.CommittedMetadata)]),
            reply => Answer(reply is GroupReply.Offsets { Error: ErrorCode.None, Partitions: [var error] } ? error : reply.Error));

        void Answer(ErrorCode error)
        {
            Cover("commit offsets", "coordinator");
            respond(MessageBytes.Write(
                new OffsetCommitResponse { Topics = [new() { Name = topic.Name, Partitions = [new() { PartitionIndex = asked.PartitionIndex, ErrorCode = (short)error }] }] },
                MessageBytes.OffsetCommitVersion));
        }
    }

    public void FetchOffset(byte[] bytes, Action<byte[]> respond)
    {
        var request = MessageBytes.Read<OffsetFetchRequest>(bytes, MessageBytes.OffsetFetchVersion).Groups[0];
        var topic = request.Topics![0];
        if (FindCoordinator() is not { } coordinator)
        {
            Answer(ErrorCode.NotCoordinator, -1);
            return;
        }

        coordinator.Ask(
            number => new GroupInput.FetchOffsets(number, request.GroupId, [new OffsetKey(topic.Name, topic.PartitionIndexes[0])]),
            reply => Answer(reply.Error, reply is GroupReply.Fetched { Found: [var found] } ? found.Value?.Offset ?? -1 : -1));

        void Answer(ErrorCode error, long offset)
        {
            Cover("fetch offsets", "coordinator");
            respond(MessageBytes.Write(
                new OffsetFetchResponse
                {
                    Groups =
                    [
                        new()
                        {
                            GroupId = request.GroupId,
                            ErrorCode = (short)error,
                            Topics = [new() { Name = topic.Name, Partitions = [new() { PartitionIndex = topic.PartitionIndexes[0], CommittedOffset = offset }] }],
                        },
                    ],
                },
                MessageBytes.OffsetFetchVersion));
        }
    }

    /// <summary>The coordinator of all groups, if this broker leads __consumer_offsets and knows that all of its records are committed.</summary>
    private SimulatedCoordinator? FindCoordinator()
    {
        if (Partitions.Find(TopicNames.ConsumerOffsets, 0) is not { IsLeader: true } partition)
        {
            return _coordinator = null;
        }

        // If the partition was moved away and back, there is a new object for it.
        if (_coordinator is { HasStopped: false, Log: { IsSameLeadership: true } known } && known.Partition == partition)
        {
            return _coordinator;
        }

        var log = new PartitionCoordinatorLog(partition);
        return _coordinator = log.IsCommitted && !log.HasEnded && partition.IsCaughtUp
            ? new SimulatedCoordinator(log, () => Partitions.Options.Clock.Now, world.Errors, () => FlushSoon(partition))
            : null;
    }
}
