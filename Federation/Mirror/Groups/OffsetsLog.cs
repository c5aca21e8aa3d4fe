using System.Net;
using Federation.Core.ApacheKafka;
using Federation.Core.Groups;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Protocol.Wire.SpecialTimestamps;
using FetchedPartition = Protocol.Wire.Messages.FetchResponse.FetchableTopicResponse.PartitionData;

namespace Federation.Mirror.Groups;

/// <summary>
/// Reads __consumer_offsets of the region's cluster from given positions, using only the public Kafka protocol. Owned by one stream. Methods throw the same
/// exceptions as <see cref="ClusterConnection.CallAsync"/>.
/// </summary>
/// <param name="times">Those that it shares with other readers.</param>
internal sealed class OffsetsLog(ClusterAddress cluster, string clientId, KafkaCommitTimes? times = null) : IAsyncDisposable
{
    private const string TopicName = "__consumer_offsets";
    private const int MaxWaitMs = 500;
    private const int MaxPartitionBytes = 1024 * 1024;
    private const int MaxBytes = 8 * 1024 * 1024;

    // The longest time from a commit until its record is appended. It allows for brokers with different clocks.
    private const long MaxCommitDelayMs = 10 * 60 * 1000;

    private const short FirstListWithStates = 4;

    private readonly ClusterClient _client =
        new ClusterConnector(cluster, clientId) { Limit = ClusterConnection.AppendLimit, LookUpLimit = ClusterConnection.QueryLimit }.Open();

    private readonly Lock _gate = new();
    private readonly SortedDictionary<int, ReadPosition> _positions = [];
    private readonly Dictionary<int, OpenCommits> _open = [];
    private readonly Dictionary<int, long> _newestMs = [];
    private readonly HashSet<int> _finished = [];
    private readonly HashSet<int> _atEnd = [];
    private readonly KafkaCommitTimes _times = times ?? new();
    private IReadOnlyList<DnsEndPoint> _clusterBrokers = [];
    private Dictionary<int, DnsEndPoint> _leaders = [];

    /// <summary>The topic's id; zero until it was found.</summary>
    public Guid TopicId { get; private set; }

    /// <summary>The cluster's brokers when the topic was found.</summary>
    public IReadOnlyList<DnsEndPoint> Brokers => _clusterBrokers;

    /// <summary>Whether each partition had a leader when the topic was found.</summary>
    public bool HasAllLeaders { get; private set; }

    /// <summary>Whether the cluster does not let this user read the topic. <see cref="OffsetsPoll"/> has to replace this reader.</summary>
    public bool IsHidden { get; private set; }

    /// <summary>Whether the cluster has lost the topic that was found first, as it does with empty disks.</summary>
    public bool IsLost { get; private set; }

    /// <summary>Whether each partition has been read to its end at least once.</summary>
    public bool IsFinished => _finished.Count == _positions.Count;

    /// <summary>Whether the last read has reached the end of each partition with a leader.</summary>
    public bool IsAtEnd => _leaders.Count > 0 && _atEnd.Count == _leaders.Count;

    /// <summary>Where another reader can continue: after what has been read, or at the first open transaction.</summary>
    public IReadOnlyDictionary<int, ReadPosition> Positions =>
        _positions.ToDictionary(static one => one.Key, one => _open[one.Key].Start ?? one.Value);

    /// <summary>Continues where an earlier reader stopped.</summary>
    public void Seek(int partition, ReadPosition position) => (_positions[partition], _open[partition]) = (position, new());

    /// <summary>
    /// Finds the topic and its leaders. False: the cluster has no consumer groups yet, or see <see cref="IsHidden"/>.
    /// </summary>
    public async Task<bool> FindAsync()
    {
        var layout = await _client.WithAnyBrokerAsync(() => _client.LayoutAsync([TopicName], CancellationToken.None)).ConfigureAwait(false);
        var topic = layout.Topics[0];
        _clusterBrokers = layout.Brokers;
        IsHidden = IsHidden || topic.ErrorCode == (short)ErrorCode.TopicAuthorizationFailed
            || (topic.ErrorCode == (short)ErrorCode.UnknownTopicOrPartition && await HasGroupsWithoutTopicAsync().ConfigureAwait(false));
        IsLost |= TopicId != Guid.Empty && !IsHidden
            && (topic.ErrorCode == 0 ? topic.TopicId != TopicId : topic.ErrorCode == (short)ErrorCode.UnknownTopicOrPartition);
        if (topic.ErrorCode != 0 || IsHidden)
        {
            return false;
        }

        TopicId = topic.TopicId;
        _leaders = layout.Leaders.ToDictionary(static leader => leader.Key.Partition, static leader => leader.Value);
        HasAllLeaders = _leaders.Count > 0 && _leaders.Count == topic.Partitions.Count;
        foreach (var partition in topic.Partitions)
        {
            _positions.TryAdd(partition.PartitionIndex, default);
            _open.TryAdd(partition.PartitionIndex, new());
        }

        return true;
    }

