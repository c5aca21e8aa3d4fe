using System.Collections.Immutable;
using Federation.Control.Groups;
using Federation.Control.Health;
using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Control.Verification;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Google.Protobuf;
using Grpc.Core;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Peers;
using Protocol.Contracts.Quotas;

namespace Federation.Control.Peers;

/// <summary>The options for answering other machines.</summary>
public sealed record PeerOptions
{
    /// <summary>The federation's ledger as this process sees it.</summary>
    public required IControlLedger Ledger { get; init; }

    /// <summary>The region that runs in this process; null until it has started.</summary>
    public required Func<IRegionPeer?> Region { get; init; }

    /// <summary>The federation's secret.</summary>
    public required ReadOnlyMemory<byte> Secret { get; init; }

    /// <summary>The region's HTTP address, which gets the schema requests of other regions; null while it is not known. Must not block.</summary>
    public Func<Uri?> Http { get; init; } = static () => null;

    /// <summary>The audit log of this process; null if it has none.</summary>
    public Audit.AuditLog? Audit { get; init; }

    public required ILogger Logger { get; init; }

    public Clock Clock { get; init; } = Clock.System;
}

/// <summary>Answers other control nodes. If this is the only control node, also admits the observers of its ledger.</summary>
internal sealed partial class PeerService(PeerOptions options) : ControlPeer.ControlPeerBase
{
    private const int MaxChunkBytes = 2 * 1024 * 1024;

    // With the longest names, so many topics are smaller than a chunk.
    private const int TopicsPerPart = 5_000;

