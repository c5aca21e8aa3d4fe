using System.Runtime.CompilerServices;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control;

public sealed partial class ControlNode
{
    /// <summary>For programs that were compiled against version 0.2.0.</summary>
    [Obsolete("Use the overload with isShown.")]
    [OverloadResolutionPriority(-1)]
    public Task<StatusResource> StatusAsync(RegionId seenFrom, QuorumResource? control, CancellationToken cancel) =>
        StatusAsync(seenFrom, control, cancel, isShown: null);
}
