using Federation.Core.Clusters;
using Federation.Core.Homes;

namespace Federation.Core.Health;

/// <summary>Decides which findings an operator of tenants sees. All others can name or count the topics of other tenants. Pure.</summary>
public static class TenantFindings
{
    private const string Remedy = "Tell an operator of the whole federation.";

    /// <summary>The findings about some tenants and their topics and groups. Of those that affect all tenants, only the fact remains.</summary>
    /// <param name="isShown">Whether a tenant is one of them.</param>
    /// <param name="image">Leaves out the clusters on which none of them lives; null: all clusters are shown.</param>
    public static IEnumerable<Finding> For(IEnumerable<Finding> findings, Func<string, bool> isShown, FederationImage? image = null) => findings.Select(finding =>
        finding.Subject.Split().Tenant is { } tenant ? (isShown(tenant) ? finding with { More = 0 } : null)
        : finding.Subject.Kind == "cluster" && image?.FindCluster(finding.Subject.Name) is { } cluster
            && !TenantPlacements.On(image, cluster).Any(account => isShown(account.Id.Name)) ? null
        : finding.Code == FindingKind.RegionUnreachable.Code ? InGeneral(finding, $"{finding.Region} does not answer")
        : finding.Code == FindingKind.ControlUnavailable.Code ? InGeneral(finding, "topics and tenants cannot be changed, because control nodes do not answer")
        : finding.Code == FindingKind.ClusterWithoutController.Code || finding.Code == FindingKind.ClusterUnreachable.Code
            ? InGeneral(finding, $"brokers of {(finding.Subject.Kind == "cluster" ? $"cluster {finding.Subject.Name}" : finding.Region)} do not answer, so reads and writes may fail there")
        : null).OfType<Finding>();

    private static Finding InGeneral(Finding finding, string evidence) => finding with { Evidence = evidence, Remedy = Remedy, Partitions = 0, More = 0 };
}
