using Federation.Control.Regions;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Protocol.Contracts.Control;

namespace Federation.Control.Health;

/// <summary>Passes the state of a federation to the health checks, and describes their findings for the API. Pure.</summary>
internal static class FederationStatus
{
    /// <summary>The findings of all regions, before they are filtered and summarized.</summary>
    /// <param name="control">The control quorum; null if a single control node keeps the ledger.</param>
    /// <param name="silentNode">The address of the single control node if it does not answer; else null.</param>
    /// <param name="nowMs">Milliseconds since the Unix epoch.</param>
    public static IReadOnlyList<Finding> Find(
        IReadOnlyList<(RegionAddresses Addresses, RegionReport Report)> regions, QuorumResource? control, string? silentNode, FederationImage image, long nowMs)
    {
        var unreachable = regions.Where(static region => region.Report.SilentSinceMs is not null).Select(static region => region.Addresses.Region.Name).ToList();
        List<Finding> all =
        [
            .. control is not null
                ? ControlChecks.OfQuorum(control.Leader, [.. control.Nodes.Where(static node => node.Role != "observer").Select(static node => new VoterFacts(node.Name, node.SilentMs))], unreachable)
                : silentNode is null ? [] : [ControlChecks.OfSilentNode(silentNode)],
            .. regions.SelectMany(region => region.Report.SilentSinceMs is not null
                ? TopicChecks.OfUnreachable(region.Addresses.Region, region.Report.Findings[0].Evidence, image)
                : region.Report.Findings.Concat(TopicChecks.OfUnready(region.Report.Unready, image)).Select(finding => finding.In(region.Addresses.Region))),
            .. ClientChecks.OfUnreachable(image, unreachable),
            .. regions.SelectMany(region => RemovalChecks.Of(region.Addresses.Region, image, region.Report.SilentSinceMs is null ? region.Report.Findings : null)
                .Select(finding => finding.In(region.Addresses.Region))),
            .. FailbackChecks.Of(image),
            .. Core.Drills.RunningDrills.FindingsOf(image),
            .. image.Tenants.Tenants.Values.SelectMany(account => DataRegionChecks.Of(image, account)),
            .. TopicChecks.Of(image, nowMs),
        ];
        return [.. ClusterFindings.OfTenants(image, all)];
    }

    /// <summary>The state of the regions, with a summary of what <see cref="Find"/> returns.</summary>
    /// <param name="isShown">For an operator of tenants: whether a tenant is one of them. Null: all findings are shown.</param>
    public static StatusResource Describe(
        string seenFrom, IReadOnlyList<(RegionAddresses Addresses, RegionReport Report)> regions, QuorumResource? control, string? silentNode, FederationImage image, long nowMs,
        Func<string, bool>? isShown = null, IEnumerable<Finding>? ofClients = null)
    {
        List<Finding> all = [.. Find(regions, control, silentNode, image, nowMs), .. ofClients ?? []];
        var findings = FindingSummary.Of(isShown is null ? all : TenantFindings.For(all, isShown, image));
        return new(
            seenFrom,
            [
                .. from region in regions
                   let own = findings.Where(finding => finding.Region == region.Addresses.Region.Name).ToList()
                   let others = OtherAddresses(region.Addresses, image)
                   select Describe(region.Addresses, region.Report.SilentSinceMs, own) with { OtherAddresses = others },
            ],
            control,
            [.. findings.Where(static finding => finding.Severity >= Severity.Warning).Select(static finding => finding.Remedy).Distinct()])
        {
            Findings = [.. findings.Select(Describe)],
        };
    }

    private static string[]? OtherAddresses(RegionAddresses region, FederationImage image) => image.Nodes.Values
        .Where(node => node.Region == region.Region).SelectMany(static node => node.Addresses)
        .Where(static address => address.Key is "http" or "https").Select(static address => address.Value)
        .Except([region.Http?.OriginalString ?? "", region.Https?.OriginalString ?? ""]).ToArray() is [_, ..] others ? others : null;

    private static RegionStatus Describe(RegionAddresses region, long? silentSinceMs, List<Finding> findings) => new(
        region.Region.Name,
        silentSinceMs is not null ? "unreachable" : FindingSummary.NeedsAction(findings) ? "degraded" : "ready",
        silentSinceMs is { } since ? DateTimeOffset.FromUnixTimeMilliseconds(since) : null,
        region.Roles,
        region.Kafka,
        region.Http?.OriginalString,
        [.. findings.Where(static finding => finding.Severity >= Severity.Warning).Select(static finding => finding.Text)])
    {
        SignIn = region.SignIn?.Address,
        Https = region.Https?.OriginalString,
    };

    private static FindingResource Describe(Finding finding) => new(
        finding.Code,
        finding.Severity switch { Severity.Notice => "notice", Severity.Warning => "warning", _ => "critical" },
        finding.Region,
        new(finding.Subject.Kind, finding.Subject.Name),
        finding.Evidence,
        finding.Remedy,
        finding.Partitions,
        finding.More);
}
