using Federation.Control.Groups;
using Federation.Control.Health;
using Federation.Control.Measurements;
using Federation.Control.Regions;
using Federation.Control.Verification;
using Federation.Core.Connections;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.Verification;
using Google.Protobuf;
using Grpc.Core;
using Hosting;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Contracts.Control;
using Protocol.Contracts.Peers;
using Protocol.Contracts.Quotas;
using Protocol.Wire;

namespace Federation.Control.Peers;

/// <summary>
/// A region whose control node is on another machine. Requests have time limits. While the region does not answer, its report says so and since when, and only
/// one request at a time waits for it.
/// </summary>
internal sealed class RemoteRegion(RegionId region, PeerChannel channel, Clock clock) : IRegionPeer, IDisposable
{
    /// <summary>For this long, all callers get the same report.</summary>
    internal static readonly TimeSpan ReportAge = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan ReportLimit = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan TryLimit = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReadLimit = TimeSpan.FromMinutes(1);

    // A little longer than the region waits for its quota service, or for its brokers.
    private static readonly TimeSpan UsageLimit = TimeSpan.FromSeconds(6);

    // A little longer than the region waits for its cluster.
    private static readonly TimeSpan ExamineLimit = Clusters.ClusterInspector.ExamineLimit + ReportLimit;

    private static readonly TimeSpan AdminLimit = Topics.ClusterAdmin.OperatorTimeout + ReportLimit;

    // Less than the minute that `fed` waits.
    private static readonly TimeSpan GroupsLimit = TimeSpan.FromSeconds(40);

    // The plan of a move or an import reads whole clusters, and then searches their logs for seconds. `fed` waits a minute.
    private static readonly TimeSpan SurveyLimit = TimeSpan.FromSeconds(40);

    // If the region did not answer a request for its report less than this ago, callers do not wait for the next answer.
    private static readonly TimeSpan SilenceAge = TimeSpan.FromSeconds(5);

    // Smaller differences do no harm.
    private const long MaxClockDifferenceMs = 10_000;
    private readonly Lock _gate = new();
    private RegionReport _latest = RegionReport.Unreachable($"region {region} has not answered yet");
    private Instant? _latestAt;
    private long? _silentSinceMs;
    private Task<RegionReport>? _asking;
    private bool _hasMeasureFailed;

    // How many requests for the report have ended. They run one at a time.
    private long _ended;

    // Whether the last request failed without waiting for a silent machine, so that a caller loses little time by asking again.
    private bool _wasRefused;

    public RegionId Region => region;

    public Uri Address => channel.Address;

    public RegionReport Latest
    {
        get
        {
            _ = AskAsync();
            lock (_gate)
            {
                return _latest;
            }
        }
    }

    public async ValueTask<RegionReport> ReportAsync(CancellationToken cancel)
    {
        // If the region did not answer the last request, callers get its last report at once, while the next request is on its way. But if the last request was long ago,
        // they wait for the answer, because the region may run again.
        var asking = AskAsync();
        lock (_gate)
        {
            if (_silentSinceMs is not null && _latestAt is { } at && clock.Monotonic - at < SilenceAge)
            {
                return _latest;
            }
        }

        return await asking.WaitAsync(cancel).ConfigureAwait(false);
    }

    public async Task<IReadOnlyList<Finding>> ExamineAsync(CancellationToken cancel)
    {
        try
        {
            return FindingCodec.Read(await channel.Client.ExamineAsync(new() { Region = region.Name }, deadline: Deadline(ExamineLimit), cancellationToken: cancel).ConfigureAwait(false));
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException(channel.Explain(e), e);
        }
    }

    public async Task<LogDigest> DigestAsync(DigestRequest request, CancellationToken cancel)
    {
        await ThrowIfSilentAsync(cancel).ConfigureAwait(false);

        try
        {
            var message = DigestCodec.Write(request, region.Name);
            return DigestCodec.Read(await channel.Client.DigestLogAsync(message, deadline: Deadline(ReadLimit), cancellationToken: cancel).ConfigureAwait(false));
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException(channel.Explain(e), e);
        }
    }

