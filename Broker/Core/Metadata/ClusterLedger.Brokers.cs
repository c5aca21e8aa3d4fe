using Kernel.Machines;
using Protocol.Wire;

namespace Broker.Core.Metadata;

public sealed partial class ClusterLedger
{
    /// <summary>
    /// Prepares the metadata of one broker for a new quorum, which the other brokers may join with empty disks: fences all brokers, and leaves all partitions without a leader.
    /// Changes nothing if the cluster has no other brokers.
    /// </summary>
    public void StopAllFor(int founder)
    {
        if (Image.Brokers.Keys.All(id => id == founder))
        {
            return;
        }

        foreach (var broker in Image.Brokers.Values)
        {
            Apply(new ClusterRecord.BrokerChanged(broker.NodeId, broker.BrokerEpoch, IsFenced: true, IsShuttingDown: false));
        }

        foreach (var topic in Image.Topics.Values)
        {
            ApplyAll([.. topic.Partitions.Select((partition, i) => new ClusterRecord.PartitionChanged(topic.Id, i, LeaderElection.Stopped(partition, founder)))]);
        }
    }

    private Decision<ClusterRecord, ClusterReply> Register(ClusterCommand.RegisterBroker register)
    {
        static Decision<ClusterRecord, ClusterReply> Refused(ErrorCode error, string message) => new([], new ClusterReply.Registered(error, message, -1));

        var broker = register.Broker;
        if (Image.ClusterId.Length > 0 && broker.ClusterId != Image.ClusterId)
        {
            return Refused(ErrorCode.InconsistentClusterId, $"Broker {broker.NodeId} belongs to cluster {broker.ClusterId}, but this is cluster {Image.ClusterId}.");
        }

        var present = Image.Brokers.GetValueOrDefault(broker.NodeId);
        if (present is not null && present.IncarnationId == broker.IncarnationId)
        {
            // The broker repeats its request because the first reply was lost.
            return new([], new ClusterReply.Registered(ErrorCode.None, null, present.BrokerEpoch));
        }

        // Either the process was registered until a newer one took its place, or this is a late request of a process that has ended.
        if (present is not null && register.Replaces < present.BrokerEpoch)
        {
            return Refused(
                ErrorCode.DuplicateBrokerRegistration,
                $"Another process has registered with node id {broker.NodeId}. Give each broker a node id and a data directory of its own.");
        }

        // A data directory can be open only once, so a new process with the same directory replaces the old one. Another directory means another broker,
        // or the same one without its logs, which registers once the session of its last process has ended.
        if (present is not null && present.DirectoryId != broker.DirectoryId && register.IsOtherAlive)
        {
            return Refused(
                ErrorCode.DuplicateBrokerRegistration,
                $"Another broker with node id {broker.NodeId} is alive. Give each broker a node id of its own.");
        }

        var records = new List<ClusterRecord>();
        if (Image.ClusterId.Length == 0)
        {
            records.AddRange(FormCluster(broker.ClusterId));
        }

        // Higher than every earlier epoch, and the same on every broker that reads the log.
        var epoch = Math.Max(Image.Version, (present?.BrokerEpoch ?? -1) + 1);
        records.Add(new ClusterRecord.BrokerRegistered(
            new BrokerImage(broker.NodeId, broker.IncarnationId, broker.DirectoryId, epoch, broker.EndPoints, broker.Rack, IsFenced: true)));

        // A new directory has none of the records that the broker acknowledged before. The directory of a former single broker had no id.
        var lostAll = present is not null && present.DirectoryId != broker.DirectoryId && present.DirectoryId != Guid.Empty;
        var remembered = Image.Stamps.GetValueOrDefault(broker.NodeId);
        var isOldDisk = broker.Stamp.IsBehind(Bug == StampBug.RunIgnored ? remembered with { Run = broker.Stamp.Run } : remembered)
            && !(Bug == StampBug.CounterIgnored && broker.Stamp.Run == remembered.Run);
        TakeOutOfService(broker.NodeId, register.KeptRecords && !lostAll && !isOldDisk ? null : broker.NodeId, lostAll, records);
        return new(records, new ClusterReply.Registered(ErrorCode.None, null, epoch));
    }

    /// <summary>A late request of a process that has ended changes nothing: the broker may have another disk by now.</summary>
    private Decision<ClusterRecord, ClusterReply> Stamp(ClusterCommand.StampBroker command)
    {
        var (nodeId, stamp) = command;
        var isNext = Image.Brokers.GetValueOrDefault(nodeId) is { } broker
            && stamp == Image.Stamps.GetValueOrDefault(nodeId).Next(broker.IncarnationId);
        return new(isNext ? [new ClusterRecord.BrokerStamped(nodeId, stamp)] : [], new ClusterReply.Done(ErrorCode.None));
    }

