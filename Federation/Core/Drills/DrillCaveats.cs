using Federation.Core.Clients;
using Federation.Core.Groups;
using Federation.Core.Homes;
using static Federation.Core.Health.Phrases;

namespace Federation.Core.Drills;

/// <summary>Says how the real loss of a region would differ from a drill. Pure.</summary>
internal static class DrillCaveats
{
    public static IEnumerable<string> Of(FederationImage image, string tenant, Drill drill, List<FederatedTopic> moving, bool hasSchemas)
    {
        var (lost, routes) = (drill.Lost, ClientRouting.Of(image, tenant).Routes);
        yield return "After a silent loss, clients first wait for their timeouts, and records that were not mirrored yet are missing.";
        yield return $"All machines in {lost} keep running: the applications' own, bootstrap addresses, the registry and control nodes.";
        yield return "Of several processes with the same principal, client id and library, one that continues hides the others.";
        yield return $"Other tenants stay, so {drill.To} does not get the whole load of {lost}.";
        yield return drill.Progress.Clients.Any(static client => client.Writes || client.Reads)
            ? "Applications that are idle, or were not connected at the start, are not tested."
            : "No application was writing or reading at the start, so this drill only shows that homes move.";

        var principals = drill.Progress.Clients.Where(one => one.Region == lost).Select(static one => one.Principal).Distinct();
        if (principals.Count(principal => routes.SpareOf(principal, lost) != drill.To) is > 0 and var unprepared)
        {
            yield return $"{drill.To} is not the standby of {Count(unprepared, "principal")}, whose clients may not find it without the "
                + $"gateways of {lost}. See `fed clients standby`.";
        }

        if (moving.Count(static topic => topic.Failover != FailoverMode.Auto) is > 0 and var manual)
        {
            yield return $"{Count(manual, "topic")} without automatic failover would wait for an operator's `fed failover`.";
        }

        if (moving.Count(static topic => RpoRules.RegionsOf(topic.Configs) >= topic.Mirrors.Length) is > 0 and var guarded)
        {
            yield return $"{Count(guarded, "topic")} with rpo.max would accept no writes without the mirror in {lost}.";
        }

        if (image.OwnAndSharedTopics(tenant).Count(topic => topic.Tenant.Name != tenant && topic.Home.Name == lost) is > 0 and var shared)
        {
            yield return $"{Count(shared, "shared topic")} with the home in {lost} would get no records until the owner's failover.";
        }

        if (!hasSchemas)
        {
            yield return "The log of the schema registry stays, because only an operator of the whole federation may move it.";
        }
    }
}
