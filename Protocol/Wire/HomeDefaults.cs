using System.Collections.Immutable;
using Protocol.Wire.Messages;

namespace Protocol.Wire;

/// <summary>
/// The defaults of a home's brokers that travel with a topic, because they decide which records it accepts and keeps. All other defaults,
/// such as the size of segments and min.insync.replicas, belong to each cluster. Among a topic's settings, a default has a prefix.
/// </summary>
public static class HomeDefaults
{
    /// <summary>Precedes the name of a setting whose value is the home's default, and not the topic's own.</summary>
    public const string Prefix = "federation.default.";

    private const sbyte OwnSetting = 1;
    private const string NoLimit = "9223372036854775807";

    /// <summary>The settings, with the built-in defaults of Apache Kafka 4. Stored data relies on these values.</summary>
    public static ImmutableSortedDictionary<string, string> Standard { get; } = new Dictionary<string, string>
    {
        ["cleanup.policy"] = "delete",
        ["retention.ms"] = "604800000",
        ["retention.bytes"] = "-1",
        ["delete.retention.ms"] = "86400000",
        ["min.compaction.lag.ms"] = "0",
        ["max.compaction.lag.ms"] = NoLimit,
        ["max.message.bytes"] = "1048588",
        ["compression.type"] = "producer",
        ["message.timestamp.type"] = "CreateTime",
        ["message.timestamp.before.max.ms"] = NoLimit,
        ["message.timestamp.after.max.ms"] = "3600000",
    }.ToImmutableSortedDictionary(StringComparer.Ordinal);

    /// <summary>The own settings of a described topic, and its defaults with the prefix.</summary>
    public static ImmutableSortedDictionary<string, string> Read(DescribeConfigsResponse.DescribeConfigsResult topic) => topic.Configs
        .Where(static one => one is { Value: not null, IsSensitive: false })
        .Where(static one => one.ConfigSource == OwnSetting || Standard.ContainsKey(one.Name))
        .ToImmutableSortedDictionary(
            static one => one.ConfigSource == OwnSetting ? one.Name : Prefix + one.Name, static one => one.Value!, StringComparer.Ordinal);

    /// <summary>The settings without the defaults.</summary>
    public static ImmutableSortedDictionary<string, string> Without(ImmutableSortedDictionary<string, string> settings) =>
        settings.RemoveRange(settings.Keys.Where(IsDefault));

    /// <summary>The defaults among the settings, without the prefix.</summary>
    public static ImmutableSortedDictionary<string, string> In(IEnumerable<KeyValuePair<string, string>> settings) => settings
        .Where(static one => IsDefault(one.Key))
        .ToImmutableSortedDictionary(static one => one.Key[Prefix.Length..], static one => one.Value, StringComparer.Ordinal);

    /// <summary>Adds defaults to settings.</summary>
    public static ImmutableSortedDictionary<string, string> With(
        ImmutableSortedDictionary<string, string> settings, IEnumerable<KeyValuePair<string, string>> defaults) =>
        settings.SetItems(defaults.Select(static one => KeyValuePair.Create(Prefix + one.Key, one.Value)));

    /// <summary>The values that apply: the topic's own, and else the defaults.</summary>
    public static ImmutableSortedDictionary<string, string> Effective(ImmutableSortedDictionary<string, string> settings) =>
        In(settings).SetItems(Without(settings));

    /// <summary>The value that applies for one setting; null if the cluster's own default does.</summary>
    public static string? ValueOf(IReadOnlyDictionary<string, string> settings, string name) =>
        settings.GetValueOrDefault(name) ?? settings.GetValueOrDefault(Prefix + name);

    /// <summary>Whether the name has the prefix.</summary>
    public static bool IsDefault(string name) => name.StartsWith(Prefix, StringComparison.Ordinal);
}
