using System.Collections.Immutable;
using System.Globalization;

namespace Broker.Core.Configs;

/// <summary>The rules for a topic's settings of tiered storage (KIP-405, KIP-950).</summary>
public static class RemoteConfigs
{
    /// <summary>The topic's setting that turns tiered storage on.</summary>
    public const string Enable = "remote.storage.enable";

    /// <summary>The broker's setting that says whether the cluster has a store.</summary>
    public const string SystemEnable = "remote.log.storage.system.enable";

    /// <summary>A local retention with this value is that of the whole log.</summary>
    internal const long SameAsTotal = -2;

    internal const string CopyDisable = "remote.log.copy.disable";
    internal const string DeleteOnDisable = "remote.log.delete.on.disable";

    private const string Policy = "cleanup.policy";

    /// <summary>Why a topic cannot be tiered with its settings; null if it can, or is not tiered.</summary>
    /// <param name="effective">The value of a setting, defaults included.</param>
    public static string? WhyIllegal(Func<string, string?> effective, bool hasStore) =>
        effective(Enable) != "true" ? null
        : !hasStore ? $"Tiered Storage functionality is disabled in the broker: {Enable} cannot be true. Give the brokers an object store first."
        : IsCompacted(effective(Policy)) ? $"A compacted topic cannot be tiered: {Enable}=true needs {Policy}=delete."
        : WhyIllegal(effective, "retention.bytes") ?? WhyIllegal(effective, "retention.ms");

    /// <summary>Why a topic's settings cannot change in this way; null if they can.</summary>
    public static string? WhyIllegalChange(IReadOnlyDictionary<string, string> before, IReadOnlyDictionary<string, string> after) =>
        IsOn(before, Enable) && !IsOn(after, Enable) && !IsOn(after, DeleteOnDisable)
            ? $"Turning {Enable} off deletes the records that are only in the object store. To do that, also set {DeleteOnDisable}=true. To keep them and stop uploading, set {CopyDisable}=true instead."
            : null;

    /// <summary>A mirror's next settings. It stays tiered unless its home discards the remote records too: a home without a store merely lacks the setting.</summary>
    public static ImmutableSortedDictionary<string, string> ForMirror(ImmutableSortedDictionary<string, string> sent, ImmutableSortedDictionary<string, string> present) =>
        !IsOn(present, Enable) || (sent.GetValueOrDefault(Enable) == "false" && IsOn(sent, DeleteOnDisable)) ? sent : sent.SetItem(Enable, "true");

    private static string? WhyIllegal(Func<string, string?> effective, string name)
    {
        var (total, local) = (long.Parse(effective(name)!, CultureInfo.InvariantCulture), long.Parse(effective("local." + name)!, CultureInfo.InvariantCulture));
        return local == SameAsTotal ? null
            : total >= 0 && (local < 0 || local > total) ? $"local.{name} is {local}, but must not exceed {name}, which is {total}."
            : local != total && effective(CopyDisable) == "true" ? $"With {CopyDisable}=true, local.{name} must be {SameAsTotal} or equal to {name}."
            : null;
    }

    private static bool IsCompacted(string? policy) => ConfigDefinition.Members(policy ?? "").Contains("compact");

    private static bool IsOn(IReadOnlyDictionary<string, string> configs, string name) => configs.GetValueOrDefault(name) == "true";
}
