using Broker.Core.Append;
using Broker.Core.Coordinators;
using Broker.Node.Coordinators;
using Broker.Node.Partitions;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Tests.Unit.Groups;

/// <summary>A shard's log in memory. Commits at once unless it is held; can be made to fail.</summary>
internal sealed class MemoryGroupLog : ICoordinatorLog
{
    private readonly Lock _lock = new();
    private readonly List<(long Offset, byte[] Bytes)> _batches = [];
    private readonly Queue<(ICommitWaiter Waiter, int Tag)> _held = new();
    private bool _isHeld;

    public int Index => 0;

    public int LeaderEpoch => 0;

    public long LogStartOffset => 0;

    public long LogEndOffset { get; private set; }

    /// <summary>Also set when a commit fails.</summary>
    public bool HasEnded { get; set; }

    public bool IsCommitted => !_isHeld;

    /// <summary>What appends answer.</summary>
    public ErrorCode AppendError { get; set; }

    public int BatchCount
    {
        get
        {
            lock (_lock)
            {
                return _batches.Count;
            }
        }
    }

    public AppendOutcome Append(Span<byte> batch, ICommitWaiter? waiter, int tag)
    {
        lock (_lock)
        {
            if (AppendError != ErrorCode.None)
            {
                return AppendOutcome.Refused(AppendError);
            }

            RecordBatch.PatchOffsets(batch, LogEndOffset, 0);
            _batches.Add((LogEndOffset, batch.ToArray()));
            LogEndOffset = new RecordBatchHeader(batch).NextOffset;
            if (waiter is null)
            {
                return new AppendOutcome(ErrorCode.None);
            }

            if (_isHeld)
            {
                _held.Enqueue((waiter, tag));
                return new AppendOutcome(ErrorCode.None);
            }
        }

        waiter.OnCommitted(tag, ErrorCode.None);
        return new AppendOutcome(ErrorCode.None);
    }

    public AppendOutcome AppendMarker(in MarkerWrite marker, ICommitWaiter? waiter, int tag)
        => Append(new TransactionMarker(marker.IsCommit, marker.CoordinatorEpoch).ToBatch(marker.ProducerId, marker.ProducerEpoch, 0), waiter, tag);

    public ErrorCode CheckVerified(TransactionalProducer producer, in VerificationGuard guard) => ErrorCode.None;

    public void ReadCommitted(long fromOffset, BatchVisitor visitor)
    {
        foreach (var (offset, bytes) in _batches.ToList())
        {
            if (offset >= fromOffset)
            {
                visitor(bytes);
            }
        }
    }

    public void Hold() => _isHeld = true;

    public void Release(ErrorCode error = ErrorCode.None)
    {
        HasEnded |= error != ErrorCode.None;
        while (true)
        {
            (ICommitWaiter Waiter, int Tag) next;
            lock (_lock)
            {
                _isHeld = false;
                if (!_held.TryDequeue(out next))
                {
                    return;
                }
            }

            next.Waiter.OnCommitted(next.Tag, error);
        }
    }
}
