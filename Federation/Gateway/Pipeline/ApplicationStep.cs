using Federation.Gateway.Applications;
using Federation.Gateway.Connections;
using Protocol.Transport;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Pipeline;

/// <summary>
/// Records which applications the region serves, and what they use. Only requests about records, groups and transactions count, because
/// clients send the others to a standby too.
/// </summary>
internal sealed class ApplicationStep(IRequestStep next) : IRequestStep
{
    /// <summary>Records a write or a fetch that has succeeded for at least one partition.</summary>
    public static void CountAnswer(GatewayRequest r, IWireMessage answer)
    {
        if (r.ServedMs is not { } arrivedMs)
        {
            return;
        }

        if (answer is ProduceResponse written
            && written.Responses.Exists(static topic => topic.PartitionResponses.Exists(static p => p.ErrorCode == 0)))
        {
            r.Connection.Use.Wrote(r.Connection.Clock.WallMs, r.SentBatches.TrueForAll(static batch => batch.IsIdempotent));
        }
        else if (IsRead(r, answer))
        {
            r.Connection.Use.Fetched(arrivedMs, r.Connection.Clock.WallMs);
        }
    }

    public ValueTask<Answer> RunAsync(GatewayRequest r)
    {
        if (r.Message is MetadataRequest { Topics: { } asked } && r.Connection.Image is { ActiveActive.IsEmpty: false })
        {
            foreach (var topic in asked)
            {
                r.Connection.Use.Asked(topic.Name ?? "");
            }
        }

        var (group, transaction) = IdsOf(r.Message);
        var counts = r.Message is ProduceRequest or FetchRequest || group is not null || transaction is not null;
        var isForwarded = r.Message is InitProducerIdRequest && r.Connection.Route.Place is { IsAway: true };
        if (counts && !isForwarded && r.Header.ClientId != Steering.AwayStep.OnboardingId)
        {
            var (use, nowMs) = (r.Connection.Use, r.Connection.Clock.WallMs);
            r.ServedMs = nowMs;
            use.Serve(r.Header.ClientId ?? "", nowMs);
            if (group is not null || transaction is not null)
            {
                use.Add(NameUse.Group, group);
                use.Add(NameUse.Transaction, transaction);
            }

            if (group is not null && MemberOf(r.Message) is { Length: > 0 } member)
            {
                use.AddMember(group, member);
            }

            AddTopics(use, r.Message);
            if (r.Message is ProduceRequest { Acks: 0 })
            {
                use.Wrote(nowMs, isIdempotent: false);
            }
        }

        return next.RunAsync(r);
    }

    /// <summary>A session's answer leaves out partitions without news. An empty answer without a session is that of a pause.</summary>
    private static bool IsRead(GatewayRequest r, IWireMessage answer) => answer switch
    {
        FetchResponse { ErrorCode: 0, Responses: [] } fetched => fetched.SessionId != 0,
        FetchResponse { ErrorCode: 0 } fetched => fetched.Responses.Exists(static t => t.Partitions.Exists(static p => p.ErrorCode == 0)),
        ShareFetchResponse { ErrorCode: 0 } shared when r.Message is ShareFetchRequest { MaxRecords: > 0 } && r.MaxAnswerBytes != 0 =>
            shared.Responses is [] || shared.Responses.Exists(static t => t.Partitions.Exists(static p => p.ErrorCode == 0)),
        _ => false,
    };

    private static (string? Group, string? Transaction) IdsOf(IWireMessage? request) => request switch
    {
        ProduceRequest produce => (null, produce.TransactionalId),
        JoinGroupRequest join => (join.GroupId, null),
        SyncGroupRequest sync => (sync.GroupId, null),
        HeartbeatRequest beat => (beat.GroupId, null),
        ConsumerGroupHeartbeatRequest beat => (beat.GroupId, null),
        ShareGroupHeartbeatRequest beat => (beat.GroupId, null),
        ShareFetchRequest fetch => (fetch.GroupId, null),
        ShareAcknowledgeRequest acknowledge => (acknowledge.GroupId, null),
        OffsetCommitRequest commit => (commit.GroupId, null),
        InitProducerIdRequest init => (null, init.TransactionalId),
        AddOffsetsToTxnRequest add => (add.GroupId, add.TransactionalId),
        TxnOffsetCommitRequest commit => (commit.GroupId, commit.TransactionalId),
        EndTxnRequest end => (null, end.TransactionalId),
        _ => (null, null),
    };

    private static string? MemberOf(IWireMessage? request) => request switch
    {
        JoinGroupRequest join => join.MemberId,
        SyncGroupRequest sync => sync.MemberId,
        HeartbeatRequest beat => beat.MemberId,
        ConsumerGroupHeartbeatRequest beat => beat.MemberId,
        ShareGroupHeartbeatRequest beat => beat.MemberId,
        _ => null,
    };

    private static void AddTopics(ConnectionUse use, IWireMessage? request)
    {
        if (request is ProduceRequest produce)
        {
            foreach (var topic in produce.TopicData)
            {
                use.Add(NameUse.Written, topic.Name, topic.TopicId);
            }
        }
        else if (request is FetchRequest fetch)
        {
            foreach (var topic in fetch.Topics)
            {
                use.Add(NameUse.Read, topic.Topic, topic.TopicId);
            }
        }
        else if (request is ShareFetchRequest share)
        {
            use.Add(NameUse.ShareGroup, share.GroupId);
            foreach (var topic in share.Topics)
            {
                use.Add(NameUse.Read, "", topic.TopicId);
            }
        }
    }
}
