using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Routing;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Health;

/// <summary>What the other processes of a region have told its control node, and when. Immutable.</summary>
/// <param name="Started">When the control node began to accept reports.</param>
public sealed record ProcessReports(Instant Started)
{
    /// <summary>How often a process reports.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>A process is silent after it has missed three reports.</summary>
    public static readonly TimeSpan MaxSilence = 3 * Interval;

    /// <summary>A process with findings is silent after this time already.</summary>
    public static readonly TimeSpan MaxFindingsAge = Interval;

    /// <summary>How often a process reports while it has findings. Those of its start end soon, and must not outlast it.</summary>
    public static readonly TimeSpan IntervalWithFindings = TimeSpan.FromSeconds(1);

    private ImmutableDictionary<string, (Instant At, IReadOnlyList<Finding> Findings)> Last { get; init; } = ImmutableDictionary<string, (Instant, IReadOnlyList<Finding>)>.Empty;

    /// <summary>Adds a sign of life.</summary>
    /// <param name="findings">Replace the earlier findings of the process; null keeps them.</param>
    public ProcessReports With(string node, IReadOnlyList<Finding>? findings, Instant now) =>
        this with { Last = Last.SetItem(node, (now, findings ?? Last.GetValueOrDefault(node).Findings ?? [])) };

    /// <summary>The region's other processes with a gateway that have not reported lately, or not yet.</summary>
    /// <param name="own">The name of the control node's process; null if it runs the whole federation.</param>
    public IEnumerable<string> UnheardGateways(FederationImage image, RegionId region, string? own, Instant now) =>
        GatewayAddresses.NodesOf(image, region).Where(node => own is not null && node != own && (!Last.TryGetValue(node, out var last) || now - last.At > MaxSilence));

    /// <summary>The findings of the processes that the ledger has for the region, and one for each that is silent.</summary>
    /// <param name="own">The name of the control node's process; null if it runs the whole federation.</param>
    public IEnumerable<Finding> Judge(FederationImage image, RegionId region, string? own, Instant now)
    {
        var gateways = GatewayAddresses.NodesOf(image, region).ToHashSet();
        foreach (var node in image.Nodes.Values.Where(node => own is not null && node.Region == region && node.Name != own).Select(static node => node.Name))
        {
            var isKnown = Last.TryGetValue(node, out var last);
            var silence = now - (isKnown ? last.At : Started);

            // The findings of a process that has stopped reporting may be over. Only its silence is certain.
            if (silence <= (last.Findings is { Count: > 0 } ? MaxFindingsAge : MaxSilence))
            {
                foreach (var finding in last.Findings ?? [])
                {
                    yield return finding with { Evidence = $"process {node}: {finding.Evidence}" };
                }

                continue;
            }

            yield return FindingKind.ProcessSilent.About(
                FindingSubject.Process(node),
                $"process {node}{(gateways.Contains(node) ? ", which has a gateway," : "")} has not reported for {silence.TotalSeconds:0} s",
                $"Start {node} or repair its network. If it ends by itself, keep its disk and follow its log. "
                    + $"If it will not return, remove its addresses with `fed region forget {region} {node}`.");
        }
    }
}
