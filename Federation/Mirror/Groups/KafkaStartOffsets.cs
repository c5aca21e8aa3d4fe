using System.Net;
using Federation.Core.Groups;
using Hosting;
using Kernel.Machines;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Mirror.Groups;

/// <summary>
/// Asks Apache Kafka for the start offsets of its share groups. Unlike our brokers, it does not store them in __consumer_offsets, and does not say when they were stored. One
/// that is seen to change gets the present time, unless it has risen in a group without members: a link may have stored that one.
/// Owned by one stream, whose committed offsets never wait for it.
/// </summary>
internal sealed class KafkaStartOffsets(ClusterAddress cluster, string clientId, Clock clock, StoredStartOffsets stored) : IAsyncDisposable
{
    private const short FirstListWithTypes = 5;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly ClusterClient _client = new(cluster, clientId, limit: ClusterConnection.QueryLimit);
    private Dictionary<(string Group, string Topic, int Partition), long> _seen = [];
    private Task<List<(GroupCommit Commit, bool HasMembers)>[]>? _asking;
    private Instant _askAt;
    private volatile bool _isOurs;

    /// <summary>The start offsets that have changed since the last call. Begins to ask again if that is due.</summary>
    public List<GroupCommit> TakeChanged(IReadOnlyList<DnsEndPoint> brokers)
    {
        var changed = new List<GroupCommit>();
        if (_asking is { IsCompleted: true } asked)
        {
            var (before, found) = (_seen, asked.GetAwaiter().GetResult().SelectMany(static commits => commits));
            (_seen, _asking, _askAt) = ([], null, clock.Monotonic + Interval);
            foreach (var (commit, hasMembers) in found.Where(one => _seen.TryAdd(KeyOf(one.Commit), one.Commit.Offset)))
            {
                if (!before.TryGetValue(KeyOf(commit), out var offset) || offset != commit.Offset)
                {
                    var isNew = before.ContainsKey(KeyOf(commit)) && (hasMembers || commit.Offset < offset);
                    changed.Add(commit with { CommittedMs = isNew ? clock.WallMs : -1 });
                }
            }
        }

        if (_asking is null && !_isOurs && clock.Monotonic >= _askAt)
        {
            _asking = Task.WhenAll(brokers.Select(broker => AskAsync(_client.To(broker))).ToList());
        }

        changed.RemoveAll(stored.IsEcho);
        return changed;
    }

    public ValueTask DisposeAsync() => _client.DisposeAsync();

    private static (string, string, int) KeyOf(GroupCommit commit) => (commit.Group, commit.Topic, commit.Partition);

    /// <summary>The offsets of the groups that a broker coordinates; none if it does not answer.</summary>
    private async Task<List<(GroupCommit Commit, bool HasMembers)>> AskAsync(ClusterConnection broker)
    {
        try
        {
            // The version of this request is not negotiated, and every broker has the first one.
            using var versions = await broker.CallAsync<ApiVersionsRequest, ApiVersionsResponse>(new(), maxVersion: 0).ConfigureAwait(false);
            bool Serves(ApiKey key) => versions.Message.ApiKeys.Exists(api => api.ApiKey == (short)key);

            if (!Serves(ApiKey.ReadShareGroupState))
            {
                _isOurs = Serves(ApiKey.ShareFetch);
                return [];
            }

            using var listed = await broker.CallAsync<ListGroupsRequest, ListGroupsResponse>(new() { TypesFilter = ["share"] }, FirstListWithTypes).ConfigureAwait(false);
            if (listed.Message.Groups.Count == 0)
            {
                return [];
            }

            using var described = await broker.CallAsync<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse>(
                new() { Groups = listed.Message.Groups.ConvertAll(static group => new DescribeShareGroupOffsetsRequest.AskedGroup { GroupId = group.GroupId, Topics = null }) }).ConfigureAwait(false);
            var empty = listed.Message.Groups.Where(static one => one.GroupState == "Empty").Select(static one => one.GroupId).ToHashSet();
            return
            [
                .. from one in described.Message.Groups
                   from topic in one.Topics
                   from p in topic.Partitions
                   where p is { ErrorCode: 0, StartOffset: >= 0 }
                   let commit = new GroupCommit(one.GroupId, topic.TopicName, p.PartitionIndex, p.StartOffset, -1, "", -1)
                   select (commit with { TopicId = topic.TopicId, IsShare = true }, !empty.Contains(one.GroupId)),
            ];
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            return [];
        }
    }
}
