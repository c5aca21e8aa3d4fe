using Broker.Core.Groups.Modern;
using Broker.Node.Sharing;
using Kernel;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using static Protocol.Wire.Messages.ShareFetchResponse;

namespace Broker.Node.Apis;

/// <summary>
/// ShareFetch (KIP-932): acknowledges records, changes the partitions of the member's session, and acquires records of those. The epoch 0 opens a session, and -1 closes it.
/// A fetch is answered as soon as it has any records, whatever its MinBytes is.
/// </summary>
internal sealed class ShareFetchApi(ShareBroker shares, FindBroker find) : Api<ShareFetchRequest, ShareFetchResponse>
{
    private const sbyte RecordLimitMode = 1;

    protected override async ValueTask<ShareFetchResponse?> HandleAsync(RequestContext context, ShareFetchRequest request)
    {
        var asked = request.Topics.SelectMany(static topic => topic.Partitions.Select(p => (Id: new PartitionId(topic.TopicId, p.PartitionIndex), Batches: p.AcknowledgementBatches))).ToList();
        var (session, refusal) = request.ShareSessionEpoch != 0 ? shares.Sessions.Continue(request.GroupId, request.MemberId, request.ShareSessionEpoch)
            : asked.Exists(static partition => partition.Batches.Count > 0) ? (null, new(ErrorCode.InvalidRequest, "A fetch that opens a session cannot acknowledge records."))
            : shares.Sessions.Open(request.GroupId, request.MemberId, request.TenantPrefix, context.Closed);
        if (session is null)
        {
            return new() { ErrorCode = (short)refusal!.Error, ErrorMessage = refusal.Message };
        }

        session.HoldsDeadLetters = request.HoldsDeadLetters;
        request.Topics.ForEach(topic => session.SetAlias(topic.TopicId, topic.Alias));
        var acknowledging = asked.Where(static partition => partition.Batches.Count > 0).Select(partition => (partition.Id, Result: session.AcknowledgeAsync(
            partition.Id, partition.Batches.Select(static batch => (batch.FirstOffset, batch.LastOffset, batch.AcknowledgeTypes)), request.IsRenewAck))).ToList();
        shares.Sessions.CloseIfLast(session, request.ShareSessionEpoch);
        var forgotten = request.ForgottenTopicsData.SelectMany(static topic => topic.Partitions.Select(index => new PartitionId(topic.TopicId, index)));
        if (!session.TryChange(asked.Select(static partition => partition.Id), forgotten))
        {
            return new() { ErrorCode = (short)ErrorCode.InvalidRequest, ErrorMessage = $"A session may have at most {Limits.MaxShareSessionPartitions} partitions." };
        }

        var answers = new Dictionary<PartitionId, PartitionData>();
        PartitionData AnswerOf(PartitionId id) => answers.GetValueOrDefault(id) ?? (answers[id] = new() { PartitionIndex = id.Index, Records = WireRecords.Empty });

        // The locks of new records would run out while their response waits for the coordinator.
        var waitMs = request.MaxWaitMs;
        foreach (var (id, result) in acknowledging)
        {
            var (error, message) = await result.ConfigureAwait(false);
            (AnswerOf(id).AcknowledgeErrorCode, AnswerOf(id).AcknowledgeErrorMessage) = ((short)error, message);
            waitMs = error == ErrorCode.None ? waitMs : 0;
        }

        var wanted = new ShareFetchLimits(request.IsRenewAck ? 0 : request.MaxRecords, Math.Min(request.MaxBytes, Limits.MaxFetchBytes), request.ShareAcquireMode == RecordLimitMode);
        foreach (var (id, delivery) in await session.FetchAsync(wanted, TimeSpan.FromMilliseconds(Math.Max(0, waitMs)), context.Closed).ConfigureAwait(false))
        {
            var answer = AnswerOf(id);
            (answer.ErrorCode, answer.ErrorMessage, answer.Records) = ((short)delivery.Error, delivery.Message, delivery.Records);
            answer.AcquiredRecords = [.. delivery.Acquired.Select(static a => new AcquiredRange { FirstOffset = a.First, LastOffset = a.Last, DeliveryCount = a.DeliveryCount })];
        }

        var moved = answers.Where(static answer => answer.Value.ErrorCode == (short)ErrorCode.NotLeaderOrFollower).ToList();
        moved.ForEach(answer => (answer.Value.CurrentLeader.LeaderId, answer.Value.CurrentLeader.LeaderEpoch) = shares.LeaderOf(answer.Key));
        return new()
        {
            AcquisitionLockTimeoutMs = session.Settings.LockMs,
            DeadLetterBytes = session.TakeDeadLetterBytes(),
            Responses = [.. answers.GroupBy(static answer => answer.Key.TopicId, static answer => answer.Value)
                .Select(static topic => new ShareFetchableTopicResponse { TopicId = topic.Key, Partitions = [.. topic] })],
            NodeEndpoints = [.. moved.Select(answer => find(answer.Value.CurrentLeader.LeaderId, context.Connection.Listener)).OfType<ClusterBrokers.Endpoint>().Distinct()
                .Select(static at => new NodeEndpoint { NodeId = at.NodeId, Host = at.Host, Port = at.Port, Rack = at.Rack })],
        };
    }
}