    /// <summary>
    /// Returns new commits and removals, after waiting briefly if there are none. If <c>IsCurrent</c> is false, leaders have changed or a partition has none: call
    /// <see cref="FindAsync"/> after a pause.
    /// </summary>
    public async Task<(List<GroupCommit> Commits, bool IsCurrent)> ReadAsync()
    {
        _atEnd.Clear();
        var reads = _leaders.GroupBy(leader => leader.Value).Select(broker => ReadAsync(broker.Key, [.. broker.Select(leader => leader.Key)])).ToList();
        var results = await Task.WhenAll(reads).ConfigureAwait(false);
        return ([.. results.SelectMany(result => result.Commits)], HasAllLeaders && Array.TrueForAll(results, result => result.IsCurrent));
    }

    /// <summary>Returns the groups that have members in this region. Those of a broker that does not answer are missing.</summary>
    public async Task<IReadOnlyList<string>> FindActiveGroupsAsync()
    {
        var groups = await Task.WhenAll(_clusterBrokers.Select(ListActiveGroupsAsync)).ConfigureAwait(false);
        return [.. groups.SelectMany(found => found)];
    }

    public ValueTask DisposeAsync() => _client.DisposeAsync();

    /// <summary>A hosted service may deny that it has the topic. Federation's brokers, which have no ACLs, never do.</summary>
    private async Task<bool> HasGroupsWithoutTopicAsync()
    {
        var never = CancellationToken.None;
        var versions = await _client.AskAsync<ApiVersionsRequest, ApiVersionsResponse>(new(), 0, never).ConfigureAwait(false);
        var brokers = versions.ApiKeys.Exists(static api => api.ApiKey == (short)ApiKey.DescribeAcls) ? _clusterBrokers : [];
        var groups = await Task.WhenAll(brokers.Select(broker => OffsetsPoll.ListAsync(_client, broker, never))).ConfigureAwait(false);

        // The first group may have created the topic just now.
        return Array.Exists(groups, static some => some.Count > 0)
            && (await _client.MetadataAsync([TopicName], never).ConfigureAwait(false)).Topics[0].ErrorCode != 0;
    }

    private async Task<IReadOnlyList<string>> ListActiveGroupsAsync(DnsEndPoint broker)
    {
        await using var connection = cluster.Connect(broker, clientId, answerLimit: ClusterConnection.QueryLimit);
        try
        {
            using var reply = await connection.CallAsync<ListGroupsRequest, ListGroupsResponse>(new ListGroupsRequest(), FirstListWithStates).ConfigureAwait(false);
            return [.. reply.Message.Groups.Where(group => group.GroupState is not ("Empty" or "Dead")).Select(group => group.GroupId)];
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            return [];
        }
    }

    private async Task<(List<GroupCommit> Commits, bool IsCurrent)> ReadAsync(DnsEndPoint broker, int[] partitions)
    {
        var connection = _client.To(broker);
        FetchRequest request;
        lock (_gate)
        {
            request = new FetchRequest
            {
                MaxWaitMs = MaxWaitMs,
                MinBytes = 1,
                MaxBytes = MaxBytes,
                SessionEpoch = -1,
                Topics =
                [
                    new()
                    {
                        Topic = TopicName,
                        TopicId = TopicId,
                        Partitions = [.. partitions.Select(p => new FetchRequest.FetchTopic.FetchPartition
                        {
                            Partition = p, FetchOffset = _positions[p].Offset, LastFetchedEpoch = _positions[p].LastEpoch ?? -1, PartitionMaxBytes = MaxPartitionBytes,
                        })],
                    },
                ],
            };
        }

        using var reply = await connection.CallAsync<FetchRequest, FetchResponse>(request).ConfigureAwait(false);
        var commits = new List<GroupCommit>();
        var isCurrent = reply.Message.ErrorCode == 0;
        foreach (var partition in reply.Message.Responses.SelectMany(topic => topic.Partitions))
        {
            // Retention or compaction removed unread records, or the log was truncated and may have other records before the position. Continue at the log's start:
            // the latest commits are still there.
            var isLost = partition.ErrorCode == (short)ErrorCode.OffsetOutOfRange || partition.DivergingEpoch.EndOffset >= 0;
            var start = isLost ? await StartAsync(connection, partition.PartitionIndex).ConfigureAwait(false) : -1;
            lock (_gate)
            {
                IsHidden |= partition.ErrorCode == (short)ErrorCode.TopicAuthorizationFailed;
                var position = _positions[partition.PartitionIndex];
                if (start >= 0)
                {
                    Seek(partition.PartitionIndex, position with { Offset = start, LastEpoch = null });
                }
                else
                {
                    _positions[partition.PartitionIndex] = Read(partition, position, commits);
                }
            }

            isCurrent &= (ErrorCode)partition.ErrorCode is ErrorCode.None or ErrorCode.OffsetOutOfRange;
        }

        return (commits, isCurrent);
    }

