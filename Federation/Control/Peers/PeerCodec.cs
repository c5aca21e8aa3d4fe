using System.Text.Json;
using Federation.Control.Health;
using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.Connections;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Google.Protobuf;
using Protocol.Contracts.Peers;
using MirrorStatus = Protocol.Contracts.Peers.MirrorStatus;

namespace Federation.Control.Peers;

/// <summary>Converts commands, replies and reports to messages between control nodes. A command is sent as its kind and its JSON.</summary>
internal static class PeerCodec
{
    private static readonly Dictionary<string, Type> Kinds = typeof(FederationCommand).GetNestedTypes()
        .Where(static type => !type.IsAbstract && type.IsAssignableTo(typeof(FederationCommand))).ToDictionary(static type => type.Name, StringComparer.Ordinal);

    public static CommandRequest Write(FederationCommand command, string region) => new()
    {
        Kind = command.GetType().Name,
        Json = UnsafeByteOperations.UnsafeWrap(JsonSerializer.SerializeToUtf8Bytes(command, command.GetType(), LedgerJson.Options)),
        Region = region,
    };

    /// <summary>Throws <see cref="InvalidDataException"/> for a command that this version does not know or that is damaged.</summary>
    public static FederationCommand Read(CommandRequest request)
    {
        if (!Kinds.TryGetValue(request.Kind, out var type))
        {
            throw new InvalidDataException($"{request.Kind} is not known here; was it sent by a newer version?");
        }

        try
        {
            return (FederationCommand?)JsonSerializer.Deserialize(request.Json.Span, type, LedgerJson.Options) ?? throw new InvalidDataException($"an empty {request.Kind}");
        }
        catch (Exception e) when (e is JsonException or NotSupportedException or ArgumentException)
        {
            throw new InvalidDataException($"a {request.Kind} that cannot be read: {e.Message}", e);
        }
    }

    public static ByteString Write(FederationReply reply) => UnsafeByteOperations.UnsafeWrap(JsonSerializer.SerializeToUtf8Bytes(reply, LedgerJson.Options));

    public static FederationReply ReadReply(ByteString json) => JsonSerializer.Deserialize<FederationReply>(json.Span, LedgerJson.Options) ?? throw new InvalidDataException("an empty reply");

    public static ReportReply Write(RegionReport report)
    {
        var reply = new ReportReply { Findings = FindingCodec.Write(report.Findings) };
        reply.Stored.Add(report.Stored.ToDictionary());
        reply.Clients.Add(report.Clients.Select(Write));
        reply.Forwarded = report.Gateways is { } gateways ? Write(gateways) : null;
        foreach (var (name, reason) in report.Unready)
        {
            var topic = new UnreadyTopic { Name = name };
            if (reason is not null)
            {
                topic.Reason = reason;
            }

            reply.Unready.Add(topic);
        }

        foreach (var mirror in report.Mirrors)
        {
            var status = new MirrorStatus
            {
                Topic = mirror.Topic, Partition = mirror.Partition, Source = mirror.SourceRegion, State = (int)mirror.State,
                SourceEnd = mirror.SourceLogEnd, CopyEnd = mirror.CopyLogEnd, LagMs = mirror.LagMs, SilentMs = mirror.SilentMs,
                IsFilling = mirror.IsFilling,
            };
            if (mirror.Error is not null)
            {
                status.Error = mirror.Error;
            }

            reply.Mirrors.Add(status);
        }

        RepeatedTexts.Omit(reply.Mirrors);
        return reply;
    }

    public static RegionReport Read(ReportReply reply, string region) => new(
        [
            .. RepeatedTexts.Restore(reply.Mirrors).Select(m => new PartitionMirrorStatus(
                m.Topic, m.Partition, m.Source, region, (MirrorState)m.State, m.SourceEnd, m.CopyEnd, m.LagMs, m.HasError ? m.Error : null)
                {
                    SilentMs = m.SilentMs,
                    IsFilling = m.IsFilling,
                }),
        ],
        reply.Unready.GroupBy(static t => t.Name).ToDictionary(static t => t.Key, static t => t.First().HasReason ? t.First().Reason : null),
        FindingCodec.Read(reply.Findings ?? new()))
    {
        Stored = reply.Stored.ToDictionary(),
        Clients = [.. reply.Clients.Select(Read)],
        Gateways = reply.Forwarded is { } forwarded ? Read(forwarded) : null,
    };

    public static ByteString Write(Guid topicId) => UnsafeByteOperations.UnsafeWrap(topicId.ToByteArray(bigEndian: true));

    /// <summary>Bytes of another length are the id of no topic.</summary>
    public static Guid ReadTopicId(ByteString bytes) => bytes.Length == 16 ? new(bytes.Span, bigEndian: true) : Guid.Empty;

    public static ReplicasReply Write(IReadOnlyList<ReplicaState>? replicas)
    {
        var reply = new ReplicasReply { IsKnown = replicas is not null };
        foreach (var replica in replicas ?? [])
        {
            var message = new ClusterReplica { TopicId = Write(replica.TopicId), FencingEpoch = replica.FencingEpoch, Ends = { replica.Ends } };
            message.Starts.AddRange(replica.Starts);
            if (replica.Source is not null)
            {
                message.Source = replica.Source;
            }

            reply.Replicas.Add(message);
        }

        return reply;
    }

    public static IReadOnlyList<ReplicaState>? Read(ReplicasReply reply) => !reply.IsKnown ? null
        : [.. reply.Replicas.Select(static one =>
            new ReplicaState(ReadTopicId(one.TopicId), one.HasSource ? one.Source : null, one.FencingEpoch, [.. one.Ends])
            {
                Starts = [.. one.Starts],
            })];

    public static ForwardedWrites Write(GatewayReport report)
    {
        var message = new ForwardedWrites { Silent = { report.Silent } };
        foreach (var ends in report.Ends.GroupBy(static end => (end.TopicId, end.HomeSince)))
        {
            message.Topics.Add(new AcknowledgedTopic
            {
                TopicId = UnsafeByteOperations.UnsafeWrap(ends.Key.TopicId.ToByteArray(bigEndian: true)), HomeSince = ends.Key.HomeSince,
                Partitions = { ends.Select(static end => end.Partition) }, Ends = { ends.Select(static end => end.End) },
            });
        }

        return message;
    }

    public static GatewayReport Read(ForwardedWrites message) => new(
        [
            .. message.Topics.SelectMany(static topic => topic.Partitions.Zip(
                topic.Ends, (partition, end) => new AcknowledgedEnd(new Guid(topic.TopicId.Span, bigEndian: true), partition, topic.HomeSince, end))),
        ],
        [.. message.Silent]);

    public static ClientCount Write(ConnectedClients clients) => new()
    {
        Tenant = clients.Tenant, Software = clients.Software.Name, Version = clients.Software.Version, Connections = clients.Connections, Principals = { clients.Principals },
    };

    public static ConnectedClients Read(ClientCount clients) =>
        new(clients.Tenant, new(clients.Software, clients.Version), clients.Connections) { Principals = [.. clients.Principals] };
}
