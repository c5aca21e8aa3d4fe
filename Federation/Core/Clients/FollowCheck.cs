using Federation.Core.Bundles;
using Federation.Core.Grants;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Clients;

/// <summary>Finds out what would keep an application from continuing in another region. Pure.</summary>
internal static class FollowCheck
{
    /// <summary>Empty if it would work there as it does now.</summary>
    /// <param name="listeners">Those of that region; null if they are not known.</param>
    public static List<string> ObstaclesOf(FederationImage image, ClientApplication client, RegionId to, IReadOnlyList<string>? listeners)
    {
        var topics = client.ReadTopics.Union(client.WrittenTopics).Select(name => WhyStays(image, client.Tenant, name, to));
        var ids = client.TransactionalIds.Where(id => image.BundleOfId(client.Tenant, id) is null)
            .Select(static id => $"transactional id {id} is in no bundle");
        var missing = client.Listeners.Except(listeners ?? client.Listeners).Select(name => $"{to} has no listener {name}");
        string[] more = client.HasMoreNames ? ["it uses too many or too long names, so not all of them were checked"] : [];
        return [.. topics.OfType<string>(), .. ids, .. missing, .. more];
    }

    /// <summary>Why a topic's name does not mean the same log in a region; null if it does.</summary>
    public static string? WhyStays(FederationImage image, string tenant, string topic, RegionId to)
    {
        if (image.AttachedAs(tenant, topic) is { } grant)
        {
            return image.Serves(grant, to) ? null : $"the shared topic {topic} has no mirror in {to}, and only {grant.Owner} can add one";
        }

        var name = QualifiedName.Of(tenant, topic);
        if (image.ActiveActive.ContainsKey(name))
        {
            return $"{topic} is active-active, so its name means another log in {to}";
        }

        return image.Topics.GetValueOrDefault(name)?.IsIn(to) == true ? null : $"topic {topic} has no mirror in {to}";
    }
}
