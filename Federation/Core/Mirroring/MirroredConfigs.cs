using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Protocol.Wire;

namespace Federation.Core.Mirroring;

/// <summary>
/// Which of a topic's settings its mirrors take over: all that another cluster can have. A mirror may become the home at any time, and must then treat writes as the
/// former home did.
/// </summary>
public static class MirroredConfigs
{
    // The throttles name the brokers of one cluster.
    private static readonly ImmutableHashSet<string> Local = ["follower.replication.throttled.replicas", "leader.replication.throttled.replicas"];

    /// <summary>Whether mirrors take over the setting with this name.</summary>
    public static bool IsMirrored(string name) => !Local.Contains(name);

    /// <summary>The settings that the copy is opened with.</summary>
    public static ImmutableSortedDictionary<string, string> Choose(ImmutableSortedDictionary<string, string> source) => source.RemoveRange(Local);

    /// <summary>The same for a topic of the ledger. After its restore, a home on Apache Kafka may still have a mirror's settings.</summary>
    internal static ImmutableSortedDictionary<string, string> Choose(
        ImmutableSortedDictionary<string, string> source, FederatedTopic topic) =>
        Choose(KafkaSettings.AreOfForgottenMirror(topic, source) ? KafkaSettings.Restore(source, Of(topic)) : source);

    /// <summary>The settings of a replica that is opened without the home: the ledger's, with the home's defaults if it has them.</summary>
    internal static ImmutableSortedDictionary<string, string> Of(FederatedTopic topic) => topic.Defaults is { } defaults
        ? HomeDefaults.With(Choose(topic.Configs), HomeDefaults.Standard.SetItems(defaults).RemoveRange(topic.Configs.Keys))
        : Choose(topic.Configs);
}
