using System.Runtime.InteropServices;

namespace Broker.Core.Metadata;

/// <summary>How many replicas each broker has, and of how many it is the preferred leader. Kept up to date, so that a new topic does not have to count all partitions.</summary>
internal sealed class BrokerLoad
{
    private readonly Dictionary<int, (int Replicas, int Leaders)> _counts = [];

    public static BrokerLoad In(ClusterImage image)
    {
        var load = new BrokerLoad();
        foreach (var topic in image.Topics.Values)
        {
            load.Count(topic.Partitions.AsSpan(), 1);
        }

        return load;
    }

    public (int Replicas, int Leaders) Of(int nodeId) => _counts.GetValueOrDefault(nodeId);

    /// <param name="sign">1 for partitions that are added, -1 for those that are removed.</param>
    public void Count(ReadOnlySpan<PartitionImage> partitions, int sign)
    {
        foreach (var partition in partitions)
        {
            foreach (var id in partition.Replicas.Span)
            {
                ref var counts = ref CollectionsMarshal.GetValueRefOrAddDefault(_counts, id, out _);
                counts = (counts.Replicas + sign, counts.Leaders + (id == partition.Replicas[0] ? sign : 0));
            }
        }
    }
}