    public override async Task Follow(FollowRequest request, IServerStreamWriter<LedgerBytes> responseStream, ServerCallContext context)
    {
        if (options.Ledger is not ControlStore store)
        {
            throw new RpcException(new(StatusCode.FailedPrecondition, "the federation's ledger is not kept on this node"));
        }

        var federation = FederationIdentity.Of(options.Secret.Span);
        if (request.Federation.Length > 0 && !request.Federation.Span.SequenceEqual(federation))
        {
            throw new RpcException(new(StatusCode.PermissionDenied, "the follower's data belong to another federation: check the address of the control node and the data folder"));
        }

        if (request.Version < LedgerFollower.Version)
        {
            throw new RpcException(new(StatusCode.FailedPrecondition, $"this process {Kernel.Releases.TooOld}"));
        }

        LogFollows(options.Logger, request.Region, request.Node);
        var first = new LedgerBytes
        {
            Secret = ByteString.CopyFrom(options.Secret.Span),
            ApiProofs = true,
            Quorum = ByteString.CopyFrom(store.RunId.ToByteArray()),
            State = store.Image.Version,
        };
        try
        {
            await responseStream.WriteAsync(first, context.CancellationToken).ConfigureAwait(false);

            // An observer fetches while the stream is open.
            await Task.Delay(Timeout.Infinite, context.CancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (context.CancellationToken.IsCancellationRequested)
        {
            // The follower is gone, or this node stops.
        }
    }

    public override Task ReadCopy(CopyRequest request, IServerStreamWriter<GroupsPart> responseStream, ServerCallContext context) =>
        NewerCopies.AnswerAsync(request, options.Ledger.Image, options.Secret, responseStream, context.CancellationToken);

    public override async Task<CommandReply> Execute(CommandRequest request, ServerCallContext context)
    {
        try
        {
            var reply = await options.Ledger.ExecuteAsync(PeerCodec.Read(request), context.CancellationToken).ConfigureAwait(false);
            return new() { Json = PeerCodec.Write(reply), State = options.Ledger.Image.Version };
        }
        catch (InvalidDataException e)
        {
            throw new RpcException(new(StatusCode.InvalidArgument, e.Message));
        }
        catch (IOException e)
        {
            throw new RpcException(new(StatusCode.Unavailable, e.Message));
        }
    }

    public override async Task<ReportReply> Report(ReportRequest request, ServerCallContext context)
    {
        var reply = PeerCodec.Write(await RegionOf(request.Region).ReportAsync(context.CancellationToken).ConfigureAwait(false));
        reply.NowMs = options.Clock.WallMs;
        return reply;
    }

    public override async Task<FindingList> Examine(ReportRequest request, ServerCallContext context) =>
        FindingCodec.Write(await RegionOf(request.Region).ExamineAsync(context.CancellationToken).ConfigureAwait(false));

    public override async Task<DigestLogReply> DigestLog(DigestLogRequest request, ServerCallContext context)
    {
        try
        {
            return DigestCodec.Write(await RegionOf(request.Region).DigestAsync(DigestCodec.Read(request), context.CancellationToken).ConfigureAwait(false));
        }
        catch (IOException e)
        {
            throw new RpcException(new(StatusCode.Unavailable, e.Message));
        }
    }

    public override async Task<ClientsNoted> NoteFindings(FindingsNote request, ServerCallContext context)
    {
        await RegionOf(request.Region).NoteFindingsAsync(request.Node, FindingCodec.Read(request.Findings ?? new FindingList()), context.CancellationToken).ConfigureAwait(false);
        return new();
    }

    public override async Task<TopicReply> TryTopic(TopicRequest request, ServerCallContext context)
    {
        var region = RegionOf(request.Region);
        var home = request.Home.Length > 0 ? new RegionId(request.Home) : region.Region;
        var topic = new FederatedTopic(
            new TenantId(request.Tenant), request.Name, request.Partitions, home, [], 1, request.Configs.ToImmutableSortedDictionary(StringComparer.Ordinal))
        {
            Failover = request.NeedsLease ? FailoverMode.Auto : FailoverMode.Manual,
        };
        try
        {
            var verdict = await region.TryTopicAsync(topic, context.CancellationToken).ConfigureAwait(false);
            var reply = new TopicReply { Error = (int)verdict.Error, Partitions = verdict.Partitions, TopicId = $"{verdict.TopicId}" };
            if (verdict.Message is not null)
            {
                reply.Message = verdict.Message;
            }

            return reply;
        }
        catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException)
        {
            throw new RpcException(new(StatusCode.Unavailable, $"the cluster of {region.Region} is unreachable: {e.Message}"));
        }
    }

    public override async Task<SettingsReply> AlterSettings(SettingsRequest request, ServerCallContext context)
    {
        var changes = request.Set.Keys.Union(request.Reset).ToDictionary(static name => name, name => request.Set.TryGetValue(name, out var value) ? value : null);
        try
        {
            var answer = await RegionOf(request.Region).AlterSettingsAsync(request.Topic, changes, request.ValidateOnly, context.CancellationToken).ConfigureAwait(false);
            var reply = new SettingsReply { Error = (int)answer.Error, Configs = { answer.Configs.ToDictionary() }, Replicas = answer.Replicas };
            if (answer.Message is not null)
            {
                reply.Message = answer.Message;
            }

            return reply;
        }
        catch (IOException e)
        {
            throw new RpcException(new(StatusCode.Unavailable, e.Message));
        }
    }

    public override async Task<ReadSettingsReply> ReadSettings(ReadSettingsRequest request, ServerCallContext context)
    {
        try
        {
            var topics = await RegionOf(request.Region).ReadSettingsAsync(request.Topics, context.CancellationToken).ConfigureAwait(false);
            return new() { Topics = { topics.ToDictionary(static t => t.Key, static t => new ReadSettingsReply.Types.Settings { Configs = { t.Value.ToDictionary() } }) } };
        }
        catch (IOException e)
        {
            throw new RpcException(new(StatusCode.Unavailable, e.Message));
        }
    }

    public override async Task ListTopics(ReportRequest request, IServerStreamWriter<TopicsPart> responseStream, ServerCallContext context)
    {
        try
        {
            var (region, cancel) = (RegionOf(request.Region), context.CancellationToken);
            foreach (var part in (await (request.Cluster.Length == 0 ? region.ListTopicsAsync(cancel) : region.ListTopicsAsync(request.Cluster, cancel)).ConfigureAwait(false)).Chunk(TopicsPerPart))
            {
                await responseStream.WriteAsync(new() { Partitions = { part.ToDictionary() } }, context.CancellationToken).ConfigureAwait(false);
            }
        }
        catch (IOException e)
        {
            throw new RpcException(new(StatusCode.Unavailable, e.Message));
        }
    }

    public override async Task<LaggingNodes> AwaitLedger(LedgerVersion request, ServerCallContext context) =>
        new() { Nodes = { await RegionOf(request.Region).AwaitLedgerAsync(request.Version, context.CancellationToken).ConfigureAwait(false) } };

    public override async Task<ClientsNoted> NoteLedger(LedgerVersion request, ServerCallContext context)
    {
        await RegionOf(request.Region).NoteLedgerAsync(request.Node, request.Version, context.CancellationToken).ConfigureAwait(false);
        return new();
    }

    public override async Task<MirrorReply> AwaitMirror(MirrorRequest request, ServerCallContext context)
    {
        var region = RegionOf(request.Region);
        try
        {
            await options.Ledger.UntilAsync(image => image.Topics.ContainsKey(request.Topic), context.CancellationToken).ConfigureAwait(false);
            if (options.Ledger.Image.Topics.TryGetValue(request.Topic, out var topic))
            {
                await region.WaitUntilMirroredAsync(topic, context.CancellationToken).ConfigureAwait(false);
            }

            return new();
        }
        catch (MirrorFailedException e)
        {
            return new() { Failure = e.Message };
        }
        catch (OperationCanceledException)
        {
            throw new RpcException(new(StatusCode.DeadlineExceeded, $"{region.Region} has not opened its mirror yet"));
        }
    }

    public override async Task<QuotaBytes> ShareQuotas(QuotaBytes request, ServerCallContext context)
    {
        try
        {
            var answer = await RegionOf(request.Region).ShareQuotasAsync(request.Message.ToByteArray(), context.CancellationToken).ConfigureAwait(false);
            return new() { Region = request.Region, Message = UnsafeByteOperations.UnsafeWrap(answer) };
        }
        catch (InvalidDataException e)
        {
            throw new RpcException(new(StatusCode.InvalidArgument, e.Message));
        }
        catch (IOException e)
        {
            throw new RpcException(new(StatusCode.Unavailable, e.Message));
        }
    }

    public override async Task<QuotaBytes> ReadUsage(QuotaBytes request, ServerCallContext context)
    {
        try
        {
            var usage = new UsageResponse();
            var tenant = UsageRequest.Parser.ParseFrom(request.Message).Tenant;
            usage.Buckets.AddRange(await RegionOf(request.Region).ReadUsageAsync(tenant, context.CancellationToken).ConfigureAwait(false));
            return new() { Region = request.Region, Message = usage.ToByteString() };
        }
        catch (IOException e)
        {
            throw new RpcException(new(StatusCode.Unavailable, e.Message));
        }
    }

    public override async Task<ReplicasReply> ReadReplicas(ReplicasRequest request, ServerCallContext context)
    {
        try
        {
            var topics = request.TopicIds.Select(PeerCodec.ReadTopicId).ToList();
            return PeerCodec.Write(await RegionOf(request.Region).ReadReplicasAsync(topics, context.CancellationToken).ConfigureAwait(false));
        }
        catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException)
        {
            throw new RpcException(new(StatusCode.Unavailable, e.Message));
        }
    }