    /// <summary>The partition's log start offset. Apache Kafka does not return it with the error.</summary>
    private static async Task<long> StartAsync(ClusterConnection leader, int partition)
    {
        var question = new ListOffsetsRequest
        {
            ReplicaId = -1, Topics = [new() { Name = TopicName, Partitions = [new() { PartitionIndex = partition, Timestamp = Earliest }] }],
        };
        using var reply = await leader.CallAsync<ListOffsetsRequest, ListOffsetsResponse>(question).ConfigureAwait(false);
        return reply.Message.Topics[0].Partitions[0] is { ErrorCode: 0 } found ? found.Offset : throw new IOException($"{TopicName}-{partition} does not say where it begins");
    }

    /// <summary>Adds the commits and removals in the partition's records, and returns the next position.</summary>
    private ReadPosition Read(FetchedPartition partition, ReadPosition position, List<GroupCommit> commits)
    {
        var (next, epoch) = (position.Offset, position.LastEpoch);
        var newestMs = _newestMs.GetValueOrDefault(partition.PartitionIndex);
        var batches = new RecordBatchReader(partition.Records.Memory.Span);
        while (batches.MoveNext())
        {
            ReadBatch(batches.Current, _open[partition.PartitionIndex], position with { Offset = next, LastEpoch = epoch }, commits);
            next = Math.Max(next, batches.Header.NextOffset);
            epoch = batches.Header.PartitionLeaderEpoch >= 0 ? batches.Header.PartitionLeaderEpoch : null;
            newestMs = Math.Max(newestMs, batches.Header.MaxTimestamp);
        }

        _newestMs[partition.PartitionIndex] = newestMs;
        if (partition.ErrorCode != 0 || next < partition.HighWatermark)
        {
            return position with { Offset = next, LastEpoch = epoch };
        }

        _finished.Add(partition.PartitionIndex);
        _atEnd.Add(partition.PartitionIndex);
        return new(next, Math.Max(position.ReadUntilMs, newestMs)) { LastEpoch = epoch };
    }

    private void ReadBatch(ReadOnlySpan<byte> batch, OpenCommits open, ReadPosition position, List<GroupCommit> commits)
    {
        var header = new RecordBatchHeader(batch);
        if (TransactionMarker.TryRead(batch, out var marker))
        {
            open.End(header.ProducerId, marker.IsCommit).ForEach(ended => Accept(ended.Commit, ended.Offset));
        }

        using var reader = new RecordReader(batch);
        while (!header.IsControl && reader.MoveNext())
        {
            if (reader.Offset < position.Offset || reader.Key.IsNull || ReadCommit(reader.Key.Span, reader.Value) is not { } commit
                || !IsNew(commit, reader.Timestamp, position))
            {
                continue;
            }

            if (header.IsTransactional)
            {
                open.Add(header.ProducerId, position, commit, reader.Offset);
            }
            else
            {
                Accept(commit, reader.Offset);
            }
        }

        void Accept(GroupCommit commit, long offset)
        {
            open.Replace(commit, offset);
            lock (_times)
            {
                commits.Add(Qualified(_times.Next(commit, TopicId, offset)));
            }
        }
    }

    /// <summary>
    /// Returns false for a commit that was read before. To shorten their log, brokers of release 0.2.0 appended all stored offsets again, with the times of the original commits. If
    /// these were sent again, groups that were deleted in another region would come back there. Offsets that were imported late from a third region are left out too:
    /// that region sends them itself.
    /// </summary>
    private static bool IsNew(GroupCommit commit, long appendedMs, ReadPosition position) =>
        commit.IsRemoval || commit.CommittedMs >= Math.Min(appendedMs, position.ReadUntilMs) - MaxCommitDelayMs;

    /// <summary>The cluster as it was known when this reader was created.</summary>
    public ClusterAddress Cluster => cluster;

    /// <summary>Connections translate the names of an imported cluster, but not those inside records.</summary>
    private GroupCommit Qualified(GroupCommit commit) =>
        cluster.Names is { } names ? commit with { Group = names.GroupToFederation(commit.Group), Topic = names.TopicToFederation(commit.Topic) } : commit;

    private static GroupCommit? ReadCommit(ReadOnlySpan<byte> key, NullableBytes value)
    {
        try
        {
            return value.IsNull ? GroupCommit.ReadRemoval(key.ToArray()) : GroupCommit.Read(key.ToArray(), value.Span.ToArray());
        }
        catch (WireFormatException)
        {
            // Skip only this damaged record. The group's next commit replaces it.
            return null;
        }
    }
}
