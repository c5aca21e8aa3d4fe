using System.Runtime.CompilerServices;
using Protocol.Contracts.Control;

namespace Federation.Control.Moves;

public sealed partial class FailoverPlanner
{
    /// <summary>For programs that were compiled against version 0.2.0.</summary>
    [Obsolete("Use the overload with acceptsRecent.")]
    [OverloadResolutionPriority(-1)]
    public Task<(string? Problem, FailoverPlan? Plan)> PlanAsync(string? region, string? to, CancellationToken cancel) =>
        PlanAsync(region, to, cancel, acceptsRecent: false);
}
