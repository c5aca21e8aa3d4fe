using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Health;

/// <summary>Says in findings which of a region's clusters they are about. Pure.</summary>
public static class ClusterFindings
{
    /// <summary>The commands that act on the default cluster unless another one is named.</summary>
    private static readonly string[] Commands = ["`fed cluster balance", "`fed cluster status"];

    /// <summary>The findings of one cluster. Those of a region's only cluster stay as they are.</summary>
    public static IEnumerable<Finding> On(FederationImage image, RegionId region, string cluster, IEnumerable<Finding> findings)
    {
        var isDefault = cluster == region.Name;
        return isDefault && !image.HasSeveralClusters(region) ? findings : findings.Select(finding => finding with
        {
            Subject = finding.Subject == FindingSubject.OwnRegion ? FindingSubject.Cluster(cluster)
                : finding.Subject.Kind == "broker" && !isDefault ? finding.Subject with { Name = $"{cluster}/{finding.Subject.Name}" }
                : finding.Subject,
            Evidence = $"cluster {cluster}: {finding.Evidence}",
            Remedy = isDefault ? finding.Remedy
                : Commands.Aggregate(finding.Remedy, (remedy, command) => remedy.Replace(command, $"{command} --cluster {cluster}", StringComparison.Ordinal)),
        });
    }
}