    public async Task NoteFindingsAsync(string node, IReadOnlyList<Finding> findings, CancellationToken cancel)
    {
        try
        {
            var note = new FindingsNote { Region = region.Name, Node = node, Findings = FindingCodec.Write(findings) };
            await channel.Client.NoteFindingsAsync(note, deadline: Deadline(ReportLimit), cancellationToken: cancel).ConfigureAwait(false);
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException(channel.Explain(e), e);
        }
    }

    public async Task<TopicVerdict> TryTopicAsync(FederatedTopic topic, CancellationToken cancel)
    {
        var request = new TopicRequest
        {
            Region = region.Name, Tenant = topic.Tenant.Name, Name = topic.Name, Partitions = topic.Partitions, NeedsLease = topic.Failover == FailoverMode.Auto,
        };
        request.Configs.Add(topic.Configs.ToDictionary());
        request.Home = topic.Home == region ? "" : topic.Home.Name;
        try
        {
            var reply = await channel.Client.TryTopicAsync(request, deadline: Deadline(TryLimit), cancellationToken: cancel).ConfigureAwait(false);
            return new((ErrorCode)reply.Error, reply.HasMessage ? reply.Message : null, reply.Partitions) { TopicId = Guid.TryParse(reply.TopicId, out var id) ? id : null };
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException($"region {region} cannot be asked for the topic: {channel.Explain(e)}", e);
        }
    }

    public async Task<SettingsAnswer> AlterSettingsAsync(string clusterName, IReadOnlyDictionary<string, string?> changes, bool validateOnly, CancellationToken cancel)
    {
        await ThrowIfSilentAsync(cancel).ConfigureAwait(false);

        var request = new SettingsRequest { Region = region.Name, Topic = clusterName, ValidateOnly = validateOnly };
        request.Set.Add(changes.Where(static change => change.Value is not null).ToDictionary(static change => change.Key, static change => change.Value!));
        request.Reset.Add(changes.Where(static change => change.Value is null).Select(static change => change.Key));
        try
        {
            var reply = await channel.Client.AlterSettingsAsync(request, deadline: Deadline(AdminLimit), cancellationToken: cancel).ConfigureAwait(false);
            return new((ErrorCode)reply.Error, reply.HasMessage ? reply.Message : null, reply.Configs) { Replicas = reply.Replicas };
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException(channel.Explain(e), e);
        }
    }

    public async Task<IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>>> ReadSettingsAsync(IReadOnlyList<string> clusterNames, CancellationToken cancel)
    {
        await ThrowIfSilentAsync(cancel).ConfigureAwait(false);

        try
        {
            var request = new ReadSettingsRequest { Region = region.Name, Topics = { clusterNames } };
            var reply = await channel.Client.ReadSettingsAsync(request, deadline: Deadline(AdminLimit), cancellationToken: cancel).ConfigureAwait(false);
            return reply.Topics.ToDictionary(static topic => topic.Key, static IReadOnlyDictionary<string, string> (topic) => topic.Value.Configs);
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException(channel.Explain(e), e);
        }
    }

    public Task<IReadOnlyDictionary<string, int>> ListTopicsAsync(CancellationToken cancel) => ListTopicsAsync(cluster: "", cancel);

    public async Task<IReadOnlyDictionary<string, int>> ListTopicsAsync(string cluster, CancellationToken cancel)
    {
        await ThrowIfSilentAsync(cancel).ConfigureAwait(false);

        var topics = new List<KeyValuePair<string, int>>();
        try
        {
            using var call = channel.Client.ListTopics(new() { Region = region.Name, Cluster = cluster }, deadline: Deadline(AdminLimit), cancellationToken: cancel);
            while (await call.ResponseStream.MoveNext(cancel).ConfigureAwait(false))
            {
                topics.AddRange(call.ResponseStream.Current.Partitions);
            }

            return topics.ToDictionary();
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException(channel.Explain(e), e);
        }
    }

