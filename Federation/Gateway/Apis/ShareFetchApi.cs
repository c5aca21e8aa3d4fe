using Federation.Gateway.Connections;
using Federation.Gateway.Sharing;
using Kernel;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using static Protocol.Wire.Messages.ShareFetchResponse;

namespace Federation.Gateway.Apis;

/// <summary>
/// ShareFetch: the gateway keeps the client's session (<see cref="ShareSession"/>). It sends the acknowledgements, then gathers records. ACLs are applied to all partitions of the
/// session before each fetch, because a record that is fetched counts as delivered.
/// </summary>
internal sealed class ShareFetchApi : GatewayApi<ShareFetchRequest, ShareFetchResponse>
{
    protected override ShareFetchResponse Refused(GatewayRequest r, ShareFetchRequest request, ErrorCode error, string? reason) => new() { ErrorCode = (short)error, ErrorMessage = reason };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, ShareFetchRequest request)
    {
        var asked = request.Topics.SelectMany(static topic => topic.Partitions.Select(p => (Partition: new SharedPartition(topic.TopicId, p.PartitionIndex), Batches: p.AcknowledgementBatches.ConvertAll(
            static batch => new ShareAcknowledgeRequest.AcknowledgementBatch { FirstOffset = batch.FirstOffset, LastOffset = batch.LastOffset, AcknowledgeTypes = batch.AcknowledgeTypes })))).ToList();
        var (acknowledgements, isLast) = (asked.FindAll(static one => one.Batches.Count > 0), request.ShareSessionEpoch == ShareSessions.LastEpoch);
        var (found, error) = request.ShareSessionEpoch != 0 ? r.Tenant.ShareSessions.Continue(r, request.GroupId, request.MemberId, request.ShareSessionEpoch)
            : acknowledgements.Count > 0 ? (null, ErrorCode.InvalidRequest)
            : r.Tenant.ShareSessions.Open(r, request.GroupId, request.MemberId);
        using var session = found;
        if (session is null || (!isLast && session.Partitions.Count + asked.Count - acknowledgements.Count > Limits.MaxShareSessionPartitions))
        {
            return r.Write(Refused(r, request, session is null ? error : ErrorCode.InvalidRequest, ShareAcknowledgeApi.WhyRefused(error)));
        }

        session.Partitions.UnionWith(asked.Select(static one => one.Partition).TakeWhile(_ => session.Partitions.Count < Limits.MaxShareSessionPartitions));
        session.Partitions.ExceptWith(request.ForgottenTopicsData.SelectMany(static topic => topic.Partitions.Select(index => new SharedPartition(topic.TopicId, index))));
        await ShareSession.LookUpAsync(r, session.Partitions.Concat(acknowledgements.Select(static one => one.Partition))).ConfigureAwait(false);

        var answers = new List<(Guid TopicId, PartitionData Data)>();
        foreach (var (partition, result) in await ShareAcknowledgements.SendAsync(r, session, acknowledgements, request.IsRenewAck, isLast).ConfigureAwait(false))
        {
            answers.Add((partition.TopicId, Empty(partition, ErrorCode.None)));
            (answers[^1].Data.AcknowledgeErrorCode, answers[^1].Data.AcknowledgeErrorMessage) = ((short)result.Error, result.Message);
        }

        var readable = session.Partitions.ToHashSet();
        foreach (var partition in session.Partitions.Where(partition => ShareSession.Denial(r, partition) != ErrorCode.None))
        {
            answers.Add((partition.TopicId, Empty(partition, ShareSession.Denial(r, partition))));
            readable.Remove(partition);
        }

        // Above its quota, a client gets no records, and fetches again after the throttle time.
        request.MaxWaitMs = answers.Exists(static answer => answer.Data.ErrorCode != 0 || answer.Data.AcknowledgeErrorCode != 0) ? 0 : request.MaxWaitMs;
        var parts = isLast || request.IsRenewAck || request.MaxRecords <= 0 || r.MaxAnswerBytes == 0 ? [] : await new ShareGather(r, session, request, readable).RunAsync().ConfigureAwait(false);
        return r.Write(Merge(r, session, answers, parts), [.. parts.Select(static part => part.Reply)]);
    }

    private static PartitionData Empty(SharedPartition partition, ErrorCode error) => new() { PartitionIndex = partition.Index, ErrorCode = (short)error, Records = WireRecords.Empty };

    /// <summary>Makes one entry for each partition. The answer names no brokers, because all of them are this gateway.</summary>
    private static ShareFetchResponse Merge(GatewayRequest r, ShareSession session, List<(Guid TopicId, PartitionData Data)> own, List<FetchedPart> parts)
    {
        var (response, entries) = (new ShareFetchResponse { AcquisitionLockTimeoutMs = session.LockTimeoutMs }, new Dictionary<SharedPartition, PartitionData>());
        var fetched = parts.SelectMany(static part => part.Reply.Message.Responses.SelectMany(topic => topic.Partitions.Select(data => (part.NodeId, topic.TopicId, Data: data))));
        foreach (var (nodeId, topicId, data) in own.Select(static answer => (NodeId: -1, answer.TopicId, answer.Data)).Concat(fetched))
        {
            var partition = new SharedPartition(topicId, data.PartitionIndex);
            var entry = entries.GetValueOrDefault(partition) ?? (entries[partition] = Empty(partition, ErrorCode.None));
            if (data.AcknowledgeErrorCode != 0)
            {
                (entry.AcknowledgeErrorCode, entry.AcknowledgeErrorMessage) = (data.AcknowledgeErrorCode, data.AcknowledgeErrorMessage);
            }

            // If two brokers have delivered a partition, the later one leads it. An ACL may have changed since the records were fetched.
            if (data.AcquiredRecords.Count > 0 && ShareSession.Denial(r, partition) == ErrorCode.None)
            {
                (entry.ErrorCode, entry.ErrorMessage, entry.Records, entry.AcquiredRecords, session.Sources[partition]) = (0, null, data.Records, data.AcquiredRecords, nodeId);
                r.Connection.Traffic.CountRead(
                    r.Connection.TenantName, topic: "", r.Translation.IdToCluster(topicId), data.PartitionIndex, data.Records.LengthBytes);
            }
            else if (data.ErrorCode != 0 && entry.AcquiredRecords.Count == 0)
            {
                (entry.ErrorCode, entry.ErrorMessage) = (data.ErrorCode, data.ErrorMessage);
            }
        }

        response.Responses = [.. entries.GroupBy(static entry => entry.Key.TopicId, static entry => entry.Value)
            .Select(static topic => new ShareFetchableTopicResponse { TopicId = topic.Key, Partitions = [.. topic] })];

        // A client ignores the rest of an answer with an error. The broker will give its error again.
        if (entries.Count == 0 && parts.Find(static part => part.Reply.Message.ErrorCode != 0)?.Reply.Message is { } refused)
        {
            (response.ErrorCode, response.ErrorMessage) = (refused.ErrorCode, refused.ErrorMessage);
        }

        return response;
    }
}

