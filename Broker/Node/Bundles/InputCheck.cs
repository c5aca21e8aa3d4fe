using Broker.Core.Groups;
using Broker.Node.Apis;
using Broker.Node.Metadata;
using Microsoft.Extensions.Logging;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Bundles;

/// <summary>
/// Checks that a bundle's home has the records whose offsets a transaction commits. A job in another region reads a mirror, and that has
/// other records for some seconds after a failover, or after the home has started on an old disk. Thread-safe.
/// </summary>
internal sealed partial class InputCheck(BrokerOptions options, MetadataStore metadata, BundleHolds bundles, OffsetForLeaderEpochApi local)
    : IAsyncDisposable
{
    private const short Version = 4;

    private readonly LeaderCalls _leaders = new(options, metadata);

    /// <summary>Returns ILLEGAL_GENERATION if the home lacks input: clients then abort, and continue at their last commit.</summary>
    public async ValueTask<ErrorCode> CheckAsync(string transactionalId, List<OffsetToCommit> offsets, string mirrorRegion)
    {
        if (bundles.Logs.WithPrefixOf(transactionalId) is null)
        {
            return ErrorCode.None;
        }

        // Without an epoch, as from Apache Kafka, only a comparison of the logs shows whose records the job has read.
        foreach (var offset in offsets.Where(static offset => offset.LeaderEpoch < 0))
        {
            if (options.ImportableEnd(offset.TopicId, offset.Partition, mirrorRegion) is var end && offset.Offset > end)
            {
                LogRefused(options.Logger, transactionalId, offset.Topic, offset.Partition, end);
                return ErrorCode.IllegalGeneration;
            }
        }

        // The leader has all records of its own epoch, so most commits need no request.
        var image = metadata.Image;
        var errors = await Task.WhenAll(offsets.Select(offset =>
            image.Find(offset.Topic) is { Mirror: null } topic && topic.Find(offset.Partition) is { } partition
                && image.LeaderEpochOf(topic, offset.Partition) is var current && offset.LeaderEpoch >= 0 && offset.LeaderEpoch < current
                ? AskAsync(transactionalId, offset, partition.Leader, current)
                : Task.FromResult(ErrorCode.None))).ConfigureAwait(false);
        return Array.Find(errors, static error => error != ErrorCode.None);
    }

    public ValueTask DisposeAsync() => _leaders.DisposeAsync();

    private async Task<ErrorCode> AskAsync(string transactionalId, OffsetToCommit offset, int leader, int current)
    {
        var request = new OffsetForLeaderEpochRequest { ReplicaId = -1, Topics = [new() { Topic = offset.Topic }] };
        request.Topics[0].Partitions.Add(
            new() { Partition = offset.Partition, CurrentLeaderEpoch = current, LeaderEpoch = offset.LeaderEpoch });
        OffsetForLeaderEpochResponse answer;
        try
        {
            answer = await _leaders.CallAsync(leader, request, Version, one => Task.FromResult(local.Answer(one))).ConfigureAwait(false);
        }
        catch (Exception)
        {
            // Whatever the failure is, the client has to ask again.
            return ErrorCode.CoordinatorLoadInProgress;
        }

        if (answer.Topics is not [{ Partitions: [{ ErrorCode: 0, EndOffset: >= 0 } end] }])
        {
            return ErrorCode.CoordinatorLoadInProgress;
        }

        // An ordinary election removes nothing that was read, and a position after a marker may still have the epoch before it.
        var isAfterGap = end.LeaderEpoch < offset.LeaderEpoch || current - offset.LeaderEpoch >= LeaderEpochGaps.Skipped;
        if (!isAfterGap || offset.Offset <= end.EndOffset)
        {
            return ErrorCode.None;
        }

        LogRefused(options.Logger, transactionalId, offset.Topic, offset.Partition, end.EndOffset);
        return ErrorCode.IllegalGeneration;
    }

    [LoggerMessage(
        LogLevel.Warning,
        "The offsets of {TransactionalId} are refused: the home may lack what it has read of {Topic}-{Partition} from offset {Offset} on")]
    private static partial void LogRefused(ILogger logger, string transactionalId, string topic, int partition, long offset);
}
