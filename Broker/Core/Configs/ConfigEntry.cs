using System.Collections.Immutable;
using Broker.Core.Metadata;
using Protocol.Wire;

namespace Broker.Core.Configs;

/// <summary>A setting of one resource as DescribeConfigs returns it: the effective value, and the values that it overrides.</summary>
/// <param name="Value">Null when there is none, or when it is not to be shown.</param>
/// <param name="Synonyms">All values, the effective one first.</param>
public sealed record ConfigEntry(ConfigDefinition Definition, string? Value, ConfigSource Source, ImmutableArray<ConfigValue> Synonyms)
{
    /// <summary>A topic's settings, defaults included. Settings that Apache Kafka does not have are included only if the topic has them.</summary>
    public static IEnumerable<ConfigEntry> OfTopic(TopicImage topic, BrokerConfigView broker)
        => broker.TopicDefaults
            .Select(entry => topic.Configs.ContainsKey(entry.Definition.Name) ? OwnOf(topic, entry.Definition, broker) : entry)
            .Concat(TopicConfigs.Own.Where(d => topic.Configs.ContainsKey(d.Name)).Select(d => OwnOf(topic, d, broker)))
            .Select(entry => entry.WithHomeDefault(topic));

    /// <summary>A group's settings, defaults included.</summary>
    public static IEnumerable<ConfigEntry> OfGroup(IReadOnlyDictionary<string, string> own, BrokerConfigView broker)
        => GroupConfigs.All.Select(d => Of(d, own.GetValueOrDefault(d.Name), ConfigSource.Group, broker, showDefault: true));

    /// <summary>A client metrics subscription's settings, defaults included.</summary>
    public static IEnumerable<ConfigEntry> OfClientMetrics(IReadOnlyDictionary<string, string> own, BrokerConfigView broker)
        => ClientMetricsConfigs.All.Select(d => Of(d, own.GetValueOrDefault(d.Name), ConfigSource.ClientMetrics, broker));

    /// <summary>The settings that every broker has, and other settings that were set dynamically for this broker.</summary>
    public static IEnumerable<ConfigEntry> OfBroker(BrokerConfigView broker)
    {
        var others = broker.DynamicNames.Except(BrokerConfigs.All.Select(d => d.Name), StringComparer.Ordinal).Select(DefinitionOf);
        foreach (var definition in BrokerConfigs.All.Concat(others))
        {
            var synonyms = From(broker.Values(BrokerConfigs.SynonymsOf(definition.Name)), definition.Name);
            yield return Shown(definition, broker.Find(definition.Name), synonyms.IsEmpty ? ConfigSource.Default : synonyms[0].Source, synonyms);
        }
    }

    /// <summary>The dynamic settings that are the default of all brokers.</summary>
    public static IEnumerable<ConfigEntry> OfAllBrokers(BrokerConfigView broker)
    {
        foreach (var (name, value) in broker.DynamicDefaults)
        {
            yield return Shown(DefinitionOf(name), value, ConfigSource.DynamicDefaultBroker, [new ConfigValue(name, value, ConfigSource.DynamicDefaultBroker)]);
        }
    }

    /// <summary>For a mirror, the default of its home's brokers replaces that of this broker.</summary>
    private ConfigEntry WithHomeDefault(TopicImage topic)
    {
        if (HomeDefaults.ValueOf(topic.Configs, Definition.Name) is not { } value || value == Value)
        {
            return this;
        }

        const ConfigSource Home = ConfigSource.DynamicDefaultBroker;
        return new(Definition, value, Home, Synonyms.Insert(0, new ConfigValue(Definition.Name, value, Home)));
    }

    /// <summary>An unknown setting may be a secret, so its value is not shown.</summary>
    private static ConfigDefinition DefinitionOf(string name) => BrokerConfigs.Find(name) ?? new ConfigDefinition(name, ConfigType.Password, null, ConfigRule.Any);

    private static ConfigEntry OwnOf(TopicImage topic, ConfigDefinition definition, BrokerConfigView broker) =>
        Of(definition, topic.Configs[definition.Name], ConfigSource.Topic, broker);

    internal static ConfigEntry Of(
        ConfigDefinition definition, string? own, ConfigSource ownSource, BrokerConfigView broker, bool showDefault = false)
    {
        ImmutableArray<ConfigValue> synonyms = definition.Synonyms.IsEmpty
            ? []
            : From(broker.Values(definition.Synonyms.Select(s => s.Name)), definition.Synonyms[0].Name);
        if (definition.Synonyms.IsEmpty && showDefault)
        {
            synonyms = [new ConfigValue(definition.Name, definition.Default, ConfigSource.Default)];
        }

        if (own is not null)
        {
            synonyms = synonyms.Insert(0, new ConfigValue(definition.Name, own, ownSource));
        }

        return Shown(definition, own ?? broker.DefaultOf(definition), synonyms.IsEmpty ? ConfigSource.Default : synonyms[0].Source, synonyms);
    }

    /// <summary>
    /// Like Kafka, omits the values before the first one that is set under this name. For example, log.retention.ms does not show a value that was set as
    /// log.retention.hours.
    /// </summary>
    private static ImmutableArray<ConfigValue> From(IEnumerable<ConfigValue> values, string name)
        => [.. values.SkipWhile(v => v.Name != name)];

    private static ConfigEntry Shown(ConfigDefinition definition, string? value, ConfigSource source, ImmutableArray<ConfigValue> synonyms)
        => definition.IsSensitive
            ? new ConfigEntry(definition, null, source, [.. synonyms.Select(s => s with { Value = null })])
            : new ConfigEntry(definition, value, source, synonyms);
}
