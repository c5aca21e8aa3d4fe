using System.Net;
using Federation.Core.Groups;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Mirror.Groups;

/// <summary>Reads the offsets of all groups with OffsetFetch, where __consumer_offsets cannot be read. Not thread-safe.</summary>
/// <param name="client">Owned by the caller.</param>
internal sealed class OffsetsPoll(ClusterClient client, MirrorOptions options, PolledCommits commits)
{
    private const int GroupsPerRequest = 500;
    private const short ListVersion = 5;
    private const short FetchVersion = 8;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private Instant _dueAt;
    private long _polledMs = options.Clock.WallMs;

    public PolledCommits Commits => commits;

    /// <summary>The cluster's brokers at the last poll.</summary>
    public IReadOnlyList<DnsEndPoint> Brokers { get; private set; } = [];

    /// <summary>The groups that a broker coordinates, without share groups.</summary>
    public static async Task<List<string>> ListAsync(ClusterClient client, DnsEndPoint broker, CancellationToken cancel)
    {
        using var reply = await client.CallAsync<ListGroupsRequest, ListGroupsResponse>(broker, new(), ListVersion, cancel)
            .ConfigureAwait(false);
        return reply.Message.ErrorCode != 0 ? throw new IOException($"groups are not listed: {(ErrorCode)reply.Message.ErrorCode}")
            : [.. reply.Message.Groups.Where(static group => group.ProtocolType != "share").Select(static group => group.GroupId)];
    }

    /// <summary>Updates <see cref="Commits"/>; false if that is not due. Throws <see cref="IOException"/> if a broker fails.</summary>
    public async Task<bool> TryReadAsync(CancellationToken cancel)
    {
        var (began, beganMs) = (options.Clock.Monotonic, options.Clock.WallMs);
        if (began < _dueAt)
        {
            return false;
        }

        try
        {
            var imported = options.RecentImports.Since(_polledMs);
            Brokers = (await client.WithAnyBrokerAsync(() => client.LayoutAsync([], cancel)).ConfigureAwait(false)).Brokers;
            var offsets = await Task.WhenAll(Brokers.Select(broker => ReadAsync(broker, cancel))).ConfigureAwait(false);
            commits.Observe(offsets.SelectMany(static some => some), beganMs, options.Clock.WallMs);
            imported.ForEach(commits.PutAfter);
            _polledMs = beganMs;
        }
        catch (IOException e)
        {
            Report(group: null, e.Message);
            throw;
        }

        // A cluster with many groups gets longer pauses.
        _dueAt = began + Interval + (2 * (options.Clock.Monotonic - began));
        return true;
    }

    private void Report(string? group, string why) => options.OffsetProblems.Report(
        group, $"{client.Cluster} hides __consumer_offsets, and OffsetFetch fails: {why}", options.Clock.Monotonic);

    private async Task<List<GroupCommit>> ReadAsync(DnsEndPoint broker, CancellationToken cancel)
    {
        var (offsets, owner) = (new List<GroupCommit>(), client.Cluster.ImportedTenant);
        var groups = (await ListAsync(client, broker, cancel).ConfigureAwait(false))
            .Where(group => owner is { } tenant ? QualifiedName.IsOf(group, tenant) : group.Contains('.', StringComparison.Ordinal));
        foreach (var some in groups.Chunk(GroupsPerRequest))
        {
            var request = new OffsetFetchRequest();
            Array.ForEach(some, group => request.Groups.Add(new() { GroupId = group, Topics = null }));
            using var reply = await client.CallAsync<OffsetFetchRequest, OffsetFetchResponse>(broker, request, FetchVersion, cancel)
                .ConfigureAwait(false);
            foreach (var group in reply.Message.Groups)
            {
                var error = (ErrorCode)group.ErrorCode;
                if (error == ErrorCode.GroupAuthorizationFailed)
                {
                    Report(group.GroupId, "the federation's user lacks Describe on the group");
                }
                else if (error is not (ErrorCode.None or ErrorCode.GroupIdNotFound))
                {
                    throw new IOException($"the coordinator of {group.GroupId} answers {error}");
                }

                offsets.AddRange(
                    from topic in @group.Topics
                    from at in topic.Partitions
                    where at is { ErrorCode: 0, CommittedOffset: >= 0 }
                    select new GroupCommit(
                        @group.GroupId, topic.Name, at.PartitionIndex, at.CommittedOffset, at.CommittedLeaderEpoch, at.Metadata ?? "", 0));
            }
        }

        return offsets;
    }
}
