using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Tests.Simulation.Cluster;

/// <summary>
/// Sends one batch after the other and retries each until it is acknowledged. With acks=all it is idempotent; with acks=1 it is not, and its records may be lost.
/// </summary>
internal sealed class ModelProducer(ClusterSimulation world, int id, bool acksAll)
{
    private const int TimeoutMs = 400;

    private readonly int _partition = id % ClusterSimulation.Partitions;
    private byte[] _batch = [];
    private long _attempts;
    private long _value;
    private int _sequence;
    private int _count;

    /// <summary>Batches that were acknowledged.</summary>
    public int Done { get; private set; }

    public override string ToString() => $"producer {id}";

    public void Next()
    {
        if (world.IsEnding)
        {
            return;
        }

        _count = 1 + world.Random.Next(3);
        _value = world.NextValue();
        var builder = new RecordBatchBuilder();
        if (acksAll)
        {
            (builder.ProducerId, builder.ProducerEpoch, builder.BaseSequence) = (id, 0, _sequence);
        }

        for (var i = 0; i < _count; i++)
        {
            if (world.Compaction is { } compaction)
            {
                compaction.AddRecord(builder, world.Now.WallMs, _value, isFirst: i == 0);
                continue;
            }

            var value = new byte[sizeof(long) + world.Random.Next(60)];
            BitConverter.TryWriteBytes(value, _value);
            builder.Append(world.Now.WallMs, NullableBytes.Null, value);
        }

        _batch = builder.Build();
        Send();
    }

    private void Send()
    {
        if (world.RecordsId is not { } topicId)
        {
            world.After(100, Send);
            return;
        }

        var attempt = ++_attempts;
        var request = MessageBytes.Write(
            new ProduceRequest
            {
                Acks = (short)(acksAll ? -1 : 1),
                TimeoutMs = TimeoutMs,
                TopicData = [new() { TopicId = topicId, PartitionData = [new() { Index = _partition, Records = new WireRecords(_batch) }] }],
            },
            MessageBytes.ProduceVersion);
        world.Ask(world.FindBroker(ClusterSimulation.Records, _partition), (broker, respond) => broker.Produce(request, respond), response =>
        {
            if (attempt == _attempts)
            {
                _attempts++;
                Answered(MessageBytes.Read<ProduceResponse>(response, MessageBytes.ProduceVersion).Responses[0].PartitionResponses[0]);
            }
        });
        world.After(TimeoutMs, () =>
        {
            if (attempt == _attempts)
            {
                Send();
            }
        });
    }

    private void Answered(ProduceResponse.TopicProduceResponse.PartitionProduceResponse answer)
    {
        if (answer.ErrorCode != (short)ErrorCode.None)
        {
            world.After(1 + world.Random.Next(20), Send);
            return;
        }

        if (acksAll)
        {
            world.Checks.Acknowledge(_partition, answer.BaseOffset, _value);
        }

        Done++;
        _sequence += _count;
        world.After(1 + world.Random.Next(world.PauseMs), Next);
    }
}
