using System.Collections.Immutable;
using Federation.Core.Homes;

namespace Federation.Core.TenantMoves;

/// <summary>The settings that the control ledger keeps for a tenant, because its new cluster may not have them (rule N8). Pure.</summary>
internal static class CarriedSettings
{
    /// <summary>Keeps the settings of a move that switches.</summary>
    public static MovedTenant After(MovedTenant known, TenantMove move)
    {
        var tiered = move.Topics.Values.Where(static topic => topic.IsTiered)
            .ToImmutableSortedDictionary(static topic => topic.Name, static topic => topic.KafkaId ?? topic.Id, StringComparer.Ordinal);
        return known with { NewTopics = move.Options.NewTopics, Tiered = tiered.IsEmpty ? null : tiered };
    }

    /// <summary>Whether a topic is tiered, or was until it moved to a cluster without a store.</summary>
    public static bool IsTiered(MovedTenant? known, SampledTopic topic) => topic.Settings.ContainsKey(TieredTopics.Setting)
        ? TieredTopics.IsOn(topic.Settings)
        : !topic.IsCompacted && known?.Tiered?.GetValueOrDefault(topic.Name) == topic.Id;

    /// <summary>The settings that a topic's copy gets although the topic may lack them.</summary>
    public static KeyValuePair<string, string>[] Of(MovedTenant? known, SampledTopic topic) =>
        IsTiered(known, topic) ? [new(TieredTopics.Setting, "true")] : [];
}
