using System.Text.Json.Serialization;
using Federation.Core.TenantMoves;

namespace Federation.Core.Homes;

public abstract partial record FederationRecord
{
    /// <summary>A record about a tenant's move within a region. <see cref="TenantMoveRules"/> applies all of them. Kinds are added, never changed.</summary>
    [JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
    [JsonDerivedType(typeof(TenantMoveBegun), "begun")]
    [JsonDerivedType(typeof(TenantMoveNoted), "noted")]
    [JsonDerivedType(typeof(TenantMoveAdvanced), "advanced")]
    [JsonDerivedType(typeof(TenantMoveEnded), "ended")]
    [JsonDerivedType(typeof(OldCopyGivenUp), "oldCopyGivenUp")]
    [JsonDerivedType(typeof(OldCopyDeleted), "oldCopyDeleted")]
    [JsonDerivedType(typeof(CopyTakenOver), "copyTakenOver")]
    [JsonDerivedType(typeof(SharedCopyNoted), "sharedCopyNoted")]
    public abstract record OfTenantMove(string Tenant, string Region) : FederationRecord;

    /// <summary>A tenant is moving from its cluster to another one.</summary>
    public sealed record TenantMoveBegun(string Tenant, string Region, string To, ClusterKind SourceKind, ClusterKind TargetKind, TenantMoveOptions Options, long AtMs)
        : OfTenantMove(Tenant, Region);

    /// <summary>The move knows more about the tenant's topics, groups and producers.</summary>
    public sealed record TenantMoveNoted(string Tenant, string Region, MoveNotes Notes) : OfTenantMove(Tenant, Region)
    {
        internal override bool NeedsSafeDefaults => Notes.Aborted is not null || Notes.Topics.Any(static one => one.FirstId is not null);
    }

    /// <summary>The move is in another phase. With Rejoining, the tenant is on its new cluster.</summary>
    public sealed record TenantMoveAdvanced(string Tenant, string Region, TenantMovePhase Phase, long AtMs, long ReadPauseMs, string? Reason) : OfTenantMove(Tenant, Region);

    /// <summary>The move is complete, or its cancellation is.</summary>
    public sealed record TenantMoveEnded(string Tenant, string Region) : OfTenantMove(Tenant, Region);

    /// <summary>The tenant is on this cluster, and continues with the topics that it has there.</summary>
    public sealed record CopyTakenOver(string Tenant, string Region, string Cluster, ClusterKind ClusterKind)
        : OfTenantMove(Tenant, Region);

    /// <summary>The region has to delete an old copy.</summary>
    public sealed record OldCopyGivenUp(string Tenant, string Region, long Number, bool AcceptsLoss) : OfTenantMove(Tenant, Region);

    /// <summary>The region has deleted an old copy.</summary>
    public sealed record OldCopyDeleted(string Tenant, string Region, long Number) : OfTenantMove(Tenant, Region);

    /// <summary>A copy of a tenant's shared topic is new, has changed, or is deleted.</summary>
    public sealed record SharedCopyNoted(string Tenant, string Region, Grants.SharedCopy Copy, bool IsDeleted)
        : OfTenantMove(Tenant, Region);
}
