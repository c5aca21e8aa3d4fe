using System.Collections.Concurrent;
using Federation.Clusters;
using Federation.Core.ApacheKafka;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.Links;
using Grpc.Core;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Groups;
using Protocol.Transport.Clusters;
using Protocol.Wire;

namespace Federation.Mirror.Groups;

/// <summary>
/// Sends the offsets that consumer groups commit in this region to other regions, for topics that both regions have. Each stream reads the cluster's
/// __consumer_offsets independently.
/// </summary>
internal sealed class OffsetsService(MirrorOptions options) : GroupOffsets.GroupOffsetsBase, IDisposable
{
    // A message is sent once it has this many bytes. It stays far below the size limit, because one commit has at most about 100 KB.
    private const int MessageBytes = 1024 * 1024;

    // A group id has at most 32 KiB, so this many fit into one message.
    private const int MaxGroupsPerMessage = 100;

    // The pause before the next request for the topic and its leaders.
    private static readonly TimeSpan FindDelay = TimeSpan.FromSeconds(1);

    // A broker may answer an idle fetch at once, and must not be asked without a pause.
    private static readonly TimeSpan MinIdleRead = TimeSpan.FromMilliseconds(20);

    // Shorter than the time between a broker's start and its first check for expired offsets.
    private static readonly TimeSpan ReportInterval = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan PollCheck = TimeSpan.FromMilliseconds(250);

    // Replaces the id of a log that is hidden. Its only position is the time.
    private static readonly Guid HiddenLogId = new("00000000-0000-0000-0000-00000000fed0");

    // What the last stream of each route has polled. The next one takes it over, and so still knows the order of the commits.
    private readonly ConcurrentDictionary<LinkRoute, PolledCommits> _polled = [];
    private readonly CancellationTokenSource _stopping = new();
    private readonly KafkaCommitTimes _times = new();

    // The logs whose past has been read for these times, or need not be.
    private readonly ConcurrentDictionary<Guid, bool> _learnt = [];

    /// <summary>Ends all streams. Otherwise the server would wait for them when it stops.</summary>
    public void Stop() => _stopping.Cancel();

    public void Dispose() => _stopping.Dispose();

