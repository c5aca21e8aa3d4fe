using System.Globalization;

namespace Federation.Core.Homes;

/// <summary>
/// Rules for topics with rpo.max. The brokers of such a topic's home let producers wait while other regions lack records that are older than that. The mirror links
/// tell the brokers up to which offsets the other regions have copied the topic. Pure.
/// </summary>
internal static class RpoRules
{
    public const string MaxConfig = "rpo.max";
    public const string RegionsConfig = "rpo.regions";

    private const int MaxDigits = 9;

    /// <summary>Whether a setting is one of these rules' own.</summary>
    public static bool IsSetting(string name) => name is MaxConfig or RegionsConfig;

    /// <summary>Whether the home's brokers need to know how far other regions are.</summary>
    public static bool Applies(IReadOnlyDictionary<string, string> configs) => configs.ContainsKey(MaxConfig);

    /// <summary>Reads rpo.max as Federation's brokers do; null if it is absent or invalid.</summary>
    public static TimeSpan? MaxOf(IReadOnlyDictionary<string, string> configs)
    {
        var (digits, unitMs) = configs.GetValueOrDefault(MaxConfig, "") switch
        {
            [.. var number, 'm', 's'] => (number, 1),
            [.. var number, 's'] => (number, 1000),
            var number => (number, 0),
        };
        var isNumber = long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var count) && digits.Length <= MaxDigits;
        return isNumber && (unitMs > 0 || count == 0) ? TimeSpan.FromMilliseconds(count * unitMs) : null;
    }

    /// <summary>How many other regions must have a record; 0 without rpo.max.</summary>
    public static int RegionsOf(IReadOnlyDictionary<string, string> configs) => !Applies(configs) ? 0
        : configs.TryGetValue(RegionsConfig, out var text) && int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var count) ? count : 1;

    /// <summary>Why a new topic would accept no writes; null if it will. The cluster checks the values themselves.</summary>
    public static string? WhyIllegal(IReadOnlyDictionary<string, string> configs, int mirrors)
    {
        var regions = RegionsOf(configs);
        return mirrors >= regions ? null
            : $"with {MaxConfig}, producers wait until {regions} other region{(regions == 1 ? " has" : "s have")} their records, but the topic has {Only(mirrors)}";
    }

    /// <summary>Why rpo.max could not be added to these settings; null if it could, or if they have no rpo.regions.</summary>
    public static string? WhyTooFewMirrors(IReadOnlyDictionary<string, string> configs, int mirrors) =>
        int.TryParse(configs.GetValueOrDefault(RegionsConfig), CultureInfo.InvariantCulture, out var regions) && regions > mirrors
            ? $"{RegionsConfig} is {regions}, but the topic has {Only(mirrors)}"
            : null;

    private static string Only(int mirrors) => mirrors == 0 ? "no mirror" : $"only {mirrors} mirror{(mirrors == 1 ? "" : "s")}";
}
