using Federation.Core.Health;
using Federation.Standalone.Regions;

namespace Federation.Standalone.Parts;

/// <summary>Reminds the operator that this process holds the feature level.</summary>
internal sealed class HeldLevelPart(string node) : IRegionPart
{
    public IReadOnlyList<Finding> Findings() =>
        [FindingKind.FeatureLevelHeld.About(FindingSubject.OwnRegion, $"{node} holds the feature level, so new features may stay off")];

    public ValueTask DisposeAsync() => default;
}
