using System.Text.Json.Serialization;

namespace Federation.Core.Homes;

public abstract partial record FederationRecord
{
    /// <summary>A record about something that is taken out of a region. Kinds are added, never changed.</summary>
    [JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
    [JsonDerivedType(typeof(MirrorRemoved), "mirror")]
    [JsonDerivedType(typeof(FormerMirrorChanged), "formerMirror")]
    [JsonDerivedType(typeof(WriterRemoved), "writer")]
    [JsonDerivedType(typeof(RegionRemoved), "region")]
    [JsonDerivedType(typeof(RegionAllowed), "regionAllowed")]
    [JsonDerivedType(typeof(LeftoverKept), "leftoverKept")]
    [JsonDerivedType(typeof(LeftoverDeleted), "leftoverDeleted")]
    public abstract record OfRemoval(string Region) : FederationRecord;

    /// <summary>A region's replica of a topic is no longer a mirror. See <see cref="FormerMirror"/>.</summary>
    public sealed record MirrorRemoved(string Tenant, string Name, string Region) : OfRemoval(Region)
    {
        /// <summary>See <see cref="FormerMirror.IsWithRegion"/>.</summary>
        public bool IsWithRegion { get; init; }
    }

    /// <summary>The replica of a removed mirror has another state.</summary>
    public sealed record FormerMirrorChanged(string Tenant, string Name, string Region, FormerMirrorState State) : OfRemoval(Region);

    /// <summary>A region no longer writes to an active-active topic.</summary>
    public sealed record WriterRemoved(string Tenant, string Name, string Region) : OfRemoval(Region);

    /// <summary>A region no longer belongs to the federation.</summary>
    public sealed record RegionRemoved(string Region) : OfRemoval(Region);

    /// <summary>A removed region may join again.</summary>
    public sealed record RegionAllowed(string Region) : OfRemoval(Region);

    /// <summary>A region is removed before it has deleted a topic. See <see cref="Removal.Leftover"/>.</summary>
    public sealed record LeftoverKept(string Region, string Name, Guid Id) : OfRemoval(Region);

    /// <summary>A region has deleted a <see cref="Removal.Leftover"/>.</summary>
    public sealed record LeftoverDeleted(string Region, Guid Id) : OfRemoval(Region);
}
