using Broker.Core.Metadata;
using Broker.Node.Partitions;
using Broker.Node.Waiting;

namespace Broker.Node.Metadata;

/// <summary>
/// Leaves out leader epochs for a broker whose disk may be from a backup. It may have used the next epochs after the backup, and consumers could not tell the records that it
/// wrote then from new ones with the same epoch and offset (KIP-320).
/// </summary>
public static class LeaderEpochGaps
{
    /// <summary>More than the restarts and elections that are usual between a backup and its restore.</summary>
    internal const int Skipped = 64;

    /// <summary>Raises the epochs of the partitions that this broker leads, unless they are mirrors. Throws <see cref="IOException"/> if that fails.</summary>
    public static async Task SkipAsync(MetadataStore metadata, PartitionTable partitions, IReadOnlyList<Guid> topics, CancellationToken cancel)
    {
        var wanted = topics.Select(id => partitions.FindTopic(id)).Where(static topic => topic is { Mirror: null }).SelectMany(static topic => topic!.Replicas)
            .Where(static partition => partition.IsLeader).Select(static partition => (Partition: partition, Epoch: EpochAfterGap(partition))).ToList();
        if (wanted.Count == 0)
        {
            return;
        }

        var (nodeId, clock) = (partitions.Options.NodeId, partitions.Options.Clock);
        var floors = wanted.ConvertAll(static raised => new LeaderEpochFloor(raised.Partition.Topic.Id, raised.Partition.Index, raised.Epoch));
        await metadata.ExecuteAsync(new ClusterCommand.RaiseLeaderEpochs(nodeId, metadata.Image.Brokers.GetValueOrDefault(nodeId)?.BrokerEpoch ?? -1, floors)).ConfigureAwait(false);
        if (!await ReplicaWait.UntilAsync(clock, () => wanted.TrueForAll(static raised => raised.Partition.AssignedEpoch >= raised.Epoch), cancel).ConfigureAwait(false))
        {
            throw new IOException($"the controller has not raised the leader epochs of broker {nodeId}");
        }
    }

    /// <summary>Gaps use at most half of the home's range of epochs, so that a broker that starts again and again does not reach the next home's.</summary>
    private static int EpochAfterGap(Partition partition)
    {
        var fencingEpoch = Math.Max(1, partition.Topic.Image.HomeEpoch);
        var (first, next) = (ClusterLedger.FirstLeaderEpochOf(fencingEpoch), ClusterLedger.FirstLeaderEpochOf(fencingEpoch + 1));
        return Math.Min(partition.LeaderEpoch + Skipped, first + ((next - first) / 2));
    }
}
