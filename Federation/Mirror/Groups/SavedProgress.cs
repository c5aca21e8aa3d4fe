using System.Globalization;
using Federation.Core.Groups;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;
using CommitTopic = Protocol.Wire.Messages.OffsetCommitRequest.OffsetCommitRequestTopic;

namespace Federation.Mirror.Groups;

/// <summary>
/// Stores the <see cref="FollowProgress"/> for one cluster of another region in this region's cluster, as committed offsets of an internal group. The position in a partition of
/// the other region's __consumer_offsets is stored for the same partition of this cluster's __consumer_offsets. If the other region has more partitions than this
/// one, the further positions are not stored, and a restart reads these partitions from the start. A topic whose stored offsets were copied has an offset for its
/// partition 0, which the cluster removes together with the topic. The metadata text of each offset is the topic id of the other region's __consumer_offsets, a
/// space, and <see cref="ReadPosition.ReadUntilMs"/>. Methods throw the same exceptions as <see cref="ClusterConnection.CallAsync"/>.
/// </summary>
internal sealed class SavedProgress(ClusterClient cluster, string source)
{
    private const string LogName = "__consumer_offsets";

    // Later versions have topic ids instead of names.
    private const short LastVersionWithNames = 9;
    private const short FirstFetchWithSeveralGroups = 8;
    private const int MaxWatchedAtOnce = 10_000;

    private readonly string _group = InternalGroups.FollowerOf(source);
    private readonly HashSet<string> _topics = new(StringComparer.Ordinal);
    private bool _isCoordinatorKnown;

    // A position of the last save. A disk from before it has a lower one.
    private (int Partition, long Offset)? _mark;

    /// <summary>Returns what was saved last, or no progress if nothing was.</summary>
    public async Task<FollowProgress> LoadAsync()
    {
        // Looking for the coordinator would create the topic.
        _mark = null;
        _topics.Clear();
        var metadata = await cluster.MetadataAsync([LogName], CancellationToken.None).ConfigureAwait(false);
        if (metadata.Topics[0].ErrorCode == (short)ErrorCode.UnknownTopicOrPartition)
        {
            return new();
        }

        _isCoordinatorKnown = false;
        var saved = await FetchAsync(new() { GroupId = _group, Topics = null }).ConfigureAwait(false);
        var positions = saved.Topics.Find(topic => topic.Name == LogName)?.Partitions ?? [];
        var logId = Parse(positions.Find(partition => partition.PartitionIndex == 0)?.Metadata).LogId;
        if (logId == Guid.Empty)
        {
            return new();
        }

        _mark = (positions[0].PartitionIndex, positions[0].CommittedOffset);
        _topics.UnionWith(saved.Topics.Select(static topic => topic.Name).Except([LogName]));
        return new(
            logId,
            positions.Where(partition => Parse(partition.Metadata).LogId == logId)
                .Select(partition => KeyValuePair.Create(partition.PartitionIndex, new ReadPosition(partition.CommittedOffset, Parse(partition.Metadata).ReadUntilMs)
                {
                    LastEpoch = partition.CommittedLeaderEpoch >= 0 ? partition.CommittedLeaderEpoch : null,
                })),
            saved.Topics.Where(topic => topic.Name != LogName && Parse(topic.Partitions[0].Metadata).LogId == logId).Select(topic => topic.Name));
    }

    /// <summary>
    /// Returns, once, the saved topics that were deleted here with their offsets, such as a diverged mirror. Returns null if the cluster
    /// has lost what was saved last, and so the offsets that were imported before it.
    /// </summary>
    /// <param name="expires">Apache Kafka lets what was saved expire, so only an earlier position shows a loss there.</param>
    public async Task<HashSet<string>?> TakeDeletedAsync(bool expires = false)
    {
        if (_mark is null && (_topics.Count == 0 || expires))
        {
            return [];
        }

        var saved = await FetchAsync(new() { GroupId = _group, Topics = null }).ConfigureAwait(false);
        var positions = saved.Topics.Find(static topic => topic.Name == LogName)?.Partitions;
        var found = positions?.Find(one => one.PartitionIndex == _mark?.Partition)?.CommittedOffset ?? -1;
        if (found < _mark?.Offset && (found >= 0 || !expires))
        {
            return null;
        }

        HashSet<string> deleted = expires ? [] : [.. _topics.Except(saved.Topics.Select(static topic => topic.Name))];
        _topics.ExceptWith(deleted);
        return deleted;
    }

