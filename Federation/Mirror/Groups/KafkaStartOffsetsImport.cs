using Federation.Core.ApacheKafka;
using Federation.Core.Groups;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Mirror.Groups;

/// <summary>
/// Stores the start offsets of another region's share groups in Apache Kafka. <see cref="ImportedStartOffsets"/> decides. Without them, a
/// group would begin at the end of the log there, and skip its waiting records. Not thread-safe.
/// </summary>
/// <param name="cluster">Owned by the caller.</param>
internal sealed class KafkaStartOffsetsImport(MirrorOptions options, ClusterClient cluster)
{
    private const short Version = 0;

    private readonly ImportedStartOffsets _rules = new(options.Clock.WallMs);
    private bool _hasShareGroups;

    /// <summary>Returns the commits that stay pending.</summary>
    /// <param name="ends">The ends of the local replicas.</param>
    public async Task<List<GroupCommit>> ImportAsync(string group, List<GroupCommit> commits, Dictionary<(string, int), long> ends)
    {
        if (commits.Count == 0 || !(_hasShareGroups = _hasShareGroups || await HasShareGroupsAsync().ConfigureAwait(false)))
        {
            return [];
        }

        long EndOf(GroupCommit commit) => ends.GetValueOrDefault((commit.Topic, commit.Partition), -1);
        var (known, present) = (commits.FindAll(commit => EndOf(commit) >= 0), new Dictionary<(string, int), long>());
        var error = known.Count == 0 ? ErrorCode.None : await DescribeAsync(group, known, present).ConfigureAwait(false);
        var decided = known.ToDictionary(
            static commit => commit,
            commit => _rules.Decide(commit, present.GetValueOrDefault((commit.Topic, commit.Partition), -1), EndOf(commit)));
        if (error == ErrorCode.None && decided.Values.Any(static offset => offset is not null))
        {
            error = await AlterAsync(group, decided).ConfigureAwait(false);
        }

        switch (error)
        {
            case ErrorCode.None:
                known.ForEach(commit => _rules.Settle(commit, decided[commit] is null ? null : options.Clock.WallMs));
                return commits.FindAll(commit => EndOf(commit) < commit.Offset);

            // The group runs here, and has its own offsets. Higher ones count when it has left.
            case ErrorCode.NonEmptyGroup:
                var higher = commits.FindAll(commit => commit.Offset > present.GetValueOrDefault((commit.Topic, commit.Partition), -1));
                commits.Except(higher).ToList().ForEach(commit => _rules.Settle(commit, storedMs: null));
                return higher;

            // Here, it is a consumer group, or share groups are turned off.
            case ErrorCode.GroupIdNotFound or ErrorCode.UnsupportedVersion:
                return [];
            case ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable:
                await cluster.FindCoordinatorAsync(group, CancellationToken.None).ConfigureAwait(false);
                return commits;
            default:
                options.OffsetProblems.Report(group, $"{cluster.Cluster} refuses its start offsets with {error}", options.Clock.Monotonic);
                return commits;
        }
    }

    private static ErrorCode FirstOf(IEnumerable<short> errors) => (ErrorCode)errors.FirstOrDefault(static error => error != 0);

    private async Task<bool> HasShareGroupsAsync()
    {
        // The version of this request is not negotiated, and every broker has the first one.
        using var versions = await cluster.To(cluster.Current)
            .CallAsync<ApiVersionsRequest, ApiVersionsResponse>(new(), maxVersion: 0).ConfigureAwait(false);
        return versions.Message.ApiKeys.Exists(static api => api.ApiKey == (short)ApiKey.AlterShareGroupOffsets);
    }

    private async Task<ErrorCode> DescribeAsync(string group, List<GroupCommit> commits, Dictionary<(string, int), long> present)
    {
        var request = new DescribeShareGroupOffsetsRequest { Groups = [new() { GroupId = group, Topics = [] }] };
        foreach (var topic in commits.GroupBy(static commit => commit.Topic, static commit => commit.Partition))
        {
            request.Groups[0].Topics!.Add(new() { TopicName = topic.Key, Partitions = [.. topic] });
        }

        using var reply = await cluster.CoordinatorOf(group)
            .CallAsync<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse>(request, maxVersion: Version)
            .ConfigureAwait(false);
        var errors = reply.Message.Groups.ConvertAll(static described => described.ErrorCode);
        foreach (var topic in reply.Message.Groups.SelectMany(static described => described.Topics))
        {
            topic.Partitions.ForEach(partition => present[(topic.TopicName, partition.PartitionIndex)] = partition.StartOffset);
            errors.AddRange(topic.Partitions.Select(static partition => partition.ErrorCode));
        }

        // The next request creates a group that does not exist.
        return FirstOf(errors.Where(static error => error != (short)ErrorCode.GroupIdNotFound));
    }

    private async Task<ErrorCode> AlterAsync(string group, Dictionary<GroupCommit, long?> decided)
    {
        var request = new AlterShareGroupOffsetsRequest { GroupId = group };
        foreach (var topic in decided.Where(static one => one.Value is not null).GroupBy(static one => one.Key.Topic))
        {
            request.Topics.Add(new() { TopicName = topic.Key });
            foreach (var (commit, offset) in topic)
            {
                request.Topics[^1].Partitions.Add(new() { PartitionIndex = commit.Partition, StartOffset = offset!.Value });
                options.StoredStartOffsets.Note(commit with { Offset = offset.Value });
            }
        }

        using var reply = await cluster.CoordinatorOf(group)
            .CallAsync<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse>(request, maxVersion: Version).ConfigureAwait(false);
        var partitions = reply.Message.Responses.SelectMany(static topic => topic.Partitions);
        return FirstOf(partitions.Select(static partition => partition.ErrorCode).Prepend(reply.Message.ErrorCode));
    }
}
