using Broker.Core.Append;
using Federation.Core.Routing;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Tests.Simulation.Routing;

/// <summary>
/// The brokers of both regions, as far as one topic needs them. Replicas and mirrors lose nothing, so each partition has one log, with the brokers' own check of
/// sequence numbers. A broker learns late that it has become the leader.
/// </summary>
internal sealed class SimulatedTopic(RoutingSimulation world)
{
    public const string Name = "t";
    private const int Brokers = 3;
    private readonly Partition[] _partitions = [.. Enumerable.Range(0, RoutingSimulation.Partitions).Select(static index => new Partition { Leader = 1 + (index % Brokers) })];
    private RegionId? _home = RoutingSimulation.Regions[0];
    private ProduceTarget? _killed;

    /// <summary>The number of stored batches.</summary>
    public int Stored => _partitions.Sum(static partition => partition.Stored);

    public bool IsUp(ProduceTarget broker) => broker != _killed;

    public MetadataResponse Metadata() => new()
    {
        Brokers = [.. Enumerable.Range(1, Brokers).Select(static id => new MetadataResponse.MetadataResponseBroker { NodeId = id })],
        Topics =
        [
            new()
            {
                Name = Name,
                Partitions = [.. _partitions.Select(static (p, index) =>
                    new MetadataResponse.MetadataResponseTopic.MetadataResponsePartition { PartitionIndex = index, LeaderId = p.Leader, LeaderEpoch = p.Epoch })],
            },
        ],
    };

    /// <summary>Kills the leader of a partition, and starts it again later. Returns null if a broker is down already, or if the home is moving.</summary>
    public ProduceTarget? KillLeader(int index)
    {
        if (_killed is not null || _home is not { } home)
        {
            return null;
        }

        var broker = new ProduceTarget(home, _partitions[index].Leader);
        _killed = broker;
        var electedMs = world.Random.Next(400);
        world.After(electedMs, () => Enumerable.Range(0, _partitions.Length).Where(p => _partitions[p].Leader == broker.NodeId).ToList().ForEach(Elect));
        world.After(electedMs + world.Random.Next(400), () => _killed = null);
        return broker;
    }

    public void Elect(int index)
    {
        var partition = _partitions[index];
        partition.Leader = 1 + ((partition.Leader + world.Random.Next(Brokers - 1)) % Brokers);
        partition.Epoch++;
        partition.LeadsFromMs = world.NowMs + world.Random.Next(300);
    }

    /// <summary>Fences the home, and later makes the other region the home.</summary>
    public void Move(Action<RegionId> moved)
    {
        if (_home is { } old)
        {
            _home = null;
            var next = RoutingSimulation.Regions.Single(region => region != old);
            world.After(100 + world.Random.Next(200), () =>
            {
                _home = next;
                moved(next);
            });
        }
    }

    public ErrorCode Append(ProduceTarget broker, int index, ReadOnlySpan<byte> records)
    {
        var partition = _partitions[index];
        if (broker != (_home is { } home ? new ProduceTarget(home, partition.Leader) : null) || world.NowMs < partition.LeadsFromMs)
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        var batch = ProducerBatch.Of(new RecordBatchHeader(records));
        var verdict = partition.Producers.Check(batch);
        if (verdict is { Error: ErrorCode.None, IsDuplicate: false })
        {
            // The timestamp is the batch's number in its partition.
            Invariant.Require("P8", batch.MaxTimestamp == partition.Stored, $"partition {index} stores batch {batch.MaxTimestamp} at offset {partition.Stored}");
            partition.Producers.Apply(batch, partition.Stored++, world.NowMs);
        }

        return verdict.Error;
    }

    private sealed class Partition
    {
        public ProducerStates Producers { get; } = new(TimeSpan.FromDays(1));

        public int Leader { get; set; }

        public int Epoch { get; set; }

        public long LeadsFromMs { get; set; }

        public int Stored { get; set; }
    }
}
