using System.Collections.ObjectModel;

namespace Federation.Core.Mirroring;

/// <summary>The mirrors in one report of a region. They are grouped by topic once, however many clusters read them. Thread-safe.</summary>
internal sealed class IndexedMirrors : ReadOnlyCollection<PartitionMirrorStatus>
{
    private readonly Lazy<Dictionary<string, PartitionMirrorStatus[]>> _byTopic;

    public IndexedMirrors(IEnumerable<PartitionMirrorStatus> mirrors)
        : base([.. mirrors]) => _byTopic = new(() =>
            this.GroupBy(static mirror => mirror.Topic).ToDictionary(static topic => topic.Key, static topic => topic.ToArray()));

    /// <summary>The partitions of a topic, by its name on the clusters; empty if there are none.</summary>
    public IReadOnlyList<PartitionMirrorStatus> Of(string topic) => _byTopic.Value.GetValueOrDefault(topic) ?? [];
}
