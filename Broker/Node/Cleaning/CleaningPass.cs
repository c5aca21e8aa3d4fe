using System.Buffers;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Broker.Core.Cleaning;
using Broker.Core.Metadata;
using Broker.Node.Storage;
using Protocol.Wire.Records;

namespace Broker.Node.Cleaning;

/// <summary>
/// One pass of the cleaner over the oldest segments of a log: reads them for a <see cref="Compaction"/>, and writes its result. It holds no lock, because closed
/// segments do not change.
/// </summary>
/// <param name="segments">Closed segments from the log's start on.</param>
/// <param name="begin">Begins a new segment with a base offset.</param>
/// <param name="replace">Puts a new segment in place of old ones.</param>
internal sealed class CleaningPass(
    Segment[] segments, CompactionInput input, CleanerBudget budget, Func<long, SegmentSwap> begin, Action<SegmentSwap, IReadOnlyList<Segment>> replace)
{
    private readonly ArrayBufferWriter<byte> _output = new();

    /// <summary>Gets the walk at a batch. Returns false to end it.</summary>
    private delegate bool Visitor(ref BatchWalk walk);

    /// <summary>A segment's facts with its times, which may have to be read. Throws <see cref="IOException"/>.</summary>
    public static SegmentFacts FactsOf(Segment segment, LogSettings settings)
    {
        segment.LearnTimes(settings.IndexIntervalBytes);
        var (firstMs, newestMs) = (segment.FirstTimestamp, segment.MaxTimestamp >= 0 ? segment.MaxTimestamp : segment.ModifiedMs);
        if (firstMs < 0 && segment.SizeBytes > 0)
        {
            using var held = segment.File.Hold();
            using var walk = new BatchWalk(held.File, 0, segment.SizeBytes, segment.BaseOffset, RecordBatchHeader.SizeBytes);
            firstMs = walk.MoveNext() ? walk.Header.MaxTimestamp : -1;
        }

        return new(segment.BaseOffset, segment.NextOffset, segment.SizeBytes, firstMs >= 0 ? firstMs : newestMs, newestMs);
    }

    /// <summary>Throws <see cref="IOException"/> and <see cref="InvalidDataException"/>. The segments that were replaced until then stay replaced.</summary>
    public CleaningResult Run()
    {
        var dirty = Array.FindAll(segments, segment => segment.NextOffset > input.FirstDirtyOffset);
        var (transactions, lastBatches, records) = Scan(dirty);
        var map = new OffsetMap(budget.MapBytes, budget.LoadFactor, records, MemoryMarshal.Read<UInt128>(RandomNumberGenerator.GetBytes(16)));
        var compaction = new Compaction(input, transactions, lastBatches, map);
        Walk(dirty, (ref BatchWalk walk) => compaction.Map(walk.ReadBatch()));

        var cleaned = Array.FindAll(segments, segment => segment.BaseOffset < compaction.MappedTo);
        var writtenBytes = 0L;
        for (var next = 0; next < cleaned.Length;)
        {
            writtenBytes += Rewrite(cleaned, ref next, compaction);
        }

        var hasMore = (compaction.IsMapFull || transactions.IsFull) && compaction.MappedTo > input.FirstDirtyOffset;
        return new(compaction.Checkpoint, cleaned.Sum(static segment => (long)segment.SizeBytes), writtenBytes, compaction.RemovedRecords, map.Count, hasMore);
    }

    /// <summary>Finds the transactions and producers of the dirty batches, and counts their records.</summary>
    private (TransactionScan Transactions, LastBatches LastBatches, long Records) Scan(Segment[] dirty)
    {
        var (transactions, lastBatches, records) = (new TransactionScan(), new LastBatches(input.Producers, input.FirstDirtyOffset), 0L);
        Walk(dirty, (ref BatchWalk walk) =>
        {
            if (walk.Header.NextOffset <= input.FirstDirtyOffset)
            {
                return true;
            }

            lastBatches.Add(walk.Header);
            if (walk.Header.IsControl)
            {
                transactions.AddControl(walk.ReadBatch());
            }
            else
            {
                transactions.AddRecords(walk.Header);
                records += Math.Max(0, walk.Header.RecordCount);
            }

            return !transactions.IsFull;
        });
        return (transactions, lastBatches, records);
    }

    /// <summary>Replaces the next segment, and as many further ones as fit into one, by a new segment. Returns its size.</summary>
    private int Rewrite(Segment[] cleaned, ref int next, Compaction compaction)
    {
        var from = next;
        var first = FactsOf(cleaned[from], input.Settings);
        using var swap = begin(first.BaseOffset);
        do
        {
            Walk([cleaned[next++]], (ref BatchWalk walk) =>
            {
                compaction.Filter(walk.ReadBatch(), _output);
                if (_output.WrittenCount >= budget.BufferBytes)
                {
                    Write(swap);
                }

                return true;
            });
        }
        while (next < cleaned.Length && CleaningPlan.MayJoin(first, (long)swap.SizeBytes + _output.WrittenCount, FactsOf(cleaned[next], input.Settings), input.Settings));

        compaction.EndSegment(_output);
        Write(swap);
        swap.Seal(cleaned[next - 1], input.Settings);
        replace(swap, cleaned[from..next]);
        return swap.SizeBytes;
    }

    private void Write(SegmentSwap swap)
    {
        if (_output.WrittenCount > 0)
        {
            swap.Append(_output.WrittenSpan);
            budget.Spend(_output.WrittenCount);
            _output.ResetWrittenCount();
        }
    }

    private void Walk(Segment[] some, Visitor visit)
    {
        foreach (var segment in some)
        {
            using var held = segment.File.Hold();
            var walk = new BatchWalk(held.File, 0, segment.SizeBytes, segment.BaseOffset, Math.Max(RecordBatchHeader.SizeBytes, budget.BufferBytes));
            try
            {
                while (walk.MoveNext())
                {
                    budget.Spend(walk.SizeBytes);
                    if (!visit(ref walk))
                    {
                        return;
                    }
                }

                if (walk.IsBroken)
                {
                    throw new InvalidDataException($"{segment.File.Path} holds no batch at {walk.Position}");
                }
            }
            finally
            {
                walk.Dispose();
            }
        }
    }
}