/// <summary>ShareAcknowledge: see <see cref="ShareAcknowledgements"/>.</summary>
internal sealed class ShareAcknowledgeApi : GatewayApi<ShareAcknowledgeRequest, ShareAcknowledgeResponse>
{
    /// <summary>The text for an error about a session.</summary>
    public static string WhyRefused(ErrorCode error) => error switch
    {
        ErrorCode.ShareSessionNotFound => "The member has no share session.",
        ErrorCode.InvalidShareSessionEpoch => "The share session has another epoch.",
        ErrorCode.ShareSessionLimitReached => $"A connection may have at most {Limits.MaxShareSessionsPerConnection} share sessions.",
        ErrorCode.InvalidRequest => "The request needs a group id and a member id, and cannot both open a session and acknowledge records.",
        _ => $"A session may have at most {Limits.MaxShareSessionPartitions} partitions.",
    };

    protected override ShareAcknowledgeResponse Refused(GatewayRequest r, ShareAcknowledgeRequest request, ErrorCode error, string? reason) => new() { ErrorCode = (short)error, ErrorMessage = reason };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, ShareAcknowledgeRequest request)
    {
        var (found, error) = r.Tenant.ShareSessions.Continue(r, request.GroupId, request.MemberId, request.ShareSessionEpoch);
        using var session = found;
        if (session is null)
        {
            return r.Write(Refused(r, request, error, WhyRefused(error)));
        }

        var acknowledgements = request.Topics.SelectMany(static topic => topic.Partitions.Select(p => (Partition: new SharedPartition(topic.TopicId, p.PartitionIndex), p.AcknowledgementBatches))).ToList();
        await ShareSession.LookUpAsync(r, acknowledgements.Select(static one => one.Partition)).ConfigureAwait(false);
        var results = await ShareAcknowledgements.SendAsync(r, session, acknowledgements, request.IsRenewAck, request.ShareSessionEpoch == ShareSessions.LastEpoch).ConfigureAwait(false);
        return r.Write(new ShareAcknowledgeResponse
        {
            AcquisitionLockTimeoutMs = session.LockTimeoutMs,
            Responses = [.. results.GroupBy(static result => result.Key.TopicId).Select(static topic => new ShareAcknowledgeResponse.ShareAcknowledgeTopicResponse
            {
                TopicId = topic.Key,
                Partitions = [.. topic.Select(static result => new ShareAcknowledgeResponse.PartitionData
                {
                    PartitionIndex = result.Key.Index,
                    ErrorCode = (short)result.Value.Error,
                    ErrorMessage = result.Value.Message,
                    CurrentLeader = result.Value.Error == ErrorCode.NotLeaderOrFollower ? new() { LeaderId = -1, LeaderEpoch = -1 } : new(),
                })],
            })],
        });
    }
}
