using Federation.Core.Clusters;
using Protocol.Contracts.Control;
using Protocol.Transport.Clusters;
using Broker = Protocol.Wire.Messages.DescribeClusterResponse.DescribeClusterBroker;

namespace Federation.Control.Clusters;

/// <summary>The sizes of all replicas on the disks of a cluster's running brokers.</summary>
/// <param name="byBroker">Has null for a broker that has not answered.</param>
internal sealed class ReplicaSizes(Dictionary<int, Dictionary<(string Topic, int Partition), long>?> byBroker)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    public static async Task<ReplicaSizes> ReadAsync(ClusterClient calls, IEnumerable<Broker> brokers, CancellationToken cancel)
    {
        var reads = brokers.Where(static broker => !broker.IsFenced).Select(async broker =>
            (broker.BrokerId, await ReplicaMoves.SizesAsync(calls, broker, moves: null, Timeout, cancel).ConfigureAwait(false)));
        return new((await Task.WhenAll(reads).ConfigureAwait(false)).ToDictionary());
    }

    /// <summary>The bytes of some brokers before and after a plan.</summary>
    public static BrokerBytes[] Sum(IEnumerable<Broker> brokers, List<PartitionReplicas> partitions, IEnumerable<PartitionReplicas> plan)
    {
        var (before, after) = (ByBroker(partitions), ByBroker(plan.UnionBy(partitions, static p => (p.Topic, p.Partition))));
        return [.. brokers.Select(static broker => broker.BrokerId).Select(id => new BrokerBytes(id, before[id].Sum(), after[id].Sum()))];

        static ILookup<int, long> ByBroker(IEnumerable<PartitionReplicas> all) =>
            all.SelectMany(static p => p.Brokers, static (p, id) => (Id: id, p.Bytes)).ToLookup(static r => r.Id, static r => r.Bytes);
    }

    public bool Has(int broker) => byBroker.GetValueOrDefault(broker) is not null;

    /// <summary>The size of a partition's largest replica. A smaller one may still be catching up.</summary>
    public long Of(PartitionReplicas partition) =>
        partition.Brokers.Max(broker => byBroker.GetValueOrDefault(broker)?.GetValueOrDefault((partition.Topic, partition.Partition))) ?? 0;
}
