using Kernel;
using Kernel.Machines;

namespace Broker.Core.Metadata;

/// <summary>
/// Chooses the brokers for new partitions. It spreads a partition's replicas over as many racks as possible, and a topic's leaders and replicas evenly over the
/// brokers. Among equal brokers it takes those with the fewest leaders or replicas in the whole cluster. It uses fenced brokers last, and never as leaders.
/// </summary>
internal sealed class ReplicaPlacement
{
    private readonly Candidate[] _brokers;
    private readonly Prng _chance;

    /// <param name="entropy">Seeds the random choice between equal brokers.</param>
    public ReplicaPlacement(ClusterImage image, ulong entropy)
        : this(image, BrokerLoad.In(image), entropy)
    {
    }

    /// <param name="load">That of the image.</param>
    internal ReplicaPlacement(ClusterImage image, BrokerLoad load, ulong entropy)
    {
        _chance = new Prng(entropy);
        _brokers = [.. image.Brokers.Values.Where(b => !b.IsShuttingDown).Select(b => new Candidate(b.NodeId, b.Rack, b.IsFenced, load.Of(b.NodeId)))];
    }

    /// <summary>The number of brokers that can have replicas.</summary>
    public int BrokerCount => _brokers.Length;

    /// <summary>Whether any broker can lead a new partition.</summary>
    public bool HasLeader => _brokers.Any(b => !b.IsFenced);

    /// <summary>
    /// Chooses the replicas of one topic's new partitions, the leader of each first. There must be at least as many brokers as replicas, and one that can lead.
    /// </summary>
    /// <param name="present">The topic's existing partitions.</param>
    public NodeList[] Place(int partitions, int replicationFactor, IReadOnlyList<PartitionImage> present)
    {
        Ensure.That(replicationFactor >= 1 && replicationFactor <= _brokers.Length && HasLeader, "there are enough brokers for every replica");
        if (_brokers.Length == 1)
        {
            var all = new NodeList[partitions];
            Array.Fill(all, [_brokers[0].NodeId]);
            return all;
        }

        foreach (var broker in _brokers)
        {
            broker.TopicLeaders = present.Count(p => p.Replicas[0] == broker.NodeId);
            broker.TopicReplicas = present.Count(p => p.Replicas.Contains(broker.NodeId));
        }

        var placed = new NodeList[partitions];
        for (var i = 0; i < partitions; i++)
        {
            placed[i] = PlaceOne(replicationFactor);
        }

        return placed;
    }

    private NodeList PlaceOne(int replicationFactor)
    {
        var chosen = new List<Candidate>(replicationFactor);
        foreach (var broker in _brokers)
        {
            broker.Lot = _chance.NextBits();
        }

        while (chosen.Count < replicationFactor)
        {
            var isLeader = chosen.Count == 0;
            var next = Best(chosen);
            chosen.Add(next);
            next.Replicas++;
            next.TopicReplicas++;
            if (isLeader)
            {
                next.Leaders++;
                next.TopicLeaders++;
            }
        }

        return NodeList.Of(chosen.Select(c => c.NodeId));
    }

    /// <summary>The broker for a partition's next replica. This runs for each replica and each broker, so it allocates nothing.</summary>
    private Candidate Best(List<Candidate> chosen)
    {
        var (isLeader, best, lowest) = (chosen.Count == 0, (Candidate?)null, default((bool, int, int, int, ulong)));
        foreach (var broker in _brokers)
        {
            var inRack = 0;
            foreach (var other in chosen)
            {
                inRack += other.Rack is not null && other.Rack == broker.Rack ? 1 : 0;
            }

            var rank = (broker.IsFenced, inRack, isLeader ? broker.TopicLeaders : broker.TopicReplicas, isLeader ? broker.Leaders : broker.Replicas, broker.Lot);
            if ((best is null || rank.CompareTo(lowest) < 0) && !chosen.Contains(broker))
            {
                (best, lowest) = (broker, rank);
            }
        }

        return best!;
    }

    private sealed class Candidate(int nodeId, string? rack, bool isFenced, (int Replicas, int Leaders) load)
    {
        public int NodeId { get; } = nodeId;

        public string? Rack { get; } = rack;

        public bool IsFenced { get; } = isFenced;

        public int Leaders { get; set; } = load.Leaders;

        public int Replicas { get; set; } = load.Replicas;

        public int TopicLeaders { get; set; }

        public int TopicReplicas { get; set; }

        public ulong Lot { get; set; }
    }
}
