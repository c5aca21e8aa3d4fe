using Broker.Node.Partitions;
using Kernel.Machines;
using Protocol.Wire.Records;

namespace Tests.Simulation.Tiering;

/// <summary>The committed batches of the partition, as they were when they were committed. Everything that a broker returns later is compared with them.</summary>
internal sealed class TrueLog
{
    /// <summary>No batch of <see cref="NewBatch"/> has more bytes for each offset.</summary>
    public const int MaxRecordBytes = 160;

    private readonly List<Batch> _batches = [];
    private int _sequence;

    public long End => _batches is [.., var last] ? last.End : 0;

    /// <summary>Returns a plain batch, one of a transaction, or a marker. Timestamps do not always rise.</summary>
    public byte[] NewBatch(Prng random, long nowMs)
    {
        var (producer, timeMs) = (random.Next(5), nowMs - random.Next(800));
        if (producer < 3 && random.Chance(0.3))
        {
            return new TransactionMarker(IsCommit: random.Chance(0.5), 0).ToBatch(producer, 0, timeMs);
        }

        var builder = producer < 3 ? new RecordBatchBuilder { ProducerId = producer, ProducerEpoch = 0, BaseSequence = _sequence, IsTransactional = true } : new();
        for (var left = 1 + random.Next(3); left > 0; left--)
        {
            builder.Append(timeMs, (byte[]?)null, BitConverter.GetBytes(random.NextBits()));
            _sequence++;
        }

        return builder.Build();
    }

    /// <summary>Takes the batches that a leader has committed since the last call.</summary>
    public void Extend(Partition leader)
    {
        while (End < leader.HighWatermark)
        {
            var batches = new RecordBatchReader(Bytes(leader.Read(End, int.MaxValue, minOneBatch: true)));
            var before = End;
            while (batches.MoveNext())
            {
                var header = batches.Header;
                Invariant.Require("S1", header.BaseOffset == End, $"the log continues at {header.BaseOffset} after {End}");
                var marker = header.IsControl && TransactionMarker.TryRead(batches.Current, out var read) ? read.IsCommit : (bool?)null;
                _batches.Add(new(header.BaseOffset, header.NextOffset, header.PartitionLeaderEpoch, header.MaxTimestamp, header.ProducerId, marker, batches.Current.ToArray()));
            }

            Invariant.Require("S1", End > before, $"the leader has committed offset {before}, and does not have it");
        }
    }

    /// <summary>A log that was restored without records continues at its log start, which may be within a batch.</summary>
    public void TruncateTo(long end)
    {
        _batches.RemoveAll(batch => batch.Base >= end);
        if (End > end)
        {
            _batches[^1] = _batches[^1] with { End = end };
        }
    }

    /// <summary>Where the batch with an offset begins.</summary>
    public long BatchStart(long offset) => offset >= End ? End : _batches[IndexOf(offset)].Base;

    public int EpochAt(long offset) => _batches[IndexOf(offset)].Epoch;

    /// <summary>A few batches from the one with an offset on, as another region has them.</summary>
    public byte[] Read(long offset) => [.. _batches.Skip(IndexOf(offset)).Take(4).SelectMany(static batch => batch.Bytes)];

    /// <summary>The highest log start that the retention settings allow.</summary>
    public long ExpiredBefore(long start, long? retainedBytes, long? oldestMs)
    {
        var (bytes, bySize) = (0L, _batches.Count);
        while (bySize > 0 && bytes < (retainedBytes ?? long.MaxValue))
        {
            bytes += _batches[--bySize].Bytes.Length;
        }

        var kept = Math.Max(bySize, _batches.TakeWhile(batch => batch.End <= start || batch.TimeMs < oldestMs).Count());
        return kept == _batches.Count ? End : _batches[kept].Base;
    }

    /// <summary>The first offset in a range whose record has at least a timestamp.</summary>
    public long? FindByTime(long timeMs, long from, long to) =>
        _batches.Find(batch => batch.End > from && batch.Base < to && batch.TimeMs >= timeMs) is { } found ? Math.Max(from, found.Base) : null;

    /// <summary>The largest timestamp from an offset on.</summary>
    public long MaxTime(long from) => _batches.Where(batch => batch.End > from).Select(static batch => batch.TimeMs).DefaultIfEmpty(-1).Max();

    /// <summary>Checks what a read has returned, and releases it. Returns the offset after it.</summary>
    public long Check(FetchSlice slice, long offset, bool readsCommitted)
    {
        var batches = new RecordBatchReader(Bytes(slice));
        for (var at = IndexOf(offset); batches.MoveNext(); at++)
        {
            Invariant.Require("S1", at < _batches.Count && batches.Current.SequenceEqual(_batches[at].Bytes), $"a read at {offset} has returned another batch, at {batches.Header.BaseOffset}");
            var batch = _batches[at];
            if (readsCommitted && batch is { Producer: >= 0, Commits: null })
            {
                var marker = _batches.Skip(at).FirstOrDefault(later => later.Producer == batch.Producer && later.Commits is not null);
                var isListed = slice.Aborted?.Exists(aborted => aborted.ProducerId == batch.Producer && aborted.FirstOffset <= batch.Base && aborted.MarkerOffset >= batch.End) == true;
                Invariant.Require("S1", marker?.Commits == !isListed, $"the batch at {batch.Base} is listed as aborted: {isListed}, and its transaction has committed: {marker?.Commits}");
            }

            offset = batch.End;
        }

        return offset;
    }

    private static byte[] Bytes(FetchSlice slice)
    {
        using var external = slice.Records.External;
        return external?.Copy(0, external.LengthBytes) ?? [];
    }

    private int IndexOf(long offset) => ~_batches.BinarySearch(null!, Comparer<Batch>.Create((batch, _) => batch.End <= offset ? -1 : 1));

    /// <param name="Commits">Null unless it is a marker.</param>
    private sealed record Batch(long Base, long End, int Epoch, long TimeMs, long Producer, bool? Commits, byte[] Bytes);
}