    public override async Task Follow(FollowOffsets request, IServerStreamWriter<Commits> responseStream, ServerCallContext context)
    {
        if (request.SourceRegion != options.Region.Name || !RegionId.IsLegal(request.DestinationRegion))
        {
            throw new RpcException(new Status(StatusCode.FailedPrecondition, $"this is region {options.Region}, not {request.SourceRegion}"));
        }

        await using var log = NewLog(request);
        foreach (var position in request.Positions)
        {
            log.Seek((int)position.Partition, OffsetsMessages.Read(position));
        }

        try
        {
            using var end = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, _stopping.Token);
            await SendAsync(log, request, responseStream, end.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, $"region {options.Region} stops"));
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            options.Logger.LogDebug("committed offsets for {Region} cannot be read: {Reason}", request.DestinationRegion, e.Message);
            throw new RpcException(new Status(StatusCode.Unavailable, $"the cluster of {options.Region}: {e.Message}"));
        }
    }

    private LinkRoute RouteOf(FollowOffsets request) =>
        new(LinkEnd.Of(options.Region, request.SourceCluster), LinkEnd.Of(new(request.DestinationRegion), request.DestinationCluster));

    private OffsetsLog NewLog(FollowOffsets request) =>
        new(options.AddressOf(RouteOf(request).Source), $"federation-offsets-{request.DestinationRegion}", _times);

    private async Task SendAsync(OffsetsLog log, FollowOffsets request, IServerStreamWriter<Commits> stream, CancellationToken cancel)
    {
        var route = RouteOf(request);
        var newTopics = request.NewTopics.ToHashSet(StringComparer.Ordinal);
        var nextReport = options.Clock.Monotonic + ReportInterval;
        await using var shares = new KafkaStartOffsets(
            options.AddressOf(route.Source), $"federation-offsets-{request.DestinationRegion}", options.Clock, options.StoredStartOffsets);
        var isCurrent = false;
        while (!cancel.IsCancellationRequested)
        {
            if (!isCurrent && !await log.FindAsync().ConfigureAwait(false))
            {
                if (log.IsHidden)
                {
                    await SendPolledAsync(log, shares, request, stream, cancel).ConfigureAwait(false);
                    return;
                }

                await stream.WriteAsync(new Commits(), cancel).ConfigureAwait(false);
                await Task.Delay(FindDelay, options.Clock.Provider, cancel).ConfigureAwait(false);
                continue;
            }

            if (request.Positions.Count > 0 && log.HasAllLeaders && !_learnt.ContainsKey(log.TopicId)
                && await LearnTimesAsync(request, stream, cancel).ConfigureAwait(false))
            {
                _learnt[log.TopicId] = true;
            }

            // The destination may know earlier than this region that a topic is shared.
            if (newTopics.Count > 0 && log.HasAllLeaders && newTopics.All(topic => IsShared(topic, route))
                && await SendStoredAsync(log, newTopics, request, stream, cancel).ConfigureAwait(false))
            {
                newTopics.Clear();
            }

            var soonest = Task.Delay(MinIdleRead, options.Clock.Provider, cancel);
            (var commits, isCurrent) = await log.ReadAsync().ConfigureAwait(false);
            await (commits.Count == 0 ? soonest : Task.CompletedTask).ConfigureAwait(false);
            commits.AddRange(shares.TakeChanged(log.Brokers));
            if (options.AddressOf(route.Source) != log.Cluster)
            {
                // After an import, these commits are for other names. The destination asks for them again.
                throw new IOException("it has got another owner, address or credential");
            }

            var wanted = GroupCommit.Remaining(commits).Where(commit => IsShared(commit, route) && !InternalGroups.Contains(commit.Group));
            await WriteAsync(stream, log, wanted, cancel).ConfigureAwait(false);

            // Positions are sent last, after all commits before them.
            await stream.WriteAsync(NewPositions(log), cancel).ConfigureAwait(false);
            if (!isCurrent)
            {
                await Task.Delay(FindDelay, options.Clock.Provider, cancel).ConfigureAwait(false);
            }
            else if (options.Clock.Monotonic >= nextReport)
            {
                nextReport = options.Clock.Monotonic + ReportInterval;
                await ReportActiveGroupsAsync(log, stream, cancel).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Sends all offsets of a cluster that hides its log, and then those that change.</summary>
    private async Task SendPolledAsync(
        OffsetsLog log, KafkaStartOffsets shares, FollowOffsets request, IServerStreamWriter<Commits> stream, CancellationToken cancel)
    {
        var (route, nextReport) = (RouteOf(request), options.Clock.Monotonic + ReportInterval);
        await using var client = new ClusterClient(
            log.Cluster, $"federation-offsets-{request.DestinationRegion}", limit: ClusterConnection.QueryLimit);
        var poll = new OffsetsPoll(client, options, _polled.TryRemove(route, out var earlier) ? earlier : new());
        var (sent, hasNewTopics) = (new List<GroupCommit>(), request.NewTopics.Count > 0);
        try
        {
            // After an import, the next stream reads the cluster with its new names.
            while (options.AddressOf(route.Source) == log.Cluster)
            {
                var end = NewMessage(log);
                if (await poll.TryReadAsync(cancel).ConfigureAwait(false))
                {
                    end.NewTopicsSent = hasNewTopics && request.NewTopics.All(topic => IsShared(topic, route));
                    var shared = poll.Commits.ToSend.Where(commit => IsShared(commit, route)).ToList();
                    var starts = shares.TakeChanged(poll.Brokers).Where(commit => IsShared(commit, route));
                    await WriteAsync(stream, log, shared.Except(sent).Concat(starts), cancel).ConfigureAwait(false);
                    (sent, hasNewTopics) = (shared, hasNewTopics && !end.NewTopicsSent);
                }

                end.Positions.Add(new Position { Offset = options.Clock.WallMs });
                await stream.WriteAsync(end, cancel).ConfigureAwait(false);
                if (options.Clock.Monotonic >= nextReport)
                {
                    nextReport = options.Clock.Monotonic + ReportInterval;
                    await log.FindAsync().ConfigureAwait(false);
                    await ReportActiveGroupsAsync(log, stream, cancel).ConfigureAwait(false);
                }

                await Task.Delay(PollCheck, options.Clock.Provider, cancel).ConfigureAwait(false);
            }
        }
        finally
        {
            _polled[route] = poll.Commits;
        }
    }

    /// <summary>
    /// Sends the offsets that are stored for topics that the destination has not followed before. Returns false if they cannot all be read now.
    /// </summary>
    private async Task<bool> SendStoredAsync(OffsetsLog log, HashSet<string> topics, FollowOffsets request, IServerStreamWriter<Commits> stream, CancellationToken cancel)
    {
        await using var past = NewLog(request);
        if (await ReadStoredAsync(past, topics, stream, cancel).ConfigureAwait(false) is not { } stored)
        {
            return false;
        }

        await WriteAsync(stream, past, stored, cancel).ConfigureAwait(false);
        if (request.Positions.Count == 0)
        {
            // All topics are new to the destination, and it has received all commits before these positions.
            foreach (var (partition, position) in past.Positions)
            {
                log.Seek(partition, position);
            }
        }

        var end = NewPositions(log);
        end.NewTopicsSent = true;
        await stream.WriteAsync(end, cancel).ConfigureAwait(false);
        return true;
    }

    /// <summary>After a restart, the times of Apache Kafka's commits depend on records before the destination's positions.</summary>
    private async Task<bool> LearnTimesAsync(FollowOffsets request, IServerStreamWriter<Commits> stream, CancellationToken cancel)
    {
        var kind = new KindProbe(options.AddressOf(RouteOf(request).Source), "federation-offsets", options.Clock.Provider);
        await using var past = NewLog(request);
        return await kind.AskAsync(cancel).ConfigureAwait(false) != ClusterKind.ApacheKafka
            || await ReadStoredAsync(past, [], stream, cancel).ConfigureAwait(false) is not null;
    }

    /// <summary>Reads a whole log, and returns its last commits for some topics. Null: they cannot all be read now.</summary>
    private async Task<IEnumerable<GroupCommit>?> ReadStoredAsync(
        OffsetsLog past, HashSet<string> topics, IServerStreamWriter<Commits> stream, CancellationToken cancel)
    {
        var image = options.View.Image;
        bool IsWanted(GroupCommit commit) => OffsetRoutes.KeyOf(image, commit) is { } key && topics.Contains(key);

        var stored = new Dictionary<(string Group, string Topic, int Partition), GroupCommit>();
        var isCurrent = await past.FindAsync().ConfigureAwait(false);
        while (isCurrent && !past.IsFinished)
        {
            (var commits, isCurrent) = await past.ReadAsync().ConfigureAwait(false);
            foreach (var commit in commits.Where(commit => IsWanted(commit) && !InternalGroups.Contains(commit.Group)))
            {
                // The log may still have the commits of groups that were deleted.
                if (commit.IsRemoval)
                {
                    stored.Remove((commit.Group, commit.Topic, commit.Partition));
                }
                else
                {
                    stored[(commit.Group, commit.Topic, commit.Partition)] = commit;
                }
            }

            // Without messages, the destination would take the connection for broken.
            await stream.WriteAsync(NewMessage(past), cancel).ConfigureAwait(false);
        }

        return isCurrent ? stored.Values : null;
    }

    private static async Task ReportActiveGroupsAsync(OffsetsLog log, IServerStreamWriter<Commits> stream, CancellationToken cancel)
    {
        foreach (var groups in (await log.FindActiveGroupsAsync().ConfigureAwait(false)).Chunk(MaxGroupsPerMessage))
        {
            var message = NewMessage(log);
            message.ActiveGroups.AddRange(groups);
            await stream.WriteAsync(message, cancel).ConfigureAwait(false);
        }
    }

    private async Task WriteAsync(IServerStreamWriter<Commits> stream, OffsetsLog log, IEnumerable<GroupCommit> commits, CancellationToken cancel)
    {
        var message = NewMessage(log);
        var bytes = 0;

        // A group that is hidden from the cluster's owner may read its topics.
        var prefix = (options.GroupsOf() ?? log.Cluster.ImportedTenant) is { } owner ? QualifiedName.PrefixOf(owner) : "";
        commits = commits.Where(commit => commit.Group.StartsWith(prefix, StringComparison.Ordinal));
        foreach (var commit in CommitRules.SentBy(options.Region, commits, options.View.Image).Select(OffsetsMessages.ToMessage))
        {
            message.Commits_.Add(commit);
            bytes += commit.CalculateSize();
            if (bytes >= MessageBytes)
            {
                await stream.WriteAsync(message, cancel).ConfigureAwait(false);
                message = NewMessage(log);
                bytes = 0;
            }
        }

        if (bytes > 0)
        {
            await stream.WriteAsync(message, cancel).ConfigureAwait(false);
        }
    }

    private static Commits NewMessage(OffsetsLog log) => new() { LogId = (log.IsHidden ? HiddenLogId : log.TopicId).ToString() };

    private static Commits NewPositions(OffsetsLog log)
    {
        var message = NewMessage(log);
        message.Positions.AddRange(OffsetsMessages.ToMessages(log.Positions));
        return message;
    }

    private bool IsShared(string key, LinkRoute route) => route.Carries(options.View.Image, key);

    private bool IsShared(GroupCommit commit, LinkRoute route) => route.Carries(options.View.Image, commit);
}