    /// <summary>
    /// Call it before offsets are imported for some topics, so that <see cref="TakeDeletedAsync"/> notices their deletion from then on. A
    /// checkpoint can wait for minutes. These marks have no topic id, so after a restart the topics still count as new.
    /// </summary>
    public Task WatchAsync(IEnumerable<string> topics) =>
        topics.Where(topic => !_topics.Contains(topic)).Distinct().Take(MaxWatchedAtOnce).ToList() is { Count: > 0 } unmarked
            ? SaveAsync(new(Guid.Empty, [], unmarked, TakenAt: default)) : Task.CompletedTask;

    /// <summary>Returns the topics that were saved. Those that do not exist in this cluster yet cannot be saved.</summary>
    public async Task<IReadOnlyList<string>> SaveAsync(FollowCheckpoint checkpoint)
    {
        if (!_isCoordinatorKnown)
        {
            await FindCoordinatorAsync().ConfigureAwait(false);
        }

        var request = new OffsetCommitRequest
        {
            GroupId = _group,
            Topics =
            [
                new() { Name = LogName, Partitions = [.. checkpoint.Positions.Select(position => ToMessage(checkpoint.LogId, position.Key, position.Value))] },
                .. checkpoint.Topics.Select(topic => new CommitTopic { Name = topic, Partitions = [ToMessage(checkpoint.LogId, 0, default)] }),
            ],
        };
        using var reply = await cluster.CoordinatorOf(_group).CallAsync<OffsetCommitRequest, OffsetCommitResponse>(request, maxVersion: LastVersionWithNames).ConfigureAwait(false);
        foreach (var topic in reply.Message.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                // If the coordinator does not know the first partition of __consumer_offsets, the topic was created just now.
                var error = (ErrorCode)partition.ErrorCode;
                if (error is ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress
                    || (error == ErrorCode.UnknownTopicOrPartition && topic.Name == LogName && partition.PartitionIndex == 0))
                {
                    Check(error);
                }
            }
        }

        var positions = reply.Message.Topics.Find(static topic => topic.Name == LogName)?.Partitions;
        if (positions?.Find(static partition => partition.ErrorCode == 0) is { } first)
        {
            _mark = (first.PartitionIndex, checkpoint.Positions.First(position => position.Key == first.PartitionIndex).Value.Offset);
        }

        var topics = reply.Message.Topics.FindAll(static topic => topic.Name != LogName && topic.Partitions[0].ErrorCode == 0)
            .ConvertAll(static topic => topic.Name);
        _topics.UnionWith(topics);
        return topics;
    }

    private async Task<OffsetFetchResponse.OffsetFetchResponseGroup> FetchAsync(OffsetFetchRequest.OffsetFetchRequestGroup group)
    {
        if (!_isCoordinatorKnown)
        {
            await FindCoordinatorAsync().ConfigureAwait(false);
        }

        using var reply = await cluster.CoordinatorOf(_group).CallAsync<OffsetFetchRequest, OffsetFetchResponse>(
            new() { Groups = [group] }, FirstFetchWithSeveralGroups, LastVersionWithNames).ConfigureAwait(false);
        Check((ErrorCode)reply.Message.Groups[0].ErrorCode);
        return reply.Message.Groups[0];
    }

    private async Task FindCoordinatorAsync()
    {
        _isCoordinatorKnown = await cluster.FindCoordinatorAsync(_group, CancellationToken.None).ConfigureAwait(false) is not null;
        Check(_isCoordinatorKnown ? ErrorCode.None : ErrorCode.CoordinatorNotAvailable);
    }

    private void Check(ErrorCode error)
    {
        if (error != ErrorCode.None)
        {
            _isCoordinatorKnown = false;
            throw new IOException($"the coordinator of {_group} answers {error}");
        }
    }

    private static CommitTopic.OffsetCommitRequestPartition ToMessage(Guid logId, int partition, ReadPosition position) => new()
    {
        PartitionIndex = partition,
        CommittedOffset = position.Offset,
        CommittedLeaderEpoch = position.LastEpoch ?? -1,
        CommittedMetadata = string.Create(CultureInfo.InvariantCulture, $"{logId} {position.ReadUntilMs}"),
    };

    private static (Guid LogId, long ReadUntilMs) Parse(string? metadata) =>
        metadata?.Split(' ') is [var id, var time] && Guid.TryParse(id, out var logId) && long.TryParse(time, NumberStyles.None, CultureInfo.InvariantCulture, out var readUntilMs)
            ? (logId, readUntilMs)
            : default;
}
