using Broker.Node.Partitions;
using Kernel;
using Microsoft.Extensions.Logging;
using Protocol.Wire;

namespace Broker.Node.Groups;

/// <content>
/// Keeps the log short. When it is much longer than a snapshot of the groups and offsets, the shard appends such a snapshot. Once the
/// snapshot is committed, the records before it are deleted. If the broker crashes in between, the log still has both, which is harmless.
/// </content>
internal sealed partial class GroupShard
{
    private long _cutBytes;
    private long _liveBytes;
    private bool _isRewriting;

    private long LogBytes => LoadedBytes + Writer.AppendedBytes - _cutBytes;

    protected override void OnFlushed()
    {
        // A snapshot has no pending offsets, so the log is rewritten only while no transaction is open.
        if (_isRewriting || Writer.Error != ErrorCode.None || _ledger!.Pending.GroupIds.Count > 0
            || LogBytes < Math.Max(Limits.MinGroupLogRewriteBytes, _liveBytes * Limits.GroupLogGrowth))
        {
            return;
        }

        // Only this shard appends to the log, and all its earlier records are written. So the snapshot begins at the log's end.
        _isRewriting = true;
        var rewrite = new GroupLogRewrite(this, cutAt: Log.LogEndOffset, bytesBefore: LogBytes);
        var isAppended = Writer.AppendSnapshot(_ledger!.Snapshot(), Clock.WallMs, rewrite);
        if (!isAppended)
        {
            // There are no groups or offsets, so there was nothing to append. The shard tries again after its next append.
            _isRewriting = false;
        }
    }

    private void EndRewrite(long cutBytes)
    {
        _isRewriting = false;
        _cutBytes += cutBytes;
        _liveBytes = LogBytes;
    }

    [LoggerMessage(LogLevel.Information, "{Shard}: log rewritten, {Bytes} bytes before offset {Offset} cut off")]
    private static partial void LogRewritten(ILogger logger, string shard, long bytes, long offset);

    [LoggerMessage(LogLevel.Warning, "{Shard}: the rewritten log could not be cut at offset {Offset}: {Error}")]
    private static partial void LogNotCut(ILogger logger, Exception? cause, string shard, long offset, ErrorCode error);

    /// <summary>Deletes the old records once the snapshot is committed. Does this on a pool thread, because it waits for the disk.</summary>
    private sealed class GroupLogRewrite(GroupShard shard, long cutAt, long bytesBefore) : ICommitWaiter, IThreadPoolWorkItem
    {
        public void OnCommitted(int tag, ErrorCode error)
        {
            // After an error, the old records stay. The shard's own appends fail too, so it stops.
            if (error == ErrorCode.None)
            {
                ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
            }
        }

        public void Execute()
        {
            if (shard.HasStopped)
            {
                // Another shard reads the log now.
                return;
            }

            var error = Cut();
            if (error == ErrorCode.None)
            {
                LogRewritten(shard.Logger, shard.Name, bytesBefore, cutAt);
            }

            shard.PostAction(() => shard.EndRewrite(error == ErrorCode.None ? bytesBefore : 0));
        }

        private ErrorCode Cut()
        {
            try
            {
                var error = shard.Log.DeleteRecordsBefore(cutAt);
                if (error != ErrorCode.None)
                {
                    LogNotCut(shard.Logger, null, shard.Name, cutAt, error);
                }

                return error;
            }
            catch (IOException e)
            {
                LogNotCut(shard.Logger, e, shard.Name, cutAt, ErrorCode.KafkaStorageError);
                return ErrorCode.KafkaStorageError;
            }
        }
    }
}
