using System.Collections.Immutable;
using Broker.Node.Partitions;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Tests.Simulation.Storage;

/// <summary>Reads a log as a consumer with isolation.level=read_committed does, and compares that with the batches that were appended.</summary>
internal static class TransactionLogCheck
{
    /// <summary>Throws <see cref="InvariantViolatedException"/>.</summary>
    /// <param name="appended">The log has the first of these batches.</param>
    /// <param name="committedEnd">No change of leader removes a batch below this offset.</param>
    /// <param name="maxBytes">The size of each fetch.</param>
    public static void Run(Partition log, ImmutableArray<byte[]> appended, long committedEnd, int maxBytes)
    {
        var (start, highWatermark, stable) = (log.LogStartOffset, log.HighWatermark, log.LastStableOffset);
        var records = RecordsOf([.. appended.TakeWhile(batch => new RecordBatchHeader(batch).NextOffset <= log.LogEndOffset)]);
        var lowest = Math.Min(highWatermark, Math.Max(start, records.Where(r => r.DecidedAt >= highWatermark).Select(r => r.Offset).DefaultIfEmpty(long.MaxValue).Min()));
        Invariant.Require("T6", stable >= lowest && stable <= highWatermark, $"the last stable offset is {stable}, not between {lowest} and {highWatermark}");

        var readable = records.FindAll(r => r.NextOffset > start && r.Offset < stable && start < stable);
        var early = readable.FindAll(r => r.DecidedAt >= committedEnd);
        Invariant.Require("T2", early.Count == 0, $"the last stable offset is {stable}, but the transactions of {string.Join(", ", early)} have no marker below {committedEnd}");

        var (read, expected) = (Consume(log, start, stable, maxBytes), readable.Where(r => !r.IsAborted).Select(r => r.Offset).ToList());
        Invariant.Require("T2", read.SequenceEqual(expected), $"a consumer reads the batches {string.Join(", ", read)}, committed are {string.Join(", ", expected)}");
    }

    private static List<long> Consume(Partition log, long offset, long end, int maxBytes)
    {
        var read = new List<long>();
        while (offset < end)
        {
            var slice = log.Read(offset, maxBytes, minOneBatch: true, readsCommitted: true);
            using var records = slice.Records.External;
            Invariant.Require("T6", slice.Error == ErrorCode.None && records is not null, $"nothing can be read at offset {offset}: {slice.Error}");
            var bytes = new byte[records.LengthBytes];
            for (var copied = 0; copied < bytes.Length;)
            {
                copied += records.CopyTo(copied, bytes.AsSpan(copied));
            }

            var aborted = new AbortedRecords(slice.Aborted?.ConvertAll(
                static t => new FetchResponse.FetchableTopicResponse.PartitionData.AbortedTransaction { ProducerId = t.ProducerId, FirstOffset = t.FirstOffset }));
            var batches = new RecordBatchReader(bytes);
            while (batches.MoveNext())
            {
                if (!aborted.Contains(batches.Current) && !batches.Header.IsControl)
                {
                    read.Add(batches.Header.BaseOffset);
                }

                offset = batches.Header.NextOffset;
            }
        }

        return read;
    }

    /// <summary>Goes backwards, so that each producer's next marker is known.</summary>
    private static List<RecordsBatch> RecordsOf(byte[][] batches)
    {
        var markers = new Dictionary<long, (long Offset, bool IsAbort)>();
        var records = new List<RecordsBatch>();
        for (var i = batches.Length - 1; i >= 0; i--)
        {
            var header = new RecordBatchHeader(batches[i]);
            if (TransactionMarker.TryRead(batches[i], out var marker))
            {
                markers[header.ProducerId] = (header.BaseOffset, !marker.IsCommit);
                continue;
            }

            var (decidedAt, isAborted) = header.IsTransactional ? markers.GetValueOrDefault(header.ProducerId, (long.MaxValue, false)) : (header.BaseOffset, false);
            records.Insert(0, new(header.BaseOffset, header.NextOffset, decidedAt, isAborted));
        }

        return records;
    }

    /// <param name="DecidedAt">The offset of its transaction's marker; long.MaxValue if there is none yet. Its own offset if it is not transactional.</param>
    private sealed record RecordsBatch(long Offset, long NextOffset, long DecidedAt, bool IsAborted);
}
