using Broker.Core.Append;
using Broker.Node.Producing;
using Kernel;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using AnsweredMarker = Protocol.Wire.Messages.WriteTxnMarkersResponse.WritableTxnMarkerResult;
using AnsweredPartition = Protocol.Wire.Messages.WriteTxnMarkersResponse.WritableTxnMarkerResult.WritableTxnMarkerTopicResult.WritableTxnMarkerPartitionResult;

namespace Broker.Node.Apis;

/// <summary>
/// WriteTxnMarkers (key 27): ends transactions in partitions that this broker leads. Coordinators send it, and operators who abort a hanging transaction (KIP-664). All
/// markers are appended before any is awaited, so they share syncs.
/// </summary>
internal sealed class WriteTxnMarkersApi(MarkerWriter writer) : Api<WriteTxnMarkersRequest, WriteTxnMarkersResponse>
{
    protected override async ValueTask<WriteTxnMarkersResponse?> HandleAsync(RequestContext context, WriteTxnMarkersRequest request)
    {
        var response = new WriteTxnMarkersResponse();
        var writes = new List<(AnsweredPartition Answer, Task<ErrorCode> Committed)>();
        foreach (var asked in request.Markers)
        {
            var marker = new MarkerWrite(asked.ProducerId, asked.ProducerEpoch, asked.TransactionResult, asked.CoordinatorEpoch, asked.TransactionVersion);
            var answered = new AnsweredMarker { ProducerId = asked.ProducerId };
            response.Markers.Add(answered);
            foreach (var topic in asked.Topics)
            {
                var answers = topic.PartitionIndexes.ConvertAll(static index => new AnsweredPartition { PartitionIndex = index, ErrorCode = (short)ErrorCode.RequestTimedOut });
                answered.Topics.Add(new() { Name = topic.Name, Partitions = answers });

                // Beyond the limit, the sender gets a retriable error.
                foreach (var answer in answers.Take(Limits.MaxMarkersPerRequest - writes.Count))
                {
                    writes.Add((answer, writer.WriteAsync(new TopicPartition(topic.Name, answer.PartitionIndex), marker)));
                }
            }
        }

        foreach (var (answer, committed) in writes)
        {
            answer.ErrorCode = (short)await committed.ConfigureAwait(false);
        }

        return response;
    }
}
