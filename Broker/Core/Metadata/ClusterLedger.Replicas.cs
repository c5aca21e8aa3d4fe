using System.Globalization;
using Broker.Core.Configs;
using Kernel.Machines;
using Protocol.Wire;

namespace Broker.Core.Metadata;

public sealed partial class ClusterLedger
{
    private static readonly ConfigDefinition MinInSync = TopicConfigs.Find("min.insync.replicas")!;
    private static readonly ConfigDefinition AllowsUnclean = TopicConfigs.Find("unclean.leader.election.enable")!;

    private static ElectionRules RulesOf(TopicImage topic, BrokerConfigView view, Func<int, bool> isActive)
    {
        string? ValueOf(ConfigDefinition definition) => topic.Configs.GetValueOrDefault(definition.Name) ?? view.DefaultOf(definition);

        return new(isActive, int.Parse(ValueOf(MinInSync) ?? "1", CultureInfo.InvariantCulture), ValueOf(AllowsUnclean) == "true");
    }

    private Decision<ClusterRecord, ClusterReply> AlterPartitions(ClusterCommand.AlterPartitions alter) => ChangePartitions(
        alter.BrokerId, alter.BrokerEpoch, alter.Partitions, change => (change.TopicId, change.Partition), (topic, partition, change, view) =>
        {
            if (WhyRefused(alter.BrokerId, topic, partition, change) is var error && error != ErrorCode.None)
            {
                return (error, partition);
            }

            // The leader of a mirror removes records that the home does not have.
            if (change.IsRecovering && topic.Mirror is not null)
            {
                return (ErrorCode.None, LeaderElection.LedAlone(partition));
            }

            var wanted = partition with { InSync = Ordered(partition, change.InSync), IsRecovering = change.IsRecovering };
            return (ErrorCode.None, LeaderElection.Settle(partition, wanted, RulesOf(topic, view, Image.IsActive)));
        });

    private ErrorCode WhyRefused(int brokerId, TopicImage topic, PartitionImage partition, PartitionChange change)
    {
        var leaderEpoch = Image.LeaderEpochOf(topic, change.Partition);
        if (change.LeaderEpoch > leaderEpoch || change.PartitionEpoch > partition.PartitionEpoch)
        {
            // The broker's metadata is newer than this controller's: there is a newer controller.
            return ErrorCode.NotController;
        }

        if (change.LeaderEpoch < leaderEpoch)
        {
            return ErrorCode.FencedLeaderEpoch;
        }

        if (partition.Leader != brokerId)
        {
            return ErrorCode.InvalidRequest;
        }

        if (change.PartitionEpoch < partition.PartitionEpoch)
        {
            return ErrorCode.InvalidUpdateVersion;
        }

        var ids = change.InSync.Select(r => r.NodeId).ToHashSet();
        if (ids.Count != change.InSync.Count || !ids.Contains(brokerId) || ids.Any(id => !partition.Replicas.Contains(id)))
        {
            return ErrorCode.InvalidRequest;
        }

        // While a leader recovers, it must be the only ISR member. A leader that has recovered does not start a recovery again, except for a mirror.
        if (change.IsRecovering && (ids.Count > 1 || (!partition.IsRecovering && topic.Mirror is null)))
        {
            return ErrorCode.InvalidRequest;
        }

        return change.InSync.Any(r => !IsEligible(r)) ? ErrorCode.IneligibleReplica : ErrorCode.None;
    }

    private bool IsEligible(InSyncReplica replica) => Image.Brokers.GetValueOrDefault(replica.NodeId) is { IsActive: true } broker
        && (replica.BrokerEpoch == -1 || replica.BrokerEpoch == broker.BrokerEpoch);

    /// <summary>Keeps the ISR in the order of the replicas.</summary>
    private static NodeList Ordered(PartitionImage partition, IReadOnlyList<InSyncReplica> inSync)
        => NodeList.Of(partition.Replicas.Where(id => inSync.Any(r => r.NodeId == id)));

