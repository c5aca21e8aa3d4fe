using System.Net;
using Federation.Core.ApacheKafka;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Kernel.Machines;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;
using CommitTopic = Protocol.Wire.Messages.OffsetCommitRequest.OffsetCommitRequestTopic;

namespace Federation.Mirror.Groups;

/// <summary>
/// Stores other regions' commits in Apache Kafka with OffsetCommit. Kafka does not say when a stored offset was committed, so this reads its __consumer_offsets in the
/// background. <see cref="ImportedCommits"/> decides. Share groups go to <see cref="KafkaStartOffsetsImport"/>.
/// </summary>
internal sealed class KafkaOffsetsImport : IOffsetsDestination
{
    private const string ClientId = "federation-offsets";
    private const int MaxImportsAtOnce = 1000;
    private const short ListOffsetsVersion = 7;

    // Later versions have topic ids instead of names.
    private const short CommitVersion = 9;

    // Later versions have a list of groups.
    private const short FetchVersion = 7;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);

    private readonly MirrorOptions _options;
    private readonly ClusterClient _cluster;
    private readonly PendingCommits _pending;
    private readonly Lock _gate = new();
    private readonly OffsetsPoll _poll;
    private readonly KafkaStartOffsetsImport _startOffsets;
    private readonly CancellationTokenSource _stop = new();
    private readonly OffsetsLog _log;
    private readonly Task _reading;
    private readonly DisplacedCommits _displaced = new();
    private ImportedCommits _stored = new();
    private volatile bool _isCurrent;

    /// <param name="cluster">Owned by the caller.</param>
    public KafkaOffsetsImport(MirrorOptions options, ClusterClient cluster, PendingCommits pending)
    {
        (_options, _cluster, _pending, _log) = (options, cluster, pending, new(options.Cluster, ClientId));
        (_poll, _startOffsets) = (new(cluster, options, new()), new(options, cluster));
        _reading = Task.Run(ReadAsync);
    }

    /// <summary>Whether the cluster hides __consumer_offsets, so that each import first asks for the stored offsets.</summary>
    public bool IsPolling => _reading.IsCompleted && _log.IsHidden;

    /// <summary>Whether the cluster has lost the commits that this import knows. It then stores nothing, and has to be replaced.</summary>
    public bool HasLostCommits => _reading.IsCompleted && _log.IsLost;

    public async Task ImportAsync(Func<GroupCommit, bool> canImport)
    {
        var (image, unreached) = (_options.View.Image, new List<GroupCommit>());
        if (IsPolling && !await TryPollAsync(image).ConfigureAwait(false))
        {
            return;
        }

        await RestoreDisplacedAsync(image, canImport).ConfigureAwait(false);
        try
        {
            while (_isCurrent
                && _pending.Take(MaxImportsAtOnce, commit => canImport(commit) && HasReplica(image, commit)) is { Count: > 0 } groups)
            {
                var done = 0;
                try
                {
                    var ends = await ReadEndsAsync(image, groups.SelectMany(static group => group)).ConfigureAwait(false);
                    for (; done < groups.Count; done++)
                    {
                        var (name, kinds) = (groups[done].Key, groups[done].ToLookup(static commit => commit.IsShare));
                        unreached.AddRange(await ImportAsync(name, kinds[false], ends).ConfigureAwait(false));
                        unreached.AddRange(await _startOffsets.ImportAsync(name, [.. kinds[true]], ends).ConfigureAwait(false));
                    }
                }
                finally
                {
                    unreached.AddRange(groups.Skip(done).SelectMany(static group => group));
                }
            }
        }
        finally
        {
            unreached.ForEach(_pending.Add);
        }
    }

    /// <summary>Kafka counts the retention time from the last commit, so the offsets are committed again.</summary>
    public async Task KeepAsync(IEnumerable<string> groups)
    {
        var image = _options.View.Image;
        foreach (var group in groups)
        {
            List<GroupCommit> stored;
            lock (_gate)
            {
                stored = [.. _stored.Of(group).Where(commit => _isCurrent && HasReplica(image, commit))];
                stored = stored.ConvertAll(static commit => commit with { CommittedMs = commit.Order.LatestMs });
            }

            await CommitAsync(group, stored).ConfigureAwait(false);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _log.DisposeAsync().ConfigureAwait(false);
        await _reading.ConfigureAwait(false);
        _stop.Dispose();
    }

    private bool HasReplica(FederationImage image, GroupCommit commit) =>
        CommitRules.TopicOf(commit, image)?.KafkaReplicaIn(_options.Region) is { IsFilling: false };

    private async Task RestoreDisplacedAsync(FederationImage image, Func<GroupCommit, bool> canImport)
    {
        List<GroupCommit> displaced;
        lock (_gate)
        {
            displaced = _isCurrent && !IsPolling ? [.. CommitRules.ForPresentTopics(_displaced.All, image)] : [];
        }

        foreach (var group in displaced.Where(commit => canImport(commit) && HasReplica(image, commit)).GroupBy(static one => one.Group))
        {
            await CommitAsync(group.Key, [.. group]).ConfigureAwait(false);
        }
    }

    private async Task<bool> TryPollAsync(FederationImage image)
    {
        if (!await _poll.TryReadAsync(_stop.Token).ConfigureAwait(false))
        {
            return false;
        }

        (_stored, _isCurrent) = (new(), true);
        _poll.Commits.ToCompare.ToList().ForEach(_stored.Note);
        _pending.Remove(commit => !commit.IsShare
            && _poll.Commits.IsOutdated(commit, image.Topics.GetValueOrDefault(commit.Topic)?.Home == _options.Region));
        return true;
    }

    private async Task ReadAsync()
    {
        while (!_stop.IsCancellationRequested && !_log.IsHidden && !_log.IsLost)
        {
            try
            {
                // A cluster has the topic only after its first commit.
                var isFound = await _log.FindAsync().ConfigureAwait(false) && !_log.IsLost;
                _isCurrent = !isFound && _log.TopicId == Guid.Empty && !_log.IsHidden;
                Instant completeAt = default;
                while (isFound && !_stop.IsCancellationRequested)
                {
                    var began = _options.Clock.Monotonic;
                    (var commits, isFound) = await _log.ReadAsync().ConfigureAwait(false);
                    lock (_gate)
                    {
                        commits.ForEach(commit => _stored.Note(commit, madeAfter: completeAt));
                        commits.ForEach(_displaced.Note);
                        _stored.NotedUntil = _log.IsAtEnd ? began : _stored.NotedUntil;
                    }

                    // Unless the log has ended, the next read may repeat old commits.
                    completeAt = _log.IsAtEnd ? began : default;
                    _isCurrent = _log.IsFinished && !_log.IsHidden;
                }
            }
            catch (Exception e) when (BrokerFailure.Is(e))
            {
                // Imports wait, because they could replace newer commits.
                _isCurrent = false;
            }

            await Task.Delay(RetryAfter, _options.Clock.Provider, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Returns the commits that stay pending.</summary>
    private async Task<IEnumerable<GroupCommit>> ImportAsync(
        string group, IEnumerable<GroupCommit> commits, Dictionary<(string, int), long> ends)
    {
        List<(GroupCommit Commit, GroupCommit? Store, bool IsPending)> decided;
        bool changesOffsets;
        lock (_gate)
        {
            decided =
            [
                .. from commit in commits
                   where !_stored.IsOvertaken(commit, CommitRules.HighestReplaced(commit, _options.View.Image, _options.Region))
                   let end = ends.GetValueOrDefault((commit.Topic, commit.Partition), -1)
                   let decision = _stored.Decide(_options.FirstArrivals.Note(commit), end)
                   select (commit, decision.Store, decision.IsPending),
            ];
            changesOffsets = decided.Exists(one => _stored.ChangesOffset(one.Store));
        }

        var error = await CommitAsync(group, [.. decided.Select(static one => one.Store).OfType<GroupCommit>()]).ConfigureAwait(false);
        if (error == ErrorCode.UnknownMemberId && changesOffsets)
        {
            _options.OffsetProblems.ReportMembers(group, $"{_cluster.Cluster}", _options.Clock.Monotonic);
        }

        decided.FindAll(one => error == ErrorCode.None && !one.IsPending).ForEach(one => _options.FirstArrivals.Forget(one.Commit));
        return error switch
        {
            ErrorCode.None => decided.Where(static one => one.IsPending).Select(static one => one.Commit with { IsStored = one.Commit.IsStored || one.Store is not null }),

            // Here, it is a share group.
            ErrorCode.GroupIdNotFound => [],
            _ => commits,
        };
    }

    private async Task<ErrorCode> CommitAsync(string group, List<GroupCommit> commits)
    {
        if (commits.Count == 0)
        {
            return ErrorCode.None;
        }

        var request = new OffsetCommitRequest { GroupId = group, Topics = [.. commits.GroupBy(static commit => commit.Topic).Select(ToMessage)] };
        var error = await SendAsync().ConfigureAwait(false);
        if (error is ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable && await _cluster.FindCoordinatorAsync(group, CancellationToken.None).ConfigureAwait(false) is not null)
        {
            error = await SendAsync().ConfigureAwait(false);
        }

        if (error is ErrorCode.GroupAuthorizationFailed or ErrorCode.TopicAuthorizationFailed)
        {
            _options.OffsetProblems.Report(group, $"{_cluster.Cluster} answers OffsetCommit with {error}", _options.Clock.Monotonic);
        }

        lock (_gate)
        {
            // The log mostly shows them a moment later.
            commits.FindAll(commit => error == ErrorCode.None && !_stored.IsReplaced(commit)).ForEach(_stored.Note);
        }

        _options.RecentImports.Add(error == ErrorCode.None && IsPolling ? commits : [], _options.Clock.WallMs);
        return error;

        async Task<ErrorCode> SendAsync()
        {
            if (!IsPolling && await CompareAsync(request, commits).ConfigureAwait(false) is var stale and not ErrorCode.None)
            {
                return stale;
            }

            using var reply = await _cluster.CoordinatorOf(group).CallAsync<OffsetCommitRequest, OffsetCommitResponse>(request, maxVersion: CommitVersion).ConfigureAwait(false);
            return (ErrorCode)reply.Message.Topics.SelectMany(static topic => topic.Partitions).Select(static partition => partition.ErrorCode).FirstOrDefault(static code => code != 0);
        }
    }

    /// <summary>
    /// Kafka has no conditional commit, and the reader of its log may be behind, or hang. So this asks the coordinator just before a
    /// commit, and returns an error if that has to be decided again.
    /// </summary>
    private async Task<ErrorCode> CompareAsync(OffsetCommitRequest request, List<GroupCommit> commits)
    {
        var question = new OffsetFetchRequest { GroupId = request.GroupId, Topics = [] };
        foreach (var topic in request.Topics)
        {
            question.Topics.Add(new() { Name = topic.Name, PartitionIndexes = topic.Partitions.ConvertAll(static p => p.PartitionIndex) });
        }

        using var reply = await _cluster.CoordinatorOf(request.GroupId)
            .CallAsync<OffsetFetchRequest, OffsetFetchResponse>(question, maxVersion: FetchVersion).ConfigureAwait(false);
        var verdicts =
            from topic in reply.Message.Topics
            from present in topic.Partitions
            join commit in commits on (topic.Name, present.PartitionIndex) equals (commit.Topic, commit.Partition)
            select _stored.MayStore(commit, present.CommittedOffset, present.Metadata);
        lock (_gate)
        {
            // All are asked, so that they wait for the log together.
            List<bool> all = [.. verdicts];
            return all.Contains(false) ? ErrorCode.UnstableOffsetCommit : (ErrorCode)reply.Message.ErrorCode;
        }
    }

    private static CommitTopic ToMessage(IGrouping<string, GroupCommit> topic) => new()
    {
        Name = topic.Key,
        Partitions =
        [
            .. topic.Select(static commit => new CommitTopic.OffsetCommitRequestPartition
            {
                PartitionIndex = commit.Partition, CommittedOffset = commit.Offset, CommittedMetadata = ImportedCommits.MetadataOf(commit),
            }),
        ],
    };

    /// <summary>The high watermarks of those of the commits' topics that are the ledger's replicas.</summary>
    private async Task<Dictionary<(string, int), long>> ReadEndsAsync(FederationImage image, IEnumerable<GroupCommit> commits)
    {
        var ids = commits.DistinctBy(static commit => commit.Topic)
            .ToDictionary(static commit => commit.Topic, commit => CommitRules.TopicOf(commit, image)?.IdIn(_options.Region));
        var layout = await _cluster.LayoutAsync(ids.Keys, CancellationToken.None).ConfigureAwait(false);
        var replicas = layout.Topics.Where(topic => topic.TopicId == ids.GetValueOrDefault(topic.Name ?? ""))
            .Select(static topic => topic.Name).ToHashSet();
        var ends = new Dictionary<(string, int), long>();
        foreach (var led in layout.Leaders.Where(leader => replicas.Contains(leader.Key.Topic)).GroupBy(static leader => leader.Value, static leader => leader.Key))
        {
            await ReadEndsAsync(led, ends).ConfigureAwait(false);
        }

        return ends;
    }

    private async Task ReadEndsAsync(IGrouping<DnsEndPoint, (string Topic, int Partition)> led, Dictionary<(string, int), long> ends)
    {
        var request = new ListOffsetsRequest { ReplicaId = -1 };
        foreach (var topic in led.GroupBy(static one => one.Topic))
        {
            request.Topics.Add(new() { Name = topic.Key, Partitions = [.. topic.Select(static one => new ListOffsetsRequest.ListOffsetsTopic.ListOffsetsPartition { PartitionIndex = one.Partition, Timestamp = -1 })] });
        }

        using var reply = await _cluster.CallAsync<ListOffsetsRequest, ListOffsetsResponse>(led.Key, request, ListOffsetsVersion, CancellationToken.None).ConfigureAwait(false);
        foreach (var topic in reply.Message.Topics)
        {
            topic.Partitions.FindAll(static partition => partition.ErrorCode == 0).ForEach(partition => ends[(topic.Name, partition.PartitionIndex)] = partition.Offset);
        }
    }
}
