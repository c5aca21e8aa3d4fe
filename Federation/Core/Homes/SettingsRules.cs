using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Recovery;
using Federation.Core.WriteGuards;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire;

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

        note = note with { Configs = KafkaRpo.Complete(Sorted(note.Configs), topic, topic.Home) };
        var changed = new FederationRecord.SettingsChanged(note.Tenant, note.Name, Sorted(note.Configs))
        {
            Defaults = note.Defaults, Version = RecordedVersion(note),
        };

        // A new home on Apache Kafka still has the settings of a mirror, and gets its own from the ledger.
        var isIgnored = topic.Home.Name != note.Home || (topic.IsPromoting && topic.IsOnKafka(topic.Home))
            || KafkaSettings.AreOfForgottenMirror(topic, note.Configs) || IsFromOldDisk(topic, note.Version) || topic.AwaitsRestore();
        return isIgnored || !IsNews(topic, note)
            ? new([], new FederationReply(FederationError.None, Topic: topic))
            : new([changed], new FederationReply(FederationError.None, Topic: Apply(topic, changed)));
    }

    /// <summary>The command that reports what <see cref="HomeDefaults.Read"/> has found in the topic's home.</summary>
    public static FederationCommand.NoteSettings Note(FederatedTopic topic, ImmutableSortedDictionary<string, string> settings) =>
        new(topic.Tenant.Name, topic.Name, topic.Home.Name, HomeDefaults.Without(settings))
        {
            Defaults = Sorted(HomeDefaults.In(settings).Except(HomeDefaults.Standard)),
        };

    /// <summary>Whether the ledger lacks something that the command reports.</summary>
    public static bool IsNews(FederatedTopic topic, FederationCommand.NoteSettings note) =>
        !KafkaRpo.Complete(Sorted(note.Configs), topic, topic.Home).SequenceEqual(topic.Configs)
        || (note.Defaults is { } defaults && topic.Defaults?.SequenceEqual(Sorted(defaults)) != true)
        || (RecordedVersion(note) is { } version && version != topic.SettingsVersion);

    public static FederationImage Apply(FederationImage image, FederationRecord.SettingsChanged changed) =>
        image.Topics.TryGetValue(QualifiedName.Of(changed.Tenant, changed.Name), out var topic)
            ? image.WithTopic(Apply(topic, changed))
            : image;

    private static FederatedTopic Apply(FederatedTopic topic, FederationRecord.SettingsChanged changed)
    {
        // While the topic had a setting of its own, the cluster did not show the default.
        var revealsDefault = topic.Configs.Keys.Except(changed.Configs.Keys).Any(HomeDefaults.Standard.ContainsKey);
        var known = revealsDefault ? null : topic.Defaults;
        return topic with
        {
            Configs = Sorted(changed.Configs),
            Defaults = changed.Defaults is { } read ? Sorted(read) : known,
            SettingsVersion = changed.Version ?? topic.SettingsVersion,
        };
    }

    /// <summary>A version counts only together with the defaults.</summary>
    private static SettingsVersion? RecordedVersion(FederationCommand.NoteSettings note) =>
        note is { Defaults: not null, Version.Number: > 0 } ? note.Version : null;

    /// <summary>The home's restore needs the ledger's settings.</summary>
    private static bool IsFromOldDisk(FederatedTopic topic, SettingsVersion? read) =>
        read is not null && topic.SettingsVersion is { } known && (read.FencingEpoch < topic.FencingEpoch || read.IsBefore(known));

    private static ImmutableSortedDictionary<string, string> Sorted(IEnumerable<KeyValuePair<string, string>> settings) =>
        settings.ToImmutableSortedDictionary(StringComparer.Ordinal);
}
