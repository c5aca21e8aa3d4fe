using Broker.Core.Groups.Modern;
using Broker.Node.Sharing;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Protocol.Wire.Messages.ShareAcknowledgeResponse;

namespace Broker.Node.Apis;

/// <summary>ShareAcknowledge (KIP-932): answered when the acknowledgements are stored. The epoch -1 then closes the session, which releases the member's other records.</summary>
internal sealed class ShareAcknowledgeApi(ShareBroker shares, FindBroker find) : Api<ShareAcknowledgeRequest, ShareAcknowledgeResponse>
{
    protected override async ValueTask<ShareAcknowledgeResponse?> HandleAsync(RequestContext context, ShareAcknowledgeRequest request)
    {
        var (session, refusal) = shares.Sessions.Continue(request.GroupId, request.MemberId, request.ShareSessionEpoch);
        if (session is null)
        {
            return new() { ErrorCode = (short)refusal!.Error, ErrorMessage = refusal.Message };
        }

        var acknowledging = request.Topics.ConvertAll(topic => topic.Partitions.ConvertAll(partition => session.AcknowledgeAsync(
            new PartitionId(topic.TopicId, partition.PartitionIndex),
            partition.AcknowledgementBatches.Select(static batch => (batch.FirstOffset, batch.LastOffset, batch.AcknowledgeTypes)),
            request.IsRenewAck)));
        shares.Sessions.CloseIfLast(session, request.ShareSessionEpoch);

        var response = new ShareAcknowledgeResponse { AcquisitionLockTimeoutMs = session.Settings.LockMs };
        foreach (var (topic, results) in request.Topics.Zip(acknowledging))
        {
            response.Responses.Add(new() { TopicId = topic.TopicId });
            foreach (var (partition, (error, message)) in topic.Partitions.Zip(await Task.WhenAll(results).ConfigureAwait(false)))
            {
                var answer = new PartitionData { PartitionIndex = partition.PartitionIndex, ErrorCode = (short)error, ErrorMessage = message };
                response.Responses[^1].Partitions.Add(answer);
                if (error == ErrorCode.NotLeaderOrFollower)
                {
                    (answer.CurrentLeader.LeaderId, answer.CurrentLeader.LeaderEpoch) = shares.LeaderOf(new(topic.TopicId, partition.PartitionIndex));
                }
            }
        }

        response.NodeEndpoints = [.. response.Responses.SelectMany(static topic => topic.Partitions).Where(static p => p.ErrorCode == (short)ErrorCode.NotLeaderOrFollower)
            .Select(p => find(p.CurrentLeader.LeaderId, context.Connection.Listener)).OfType<ClusterBrokers.Endpoint>().Distinct()
            .Select(static at => new NodeEndpoint { NodeId = at.NodeId, Host = at.Host, Port = at.Port, Rack = at.Rack })];
        return response;
    }
}
