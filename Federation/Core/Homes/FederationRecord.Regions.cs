namespace Federation.Core.Homes;

public abstract partial record FederationRecord
{
    /// <summary>A process of a region announced its addresses. They replace its earlier ones.</summary>
    /// <param name="Addresses">By the names of <see cref="Regions.RegionAddresses"/>.</param>
    public sealed record NodeAnnounced(string Region, string Node, IReadOnlyDictionary<string, string> Addresses) : FederationRecord;

    /// <summary>A process of a region was taken out of service for good.</summary>
    public sealed record NodeRemoved(string Region, string Node) : FederationRecord;

    /// <summary>A process of a region became or stayed the holder of roles, or released them.</summary>
    public sealed record RolesClaimed(string Region, string Node, IReadOnlyList<string> Roles, bool IsRelease) : FederationRecord;

    /// <summary>Another region keeps a mirror of a topic.</summary>
    public sealed record MirrorAdded(string Tenant, string Name, string Region) : FederationRecord;

    /// <summary>A region has removed a deleted topic from its cluster.</summary>
    public sealed record TopicRemoved(string Tenant, string Name, string Region) : FederationRecord;
}
