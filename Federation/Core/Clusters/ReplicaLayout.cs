namespace Federation.Core.Clusters;

/// <summary>Where the replicas are while a <see cref="ReplicaPlan"/> is made, with the sums for each broker.</summary>
internal sealed class ReplicaLayout
{
    /// <summary>Counts replicas of all topics. No topic has an empty name.</summary>
    public const string AllTopics = "";

    /// <summary>A smaller partition counts as empty. It is cheap to move, and its size says little about its future.</summary>
    private const long MinBytes = 1_000_000;

    /// <summary>So does a partition with less than this part of the mean size.</summary>
    private const double MinPartOfMean = 0.02;

    private readonly Dictionary<int, long> _bytes = [];

    public ReplicaLayout(IEnumerable<ReplicaHost> hosts, IReadOnlyList<PartitionReplicas> partitions)
    {
        // A broker without a rack is a rack of its own.
        Racks = hosts.ToDictionary(static host => host.NodeId, static host => host.Rack ?? $"broker {host.NodeId}");
        var least = Math.Max(MinBytes, MinPartOfMean * partitions.Select(static partition => partition.Bytes).DefaultIfEmpty().Average());
        Entries = [.. partitions.Select((partition, i) => new Entry(partition, partition.Bytes < least ? 0 : partition.Bytes, i))];
        Entries.ForEach(entry => Count(entry, 1));
    }

    /// <summary>The brokers that may have replicas, with their racks.</summary>
    public Dictionary<int, string> Racks { get; }

    public List<Entry> Entries { get; }

    public Tally Replicas { get; } = new();

    public Tally Leaders { get; } = new();

    public long BytesOn(int broker) => _bytes.GetValueOrDefault(broker);

    /// <summary>Whether a replica can go to another broker, and the partition is then in as many racks as before.</summary>
    public bool CanMove(Entry entry, int from, int to) => entry.Brokers.Contains(from) && !entry.Brokers.Contains(to)
        && (Racks[from] == Racks[to] || ReplicasInRackOf(entry.Brokers, to) == 0 || ReplicasInRackOf(entry.Brokers, from) > 1);

    public int ReplicasInRackOf(List<int> brokers, int broker) => brokers.Count(other => Racks[other] == Racks[broker]);

    public void Move(Entry entry, int from, int to) => Set(entry, entry.Brokers.ConvertAll(broker => broker == from ? to : broker));

    public void Set(Entry entry, List<int> brokers)
    {
        Count(entry, -1);
        entry.Brokers = brokers;
        Count(entry, 1);
    }

    private void Count(Entry entry, int by)
    {
        foreach (var broker in entry.Brokers)
        {
            Replicas.Add(entry.Topic, broker, by);
            _bytes[broker] = BytesOn(broker) + (by * entry.Bytes);
        }

        Leaders.Add(entry.Topic, entry.Brokers[0], by);
    }

    /// <summary>A partition with its planned replicas.</summary>
    internal sealed class Entry(PartitionReplicas before, long bytes, int index)
    {
        public PartitionReplicas Before { get; } = before;

        public string Topic => Before.Topic;

        /// <summary>The size of one replica; 0 if the partition counts as empty.</summary>
        public long Bytes => bytes;

        /// <summary>Its place in <see cref="Entries"/>.</summary>
        public int Index => index;

        public List<int> Brokers { get; set; } = [.. before.Brokers];
    }

    /// <summary>Counts for each broker, of each topic and in total.</summary>
    internal sealed class Tally
    {
        private readonly Dictionary<(string Topic, int Broker), int> _counts = [];

        public int Of(string topic, int broker) => _counts.GetValueOrDefault((topic, broker));

        public void Add(string topic, int broker, int by)
        {
            _counts[(topic, broker)] = Of(topic, broker) + by;
            _counts[(AllTopics, broker)] = Of(AllTopics, broker) + by;
        }
    }
}
