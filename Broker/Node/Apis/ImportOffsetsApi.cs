using Broker.Core.Groups;
using Broker.Core.Metadata;
using Broker.Node.Cluster;
using Broker.Node.Groups;
using Broker.Node.Partitions;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>ImportOffsets (private key 20004): stores offsets that consumer groups committed in another region. See <see cref="ImportOffsetsRequest"/>.</summary>
/// <param name="cluster">To ask the leaders of partitions; null for a single broker.</param>
internal sealed class ImportOffsetsApi(
    GroupCoordinator coordinator, PartitionTable partitions, ClusterMember? cluster, ApiProofs proofs, BrokerOptions options)
    : Api<ImportOffsetsRequest, ImportOffsetsResponse>
{
    /// <summary>The topic that an offset was committed for; null if the cluster lacks it, or has another one with its name.</summary>
    /// <param name="id">Zero if it is not known.</param>
    internal static TopicImage? TopicOf(ClusterImage image, string name, Guid id) => image.Find(name) is { } named && (id == Guid.Empty || id == named.Id) ? named : null;

    protected override async ValueTask<ImportOffsetsResponse?> HandleAsync(RequestContext context, ImportOffsetsRequest request)
    {
        if (!proofs.Accepts(ApiKey.ImportOffsets, request.Proof))
        {
            return new() { Groups = request.Groups.ConvertAll(static _ => new ImportOffsetsResponse.GroupResult { ErrorCode = (short)ErrorCode.ClusterAuthorizationFailed }) };
        }

        var ends = await new PartitionEnds(partitions, cluster)
            .FindAsync(request.Groups.SelectMany(static g => g.Offsets).Select(static o => new TopicPartition(o.Topic, o.Partition)), context.Closed).ConfigureAwait(false);
        var results = await Task.WhenAll(request.Groups.Select(group => ImportAsync(group, ends, request))).ConfigureAwait(false);
        return new ImportOffsetsResponse { Groups = [.. results] };
    }

    private async Task<ImportOffsetsResponse.GroupResult> ImportAsync(
        ImportOffsetsRequest.ImportedGroup group, Dictionary<TopicPartition, long> ends, ImportOffsetsRequest request)
    {
        var replaces = request.Replaces;
        var result = new ImportOffsetsResponse.GroupResult();
        var offsets = new List<ImportedOffset>(group.Offsets.Count);
        var image = coordinator.Metadata;
        foreach (var asked in group.Offsets)
        {
            var topic = TopicOf(image, asked.Topic, asked.TopicId);
            var isImportable = topic is not null && asked.Offset <= options.ImportableEnd(topic.Id, asked.Partition, request.SourceRegion);
            var reached = isImportable && ends.TryGetValue(new(asked.Topic, asked.Partition), out var end)
                ? Math.Min(asked.Offset, end) : -1;

            // The offsets of a commit log are not sent again.
            reached = replaces && reached < 0 && topic is not null ? asked.Offset : reached;
            result.Reached.Add(reached);
            if (reached >= 0 || (replaces && topic is not null))
            {
                // The epoch belongs to the last record that the group read. If the log is shorter, its last record is another one, so the epoch is left out.
                offsets.Add(new(
                    new OffsetToCommit(topic!.Name, topic.Id, asked.Partition, reached, reached == asked.Offset ? asked.LeaderEpoch : -1, asked.Metadata),
                    asked.CommitTimestampMs,
                    asked.IsStored) { IsShare = asked.IsShare, FencingEpoch = asked.FencingEpoch });
            }
        }

        if (offsets.Exists(static offset => offset.IsShare) && coordinator.WhyUnavailable(GroupType.Share) is { } refusal)
        {
            result.ErrorCode = (short)refusal.Error;
        }
        else if (offsets.Count > 0 || group.Offsets.Count == 0)
        {
            var number = coordinator.NextRequest();
            var input = new GroupInput.ImportOffsets(number, group.GroupId, offsets) { Replaces = replaces };
            var reply = await coordinator.SubmitAsync(group.GroupId, input, number).ConfigureAwait(false);
            result.ErrorCode = (short)reply.Error;
            if (reply is GroupReply.Offsets { Partitions: { Count: > 0 } errors })
            {
                // A deleted offset counts as reached, so that it is not sent again.
                for (int i = 0, next = 0; i < result.Reached.Count; i++)
                {
                    if (result.Reached[i] >= 0 && errors[next++] != ErrorCode.None)
                    {
                        result.Reached[i] = group.Offsets[i].Offset;
                    }
                }
            }
        }

        return result;
    }
}
