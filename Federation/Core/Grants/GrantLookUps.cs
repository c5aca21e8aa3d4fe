using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Policies;
using Kernel.Ids;

namespace Federation.Core.Grants;

/// <summary>Finds the grants of an image. Pure.</summary>
internal static class GrantLookUps
{
    /// <summary>The topics that are offered to a tenant, also those that it has attached. The same array until one changes.</summary>
    public static ImmutableArray<TopicGrant> GrantsTo(this FederationImage image, string reader) =>
        image.Grants.TryGetValue(reader, out var grants) ? grants : [];

    public static IEnumerable<TopicGrant> AllGrants(this FederationImage image) => image.Grants.Values.SelectMany(static grants => grants);

    /// <summary>The grants of a topic, in the order of their readers. Looks at all grants.</summary>
    public static IEnumerable<TopicGrant> GrantsOf(this FederationImage image, string clusterName) =>
        image.AllGrants().Where(grant => IsOf(grant, clusterName));

    /// <summary>A reader's grant for a topic; null if it has none.</summary>
    public static TopicGrant? GrantOf(this FederationImage image, string reader, string clusterName) =>
        image.GrantsTo(reader).FirstOrDefault(grant => IsOf(grant, clusterName));

    /// <summary>Like <see cref="GrantOf"/>, but null until the reader has attached the topic.</summary>
    public static TopicGrant? Attached(this FederationImage image, string reader, string clusterName) =>
        image.GrantOf(reader, clusterName) is { Alias: not null } grant ? grant : null;

    /// <summary>The shared topic that has this name for a reader; null if there is none.</summary>
    public static TopicGrant? AttachedAs(this FederationImage image, string reader, string alias) =>
        image.GrantsTo(reader).FirstOrDefault(grant => grant.Alias is { } name && name == alias);

    /// <summary>Whether the reader's clients in a region see the topic. Needs a whole image.</summary>
    public static bool Serves(this FederationImage image, TopicGrant grant, RegionId region) =>
        grant.Alias is not null
        && image.Topics.TryGetValue(grant.ClusterName, out var topic) && topic.HomeId == grant.TopicId && topic.IsIn(region)
        && image.Tenants.Find(grant.Reader) is { } reader && (reader.Regions.IsEmpty || reader.Regions.Contains(region.Name))
        && DataRegions.Allow(image.Tenants.Find(grant.Owner), region.Name);

    /// <summary>Whether the reader's cluster in a region has to keep a copy. Needs a whole image.</summary>
    public static bool NeedsCopy(this FederationImage image, TopicGrant grant, RegionId region) =>
        image.PlacementOf(region, grant.Owner) != image.PlacementOf(region, grant.Reader) && image.Serves(grant, region);

    private static bool IsOf(TopicGrant grant, string clusterName) =>
        clusterName.Length == grant.Owner.Length + 1 + grant.Topic.Length && clusterName[grant.Owner.Length] == '.'
        && clusterName.StartsWith(grant.Owner, StringComparison.Ordinal) && clusterName.EndsWith(grant.Topic, StringComparison.Ordinal);
}
