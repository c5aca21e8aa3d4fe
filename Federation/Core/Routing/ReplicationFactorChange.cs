using Protocol.Wire;
using Protocol.Wire.Messages;
using Ongoing = Protocol.Wire.Messages.ListPartitionReassignmentsResponse.OngoingTopicReassignment.OngoingPartitionReassignment;
using Partition = Protocol.Wire.Messages.MetadataResponse.MetadataResponseTopic.MetadataResponsePartition;

namespace Federation.Core.Routing;

/// <summary>
/// Decides a tenant's reassignments of one topic. The brokers that the client names are gateways, so only their number counts: replicas are
/// added or removed, and the others stay where they are. Create one for each topic of a request.
/// </summary>
/// <param name="name">The tenant's name of the topic.</param>
/// <param name="partitions">The topic's partitions, with the real brokers; empty if the topic does not exist.</param>
/// <param name="ongoing">The topic's reassignments that have not ended.</param>
internal sealed class ReplicationFactorChange(
    string name,
    List<Partition> partitions,
    IEnumerable<Ongoing> ongoing,
    List<MetadataResponse.MetadataResponseBroker> brokers,
    VirtualBrokers gateways,
    PartitionGateways shown)
{
    private readonly ILookup<int, Partition> _partitions = partitions.ToLookup(static p => p.PartitionIndex);
    private readonly ILookup<int, Ongoing> _ongoing = ongoing.ToLookup(static p => p.PartitionIndex);
    private readonly Dictionary<int, int> _load = partitions.SelectMany(static p => p.ReplicaNodes).CountBy(static id => id).ToDictionary();

    /// <summary>Operators decide how durable a federated topic is at least.</summary>
    public bool IsFederated { get; init; }

    /// <summary>Null if the cluster may get the reassignment.</summary>
    /// <param name="wanted">The brokers that the client names; null cancels a reassignment.</param>
    public (ErrorCode Error, string Reason)? WhyRefused(int index, List<int>? wanted)
    {
        if (_partitions[index].FirstOrDefault() is not { } partition)
        {
            return (ErrorCode.UnknownTopicOrPartition, "The topic or the partition does not exist.");
        }

        var running = _ongoing[index].FirstOrDefault();
        if (running is { AddingReplicas.Count: > 0, RemovingReplicas.Count: > 0 })
        {
            return (ErrorCode.ReassignmentInProgress, "An operator is moving the partition to other brokers. Try again later.");
        }

        if (wanted is not null && !AreBrokers(wanted))
        {
            return (ErrorCode.InvalidReplicaAssignment, "Name at least one replica, each one once, and only brokers of the cluster.");
        }

        var present = partition.ReplicaNodes.Count;
        var count = wanted?.Count ?? present - (running?.AddingReplicas.Count ?? 0);
        if (count > present && count > Candidates(partition).Count())
        {
            return (ErrorCode.InvalidReplicaAssignment, $"The cluster has too few running brokers for {count} replicas.");
        }

        if (count < present && IsFederated)
        {
            return (ErrorCode.PolicyViolation, "The topic is federated. An operator can remove replicas with `fed topic reassign`.");
        }

        var route = new PartitionRoute(partition.LeaderId, [.. partition.ReplicaNodes]);
        var isMove = running is null && wanted?.Count == present && !wanted.SequenceEqual(shown.ReplicasOf(name, index, route, present));
        return isMove
            ? (ErrorCode.InvalidReplicaAssignment, "Clients can change only the number of replicas. An operator can move replicas.")
            : null;
    }

    /// <summary>The real brokers for a reassignment that is not refused.</summary>
    public List<int> Place(int index, int count)
    {
        var (partition, chosen) = (_partitions[index].First(), new List<int>());
        while (chosen.Count < count)
        {
            chosen.Add(Candidates(partition).Except(chosen).MinBy(id => (
                IsFollower: id != partition.LeaderId,
                IsBehind: !partition.IsrNodes.Contains(id),
                IsNew: !partition.ReplicaNodes.Contains(id),
                InSameRack: chosen.Count(other => RackOf(other) == RackOf(id)),
                Load: _load.GetValueOrDefault(id),

                // Otherwise all small topics would get the same brokers.
                Distance: unchecked((uint)(id - partition.LeaderId)))));
        }

        partition.ReplicaNodes.ForEach(id => _load[id]--);
        chosen.ForEach(id => _load[id] = _load.GetValueOrDefault(id) + 1);

        // The first replica is the preferred leader.
        return [.. partition.ReplicaNodes.Intersect(chosen).Union(chosen)];
    }

    private bool AreBrokers(List<int> ids) =>
        ids.Count > 0 && ids.Distinct().Count() == ids.Count && ids.TrueForAll(id => gateways.Has(id) || VirtualBrokers.IsAlias(id));

    private IEnumerable<int> Candidates(Partition partition) => partition.ReplicaNodes.Union(brokers.Select(static b => b.NodeId));

    private string RackOf(int id) => brokers.Find(broker => broker.NodeId == id)?.Rack ?? $"broker {id}";
}
