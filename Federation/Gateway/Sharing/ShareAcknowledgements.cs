using Federation.Gateway.Connections;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Protocol.Wire.Messages.ShareAcknowledgeRequest;

namespace Federation.Gateway.Sharing;

/// <summary>Sends a client's acknowledgements to the brokers that have the locks, and collects the results. Topics have the tenant's ids.</summary>
internal static class ShareAcknowledgements
{
    // Longer than a broker waits for the group's coordinator, and shorter than the 30 s after which clients give up.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    /// <summary>Returns the error of each partition.</summary>
    /// <param name="isLast">Closes the sessions with all brokers afterwards, which releases the client's other records.</param>
    public static async Task<Dictionary<SharedPartition, (ErrorCode Error, string? Message)>> SendAsync(
        GatewayRequest r, ShareSession session, List<(SharedPartition Partition, List<AcknowledgementBatch> Batches)> acknowledgements, bool isRenewal, bool isLast)
    {
        var results = new Dictionary<SharedPartition, (ErrorCode, string?)>();
        var byBroker = acknowledgements.Where(ack => Admit(ack.Partition))
            .ToLookup(ack => session.Sources.TryGetValue(ack.Partition, out var source) ? source : ShareSession.LeaderOf(r, ack.Partition));
        var brokers = byBroker.Select(static part => part.Key).Union(session.Lanes.Where(lane => isLast && lane.IsOpen).Select(static lane => lane.NodeId)).ToList();
        var asked = brokers.ConvertAll(nodeId => session.LaneTo(nodeId).AcknowledgeAsync(
            r,
            [.. byBroker[nodeId].GroupBy(static ack => ack.Partition.TopicId).Select(static topic => new AcknowledgeTopic
            {
                TopicId = topic.Key,
                Partitions = [.. topic.Select(static ack => new AcknowledgePartition { PartitionIndex = ack.Partition.Index, AcknowledgementBatches = ack.Batches })],
            })],
            isRenewal,
            isLast));
        if (isLast)
        {
            session.Fetched.Close();
        }

        await ((Task)Task.WhenAll(asked)).WaitAsync(Timeout, r.Connection.Clock.Provider).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var (nodeId, asking) in brokers.Zip(asked))
        {
            var response = asking.IsCompletedSuccessfully ? await asking.ConfigureAwait(false) : null;
            foreach (var (partition, _) in byBroker[nodeId])
            {
                results[partition] = ResultOf(response, partition);
            }
        }

        return results;

        bool Admit(SharedPartition partition) => (results[partition] = (ShareSession.Denial(r, partition), null)).Item1 == ErrorCode.None;
    }

    private static (ErrorCode, string?) ResultOf(ShareAcknowledgeResponse? response, SharedPartition partition) => (ErrorCode?)response?.ErrorCode switch
    {
        null => (ErrorCode.NotLeaderOrFollower, "The partition's leader has not answered. The records may be delivered again."),
        ErrorCode.ShareSessionNotFound or ErrorCode.InvalidShareSessionEpoch => (ErrorCode.InvalidRecordState, "The records' locks were lost with the connection to their broker. They are delivered again."),
        not ErrorCode.None and { } error => (error, response!.ErrorMessage),
        _ => response!.Responses.Find(topic => topic.TopicId == partition.TopicId)?.Partitions.Find(p => p.PartitionIndex == partition.Index) is { } answer
            ? ((ErrorCode)answer.ErrorCode, answer.ErrorMessage)
            : (ErrorCode.UnknownServerError, "The broker has not answered for this partition."),
    };
}
