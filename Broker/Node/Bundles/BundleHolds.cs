using System.Collections.Concurrent;
using Broker.Core.Bundles;
using Broker.Core.Metadata;
using Protocol.Wire.Messages;

namespace Broker.Node.Bundles;

/// <summary>
/// Which bundles a broker has, and which of their records it must keep, because a failover may undo the transactions that have replaced or consumed them. See
/// <see cref="HoldRecordsRequest"/>. Thread-safe.
/// </summary>
internal sealed class BundleHolds(Func<ClusterImage> image)
{
    private static readonly HoldRecordsRequest.PartitionHold Everything = new();

    private readonly ConcurrentDictionary<Guid, Holds> _byLog = new();
    private volatile CommitLogs _logs = new(ClusterImage.Empty);

    /// <summary>The commit logs as of now.</summary>
    public CommitLogs Logs => image() is var now && _logs is var known && ReferenceEquals(known.Topics, now.Topics) ? known : _logs = new(now);

    /// <summary>Replaces what is known about a bundle.</summary>
    public void Take(HoldRecordsRequest request)
    {
        _byLog[request.LogId] = new([.. request.Topics], request.Partitions.DistinctBy(static hold => (hold.TopicId, hold.Index)).ToDictionary(static hold => (hold.TopicId, hold.Index)));
        foreach (var deleted in _byLog.Keys.Where(id => image().Find(id) is null))
        {
            _byLog.TryRemove(deleted, out _);
        }
    }

    /// <summary>The offset below which compaction stays in a partition.</summary>
    public long CleanableEnd(Guid topicId, string topic, int index) => Find(topicId, topic, index)?.CleanableEnd ?? long.MaxValue;

    /// <summary>The offset below which DeleteRecords stays in a partition.</summary>
    public long DeletableEnd(Guid topicId, string topic, int index) => Find(topicId, topic, index)?.DeletableEnd ?? long.MaxValue;

    private HoldRecordsRequest.PartitionHold? Find(Guid topicId, string topic, int index)
    {
        if (CommitLogs.IsLog(topic))
        {
            return null;
        }

        var logs = Logs;
        foreach (var log in logs.OfTenantOf(topic))
        {
            // A bundle may name any topic of its tenant.
            if (!_byLog.TryGetValue(log.Id, out var holds))
            {
                return Everything;
            }

            if (holds.Topics.Contains(topicId))
            {
                return holds.Partitions.GetValueOrDefault((topicId, index), Everything);
            }
        }

        return logs.WithPrefixOf(topic) is null ? null : Everything;
    }

    private sealed record Holds(HashSet<Guid> Topics, Dictionary<(Guid TopicId, int Index), HoldRecordsRequest.PartitionHold> Partitions);
}