    public override async Task ReadFork(ForkRequest request, IServerStreamWriter<ForkBytes> responseStream, ServerCallContext context)
    {
        try
        {
            var (region, cancel) = (RegionOf(request.Region), context.CancellationToken);
            if (request.WantsProbe)
            {
                var probing = region.ProbeAsync(request.Fork, request.Partition, request.Offset, request.WithRecord, cancel);
                await responseStream.WriteAsync(DigestCodec.Write(await probing.ConfigureAwait(false)), cancel).ConfigureAwait(false);
                return;
            }

            var (records, from) = await (request.WantsMore ? region.ReadRecordsAsync(request.Fork, request.Partition, request.Offset, cancel)
                : region.ReadForkAsync(request.Fork, request.Partition, request.Offset, cancel)).ConfigureAwait(false);
            for (var at = 0; at == 0 || at < records.Length; at += MaxChunkBytes)
            {
                var part = records.AsMemory(at, Math.Min(MaxChunkBytes, records.Length - at));
                await responseStream.WriteAsync(new() { Records = UnsafeByteOperations.UnsafeWrap(part), From = from }, context.CancellationToken).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is IOException or InvalidDataException or System.Net.Sockets.SocketException)
        {
            throw new RpcException(new(StatusCode.Unavailable, e.Message));
        }
    }

    public override async Task ReadGroups(GroupsRequest request, IServerStreamWriter<GroupsPart> responseStream, ServerCallContext context)
    {
        try
        {
            var groups = await RegionOf(request.Region)
                .ReadGroupsAsync(request.HasTenant ? request.Tenant : null, request.HasName ? request.Name : null, context.CancellationToken).ConfigureAwait(false);
            await GroupCallCodec.WriteAsync(responseStream, groups, region: "", context.CancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException or Protocol.Wire.Codec.WireFormatException)
        {
            throw new RpcException(new(StatusCode.Unavailable, e.Message));
        }
    }

    public override async Task CallGroups(IAsyncStreamReader<GroupsPart> requestStream, IServerStreamWriter<GroupsPart> responseStream, ServerCallContext context)
    {
        try
        {
            var (call, region) = await GroupCallCodec.ReadAsync<GroupCall>(requestStream, context.CancellationToken).ConfigureAwait(false);
            var answer = await RegionOf(region).CallGroupsAsync(call, context.CancellationToken).ConfigureAwait(false);
            await GroupCallCodec.WriteAsync(responseStream, answer, region: "", context.CancellationToken).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            throw new RpcException(new(StatusCode.Unavailable, e.Message));
        }
    }

    public override async Task Measure(IAsyncStreamReader<GroupsPart> requestStream, IServerStreamWriter<GroupsPart> responseStream, ServerCallContext context)
    {
        try
        {
            var (call, region) = await GroupCallCodec.ReadAsync<Measurements.MeasureCall>(requestStream, context.CancellationToken).ConfigureAwait(false);
            var answer = await RegionOf(region).MeasureAsync(call, context.CancellationToken).ConfigureAwait(false);
            await GroupCallCodec.WriteAsync(responseStream, answer, region: "", context.CancellationToken).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            throw new RpcException(new(StatusCode.Unavailable, e.Message));
        }
    }

    public override async Task<ClientsNoted> NoteClients(ClientsNote request, ServerCallContext context)
    {
        var (region, acknowledged) = (RegionOf(request.Region), PeerCodec.Read(request.Forwarded ?? new()).Ends);
        await region.NoteGatewaysAsync(request.Node, [.. request.Clients.Select(PeerCodec.Read)], acknowledged, context.CancellationToken).ConfigureAwait(false);
        return new();
    }

    private IRegionPeer RegionOf(string name)
    {
        var region = options.Region();
        if (region?.Region.Name != name)
        {
            throw new RpcException(new(StatusCode.NotFound, $"this node serves {region?.Region.Name ?? "no region yet"}, not {name}: check the control nodes' addresses"));
        }

        // A process that starts knows its own region only by the address, and would send the request to itself. Two standbys could send it to each other.
        return region is not RemoteRegion ? region : throw new RpcException(new(StatusCode.FailedPrecondition, "this control node is starting, or is a standby"));
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "{Node} of region {Region} follows the ledger")]
    private static partial void LogFollows(ILogger logger, string region, string node);
}
