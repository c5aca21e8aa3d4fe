using System.Collections.Immutable;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Homes;

/// <summary>Copies a topic's settings from its home's cluster to the ledger. A part of <see cref="FederationLedger"/>. Pure.</summary>
internal static class SettingsRules
{
    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.NoteSettings note)
    {
        if (!image.Topics.TryGetValue(QualifiedName.Of(note.Tenant, note.Name), out var topic))
        {
            return new([], FederationReply.Refused(FederationError.NotFound, $"tenant {note.Tenant} has no federated topic {note.Name}"));
        }

        var configs = note.Configs.ToImmutableSortedDictionary(StringComparer.Ordinal);

        // A new home on Apache Kafka still has the settings of a mirror, and gets its own from the ledger.
        return topic.Home.Name != note.Home || (topic.IsPromoting && topic.IsOnKafka(topic.Home)) || configs.SequenceEqual(topic.Configs)
            ? new([], new FederationReply(FederationError.None, Topic: topic))
            : new([new FederationRecord.SettingsChanged(note.Tenant, note.Name, configs)], new FederationReply(FederationError.None, Topic: topic with { Configs = configs }));
    }

    public static FederationImage Apply(FederationImage image, FederationRecord.SettingsChanged changed) =>
        image.Topics.TryGetValue(QualifiedName.Of(changed.Tenant, changed.Name), out var topic)
            ? image.WithTopic(topic with { Configs = changed.Configs.ToImmutableSortedDictionary(StringComparer.Ordinal) })
            : image;
}
