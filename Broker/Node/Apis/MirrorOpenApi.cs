using Broker.Core.Metadata;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>
/// Private: creates or finds the mirror of another region's topic, refuses later appends of older links, and returns where the log of each
/// partition ends.
/// </summary>
/// <param name="secret">Returns the federation's secret, which the sender has to know too. If this is null or the secret is empty, every request is accepted.</param>
internal sealed class MirrorOpenApi(MetadataStore metadata, PartitionTable partitions, Func<ReadOnlyMemory<byte>>? secret = null) : Api<MirrorOpenRequest, MirrorOpenResponse>
{
    protected override async ValueTask<MirrorOpenResponse?> HandleAsync(RequestContext context, MirrorOpenRequest request)
    {
        if (secret is not null && !LinkProof.IsValid(secret().Span, request.TopicId, request.FencingEpoch, request.Proof.Span))
        {
            return Refused(ErrorCode.ClusterAuthorizationFailed, LinkProof.Missing);
        }

        ClusterReply.MirrorOpened reply;
        try
        {
            reply = (ClusterReply.MirrorOpened)await metadata.ExecuteAsync(new ClusterCommand.OpenMirror(
                request.TopicId,
                request.Name,
                request.PartitionCount,
                request.SourceRegion,
                request.FencingEpoch,
                request.Configs.ConvertAll(c => new KeyValuePair<string, string?>(c.Name, c.Value)))
            {
                IsKnown = metadata.Image.Find(request.TopicId) is not null,
            }).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            return Refused(MetadataCommands.ErrorOf(e), e.Message);
        }

        if (reply.Topic is not { } topic)
        {
            return Refused(reply.Error, reply.Message);
        }

        if (partitions.FindTopic(topic.Id) is not { } open || open.Partitions.Count < topic.PartitionCount)
        {
            return Refused(ErrorCode.KafkaStorageError, $"The logs of topic {topic.Name} are not open.");
        }

        // The reply may come before this broker has applied the change. Until then its logs accept an older link's records, so their ends are not final.
        if (open.Mirror != topic.Mirror)
        {
            return Refused(ErrorCode.RequestTimedOut, $"This broker has not applied fencing epoch {request.FencingEpoch} of topic {topic.Name} yet.");
        }

        return new MirrorOpenResponse
        {
            ErrorMessage = reply.Message,
            Partitions = [.. Enumerable.Range(0, open.Partitions.Count).Select(open.FindReplica).Select(static (p, index) => new MirrorOpenResponse.PartitionState
            {
                Index = index,
                LogStartOffset = p?.LogStartOffset ?? 0,
                LogEndOffset = p?.HighWatermark ?? 0,
                IsLedElsewhere = p is not { IsLeader: true },
            })],
        };
    }

    private static MirrorOpenResponse Refused(ErrorCode error, string? message) => new() { ErrorCode = (short)error, ErrorMessage = message };
}
