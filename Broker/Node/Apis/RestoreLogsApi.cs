using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Broker.Node.Tiering;
using Broker.Node.Waiting;
using Broker.Stores;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>RestoreLogs (private key 20041): empty and old logs continue after the records in the object store. See <see cref="RestoreLogsRequest"/>.</summary>
internal sealed class RestoreLogsApi(TieredStorage tiering, MetadataStore metadata, PartitionTable partitions, ApiProofs proofs) : Api<RestoreLogsRequest, RestoreLogsResponse>
{
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(5);

    protected override async ValueTask<RestoreLogsResponse?> HandleAsync(RequestContext context, RestoreLogsRequest request)
    {
        if (!proofs.Accepts(ApiKey.RestoreLogs, request.Proof))
        {
            return Refused(ErrorCode.ClusterAuthorizationFailed, LinkProof.Missing);
        }

        if (tiering.Store is not { } store)
        {
            return Refused(ErrorCode.InvalidConfig, "The broker has no object store.");
        }

        if (request.TakesOver)
        {
            try
            {
                await BucketCheck.TakeOverAsync(store, metadata.Image.ClusterId, CancellationToken.None).ConfigureAwait(false);
                tiering.CheckSoon();
            }
            catch (IOException e)
            {
                return Refused(ErrorCode.KafkaStorageError, e.Message);
            }
        }

        // The topic was created a moment ago, so this broker may not know it yet.
        List<long>? ends = null;
        bool AreKnown()
        {
            var topic = partitions.FindTopic(request.TopicId);
            ends = topic?.Partitions.Select(Restore).ToList();
            return topic is not null && topic.Partitions.All(partition => !partition.IsLeader || ends![partition.Index] >= 0);
        }

        if (request.TopicId != Guid.Empty)
        {
            await ReplicaWait.UntilAsync(partitions.Options.Clock, AreKnown, WaitLimit).ConfigureAwait(false);
        }

        return new() { LogEndOffsets = ends ?? [] };
    }

    /// <summary>Returns the end offset of a partition that this broker leads, once it will not continue after further records in the store; else -1.</summary>
    private static long Restore(Partition partition)
    {
        if (!partition.IsLeader || RemoteLogState.Of(partition) is not { } state)
        {
            return -1;
        }

        var tier = partition.History.Tier;
        tier?.Restore();
        return state.IsLoaded && !(tier?.Status.Manifest?.EndOffset > partition.LogEndOffset) ? partition.LogEndOffset : -1;
    }

    private static RestoreLogsResponse Refused(ErrorCode error, string message) => new() { ErrorCode = (short)error, ErrorMessage = message };
}
