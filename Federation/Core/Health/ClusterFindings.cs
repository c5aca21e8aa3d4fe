using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Health;

/// <summary>
/// Says in findings which of a region's clusters they are about. Most of them come from a cluster's workers, which know only their region. The texts about a region with one cluster stay
/// as they are. Pure.
/// </summary>
public static class ClusterFindings
{
    /// <summary>The commands that act on the default cluster unless another one is named.</summary>
    private static readonly string[] Commands = ["`fed cluster balance", "`fed cluster status"];

    /// <summary>These say that clients wait. None uses the old copy that a tenant has left behind.</summary>
    private static readonly FindingKind[] OfClients =
        [FindingKind.RpoWaiting, FindingKind.DeadLettersBlocked, FindingKind.DeadLettersCompacted];

    /// <summary>Where a tenant's topics are in a region, as the subject of a sentence: "eu", or "cluster eu-2".</summary>
    public static string PlaceOf(FederationImage image, RegionId region, TenantId tenant) =>
        image.HasSeveralClusters(region) ? $"cluster {image.PlacementOf(region, tenant.Name)}" : region.Name;

    /// <summary>The findings of one cluster.</summary>
    public static IEnumerable<Finding> On(FederationImage image, RegionId region, string cluster, IEnumerable<Finding> findings)
    {
        bool Applies(Finding finding) => !Array.Exists(OfClients, kind => kind.Code == finding.Code)
            || finding.Subject.Split().Tenant is not { } tenant || image.PlacementOf(region, tenant) == cluster;

        var isDefault = cluster == region.Name;
        return isDefault && !image.HasSeveralClusters(region) ? findings : findings.Where(Applies).Select(finding => finding with
        {
            Subject = finding.Subject == FindingSubject.OwnRegion ? FindingSubject.Cluster(cluster)
                : finding.Subject.Kind == "broker" && !isDefault ? finding.Subject with { Name = $"{cluster}/{finding.Subject.Name}" }
                : finding.Subject,
            Evidence = $"cluster {cluster}: {WithName(finding.Evidence, region, cluster, isOwn: true)}",
            Remedy = (isDefault ? [] : Commands).Aggregate(
                    WithName(finding.Remedy, region, cluster, isOwn: true), (remedy, command) => remedy.Replace(command, $"{command} --cluster {cluster}", StringComparison.Ordinal))
                + (finding.Code == FindingKind.ClusterUnreachable.Code ? $" If the cluster is lost, `fed failover --region {region} --cluster {cluster}` gives its topics another home." : ""),
        });
    }

    /// <summary>Findings of all regions. Those about a tenant, or its topics and groups, get the names of its clusters.</summary>
    public static IEnumerable<Finding> OfTenants(FederationImage image, IEnumerable<Finding> findings)
    {
        var regions = image.Regions.Keys.Select(static name => new RegionId(name)).Where(image.HasSeveralClusters).ToList();
        return regions.Count == 0 ? findings : findings.Select(finding => finding.Subject.Split().Tenant is not { } tenant ? finding : regions.Aggregate(finding, (named, region) =>
        {
            var (cluster, isOwn) = (image.PlacementOf(region, tenant), finding.Region == region.Name);
            return named with { Evidence = WithName(named.Evidence, region, cluster, isOwn), Remedy = WithName(named.Remedy, region, cluster, isOwn) };
        }));
    }

    /// <param name="isOwn">Whether "the region" in the text means this one.</param>
    private static string WithName(string text, RegionId region, string cluster, bool isOwn)
    {
        text = Replace(Replace(text, $"the cluster of {region}", $"cluster {cluster}"), $"brokers of {region}", $"brokers of cluster {cluster}");
        foreach (var command in (string[])[$"`fed failover --region {region}", $"`fed failover plan --region {region}"])
        {
            text = text.Contains($"{command} --cluster", StringComparison.Ordinal) ? text : Replace(text, command, $"{command} --cluster {cluster}");
        }

        return isOwn ? Replace(Replace(text, "the region's brokers", $"the brokers of cluster {cluster}"), "the region's cluster", $"cluster {cluster}") : text;
    }

    /// <summary>Replaces whole words only: the region eu is not meant in "brokers of eu-west".</summary>
    private static string Replace(string text, string words, string replacement) => string.Concat(text.Split(words).Select(
        (rest, at) => at == 0 ? rest : (rest is [var next, ..] && (char.IsAsciiLetterOrDigit(next) || next is '-' or '_') ? words : replacement) + rest));
}
