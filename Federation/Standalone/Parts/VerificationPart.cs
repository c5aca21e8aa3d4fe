using Federation.Control.Verification;
using Federation.Core.Health;
using Federation.Standalone.Regions;

namespace Federation.Standalone.Parts;

/// <summary>Compares the region's mirrors with their homes in the background.</summary>
internal sealed class VerificationPart(RegionContext context) : IRegionPart
{
    private readonly BackgroundVerification _verification = new(
        context.Region, context.Ledger, context.Federation.Peers.Find, context.Clock, context.Logger("verify"),
        context.Federation.VerificationFolder is { } folder ? Path.Combine(folder, $"{context.Region}.{context.ClusterName}") : null,
        context.Options.Link?.VerifyRate);

    public IReadOnlyList<Finding> Findings() => _verification.Findings();

    public ValueTask DisposeAsync() => _verification.DisposeAsync();
}