    private Decision<ClusterRecord, ClusterReply> ChangeBroker(ClusterCommand.ChangeBroker change)
    {
        if (Image.Brokers.GetValueOrDefault(change.NodeId) is not { } broker || broker.BrokerEpoch != change.BrokerEpoch)
        {
            return new([], new ClusterReply.Done(ErrorCode.StaleBrokerEpoch, $"Broker {change.NodeId} is not registered with epoch {change.BrokerEpoch}."));
        }

        var (isFenced, isShuttingDown) = change.Change switch
        {
            BrokerChange.Fence => (true, broker.IsShuttingDown),
            BrokerChange.Unfence => (false, broker.IsShuttingDown),
            _ => (broker.IsFenced, true),
        };
        if ((isFenced, isShuttingDown) == (broker.IsFenced, broker.IsShuttingDown))
        {
            return new([], new ClusterReply.Done(ErrorCode.None));
        }

        var records = new List<ClusterRecord> { new ClusterRecord.BrokerChanged(change.NodeId, change.BrokerEpoch, isFenced, isShuttingDown) };
        if (isFenced || isShuttingDown)
        {
            TakeOutOfService(change.NodeId, null, lostAll: false, records);
        }
        else
        {
            Settle(
                Image.Topics.Values,
                (_, partition) => partition.Leader == PartitionImage.NoLeader && partition.Replicas.Contains(change.NodeId) ? partition : null,
                id => id == change.NodeId || Image.IsActive(id),
                records);
        }

        return new(records, new ClusterReply.Done(ErrorCode.None));
    }

    private Decision<ClusterRecord, ClusterReply> RemoveBroker(ClusterCommand.RemoveBroker remove)
    {
        Decision<ClusterRecord, ClusterReply> Refused(ErrorCode error, string message) => new([], new ClusterReply.Done(error, message));

        if (Image.Brokers.GetValueOrDefault(remove.NodeId) is not { } broker)
        {
            return Refused(ErrorCode.BrokerIdNotRegistered, $"Broker ID {remove.NodeId} is not currently registered.");
        }

        if (!broker.IsFenced)
        {
            return Refused(ErrorCode.InvalidRequest, $"Broker {remove.NodeId} is running. Stop it first.");
        }

        var used = Image.Topics.Values.FirstOrDefault(t => t.Partitions.Any(p => p.Replicas.Contains(remove.NodeId)));
        return used is null
            ? new([new ClusterRecord.BrokerRemoved(remove.NodeId, broker.BrokerEpoch)], new ClusterReply.Done(ErrorCode.None))
            : Refused(ErrorCode.InvalidRequest, $"Broker {remove.NodeId} has replicas, for example of topic '{used.Name}'. Reassign them first.");
    }

    /// <summary>Removes the broker from every ISR, and elects other leaders for its partitions.</summary>
    /// <param name="lost">The broker's id if its logs may lack acknowledged records.</param>
    /// <param name="lostAll">Whether the broker has an empty disk.</param>
    private void TakeOutOfService(int nodeId, int? lost, bool lostAll, List<ClusterRecord> records) => Settle(
        Image.Topics.Values,
        (_, partition) => partition.Leader == nodeId || partition.InSync.Contains(nodeId) || (lost == nodeId && partition.Eligible.Contains(nodeId))
            || (lostAll && partition.LastKnownEligible.Contains(nodeId))
            ? partition with { InSync = partition.InSync.Without(nodeId) }
            : null,
        id => id != nodeId && Image.IsActive(id),
        records,
        lost,
        lostAll);

    /// <summary>
    /// Runs a leader election for every partition of these topics for which <paramref name="change"/> returns a wanted state, and adds a record for each partition that
    /// changes.
    /// </summary>
    private void Settle(
        IEnumerable<TopicImage> topics,
        Func<TopicImage, PartitionImage, PartitionImage?> change,
        Func<int, bool> isActive,
        List<ClusterRecord> records,
        int? lost = null,
        bool lostAll = false)
    {
        var view = View;
        foreach (var topic in topics)
        {
            ElectionRules? rules = null;
            PartitionImage? last = null;
            PartitionImage? settled = null;
            for (var i = 0; i < topic.PartitionCount; i++)
            {
                // Partitions in the same state often share one object; then the election runs once for all of them.
                var partition = topic.Partitions[i];
                if (!ReferenceEquals(partition, last))
                {
                    last = partition;
                    settled = change(topic, partition) is { } wanted
                        ? LeaderElection.Settle(partition, wanted, rules ??= RulesOf(topic, view, isActive), ElectionKind.Any, lost, lostAll)
                        : partition;
                }

                if (!ReferenceEquals(settled, partition))
                {
                    records.Add(new ClusterRecord.PartitionChanged(topic.Id, i, settled!));
                }
            }
        }
    }
}
