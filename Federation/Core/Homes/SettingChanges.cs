using System.Collections.Immutable;
using Federation.Core.Mirroring;

namespace Federation.Core.Homes;

/// <summary>An operator's changes of a topic's settings. Settings that they do not name stay, because clients change settings too. Immutable.</summary>
/// <param name="Values">New values by name; null returns a setting to the cluster's default.</param>
public sealed record SettingChanges(IReadOnlyDictionary<string, string?> Values)
{
    /// <summary>The settings after the changes.</summary>
    public ImmutableSortedDictionary<string, string> ApplyTo(IEnumerable<KeyValuePair<string, string>> settings) => Values.Aggregate(
        settings.ToImmutableSortedDictionary(StringComparer.Ordinal), static (all, change) => change.Value is null ? all.Remove(change.Key) : all.SetItem(change.Key, change.Value));

    /// <summary>Why the topic must not get these changes; null if it may. The home's cluster checks the names and values.</summary>
    public string? WhyRefused(FederatedTopic topic) =>
        topic.IsSchemaLog ? $"{topic.Name} is the log of the schema registry: with other settings, schemas could expire"
        : Values.Any(static change => change.Value is not null && RpoRules.IsSetting(change.Key)) ? RpoRules.WhyIllegal(ApplyTo(topic.Configs), topic.Mirrors.Length)
        : null;

    /// <summary>The first of the changed settings in which a mirror still differs from its home; null if there is none.</summary>
    public string? MissingIn(IReadOnlyDictionary<string, string> mirror, IReadOnlyDictionary<string, string> home) =>
        Values.Keys.Order(StringComparer.Ordinal).FirstOrDefault(name => MirroredConfigs.IsMirrored(name) && mirror.GetValueOrDefault(name) != home.GetValueOrDefault(name));
}
