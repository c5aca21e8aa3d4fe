using System.Collections.Immutable;
using System.Globalization;
using Broker.Core.Configs;
using Broker.Core.Metadata;
using Kernel;

namespace Broker.Core.Tiering;

/// <summary>
/// A topic's objects belong to a generation, from 0 on. When the topic is deleted, or its remote records are discarded, the metadata notes that the generation is retired.
/// Brokers delete only retired generations: a topic that the metadata merely does not know may be the backup of a lost cluster. If the topic's id is tiered again, it gets
/// the next generation, so a deletion that is late cannot hit it.
/// </summary>
public static class RemoteGenerations
{
    /// <summary>The topic's setting, which clients do not see. It is missing for generation 0.</summary>
    public const string Config = "federation.remote.generation";

    // Has the last retired generation for each topic id.
    private static readonly ConfigResource Resource = new(ConfigResourceType.RetiredRemoteLogs, "");

    /// <summary>The generation of a topic with these settings; null if it is not tiered.</summary>
    public static int? Of(IReadOnlyDictionary<string, string> configs) =>
        configs.GetValueOrDefault(RemoteConfigs.Enable) == "true" ? Parse(configs.GetValueOrDefault(Config)) ?? 0 : null;

    /// <summary>The last retired generation of a topic id; null if there is none.</summary>
    public static int? RetiredOf(ClusterImage image, Guid topicId) => Parse(RetiredIn(image)?.GetValueOrDefault(KeyOf(topicId)));

    /// <summary>An object that is replaced whenever a generation is retired; null if none is.</summary>
    public static ImmutableSortedDictionary<string, string>? RetiredIn(ClusterImage image) => image.Configs.GetValueOrDefault(Resource);

    /// <summary>Returns a topic's next settings with their generation, and adds the records that retire the present one if it ends.</summary>
    /// <param name="present">The present generation; null if the topic is new or not tiered.</param>
    internal static ImmutableSortedDictionary<string, string> Advance(
        ClusterImage image, Guid topicId, int? present, ImmutableSortedDictionary<string, string> next, List<ClusterRecord> records)
    {
        if (Of(next) is not { } asked)
        {
            Retire(topicId, present, records);
            return next.Remove(Config);
        }

        var generation = present ?? Math.Max(asked, RetiredOf(image, topicId) + 1 ?? 0);
        return generation == 0 ? next.Remove(Config) : next.SetItem(Config, generation.ToString(CultureInfo.InvariantCulture));
    }

    /// <param name="generation">Null: there is nothing to retire.</param>
    internal static void Retire(Guid topicId, int? generation, List<ClusterRecord> records)
    {
        if (generation is { } retired)
        {
            records.Add(new ClusterRecord.ConfigChanged(Resource, KeyOf(topicId), retired.ToString(CultureInfo.InvariantCulture)));
        }
    }

    /// <summary>If there are many entries: the records that forget those of topics whose deletion the metadata has forgotten.</summary>
    internal static IEnumerable<ClusterRecord> Forgotten(ClusterImage image) => RetiredIn(image) is { Count: > 2 * Limits.MaxRememberedDeletions } retired
        ? retired.Keys.Except(image.DeletedTopics.Concat(image.TopicsById.Keys).Select(KeyOf)).Select(static key => new ClusterRecord.ConfigChanged(Resource, key, null))
        : [];

    private static string KeyOf(Guid topicId) => topicId.ToString("N");

    private static int? Parse(string? text) => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}
