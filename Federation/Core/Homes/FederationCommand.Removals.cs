using Kernel.Ids;

namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>An operator takes something out of a region. The command itself deletes no record, and repeating it changes nothing.</summary>
    public abstract record OfRemoval(string Region) : FederationCommand;

    /// <summary>Removes a mirror of a topic, or those of all regional topics of an active-active topic. See <see cref="FormerMirror"/>.</summary>
    public sealed record RemoveMirror(string Tenant, string Name, string Region) : OfRemoval(Region);

    /// <summary>A region stops writing to an active-active topic. Its regional topic and its mirrors stay.</summary>
    public sealed record RemoveWriter(string Tenant, string Name, string Region) : OfRemoval(Region);

    /// <summary>A tenant may no longer use a region, and its mirrors there are removed.</summary>
    /// <param name="LocalTopics">Some of the tenant's topics that only the region has, by their names on its cluster; null if the region does not answer.</param>
    /// <param name="AcceptsLoss">Continue although the region does not answer.</param>
    public sealed record RemoveTenantRegion(string Tenant, string Region, IReadOnlyList<string>? LocalTopics, bool AcceptsLoss) : OfRemoval(Region)
    {
        /// <summary>The mirror of the schema log stays, because the tenant is in the registries' tenants file.</summary>
        public bool KeepsSchemaLog { get; init; }
    }

    /// <summary>Removes a region's mirrors. If it has deleted them all, or is lost, removes the region. So the caller repeats the command.</summary>
    /// <param name="LocalTopics">Some of the topics that only the region has, by their names on its cluster; null if the region does not answer.</param>
    /// <param name="AcceptsLoss">If the region does not answer, it is lost for good. This closes the loss reports about it.</param>
    public sealed record RemoveRegion(string Region, IReadOnlyList<string>? LocalTopics, bool AcceptsLoss) : OfRemoval(Region);

    /// <summary>Lets a removed region join again. A region whose removal is not finished gets its mirrors back.</summary>
    public sealed record AllowRegion(string Region) : FederationCommand;

    /// <summary>A region that has joined again has deleted the <see cref="Removal.Leftover"/> with this topic id.</summary>
    public sealed record NoteLeftoverDeleted(RegionId Region, Guid Id) : FederationCommand;

    /// <summary>A region tells how far it is with the replica of a removed mirror. It may delete the replica only after <see cref="FormerMirrorState.Deleting"/> was accepted.</summary>
    /// <param name="FencingEpoch">The topic's when the region looked at its replica.</param>
    /// <param name="Since">The <see cref="FormerMirror.Since"/> that the region knows.</param>
    public sealed record NoteFormerMirror(string Tenant, string Name, RegionId Region, long FencingEpoch, long Since, FormerMirrorState State) : OfMove(Tenant, Name);
}
