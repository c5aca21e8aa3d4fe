using Federation.Core.RegionControl;

namespace Federation.Core.TenantMoves;

public static partial class TenantCall
{
    /// <summary>Sets one setting of a group, or with null, removes it. The result is the cluster's refusal, or null.</summary>
    [Obsolete("No procedure makes this call: moves change the settings of groups with a KafkaCall.")]
    public sealed record AlterGroup(string Group, string Setting, string? NewValue, bool ValidateOnly = false) : RegionCall.Of<string?>;
}