    public async Task<byte[]> ShareQuotasAsync(byte[] request, CancellationToken cancel)
    {
        try
        {
            var message = new QuotaBytes { Region = region.Name, Message = UnsafeByteOperations.UnsafeWrap(request) };
            return (await channel.Client.ShareQuotasAsync(message, cancellationToken: cancel).ConfigureAwait(false)).Message.ToByteArray();
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException(channel.Explain(e), e);
        }
    }

    public async Task<IReadOnlyList<BucketUsage>> ReadUsageAsync(string tenant, CancellationToken cancel)
    {
        await ThrowIfSilentAsync(cancel).ConfigureAwait(false);

        try
        {
            var request = new QuotaBytes { Region = region.Name, Message = new UsageRequest { Tenant = tenant }.ToByteString() };
            var reply = await channel.Client.ReadUsageAsync(request, deadline: Deadline(UsageLimit), cancellationToken: cancel).ConfigureAwait(false);
            return [.. UsageResponse.Parser.ParseFrom(reply.Message).Buckets];
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException(channel.Explain(e), e);
        }
    }

    public async Task<IReadOnlyList<ReplicaState>?> ReadReplicasAsync(IReadOnlyList<Guid> topics, CancellationToken cancel)
    {
        await ThrowIfSilentAsync(cancel).ConfigureAwait(false);

        try
        {
            var request = new ReplicasRequest { Region = region.Name, TopicIds = { topics.Select(static id => PeerCodec.Write(id)) } };
            return PeerCodec.Read(await channel.Client.ReadReplicasAsync(request, deadline: Deadline(UsageLimit), cancellationToken: cancel).ConfigureAwait(false));
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException(channel.Explain(e), e);
        }
    }

    public Task<(byte[] Records, long From)> ReadForkAsync(string fork, int partition, long offset, CancellationToken cancel) =>
        ReadAsync(fork, partition, offset, wantsMore: false, cancel);

    public Task<(byte[] Records, long From)> ReadRecordsAsync(string topic, int partition, long offset, CancellationToken cancel) =>
        ReadAsync(topic, partition, offset, wantsMore: true, cancel);

    public async Task<LogProbe> ProbeAsync(string topic, int partition, long offset, bool withRecord, CancellationToken cancel)
    {
        var request = new ForkRequest
        {
            Region = region.Name, Fork = topic, Partition = partition, Offset = offset, WantsProbe = true, WithRecord = withRecord,
        };
        var (_, last) = await ReadAsync(request, cancel).ConfigureAwait(false);
        return DigestCodec.Read(last);
    }

    private async Task<(byte[] Records, long From)> ReadAsync(string fork, int partition, long offset, bool wantsMore, CancellationToken cancel)
    {
        var request = new ForkRequest { Region = region.Name, Fork = fork, Partition = partition, Offset = offset, WantsMore = wantsMore };
        var (records, last) = await ReadAsync(request, cancel).ConfigureAwait(false);
        return (records, last.From);
    }

    private async Task<(byte[] Records, ForkBytes Last)> ReadAsync(ForkRequest request, CancellationToken cancel)
    {
        var last = new ForkBytes { From = request.Offset };
        using var records = new MemoryStream();
        try
        {
            using var call = channel.Client.ReadFork(request, deadline: Deadline(ReadLimit), cancellationToken: cancel);
            while (await call.ResponseStream.MoveNext(cancel).ConfigureAwait(false))
            {
                call.ResponseStream.Current.Records.WriteTo(records);
                last = call.ResponseStream.Current;
            }

            return (records.ToArray(), last);
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException($"region {region} does not send the records of {request.Fork}: {channel.Explain(e)}", e);
        }
    }

    public async Task<GroupList> ReadGroupsAsync(string? tenant, string? name, CancellationToken cancel)
    {
        await ThrowIfSilentAsync(cancel).ConfigureAwait(false);

        var request = new GroupsRequest { Region = region.Name };
        if (tenant is not null)
        {
            request.Tenant = tenant;
        }

        if (name is not null)
        {
            request.Name = name;
        }

        try
        {
            using var call = channel.Client.ReadGroups(request, deadline: Deadline(GroupsLimit), cancellationToken: cancel);
            return (await GroupCallCodec.ReadAsync<GroupList>(call.ResponseStream, cancel).ConfigureAwait(false)).Value;
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException(channel.Explain(e), e);
        }
    }

