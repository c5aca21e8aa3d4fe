using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Tests.Simulation.Routing;

/// <summary>
/// An idempotent producer that behaves like librdkafka. Each request has one batch, and each partition up to five requests in flight. After an error, it waits for the
/// partition's other answers, and begins again with the first batch that is not acknowledged. If the broker finds a gap before a later batch, it waits for all answers,
/// raises its epoch, and numbers all batches that are not acknowledged from zero. A gap before the first batch is fatal.
/// </summary>
internal sealed class RdKafkaProducer(RoutingSimulation world, SimulatedGateway gateway)
{
    private const int MaxInFlight = 5;
    private const int BackoffMs = 100;
    private readonly Partition[] _partitions = [.. Enumerable.Range(0, RoutingSimulation.Partitions).Select(static index => new Partition(index))];
    private readonly Queue<(Partition Partition, int Batch)> _inFlight = new();
    private readonly RecordBatchBuilder _builder = new();
    private Action<ProduceRequest>? _send;
    private bool _raisesEpoch;

    public short Epoch { get; private set; }

    /// <summary>The number of batches that the application has written.</summary>
    public int Written { get; private set; }

    public int Retries { get; private set; }

    public bool IsIdle => _partitions.All(static partition => partition.Unacknowledged.Count == 0);

    /// <summary>Writes to random partitions until the given time.</summary>
    public void Start(long untilMs)
    {
        // A broker accepts any sequence from a producer that it does not know, so each partition has a batch before the first fault.
        var partition = _partitions[Written < _partitions.Length ? Written : world.Random.Next(_partitions.Length)];
        if (partition.Unacknowledged.Count < 2 * MaxInFlight)
        {
            partition.Unacknowledged.Add(partition.Next++);
            Written++;
            Send();
        }

        if (world.NowMs < untilMs)
        {
            world.After(world.Random.Next(20), () => Start(untilMs));
        }
    }

    private void Send()
    {
        if (_raisesEpoch)
        {
            if (_inFlight.Count > 0)
            {
                return;
            }

            (_raisesEpoch, Epoch) = (false, (short)(Epoch + 1));
            Array.ForEach(_partitions, static p => p.FirstOfEpoch = p.Unacknowledged.FirstOrDefault(p.Next));
        }

        foreach (var partition in _partitions)
        {
            partition.IsDraining &= partition.InFlight > 0;
            while (!partition.IsDraining && world.NowMs >= partition.RetryAtMs && partition.InFlight < Math.Min(MaxInFlight, partition.Unacknowledged.Count))
            {
                var batch = partition.Unacknowledged[partition.InFlight++];
                _inFlight.Enqueue((partition, batch));
                (_send ??= gateway.Connect(OnAnswer))(Request(partition, batch));
            }
        }
    }

    private ProduceRequest Request(Partition partition, int batch)
    {
        _builder.Reset();
        (_builder.ProducerId, _builder.ProducerEpoch, _builder.BaseSequence) = (1, Epoch, batch - partition.FirstOfEpoch);
        _builder.Append(timestampMs: batch, default, default);
        return new() { Acks = -1, TopicData = [new() { Name = SimulatedTopic.Name, PartitionData = [new() { Index = partition.Index, Records = new(_builder.Build()) }] }] };
    }

    private void OnAnswer(ProduceResponse? response)
    {
        if (response is null)
        {
            _send = null;
            while (_inFlight.Count > 0)
            {
                Settle(ErrorCode.NetworkException);
            }
        }
        else
        {
            Settle((ErrorCode)response.Responses.Single().PartitionResponses.Single().ErrorCode);
        }

        Send();
    }

    private void Settle(ErrorCode error)
    {
        var (partition, batch) = _inFlight.Dequeue();
        partition.InFlight--;
        if (error == ErrorCode.None)
        {
            partition.Unacknowledged.RemoveAll(earlier => earlier <= batch);
            return;
        }

        if (error == ErrorCode.OutOfOrderSequenceNumber)
        {
            Invariant.Require("O1", batch != partition.Unacknowledged[0], $"the producer stops, because the broker finds a gap before batch {batch} of partition {partition.Index}");
            _raisesEpoch = true;
        }

        Retries++;
        (partition.IsDraining, partition.RetryAtMs) = (true, world.NowMs + BackoffMs);
        world.After(BackoffMs, Send);
    }

    private sealed class Partition(int index)
    {
        public int Index => index;

        /// <summary>The numbers of the batches, in order. Unless the partition is draining, the first <see cref="InFlight"/> of them are in flight.</summary>
        public List<int> Unacknowledged { get; } = [];

        public int Next { get; set; }

        /// <summary>The number of the batch with the sequence 0.</summary>
        public int FirstOfEpoch { get; set; }

        public int InFlight { get; set; }

        public bool IsDraining { get; set; }

        public long RetryAtMs { get; set; }
    }
}
