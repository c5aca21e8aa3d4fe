using Federation.Core.TenantMoves;
using Kernel.Ids;

namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>A command about a tenant's move to another cluster of a region. <see cref="TenantMoveRules"/> decides all of them.</summary>
    public abstract record OfTenantMove(string Tenant) : FederationCommand;

    /// <summary>Begins to move a tenant to a cluster. If it is moving there already, nothing changes.</summary>
    /// <param name="SourceKind">The kind of the tenant's present cluster, as its brokers have shown it.</param>
    public sealed record BeginTenantMove(string Tenant, string Cluster, ClusterKind SourceKind, ClusterKind TargetKind, TenantMoveOptions Options) : OfTenantMove(Tenant);

    /// <summary>Leaves the tenant where it is, and has the copies on the target deleted. Refused once the tenant is on the target.</summary>
    public sealed record CancelTenantMove(string Tenant, RegionId Region) : OfTenantMove(Tenant);

    /// <summary>Has the region delete what a move has left on a cluster.</summary>
    /// <param name="AcceptsLoss">Also if clients have used it since.</param>
    public sealed record DeleteOldCopy(string Tenant, string Cluster, bool AcceptsLoss) : OfTenantMove(Tenant);

    /// <summary>Gives the tenant a cluster that has topics of it, as they are. Nothing is copied or deleted.</summary>
    public sealed record TakeOverCopy(string Tenant, string Cluster, ClusterKind ClusterKind) : OfTenantMove(Tenant);

    /// <summary>A region reports a step. It counts only once, so the ledger need not remember the command.</summary>
    public abstract record OfTenantMoveStep(string Tenant, RegionId Region) : OfTenantMove(Tenant);

    /// <summary>Adds notes to a move, and lets it go on to a phase. From Switching to Rejoining, the tenant gets its new cluster.</summary>
    /// <param name="Step">The move's <see cref="TenantMove.Step"/>. The command is refused if it has another one.</param>
    /// <param name="Phase">The present one to only add the notes; null to end the move.</param>
    public sealed record AdvanceTenantMove(string Tenant, RegionId Region, long Step, TenantMovePhase? Phase) : OfTenantMoveStep(Tenant, Region)
    {
        public MoveNotes? Notes { get; init; }

        /// <summary>For how long gateways return no records, at most.</summary>
        public long ReadPauseMs { get; init; }

        /// <summary>Why the move goes back, or is cancelled.</summary>
        public string? Reason { get; init; }
    }

    /// <summary>The cluster no longer has the old copy with this <see cref="OldCopy.Number"/>.</summary>
    public sealed record NoteOldCopyDeleted(string Tenant, RegionId Region, long Number) : OfTenantMoveStep(Tenant, Region);

    /// <summary>A region adds, changes or has deleted a copy of a tenant's shared topic.</summary>
    /// <param name="Copy">With the version that the region has seen. Its offsets are added to those that the ledger has.</param>
    public sealed record NoteSharedCopy(string Tenant, RegionId Region, Grants.SharedCopy Copy, bool IsDeleted)
        : OfTenantMoveStep(Tenant, Region);
}
