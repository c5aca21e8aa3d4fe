using System.Runtime.CompilerServices;
using Broker.Node.Partitions;

namespace Broker.Node.Apis;

public sealed partial class ListOffsetsApi
{
    /// <summary>For programs that were compiled against version 0.2.0.</summary>
    [Obsolete("Use the overload with remoteLimit.")]
    [OverloadResolutionPriority(-1)]
    public ListOffsetsApi(PartitionTable partitions)
        : this(partitions, remoteLimit: null)
    {
    }
}
