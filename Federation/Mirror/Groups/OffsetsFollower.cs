using System.Collections.Immutable;
using Federation.Clusters;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.Links;
using Grpc.Core;
using Kernel.Ids;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Channels;
using Protocol.Contracts.Groups;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;

namespace Federation.Mirror.Groups;

/// <summary>
/// Imports the offsets that consumer groups commit in another region, so that a group can continue here where it stopped there. If a commit is beyond the end of
/// the local replica, that end is committed first, and higher offsets as the replica grows. After a restart it continues where it was. Runs until it is disposed.
/// </summary>
internal sealed class OffsetsFollower : IAsyncDisposable
{
    private const int MaxPending = 100_000;

    private const string ClientId = "federation-offsets";

    // This many topic names fit into one message. The next stream requests the remaining topics.
    private const int MaxNewTopics = 10_000;
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan OtherTopicTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan SaveInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DiskCheckInterval = TimeSpan.FromSeconds(3);

    private readonly MirrorOptions _options;
    private readonly LinkRoute _route;
    private readonly RegionId _source;
    private readonly CancellationTokenSource _stop = new();
    private readonly PendingCommits _pending = new();
    private readonly ClusterClient _cluster;
    private readonly KindProbe _kind;
    private readonly SavedProgress _saved;
    private readonly Task _loop;
    private (ClusterKind Kind, IOffsetsDestination Offsets)? _destination;
    private FollowProgress? _progress;
    private Instant _nextSave;
    private Instant _nextDiskCheck;

    // The other region's cuts by topic, and the topics in which they were found.
    private Dictionary<string, ReplicaCut> _cuts = [];
    private ImmutableSortedDictionary<string, FederatedTopic>? _topicsOfCuts;

    /// <param name="options">With the cluster at the route's end.</param>
    /// <param name="route">Only the offsets of the tenants that live on both its clusters are imported.</param>
    public OffsetsFollower(MirrorOptions options, LinkRoute route)
    {
        _options = options;
        (_route, _source) = (route, route.Source.Region);
        _cluster = new ClusterConnector(options.Cluster, ClientId)
        {
            Limit = ClusterConnection.AppendLimit, LookUpLimit = ClusterConnection.QueryLimit, HasFixedVersions = true,
        }.Open();
        _kind = new(options.Cluster, ClientId, options.Clock.Provider);
        _saved = new(_cluster, route.Source.Cluster);
        _loop = Task.Run(RunAsync);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);

