using Federation.Core.Grants;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Grants;

/// <summary>Describes grants for the control API. Pure.</summary>
internal static class GrantResources
{
    /// <summary>All grants, by owner, topic and reader.</summary>
    public static IEnumerable<TopicGrant> All(FederationImage image) => image.AllGrants()
        .OrderBy(static grant => grant.ClusterName, StringComparer.Ordinal).ThenBy(static grant => grant.Reader, StringComparer.Ordinal);

    public static IEnumerable<TopicGrant> OwnedBy(FederationImage image, string owner) =>
        image.AllGrants().Where(grant => grant.Owner == owner);

    /// <summary>The topic as operators write it.</summary>
    public static string SourceOf(TopicGrant grant) => $"{grant.Owner}/{grant.Topic}";

    /// <summary>A reader's attached topics by alias, as files have them.</summary>
    public static Dictionary<string, string> AttachmentsOf(FederationImage image, string reader) =>
        image.GrantsTo(reader).Where(static grant => grant.Alias is not null).ToDictionary(static grant => grant.Alias!, SourceOf);

    /// <summary>The regions in which the reader has the topic, or would have it after attaching it.</summary>
    public static RegionId[] RegionsOf(FederationImage image, TopicGrant grant) =>
        image.Topics.TryGetValue(grant.ClusterName, out var topic)
            ? [.. topic.Mirrors.Prepend(topic.Home).Where(region => image.Serves(grant with { Alias = grant.Topic }, region))]
            : [];

    /// <summary>Whether the mirror on the reader's cluster is still filled, or has to be compared after a failover.</summary>
    public static bool IsPaused(FederationImage image, TopicGrant grant, RegionId region) => image.NeedsCopy(grant, region)
        && !image.IsReadableOn(image.Topics[grant.ClusterName], region, image.PlacementOf(region, grant.Reader));

    public static GrantResource Describe(FederationImage image, TopicGrant grant)
    {
        string[] regions = [.. RegionsOf(image, grant).Select(static region => region.Name)];
        return new(grant.Owner, grant.Topic, grant.Reader, grant.Alias is null ? "offered" : "attached", regions) { Alias = grant.Alias };
    }

    /// <summary>An attached topic among the reader's topics. The problems of its replicas are left out: they are the owner's.</summary>
    public static TopicResource AsTopic(FederationImage image, TopicGrant grant)
    {
        var topic = image.Topics[grant.ClusterName];
        return new()
        {
            Tenant = grant.Reader, Name = grant.Alias!, Partitions = topic.Partitions, Home = topic.Home.Name,
            Mirrors = [.. RegionsOf(image, grant).Except([topic.Home]).Select(static region => region.Name)],
            FencingEpoch = topic.FencingEpoch, Configs = topic.Configs.ToDictionary(),
            State = "shared", Reason = $"from {SourceOf(grant)}", SharedFrom = SourceOf(grant),
        };
    }

    /// <summary>Names the readers that lose these topics.</summary>
    /// <param name="region">Null if they lose them everywhere.</param>
    public static string[] WarningsOfLoss(FederationImage image, IEnumerable<TopicGrant> grants, RegionId? region = null) =>
    [
        .. from grant in grants
           where grant.Alias is not null && (region is null || image.Serves(grant, region.Value))
           select $"tenant {grant.Reader} reads {SourceOf(grant)}, and loses it{(region is null ? "" : $" in {region}")}",
    ];
}
