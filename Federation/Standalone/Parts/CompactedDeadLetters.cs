using Broker.Core.Configs;
using Broker.Core.Metadata;
using Federation.Core.Health;
using Protocol.Wire.Records;

namespace Federation.Standalone.Parts;

/// <summary>Finds the dead-letter topics of share groups that are compacted, by their own setting or by a default. Pure.</summary>
internal static class CompactedDeadLetters
{
    /// <summary>One finding for each such topic that a group names. Mirrors are left out, because brokers write only to homes.</summary>
    public static IEnumerable<Finding> Examine(ClusterImage image, BrokerConfigView broker) => image.Configs.Values
        .Select(static settings => settings.GetValueOrDefault(DeadLetter.TopicSetting)).OfType<string>().Distinct()
        .Where(name => image.Find(name) is { Mirror: null } topic && LogSettings.Of(topic, broker).IsCompacted)
        .Select(static name => FindingKind.DeadLettersCompacted.About(
            FindingSubject.Topic(name),
            $"{name} is a share group's dead-letter topic and is compacted, so it keeps only the last dead letter of each key"));
}