    public async Task<GroupAnswer> CallGroupsAsync(GroupCall call, CancellationToken cancel)
    {
        await ThrowIfSilentAsync(cancel).ConfigureAwait(false);

        try
        {
            using var stream = channel.Client.CallGroups(deadline: Deadline(GroupsLimit), cancellationToken: cancel);
            await GroupCallCodec.WriteAsync(stream.RequestStream, call, region.Name, cancel).ConfigureAwait(false);
            await stream.RequestStream.CompleteAsync().ConfigureAwait(false);
            return (await GroupCallCodec.ReadAsync<GroupAnswer>(stream.ResponseStream, cancel).ConfigureAwait(false)).Value;
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException(channel.Explain(e), e);
        }
    }

    public async Task<MeasureAnswer> MeasureAsync(MeasureCall call, CancellationToken cancel)
    {
        // These calls are frequent, and a report can be large. So only after a failure do they ask for one first.
        if (Volatile.Read(ref _hasMeasureFailed))
        {
            await ThrowIfSilentAsync(cancel).ConfigureAwait(false);
        }

        try
        {
            var isSurvey = call is MeasureCall.PlanTenantMove or MeasureCall.ReadContents or MeasureCall.CheckOffsetLimits
                or MeasureCall.Administer { Call: Clusters.AdminCall.Change };
            using var stream = channel.Client.Measure(deadline: Deadline(isSurvey ? SurveyLimit : TryLimit), cancellationToken: cancel);
            await GroupCallCodec.WriteAsync(stream.RequestStream, call, region.Name, cancel).ConfigureAwait(false);
            await stream.RequestStream.CompleteAsync().ConfigureAwait(false);
            var (answer, _) = await GroupCallCodec.ReadAsync<MeasureAnswer>(stream.ResponseStream, cancel).ConfigureAwait(false);
            Volatile.Write(ref _hasMeasureFailed, false);
            return answer;
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            Volatile.Write(ref _hasMeasureFailed, true);
            throw new IOException(channel.Explain(e), e);
        }
    }

    public async Task NoteGatewaysAsync(string node, IReadOnlyList<ConnectedClients> clients, IReadOnlyList<AcknowledgedEnd> acknowledged, CancellationToken cancel)
    {
        var forwarded = PeerCodec.Write(new GatewayReport(acknowledged, []));
        var note = new ClientsNote { Region = region.Name, Node = node, Forwarded = forwarded };
        note.Clients.AddRange(clients.Select(PeerCodec.Write));
        try
        {
            await channel.Client.NoteClientsAsync(note, deadline: Deadline(ReportLimit), cancellationToken: cancel).ConfigureAwait(false);
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException(channel.Explain(e), e);
        }
    }

    public async Task<IReadOnlyList<string>> AwaitLedgerAsync(long version, CancellationToken cancel)
    {
        await ThrowIfSilentAsync(cancel).ConfigureAwait(false);

        try
        {
            var deadline = Deadline(ReportedVersions.Timeout + ReportLimit);
            return (await channel.Client.AwaitLedgerAsync(new() { Region = region.Name, Version = version }, deadline: deadline, cancellationToken: cancel).ConfigureAwait(false)).Nodes;
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException(channel.Explain(e), e);
        }
    }

    public async Task NoteLedgerAsync(string node, long version, CancellationToken cancel)
    {
        try
        {
            var note = new LedgerVersion { Region = region.Name, Node = node, Version = version };
            await channel.Client.NoteLedgerAsync(note, deadline: Deadline(ReportLimit), cancellationToken: cancel).ConfigureAwait(false);
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException(channel.Explain(e), e);
        }
    }

