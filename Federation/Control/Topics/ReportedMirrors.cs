using Federation.Control.Regions;
using Federation.Core.Consumers;
using Federation.Core.Health;
using Federation.Core.Mirroring;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Topics;

/// <summary>Describes the mirrors in the reports of all regions for the API. Pure.</summary>
internal sealed class ReportedMirrors(IReadOnlyList<(RegionId Region, RegionReport Report)> regions)
{
    /// <summary>The partitions of some tenants, sorted by topic.</summary>
    /// <param name="hidesLinkErrors">A link serves all tenants, so its error may name a topic of any.</param>
    public IEnumerable<MirrorResource> Partitions(Func<string, bool> isWanted, bool hidesLinkErrors = false) => Of(isWanted)
        .Select(mirror => hidesLinkErrors && mirror.Fault == MirrorFault.Link ? mirror with { Error = $"no records arrive from {mirror.SourceRegion}" } : mirror)
        .Select(TopicStates.Describe).OrderBy(static mirror => mirror.Topic, StringComparer.Ordinal).ThenBy(static mirror => mirror.Region, StringComparer.Ordinal)
        .ThenBy(static mirror => mirror.Partition).ThenBy(static mirror => mirror.Tenant, StringComparer.Ordinal);

    /// <summary>The same partitions, summed for each pair of regions.</summary>
    public MirrorLinkList Links(Func<string, bool> isWanted) => new(
        [
            .. Of(isWanted).GroupBy(static mirror => (mirror.SourceRegion, mirror.Region)).Select(static link => new MirrorLink(
                    link.Key.SourceRegion, link.Key.Region, link.Count(), link.Count(static mirror => mirror.State == MirrorState.Connecting),
                    link.Count(static mirror => mirror.State == MirrorState.Failed), link.Sum(static mirror => Math.Max(0, mirror.LagRecords)), link.Max(static mirror => mirror.LagMs)))
                .OrderBy(static link => link.Source, StringComparer.Ordinal).ThenBy(static link => link.Region, StringComparer.Ordinal),
        ],
        [.. regions.Where(static region => region.Report.Findings.Any(static finding => finding.Code == FindingKind.RegionUnreachable.Code)).Select(static region => region.Region.Name)]);

    private IEnumerable<PartitionMirrorStatus> Of(Func<string, bool> isWanted) =>
        regions.SelectMany(static region => region.Report.Mirrors).Where(mirror => isWanted(QualifiedName.Parse(mirror.Topic).Tenant));
}
