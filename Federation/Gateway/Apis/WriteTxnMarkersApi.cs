using Federation.Core.Tenancy;
using Federation.Gateway.Connections;
using Kernel;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Marker = Protocol.Wire.Messages.WriteTxnMarkersRequest.WritableTxnMarker;
using MarkerAnswer = Protocol.Wire.Messages.WriteTxnMarkersResponse.WritableTxnMarkerResult;
using PartitionAnswer = Protocol.Wire.Messages.WriteTxnMarkersResponse.WritableTxnMarkerResult.WritableTxnMarkerTopicResult.WritableTxnMarkerPartitionResult;

namespace Federation.Gateway.Apis;

/// <summary>
/// WriteTxnMarkers, with which tools abort a hanging transaction in a partition. Only coordinators may commit: a commit in one partition would tear a transaction apart.
/// Tools name one partition, so the gateway writes the markers one after the other.
/// </summary>
internal sealed class WriteTxnMarkersApi : GatewayApi<WriteTxnMarkersRequest, WriteTxnMarkersResponse>
{
    protected override WriteTxnMarkersResponse Refused(GatewayRequest r, WriteTxnMarkersRequest request, ErrorCode error, string? reason) => new()
    {
        Markers = request.Markers.ConvertAll(marker => new MarkerAnswer
        {
            ProducerId = marker.ProducerId,
            Topics = marker.Topics.ConvertAll(topic => new MarkerAnswer.WritableTxnMarkerTopicResult
            {
                Name = topic.Name,
                Partitions = topic.PartitionIndexes.ConvertAll(index => new PartitionAnswer { PartitionIndex = index, ErrorCode = (short)error }),
            }),
        }),
    };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, WriteTxnMarkersRequest request)
    {
        var response = Refused(r, request, ErrorCode.InvalidRequest, reason: null);
        if (request.Markers.SelectMany(static marker => marker.Topics).Sum(static topic => topic.PartitionIndexes.Count) > Limits.MaxAbortedPartitions)
        {
            r.Refusal = $"A request can abort transactions in at most {Limits.MaxAbortedPartitions} partitions.";
            return r.Write(response);
        }

        foreach (var (marker, answer) in request.Markers.Zip(response.Markers))
        {
            foreach (var topic in answer.Topics)
            {
                foreach (var partition in topic.Partitions)
                {
                    var (error, reason) = Refusal(r, marker, topic.Name);
                    r.Refusal ??= reason;
                    partition.ErrorCode = error != ErrorCode.None ? (short)error : await AbortAsync(r, marker, topic.Name, partition.PartitionIndex).ConfigureAwait(false);
                }
            }
        }

        return r.Write(response);
    }

    private static (ErrorCode Error, string? Reason) Refusal(GatewayRequest r, Marker marker, string topic) =>
        marker.TransactionResult ? (ErrorCode.ClusterAuthorizationFailed, "Clients may write markers only to abort a transaction.")
        : TenantNames.IsInternalTopic(topic) ? (ErrorCode.UnknownTopicOrPartition, null)
        : marker.ProducerId < 0 || r.Tenant.ProducerIds.IsForeign(marker.ProducerId) ? (ErrorCode.InvalidProducerIdMapping, null)
        : TransactionHomes.WhyElsewhere(r, topic) is { } why ? (ErrorCode.PolicyViolation, why)
        : (ErrorCode.None, null);

    private static async ValueTask<short> AbortAsync(GatewayRequest r, Marker marker, string topic, int partition)
    {
        // Aborts are rare, so the gateway does not rely on the leaders that it remembers.
        if (!r.Cluster.Routes.IsSingle)
        {
            await r.LookUpTopicsAsync([(topic, Guid.Empty)]).ConfigureAwait(false);
        }

        var broker = r.Cluster.Routes.TryLeader(r.Connection.View.Names.TopicToCluster(topic), partition, out var leader) ? r.Cluster.Broker(leader) : r.Connection.AnyBroker();
        var one = new Marker
        {
            ProducerId = marker.ProducerId,
            ProducerEpoch = marker.ProducerEpoch,
            CoordinatorEpoch = marker.CoordinatorEpoch,
            TransactionVersion = marker.TransactionVersion,
            Topics = [new() { Name = topic, PartitionIndexes = [partition] }],
        };
        using var reply = await AskAsync(r, broker, new WriteTxnMarkersRequest { Markers = [one] }).ConfigureAwait(false);
        return reply?.Message.Markers is [{ Topics: [{ Partitions: [var result] }] }] ? result.ErrorCode : (short)ErrorCode.NotLeaderOrFollower;
    }
}
