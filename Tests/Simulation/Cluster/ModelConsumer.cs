using Broker.Core.Metadata;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Tests.Simulation.Cluster;

/// <summary>
/// The only member of its group. It reads a partition, commits its position now and then, and sometimes starts again at the committed position. When a request
/// times out, it closes the connection, so brokers do not serve that request later.
/// </summary>
internal sealed class ModelConsumer(ClusterSimulation world, int id)
{
    private const int TimeoutMs = 400;
    private const int MaxBytes = 10_000;

    private readonly string _group = $"group-{id}";
    private readonly int _partition = id % ClusterSimulation.Partitions;

    /// <summary>
    /// The last offset that is known to be committed, and all that the consumer has tried to commit since, oldest first. The broker may have stored an offset
    /// although its response was lost or was an error.
    /// </summary>
    private readonly List<long> _offsets = [-1];

    private long _attempts;
    private long _position = -1;

    /// <summary>Requests that were answered without an error.</summary>
    public int Done { get; private set; }

    public override string ToString() => $"consumer {id}";

    public void Next()
    {
        if (world.RecordsId is not { } topicId)
        {
            world.After(100, Next);
        }
        else if (_position < 0)
        {
            FetchOffset();
        }
        else if (!world.IsEnding && world.Random.Chance(0.1))
        {
            CommitOffset();
        }
        else
        {
            Read(topicId);
            _position = world.Random.Chance(0.01) ? -1 : _position;
        }
    }

    private void FetchOffset()
    {
        var request = MessageBytes.Write(
            new OffsetFetchRequest { Groups = [new() { GroupId = _group, Topics = [new() { Name = ClusterSimulation.Records, PartitionIndexes = [_partition] }] }] },
            MessageBytes.OffsetFetchVersion);
        var isCurrent = false;
        Ask(
            TopicNames.ConsumerOffsets,
            0,
            (broker, respond) =>
            {
                // A leader that was replaced and does not know it yet may have older offsets.
                isCurrent = world.IsLeader(broker, TopicNames.ConsumerOffsets, 0);
                broker.FetchOffset(request, respond);
            },
            response =>
            {
                var group = MessageBytes.Read<OffsetFetchResponse>(response, MessageBytes.OffsetFetchVersion).Groups[0];
                if (group.ErrorCode != (short)ErrorCode.None || !isCurrent)
                {
                    return false;
                }

                var offset = group.Topics[0].Partitions[0].CommittedOffset;
                var found = _offsets.IndexOf(offset);
                Invariant.Require("G2", found >= 0, $"{_group} is at {offset}, it committed {_offsets[0]} and then tried {string.Join(", ", _offsets.Skip(1))}");
                _offsets.RemoveRange(0, found);
                _position = Math.Max(0, offset);
                return true;
            });
    }

    private void CommitOffset()
    {
        _offsets.Add(_position);
        var request = MessageBytes.Write(
            new OffsetCommitRequest
            {
                GroupId = _group,
                Topics = [new() { Name = ClusterSimulation.Records, Partitions = [new() { PartitionIndex = _partition, CommittedOffset = _position }] }],
            },
            MessageBytes.OffsetCommitVersion);
        Ask(TopicNames.ConsumerOffsets, 0, (broker, respond) => broker.CommitOffset(request, respond), response =>
        {
            var error = (ErrorCode)MessageBytes.Read<OffsetCommitResponse>(response, MessageBytes.OffsetCommitVersion).Topics[0].Partitions[0].ErrorCode;
            if (error != ErrorCode.None)
            {
                return false;
            }

            _offsets.RemoveRange(0, _offsets.Count - 1);
            return true;
        });
    }

    private void Read(Guid topicId)
    {
        var (position, epoch) = (_position, world.LeaderOf(ClusterSimulation.Records, _partition).Epoch);
        var request = MessageBytes.Write(
            new FetchRequest
            {
                MaxBytes = MaxBytes,
                Topics =
                [
                    new()
                    {
                        TopicId = topicId,
                        Partitions = [new() { Partition = _partition, CurrentLeaderEpoch = epoch, FetchOffset = position, PartitionMaxBytes = MaxBytes }],
                    },
                ],
            },
            MessageBytes.FetchVersion);
        Ask(ClusterSimulation.Records, _partition, (broker, respond) => respond(broker.Fetch(request)), response =>
        {
            var answer = MessageBytes.ReadFetchResponse(response).Responses[0].Partitions[0];
            Invariant.Require("P1", answer.ErrorCode != (short)ErrorCode.OffsetOutOfRange, $"{this} has read up to {position}, and the leader of epoch {epoch} has no such offset");
            var batches = new RecordBatchReader(answer.Records.Memory.Span);
            while (batches.MoveNext())
            {
                Invariant.Require("P9", batches.Header.BaseOffset <= position || world.Compaction is not null, $"{this} asked for {position} and got {batches.Header.BaseOffset}");
                world.Checks.Consume(_partition, batches.Current);
                position = batches.Header.NextOffset;
                Invariant.Require("P1", position <= answer.HighWatermark, $"{this} reads up to {position}, committed is {answer.HighWatermark}");
            }

            _position = _position < 0 ? _position : position;
            return answer.ErrorCode == (short)ErrorCode.None;
        });
    }

    /// <summary>Sends a request to a partition's leader. After the response, or after a timeout, the consumer sends its next request.</summary>
    private void Ask(string topic, int partition, Action<SimulatedBroker, Action<byte[]>> serve, Func<byte[], bool> answered)
    {
        var attempt = ++_attempts;
        world.Ask(
            world.FindBroker(topic, partition),
            (broker, respond) =>
            {
                if (attempt == _attempts)
                {
                    serve(broker, respond);
                }
            },
            response =>
            {
                if (attempt == _attempts)
                {
                    _attempts++;
                    Done += answered(response) ? 1 : 0;
                    world.After(1 + world.Random.Next(world.PauseMs), Next);
                }
            });
        world.After(TimeoutMs, () =>
        {
            if (attempt == _attempts)
            {
                _attempts++;
                Next();
            }
        });
    }
}
