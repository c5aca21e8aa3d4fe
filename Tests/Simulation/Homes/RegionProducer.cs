using Protocol.Wire;
using Protocol.Wire.Records;

namespace Tests.Simulation.Homes;

/// <summary>
/// An idempotent producer. It writes to one partition, sends one batch after the other to a gateway, and retries each until it is acknowledged. If a gateway does not answer or has an error, it may
/// use another region's.
/// </summary>
internal sealed class RegionProducer(HomeSimulation world, SimulatedTopic topic, int id)
{
    private const int TimeoutMs = 1_000;
    private const long NoId = -1;
    private const double RestartChance = 0.03;

    private long _producerId = NoId;
    private int _gateway = id % 2;
    private int _partition;
    private byte[]? _batch;
    private long _value;
    private bool _isPaused;
    private int _attempts;
    private int _sequence;
    private int _count;
    private ErrorCode _lastError;
    private int _leaderEpoch = -1;

    /// <summary>Batches that were acknowledged.</summary>
    public int Done { get; private set; }

    /// <summary>How often the producer failed, so that the application created another one.</summary>
    public int Failures { get; private set; }

    public string Describe() => $"producer {_producerId}: batch {_value} at sequence {_sequence}, last error {_lastError}";

    public void Pause(int partition) => _isPaused |= partition == _partition;

    /// <summary>Ends a pause.</summary>
    public void Resume() => _isPaused = false;

    public void Next()
    {
        if (_isPaused)
        {
            world.After(TimeoutMs / 4, Next);
        }
        else if (!world.IsEnding)
        {
            if (id % topic.Image.Partitions is var partition && partition != _partition)
            {
                (_partition, _producerId, _sequence, _leaderEpoch) = (partition, NoId, 0, -1);
            }
            else if (world.Random.Chance(RestartChance))
            {
                (_producerId, _sequence) = (NoId, 0);
            }

            _count = 1 + world.Random.Next(3);
            _value = world.NextValue();
            _batch = null;
            Send();
        }
    }

    private byte[] Build()
    {
        var builder = new RecordBatchBuilder { ProducerId = _producerId, ProducerEpoch = 0, BaseSequence = _sequence };
        for (var i = 0; i < _count; i++)
        {
            var nowMs = world.Clock.GetUtcNow().ToUnixTimeMilliseconds();
            if (world.Compaction is { } compaction)
            {
                compaction.AddRecord(builder, nowMs, _value, isFirst: i == 0);
            }
            else
            {
                builder.Append(nowMs, NullableBytes.Null, BitConverter.GetBytes(_value));
            }
        }

        return builder.Build();
    }

    private void Send()
    {
        if (topic.IsDeleted)
        {
            return;
        }

        var (attempt, partition, gateway) = (++_attempts, _partition, world.Hosts[_gateway]);
        world.After(TimeoutMs, () => Answered(attempt, ErrorCode.RequestTimedOut, leaderEpoch: -1));
        _producerId = _producerId == NoId && gateway.Broker.IsRunning ? world.NextProducerId(gateway.Broker) : _producerId;
        if (_producerId != NoId)
        {
            var batch = _batch ??= Build();
            world.Send(HomeSimulation.Clients, gateway.Address, () => gateway.Produce(
                topic, partition, batch, (error, leaderEpoch) => world.Send(gateway.Address, HomeSimulation.Clients, () => Answered(attempt, error, leaderEpoch))));
        }
    }

    private void Answered(int attempt, ErrorCode error, int leaderEpoch)
    {
        if (attempt != _attempts)
        {
            return;
        }

        _attempts++;
        if (error == ErrorCode.None)
        {
            Done++;
            _sequence += _count;
            world.After(1 + world.Random.Next(world.MaxPauseMs), Next);
            return;
        }

        // A ledger from a backup may lack the partition, so that it is never created.
        _partition = error == ErrorCode.UnknownTopicOrPartition && _sequence == 0 ? id % topic.Image.Partitions : _partition;
        _lastError = error;
        _leaderEpoch = Math.Max(_leaderEpoch, leaderEpoch);
        RefreshMetadata();
        if (error is ErrorCode.OutOfOrderSequenceNumber or ErrorCode.InvalidProducerEpoch)
        {
            Failures++;
            world.Note($"producer {_producerId} fails at sequence {_sequence}: {error}");
            (_producerId, _sequence, _batch) = (NoId, 0, null);
        }

        world.After(1 + world.Random.Next(world.MaxRetryPauseMs), Send);
    }

    /// <summary>
    /// After an error, the producer asks its gateway for metadata, and at times another region's. Like librdkafka and the Java client, it ignores metadata with an older leader
    /// epoch than it has seen in metadata or in an error. So it does not return from a new home to an old one that is cut off and still accepts writes. That one lacks the
    /// batches in between, and would refuse the next one with OUT_OF_ORDER_SEQUENCE_NUMBER.
    /// </summary>
    private void RefreshMetadata()
    {
        if (!topic.Image.IsIn(HomeSimulation.Regions[_gateway]))
        {
            // A ledger from a backup has forgotten this region's mirror. The application starts again in the home.
            (_gateway, _leaderEpoch) = (topic.Home, -1);
        }

        Ask(_gateway);
        if (world.Random.Chance(0.3))
        {
            Ask(world.Random.Next(world.Hosts.Length));
        }
    }

    private void Ask(int gateway)
    {
        if (world.Hosts[gateway].AnnouncedEpoch(topic, _partition) is { } epoch && epoch >= _leaderEpoch)
        {
            (_gateway, _leaderEpoch) = (gateway, epoch);
        }
    }
}
