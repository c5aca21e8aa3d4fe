using System.Collections.Immutable;
using System.Globalization;
using Federation.Core.Mirroring;
using Federation.Core.Tenancy;
using Kernel;

namespace Federation.Core.Homes;

/// <summary>An operator's changes of a topic's settings. Settings that they do not name stay, because clients change settings too. Immutable.</summary>
/// <param name="Values">New values by name; null returns a setting to the cluster's default.</param>
public sealed record SettingChanges(IReadOnlyDictionary<string, string?> Values)
{
    /// <summary>The setting that <see cref="WhyTooFewReplicas"/> checks.</summary>
    public const string MinInSync = "min.insync.replicas";

    /// <summary>The settings after the changes.</summary>
    public ImmutableSortedDictionary<string, string> ApplyTo(IEnumerable<KeyValuePair<string, string>> settings) => Values.Aggregate(
        settings.ToImmutableSortedDictionary(StringComparer.Ordinal), static (all, change) => change.Value is null ? all.Remove(change.Key) : all.SetItem(change.Key, change.Value));

    /// <summary>Why a topic, or the regional topics of an active-active topic, must not get these changes; null if they may. The homes' clusters check the new values.</summary>
    public string? WhyRefused(IReadOnlyList<FederatedTopic> topics) => WhyUnknown(topics) ?? topics.Select(WhyRefused).FirstOrDefault(static why => why is not null);

    /// <summary>Why a setting cannot be reset; null if all can. Clusters accept any name for that.</summary>
    public string? WhyUnknown(IReadOnlyList<FederatedTopic> topics) =>
        Values.Keys.FirstOrDefault(name => Values[name] is null && !SettingNames.OfTopics.Contains(name) && !topics.Any(topic => topic.Configs.ContainsKey(name))) is { } unknown
            ? $"topics have no setting '{unknown}'{(Spelling.Nearest(unknown, SettingNames.OfTopics) is { } nearest ? $"; did you mean {nearest}?" : "")}"
            : null;

    /// <summary>Why the new min.insync.replicas would not be reached; null if it can be. Clusters accept any number, and wait for at most all replicas.</summary>
    /// <param name="replicas">The lowest number of replicas among the topic's partitions; 0 if it is not known.</param>
    public string? WhyTooFewReplicas(FederatedTopic topic, int replicas) =>
        int.TryParse(Values.GetValueOrDefault(MinInSync), CultureInfo.InvariantCulture, out var wanted) && replicas > 0 && wanted > replicas
            ? $"{MinInSync} is {wanted}, but topic {topic.Name} has only {replicas} replica{(replicas == 1 ? "" : "s")} in {topic.Home}"
            : null;

    /// <summary>Why the new rpo.regions would not be reached, also if the topic has no rpo.max yet; null if it can be.</summary>
    public string? WhyTooFewMirrors(FederatedTopic topic) => RpoRules.WhyTooFewMirrors(ApplyTo([]), topic.Mirrors.Length);

    /// <summary>The first of the changed settings in which a mirror still differs from its home; null if there is none.</summary>
    public string? MissingIn(IReadOnlyDictionary<string, string> mirror, IReadOnlyDictionary<string, string> home) =>
        Values.Keys.Order(StringComparer.Ordinal).FirstOrDefault(name => MirroredConfigs.IsMirrored(name) && mirror.GetValueOrDefault(name) != home.GetValueOrDefault(name));

    private string? WhyRefused(FederatedTopic topic) =>
        topic.IsSchemaLog ? $"{topic.Name} is the log of the schema registry: with other settings, schemas could expire"
        : Values.Any(static change => change.Value is not null && RpoRules.IsSetting(change.Key))
            ? RpoRules.WhyIllegal(ApplyTo(topic.Configs), topic.Mirrors.Length) ?? WhyTooFewMirrors(topic)
        : null;
}