        // This also ends a request that the loop waits for.
        await _cluster.DisposeAsync().ConfigureAwait(false);
        await _loop.ConfigureAwait(false);
        await (_destination?.Offsets.DisposeAsync() ?? default).ConfigureAwait(false);
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                LeaveOutRemovedRecords(_options.View.Image);
                if (_options.LinkOf(_source) is { } address)
                {
                    await FollowAsync(address, await FindDestinationAsync().ConfigureAwait(false)).ConfigureAwait(false);
                }
            }
            catch (Exception e) when (e is RpcException || BrokerFailure.Is(e))
            {
                _options.Logger.LogDebug("committed offsets of {Region} cannot be followed now: {Reason}", _source, e.Message);
            }
            catch (Exception e)
            {
                _options.Logger.LogError(e, "following the committed offsets of {Region} failed; it is tried again", _source);
            }

            await Task.Delay(RetryAfter, _options.Clock.Provider, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<IOffsetsDestination> FindDestinationAsync()
    {
        var kind = await _kind.AskAsync(_stop.Token).ConfigureAwait(false);
        if (_destination?.Kind != kind)
        {
            await (_destination?.Offsets.DisposeAsync() ?? default).ConfigureAwait(false);
            _destination = (kind, kind == ClusterKind.ApacheKafka ? new KafkaOffsetsImport(_options, _cluster, _pending)
                : new OffsetsImport(_cluster, _pending, _source, LinkProof.Of(_options.Secret.Span, ApiKey.ImportOffsets)));
        }

        return _destination.Value.Offsets;
    }

    private async Task FollowAsync(Uri address, IOffsetsDestination destination)
    {
        if (_progress is not { } progress)
        {
            await AskClusterAsync(async () => _progress = await _saved.LoadAsync().ConfigureAwait(false)).ConfigureAwait(false);
            progress = _progress!;
        }

        var (newTopics, isKafka) = (FindNewTopics(progress), _destination?.Kind == ClusterKind.ApacheKafka);
        using var channel = ServiceChannel.Open(address, _options.SecureConnections);
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        silence.CancelAfter(Silence);
        var request = new FollowOffsets
        {
            SourceRegion = _source.Name, SourceCluster = _route.Source.Cluster, DestinationRegion = _options.Region.Name, DestinationCluster = _route.Destination.Cluster,
        };
        request.Positions.AddRange(OffsetsMessages.ToMessages(progress.Positions));
        request.NewTopics.AddRange(newTopics);
        using var call = new GroupOffsets.GroupOffsetsClient(channel).Follow(request, cancellationToken: silence.Token);
        while (await call.ResponseStream.MoveNext(silence.Token).ConfigureAwait(false))
        {
            // The limit is for the other region. Requests to this region's cluster have limits of their own.
            silence.CancelAfter(Timeout.InfiniteTimeSpan);
            var message = call.ResponseStream.Current;
            if (!progress.Continues(Guid.TryParse(message.LogId, out var logId) ? logId : Guid.Empty))
            {
                _options.Logger.LogInformation("{Region} has another __consumer_offsets than before; all committed offsets are copied again", _source);
                progress.DropWaiting(_pending);
                return;
            }

            var now = _options.Clock.Monotonic;
            Receive(message, progress, now);
            if (message.NewTopicsSent)
            {
                progress.AddTopics(newTopics);
                newTopics = [];
            }

            if (message.ActiveGroups.Count > 0)
            {
                await AskClusterAsync(() => destination.KeepAsync(message.ActiveGroups)).ConfigureAwait(false);
            }

            if (message.Positions.Count > 0 || _pending.Count > MaxPending)
            {
                var image = _options.View.Image;
                LeaveOutRemovedRecords(image);
                _pending.Remove(commit => CommitRules.IsOfDeletedGroup(commit, image) || _route.Drops(image, commit));
                _pending.RemoveForOtherTopics(topic => image.Topics.GetValueOrDefault(topic)?.HomeId, OtherTopicTimeout, now);
                await AskClusterAsync(() => _saved.WatchAsync(isKafka ? [] : _pending.Topics)).ConfigureAwait(false);
                await AskClusterAsync(() => destination.ImportAsync(commit => CommitRules.CanImport(commit, image, _options.Region))).ConfigureAwait(false);
            }

            // A save would hide the loss.
            var saves = message.Positions.Count > 0 && now >= _nextSave;
            if (now >= _nextDiskCheck || (saves && progress.HasUnsaved))
            {
                HashSet<string>? deleted = null;
                await AskClusterAsync(async () => deleted = await _saved.TakeDeletedAsync(expires: isKafka).ConfigureAwait(false))
                    .ConfigureAwait(false);
                _nextDiskCheck = now + DiskCheckInterval;
                if (deleted is null || destination is KafkaOffsetsImport { HasLostCommits: true })
                {
                    // The destination remembers the commits that the cluster had.
                    (_progress, _destination) = (null, null);
                    await destination.DisposeAsync().ConfigureAwait(false);
                    _options.Logger.LogInformation("the cluster has lost committed offsets of {Region}; they are copied again", _source);
                    return;
                }

                progress.Forget(deleted.Contains);
                if (deleted.Overlaps(newTopics))
                {
                    // This stream has sent some of their stored offsets already.
                    return;
                }
            }

            if (saves)
            {
                _nextSave = now + SaveInterval;
                await AskClusterAsync(() => SaveAsync(progress, now)).ConfigureAwait(false);
                if (!newTopics.SequenceEqual(FindNewTopics(progress)))
                {
                    // Other topics are shared now. The next stream begins with the offsets that are stored for them.
                    return;
                }
            }

            silence.CancelAfter(Silence);
        }
    }

    /// <summary>
    /// Lowers pending commits to the offset from which the other region has to remove its records after a failover. A group there may have read these records. It must
    /// not skip the records that have the same offsets here.
    /// </summary>
    private void LeaveOutRemovedRecords(FederationImage image)
    {
        if (!ReferenceEquals(image.Topics, _topicsOfCuts))
        {
            _topicsOfCuts = image.Topics;
            _cuts = image.Topics.Where(topic => topic.Value.Cuts.Any(cut => cut.Region == _source))
                .ToDictionary(topic => topic.Key, topic => topic.Value.Cuts.First(cut => cut.Region == _source), StringComparer.Ordinal);
        }

        _pending.Limit(commit => Math.Min(
            _cuts.GetValueOrDefault(commit.Topic)?.At(commit.Partition) ?? long.MaxValue, CommitRules.HighestOffset(commit, image)));
    }

    /// <summary>Returns the keys of <see cref="OffsetRoutes"/> whose stored offsets were not copied yet.</summary>
    private List<string> FindNewTopics(FollowProgress progress)
    {
        var image = _options.View.Image;
        var keys = _route.KeysOf(image);
        progress.NoteBundles(keys.Where(static key => key.Value is not null).ToDictionary(key => key.Key, key => key.Value!.Value));
        progress.Forget(name => image.Topics.ContainsKey(name) && !keys.ContainsKey(name));
        return [.. progress.FindNewTopics(keys.Keys).Take(MaxNewTopics)];
    }

    /// <summary>Keeps the commits in memory and advances the positions, so that a new stream continues after these commits.</summary>
    private void Receive(Commits message, FollowProgress progress, Instant now)
    {
        foreach (var commit in message.Commits_)
        {
            _pending.Add(OffsetsMessages.Read(commit) with { ReceivedAt = now });
            progress.HasNewCommits = true;
        }

        if (message.Positions.Any(position => progress.GoesBack((int)position.Partition, OffsetsMessages.Read(position))))
        {
            progress.DropWaiting(_pending);
        }

        foreach (var position in message.Positions)
        {
            progress.Advance((int)position.Partition, OffsetsMessages.Read(position));
        }
    }

    private async Task SaveAsync(FollowProgress progress, Instant now)
    {
        // Progress is stored as offsets for __consumer_offsets. Where that topic is hidden, a restart copies all offsets again.
        var canSave = _destination?.Offsets is not KafkaOffsetsImport { IsPolling: true };
        if (canSave && progress.FindCheckpoint(_pending, now) is { } checkpoint)
        {
            progress.OnSaved(await _saved.SaveAsync(checkpoint).ConfigureAwait(false));
        }
    }

    /// <summary>Sends requests to this region's cluster. If one fails, the next requests go to other brokers.</summary>
    private async Task AskClusterAsync(Func<Task> ask)
    {
        var first = _cluster.Current;
        try
        {
            await ask().ConfigureAwait(false);
        }
        catch
        {
            await _cluster.ForgetAsync(first).ConfigureAwait(false);
            throw;
        }
    }
}
