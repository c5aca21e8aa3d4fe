using Broker.Core.Append;
using Broker.Core.Metadata;
using Broker.Node.Partitions;
using Kernel;
using Kernel.Ids;
using Protocol.Wire;

namespace Broker.Node.Producing;

/// <summary>Appends transaction markers to the partitions that this broker leads, for its own coordinator and for WriteTxnMarkers. Thread-safe.</summary>
/// <param name="completeOffsets">Passes a marker for a partition of <c>__consumer_offsets</c> to the group coordinator, which is its only writer.</param>
internal sealed class MarkerWriter(PartitionTable partitions, Func<int, MarkerWrite, Task<ErrorCode>> completeOffsets)
{
    private static readonly TimeSpan BehindTransactionTimeout = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Completes when the marker is committed. After REQUEST_TIMED_OUT, it may still be committed later. A commit marker gets POLICY_VIOLATION if the topic has another
    /// home, which may have aborted the transaction.
    /// </summary>
    public async Task<ErrorCode> WriteAsync(TopicPartition partition, MarkerWrite marker)
    {
        if (partitions.Find(partition.Topic, partition.Partition) is not { } found)
        {
            return ErrorCode.UnknownTopicOrPartition;
        }

        var committed = !found.Topic.IsInternal ? AppendAsync(found, marker)
            : partition.Topic == TopicNames.ConsumerOffsets ? completeOffsets(found.Index, marker)
            : Task.FromResult(ErrorCode.InvalidTopicException);
        try
        {
            return await committed.WaitAsync(TimeSpan.FromMilliseconds(Limits.MarkerCommitTimeoutMs), partitions.Options.Clock.Provider).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return ErrorCode.RequestTimedOut;
        }
    }

    /// <summary>With rpo.max, a commit marker waits for other regions as records do: without it, a failover aborts the transaction.</summary>
    private async Task<ErrorCode> AppendAsync(Partition partition, MarkerWrite marker)
    {
        if (marker.IsCommit && partition.Topic.Image.HasAnotherHome)
        {
            return ErrorCode.PolicyViolation;
        }

        var (regions, committed) = (marker.IsCommit ? partition.OtherRegionsOrNull() : null, new CommitCompletion());
        var outcome = partition.AppendMarker(marker, committed);
        var error = outcome.Error == ErrorCode.None ? await committed.Task.ConfigureAwait(false) : outcome.Error;
        if (error != ErrorCode.None || regions is null)
        {
            return error;
        }

        var copied = new CommitCompletion();
        var recordsEnd = regions.AwaitCommit(marker.ProducerId, Math.Min(outcome.BaseOffset + 1, partition.LogEndOffset), copied);

        // The mirrors wait for the end of another transaction, whose marker may be in the coordinator's queue behind this request.
        var timeout = recordsEnd > partition.LastStableOffset ? BehindTransactionTimeout : Timeout.InfiniteTimeSpan;
        return await copied.Task.WaitAsync(timeout, partitions.Options.Clock.Provider).ConfigureAwait(false);
    }
}
