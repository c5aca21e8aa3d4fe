using Broker.Core.Coordinators;

namespace Broker.Core.Groups;

/// <summary>Which partition of __consumer_offsets holds a group.</summary>
public static class GroupPartition
{
    /// <summary>The partition of a group, from 0 to below <paramref name="partitionCount"/>.</summary>
    public static int Of(string groupId, int partitionCount) => CoordinatorPartition.Of(groupId, partitionCount);
}