    public async Task WaitUntilMirroredAsync(FederatedTopic topic, CancellationToken cancel)
    {
        await ThrowIfSilentAsync(cancel).ConfigureAwait(false);

        try
        {
            var reply = await channel.Client.AwaitMirrorAsync(new() { Region = region.Name, Topic = topic.ClusterName }, cancellationToken: cancel).ConfigureAwait(false);
            if (reply.Failure.Length > 0)
            {
                throw new MirrorFailedException(reply.Failure);
            }
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException(channel.Explain(e), e);
        }
    }

    public void Dispose() => channel.Dispose();

    /// <summary>
    /// Throws <see cref="IOException"/> if the region does not answer a request for its report. Call it before requests with a longer time limit: connecting to a
    /// machine that is down takes seconds to fail.
    /// </summary>
    private async Task ThrowIfSilentAsync(CancellationToken cancel)
    {
        long earlier;
        lock (_gate)
        {
            earlier = _asking is null ? _ended : _ended + 1;
        }

        while (await ReportAsync(cancel).ConfigureAwait(false) is { SilentSinceMs: not null })
        {
            lock (_gate)
            {
                // A region that was starting may be ready now, so a refusal counts only if its request began after this call.
                if (_silentSinceMs is not null && (!_wasRefused || _ended > earlier))
                {
                    throw new IOException(_latest.Troubles[0]);
                }

                _latestAt = null;
            }
        }
    }

    private Task<RegionReport> AskAsync()
    {
        lock (_gate)
        {
            if (_latestAt is { } at && clock.Monotonic - at < ReportAge)
            {
                return Task.FromResult(_latest);
            }

            return _asking ??= Task.Run(AskOnceAsync);
        }
    }

    private async Task<RegionReport> AskOnceAsync()
    {
        RegionReport? report = null;
        var (trouble, hasAnswered, start) = ("", false, clock.Monotonic);
        try
        {
            var askedMs = clock.WallMs;
            var reply = await channel.Client.ReportAsync(new() { Region = region.Name, OmitRepeats = true }, deadline: Deadline(ReportLimit)).ConfigureAwait(false);
            report = PeerCodec.Read(reply, region.Name);
            report = report with { Mirrors = new IndexedMirrors(report.Mirrors) };
            if (WhyClocksDiffer(reply.NowMs, askedMs, clock.WallMs) is { } difference)
            {
                report = report with { Findings = [.. report.Findings, FindingKind.ClockSkew.About(FindingSubject.OwnRegion, difference)] };
            }
        }
        catch (Exception e)
        {
            // Catch every exception: otherwise _asking would keep the failed task, and the region would never be asked again.
            trouble = e is RpcException rpc ? channel.Explain(rpc) : e.Message;
            hasAnswered = e is RpcException { StatusCode: StatusCode.FailedPrecondition or StatusCode.NotFound };
        }

        lock (_gate)
        {
            _silentSinceMs = report is null ? _silentSinceMs ?? clock.WallMs : null;
            _latest = report ?? RegionReport.Unreachable(
                $"unreachable since {DateTimeOffset.FromUnixTimeMilliseconds(_silentSinceMs!.Value):yyyy-MM-dd HH:mm:ss} UTC: {trouble}") with { SilentSinceMs = _silentSinceMs };
            _latestAt = clock.Monotonic;
            _wasRefused = report is null && (hasAnswered || clock.Monotonic - start < ReportAge);
            _ended++;
            _asking = null;
            return _latest;
        }
    }

    /// <summary>The problem if the region's clock is wrong, or this one. Null if they agree.</summary>
    /// <param name="theirsMs">The region's time at some moment between this machine's other two.</param>
    private static string? WhyClocksDiffer(long theirsMs, long askedMs, long answeredMs)
    {
        var aheadMs = Math.Max(0, theirsMs - answeredMs) + Math.Min(0, theirsMs - askedMs);
        return Math.Abs(aheadMs) < MaxClockDifferenceMs ? null
            : $"its clock is {Math.Abs(aheadMs) / 1000} s {(aheadMs > 0 ? "ahead of" : "behind")} the clock of the region that reports this";
    }

    private DateTime Deadline(TimeSpan limit) => clock.Provider.GetUtcNow().UtcDateTime + channel.RoundTrip.Extend(limit);
}
