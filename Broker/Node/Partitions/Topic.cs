using System.Collections;
using Broker.Core.Metadata;
using Broker.Core.Replication;

namespace Broker.Node.Partitions;

/// <summary>
/// A topic on this broker, with its current metadata, settings and partitions. Partitions are added, never removed. In a large cluster, a broker has replicas of few of them,
/// so the others get their object only when they are asked for.
/// </summary>
public sealed class Topic
{
    private readonly Lock _creating = new();
    private volatile TopicImage _image;
    private volatile LogSettings _settings;
    private volatile Partition?[] _partitions = [];
    private Func<int, Partition>? _create;

    internal Topic(TopicImage image, LogSettings settings)
    {
        _image = image;
        _settings = settings;
        Partitions = new AllPartitions(this);
    }

    public Guid Id => _image.Id;
    public string Name => _image.Name;

    /// <summary>The topic as the metadata log says.</summary>
    public TopicImage Image => _image;

    /// <summary>The effective settings of the topic's logs.</summary>
    public LogSettings Settings
    {
        get => _settings;
        internal set => _settings = value;
    }

    /// <summary>Set when the topic is the read-only copy of another region's.</summary>
    public MirrorOrigin? Mirror => _image.Mirror;

    /// <summary>All partitions, by index. To go through those of this broker, use <see cref="Replicas"/>.</summary>
    public IReadOnlyList<Partition> Partitions { get; }

    /// <summary>Whether this is an internal topic: clients can read it, but not write to it.</summary>
    public bool IsInternal => _image.IsInternal;

    /// <summary>The last <see cref="Image"/> from metadata with the registration of this start of the broker; null before that.</summary>
    internal TopicImage? RegisteredImage { get; set; }

    /// <summary>The partitions of which this broker has a replica, by index.</summary>
    internal IEnumerable<Partition> Replicas => Created.Where(static partition => partition.Role != ReplicaRole.None);

    /// <summary>The partitions that have an object, by index: the replicas, and those of other brokers that were asked for.</summary>
    internal IEnumerable<Partition> Created => _partitions.OfType<Partition>();

    /// <summary>The partition, or null when there is none of that index.</summary>
    public Partition? Find(int index) => _partitions is var partitions && (uint)index < (uint)partitions.Length ? partitions[index] ?? Create(index) : null;

    /// <summary>The partition if this broker has a replica of it; else null.</summary>
    internal Partition? FindReplica(int index) =>
        _partitions is var partitions && (uint)index < (uint)partitions.Length && partitions[index] is { Role: not ReplicaRole.None } replica ? replica : null;

    /// <summary>Takes new metadata, and creates the replicas that a broker has got with it. Returns their indexes.</summary>
    /// <param name="create">Creates the partition with an index, as this metadata says.</param>
    internal HashSet<int> Update(TopicImage image, LogSettings settings, int nodeId, Func<int, Partition> create)
    {
        lock (_creating)
        {
            // A mirror that becomes a home must need its lease before it accepts the first write.
            _settings = settings;
            (_image, _create) = (image, create);
            var (partitions, added) = (_partitions, new HashSet<int>());
            Array.Resize(ref partitions, Math.Max(partitions.Length, image.PartitionCount));
            for (var i = 0; i < image.PartitionCount; i++)
            {
                if (partitions[i] is null && image.Partitions[i].Replicas.Contains(nodeId))
                {
                    Volatile.Write(ref partitions[i], create(i));
                    added.Add(i);
                }
            }

            _partitions = partitions;
            return added;
        }
    }

    /// <summary>Forgets a replica that has moved to another broker.</summary>
    internal void Remove(int index) => Volatile.Write(ref _partitions[index], null);

    private Partition Create(int index)
    {
        lock (_creating)
        {
            if (_partitions[index] is not { } partition)
            {
                Volatile.Write(ref _partitions[index], partition = _create!(index));
            }

            return partition;
        }
    }

    private sealed class AllPartitions(Topic topic) : IReadOnlyList<Partition>
    {
        public int Count => topic._partitions.Length;

        public Partition this[int index] => topic.Find(index) ?? throw new ArgumentOutOfRangeException(nameof(index));

        public IEnumerator<Partition> GetEnumerator() => Enumerable.Range(0, Count).Select(index => this[index]).GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }
}