    private Decision<ClusterRecord, ClusterReply> LeavePartitions(ClusterCommand.LeavePartitions leave) => ChangePartitions(
        leave.BrokerId, leave.BrokerEpoch, leave.Partitions, reference => (reference.TopicId, reference.Partition), (topic, partition, _, view) =>
        {
            var next = LeaderElection.Settle(
                partition,
                partition with { InSync = partition.InSync.Without(leave.BrokerId) },
                RulesOf(topic, view, id => id != leave.BrokerId && Image.IsActive(id)) with { AllowsUnclean = false },
                ElectionKind.Any,
                lost: leave.BrokerId);

            // Consumers may still be able to read from the failed log. So its broker leads until a replica with all committed records runs.
            return (ErrorCode.None, next.Leader == PartitionImage.NoLeader ? partition : next);
        });

    private Decision<ClusterRecord, ClusterReply> RaiseLeaderEpochs(ClusterCommand.RaiseLeaderEpochs raise) => ChangePartitions(
        raise.BrokerId, raise.BrokerEpoch, raise.Partitions, floor => (floor.TopicId, floor.Partition), (topic, partition, floor, _) =>
        {
            var missing = floor.AtLeast - Image.LeaderEpochOf(topic, floor.Partition);
            return partition.Leader != raise.BrokerId ? (ErrorCode.FencedLeaderEpoch, partition)
                : missing <= 0 ? (ErrorCode.None, partition)
                : (ErrorCode.None, partition with { LeaderChanges = partition.LeaderChanges + missing, PartitionEpoch = partition.PartitionEpoch + 1 });
        });

    /// <summary>
    /// Applies one broker's changes to partitions. Each partition is decided alone; if a request names a partition twice, the second change is refused.
    /// </summary>
    private Decision<ClusterRecord, ClusterReply> ChangePartitions<T>(
        int brokerId,
        long brokerEpoch,
        IReadOnlyList<T> changes,
        Func<T, (Guid TopicId, int Partition)> referenceOf,
        Func<TopicImage, PartitionImage, T, BrokerConfigView, (ErrorCode Error, PartitionImage Next)> decide)
    {
        if (Image.Brokers.GetValueOrDefault(brokerId) is not { } broker || broker.BrokerEpoch != brokerEpoch)
        {
            return new([], new ClusterReply.Partitions(ErrorCode.StaleBrokerEpoch, []));
        }

        var view = View;
        var seen = new HashSet<(Guid, int)>();
        var records = new List<ClusterRecord>();
        var results = new List<PartitionResult>(changes.Count);
        foreach (var change in changes)
        {
            var (topicId, index) = referenceOf(change);
            var topic = Image.Find(topicId);
            if (topic?.Find(index) is not { } partition)
            {
                results.Add(new(topicId, index, topic is null ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition));
                continue;
            }

            var (error, next) = seen.Add((topicId, index)) ? decide(topic, partition, change, view) : (ErrorCode.InvalidRequest, partition);
            if (error != ErrorCode.None)
            {
                results.Add(new(topicId, index, error));
                continue;
            }

            if (!ReferenceEquals(next, partition))
            {
                records.Add(new ClusterRecord.PartitionChanged(topicId, index, next));
            }

            // The request may have completed a reassignment. Then there is a new leader epoch, perhaps with another leader, and the ISR lacks the removed replicas.
            // If the leader counted these towards min.insync.replicas, it could commit records that an eligible replica lacks. So it reads the new state from the
            // metadata.
            var epoch = Image.LeaderEpochOf(topic) + next.LeaderChanges;
            var isAsRequested = next.Leader == partition.Leader && next.Replicas == partition.Replicas;
            results.Add(new(topicId, index, isAsRequested ? ErrorCode.None : ErrorCode.NewLeaderElected, next, epoch));
        }

        return new(records, new ClusterReply.Partitions(ErrorCode.None, results));
    }
}
