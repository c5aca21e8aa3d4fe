using Federation.Core.Bundles;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.Links;
using Kernel.Ids;

namespace Federation.Core.Groups;

/// <summary>
/// Decides which offsets travel on a route: those of the groups whose tenant lives at both its ends. Regions ask each other for offsets by
/// key. The key for an owner's groups is the topic's name, and that for a reader's groups is TOPIC/READER/ATTACHED-AT. Pure.
/// </summary>
internal static class OffsetRoutes
{
    private const char Separator = '/';

    /// <summary>Whether a key names the offsets of a reader's groups.</summary>
    public static bool IsOfReader(string key) => key.Contains(Separator, StringComparison.Ordinal);

    /// <summary>Null for the commit of a tenant that no longer reads the topic.</summary>
    public static string? KeyOf(FederationImage image, GroupCommit commit)
    {
        if (image.ReaderOf(commit.Group, commit.Topic) is not { } reader)
        {
            return commit.Topic;
        }

        return image.Attached(reader, commit.Topic) is { } grant ? KeyOf(grant) : null;
    }

    /// <summary>The readers of a region's shared topics, each with the other regions that may have offsets of its groups.</summary>
    public static IEnumerable<(TenantId Tenant, RegionId Region)> SourcesOfReaders(FederationImage image, RegionId region) =>
        from grant in image.AllGrants()
        where image.Serves(grant, region)
        let topic = image.Topics[grant.ClusterName]
        from source in topic.Replicas().Add(topic.Home).Remove(region)
        select (new TenantId(grant.Reader), source);

    /// <summary>Whether the source of a route sends a commit.</summary>
    public static bool Carries(this LinkRoute route, FederationImage image, GroupCommit commit) =>
        KeyOf(image, commit) is { } key && route.Carries(image, key);

    /// <summary>Whether the source of a route sends the commits with a key.</summary>
    public static bool Carries(this LinkRoute route, FederationImage image, string key)
    {
        if (IsOfReader(key) && key.Split(Separator) is [var name, var reader, _])
        {
            return image.Attached(reader, name) is { } grant && KeyOf(grant) == key && Carries(route, image, grant);
        }

        return image.Topics.TryGetValue(key, out var topic) && topic.IsIn(route.Destination.Region) && route.Serves(image, topic.Tenant);
    }

    /// <summary>Whether the destination drops a commit that it has received. It asks again when it learns of a reader.</summary>
    public static bool Drops(this LinkRoute route, FederationImage image, GroupCommit commit) =>
        image.ReaderOf(commit.Group, commit.Topic) is null
            ? image.Topics.TryGetValue(commit.Topic, out var topic) && !route.Serves(image, topic.Tenant)
            : !route.Carries(image, commit);

    /// <summary>The keys that the destination asks for, each with a number that changes when it needs their offsets again.</summary>
    public static Dictionary<string, long?> KeysOf(this LinkRoute route, FederationImage image)
    {
        // A replica on Apache Kafka that is created again has another id, and has lost its offsets.
        var (source, region) = (route.Source.Region, route.Destination.Region);
        var keys = image.Topics.Where(one => one.Value.HasReplicaIn(source) && route.Carries(image, one.Key)).ToDictionary(
            static one => one.Key,
            one => image.CutBundleOf(one.Value)?.ChangedMs ?? one.Value.KafkaReplicaIn(region)?.TopicId.GetHashCode());
        foreach (var grant in image.AllGrants().Where(grant => Carries(route, image, grant)))
        {
            var topic = image.Topics[grant.ClusterName];
            if (topic.HasReplicaIn(source))
            {
                var isAwaited = image.AwaitsCopy(topic, grant.Reader, region);
                keys[KeyOf(grant)] = isAwaited ? 0 : image.IdOn(topic, region, route.Destination.Cluster).GetHashCode();
            }
        }

        return keys;
    }

    private static string KeyOf(TopicGrant grant) => $"{grant.ClusterName}{Separator}{grant.Reader}{Separator}{grant.AttachedAt}";

    /// <summary>A region that has joined again may still have the groups of an earlier tenant with the reader's name.</summary>
    private static bool Carries(LinkRoute route, FederationImage image, TopicGrant grant) =>
        image.Serves(grant, route.Destination.Region) && route.Serves(image, new(grant.Reader))
        && image.Tenants.Find(grant.Reader) is { } reader
        && !reader.IsSweepDue(route.Source.Region) && !reader.IsSweepDue(route.Destination.Region);
}
