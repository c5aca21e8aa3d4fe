using System.Globalization;
using Federation.Core.Homes;
using Kernel;

namespace Federation.Core.Bundles;

/// <summary>
/// A failover keeps a transaction only if the new home has its commit. So a bundle's commit log has the strictest rpo.max and rpo.regions of the other members. Pure.
/// </summary>
public static class LogSettings
{
    /// <summary>The settings that the commit log has to change; null resets one. Empty if it has the right ones.</summary>
    public static IReadOnlyDictionary<string, string?> ChangesOf(FederationImage image, FederatedBundle bundle)
    {
        var members = image.MembersOf(bundle);
        var strict = members.Skip(1).Select(static member => member.Configs).Where(RpoRules.Applies).ToList();
        var wanted = new Dictionary<string, string?>
        {
            [RpoRules.MaxConfig] = strict.Select(static configs => configs[RpoRules.MaxConfig]).MinBy(static text => Durations.TryParse(text, out var ms, out _) ? ms : long.MaxValue),
            [RpoRules.RegionsConfig] = strict.Select(RpoRules.RegionsOf).DefaultIfEmpty().Max() is > 1 and var regions ? regions.ToString(CultureInfo.InvariantCulture) : null,
        };
        return wanted.Where(setting => members[0].Configs.GetValueOrDefault(setting.Key) != setting.Value).ToDictionary();
    }
}
