using System.Collections.Immutable;
using Broker.Core.Cleaning;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Cleaning;
using Broker.Node.Partitions;
using Broker.Node.Storage;
using Hosting;
using Kernel.Machines;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Tests.Simulation.Storage;

/// <summary>
/// A history of one compacted log on a disk in memory: records, tombstones and transactions, passes of the cleaner with little memory or a full disk, and removals of
/// records that other regions lack. The log is a mirror, so that it takes any batch. After each pass, and after a power cut at each of the pass's disk operations, it is
/// compared with the same log without compaction.
/// </summary>
internal sealed class CleaningTrace
{
    private const int Producers = 3;
    private static readonly TopicImage Image = new(new(1, 2, 3, new byte[8]), "t", 1, ImmutableSortedDictionary<string, string>.Empty, mirror: new("eu", 1));

    private readonly SimulatedClock _clock = new();
    private readonly Prng _random;
    private readonly LogSettings _settings;
    private readonly CleaningBug _bug;
    private readonly string? _unsyncedSuffix;
    private readonly int _keys;

    // The log without compaction.
    private readonly List<byte[]> _batches = [];
    private CrashingDisk _disk;
    private PartitionTable _table;
    private Partition _log;
    private int _epoch;

    // All regions have the records below this offset.
    private long _limit;

    /// <param name="unsyncedSuffix">Plants the bug that files with this suffix are not synced.</param>
    public CleaningTrace(ulong seed, CleaningBug bug = CleaningBug.None, string? unsyncedSuffix = null)
    {
        (_random, _bug, _unsyncedSuffix) = (new Prng(seed), bug, unsyncedSuffix);
        _keys = 2 + _random.Next(12);
        _settings = new LogSettings
        {
            IsCompacted = true,
            IsDeleted = false,
            SegmentBytes = 200 + _random.Next(900),
            IndexIntervalBytes = 1 + _random.Next(300),
            DeleteRetention = TimeSpan.FromSeconds(_random.Next(3)),
            FileDeleteDelay = TimeSpan.FromSeconds(_random.Next(2)),
            MinCleanableDirtyRatio = _random.Next(3) / 4.0,
            MaxCompactionLag = _random.Chance(0.3) ? TimeSpan.FromSeconds(2) : null,
        };
        _disk = new CrashingDisk { UnsyncedSuffix = unsyncedSuffix };
        (_table, _log) = Open(_disk);
    }

    /// <summary>How many states of the disk were checked.</summary>
    public int States { get; private set; }

    /// <summary>How many records the cleaner has removed.</summary>
    public long RemovedRecords { get; private set; }

    private long End => _batches.Count == 0 ? 0 : new RecordBatchHeader(_batches[^1]).NextOffset;

    /// <summary>Throws <see cref="InvariantViolatedException"/>.</summary>
    public void Run(bool cutsPower)
    {
        for (var rounds = 4 + _random.Next(6); rounds > 0; rounds--)
        {
            for (var count = _random.Next(14); count > 0; count--)
            {
                Append();
            }

            _table.RunFlushes();
            _clock.NowMs += _random.Next(3000);
            if (_random.Chance(0.3))
            {
                _table.RunUpkeep();
            }

            _limit = _random.Chance(0.5) ? End : BoundaryFrom(_limit);
            Clean(cutsPower);
            if (_random.Chance(0.3))
            {
                Cut();
            }
        }
    }

    private static List<byte[]> Split(ReadOnlySpan<byte> bytes)
    {
        var batches = new List<byte[]>();
        for (var walk = new RecordBatchReader(bytes); walk.MoveNext();)
        {
            batches.Add(walk.Current.ToArray());
        }

        return batches;
    }

    private static List<byte[]> Read(Partition log)
    {
        var batches = new List<byte[]>();
        log.ReadCommitted(0, bytes => batches.AddRange(Split(bytes)));
        return batches;
    }

    private static List<(long Offset, long Time, int Key, string? Value)> RecordsOf(byte[] batch)
    {
        var records = new List<(long, long, int, string?)>();
        using var reader = new RecordReader(batch);
        while (reader.MoveNext())
        {
            records.Add((reader.Offset, reader.Timestamp, reader.Key.Span[^1], reader.Value.IsNull ? null : Convert.ToHexString(reader.Value.Span)));
        }

        Invariant.Require("K3", !reader.IsMalformed && RecordBatch.HasValidCrc(batch), "a batch is damaged");
        return records;
    }

    private static string Latest(IEnumerable<byte[]> batches) => string.Join(
        ' ',
        batches.SelectMany(RecordsOf).GroupBy(static record => record.Key).Select(static key => key.MaxBy(static record => record.Offset))
            .Where(static record => record.Value is not null).OrderBy(static record => record.Key).Select(static record => $"{record.Key}@{record.Offset}"));

    /// <summary>The latest values if the log ended at an offset, and its open transactions were aborted there.</summary>
    private static string LatestBefore(IEnumerable<byte[]> batches, long end)
    {
        var (committed, open) = (new List<byte[]>(), new List<byte[]>());
        foreach (var batch in batches.Where(batch => new RecordBatchHeader(batch).NextOffset <= end))
        {
            var header = new RecordBatchHeader(batch);
            var producer = header.ProducerId;
            if (!header.IsControl)
            {
                (header.IsTransactional ? open : committed).Add(batch);
            }
            else if (TransactionMarker.TryRead(batch, out var marker))
            {
                committed.AddRange(open.Where(other => marker.IsCommit && new RecordBatchHeader(other).ProducerId == producer));
                open.RemoveAll(other => new RecordBatchHeader(other).ProducerId == producer);
            }
        }

        return Latest(committed);
    }

    /// <summary>The latest values that a consumer with read_committed gets.</summary>
    private static string Consume(Partition log)
    {
        var visible = new List<byte[]>();
        for (var offset = 0L; offset < log.LastStableOffset;)
        {
            var slice = log.Read(offset, maxBytes: 300, minOneBatch: true, readsCommitted: true);
            var aborted = new AbortedRecords([.. (slice.Aborted ?? []).Select(static found => new Protocol.Wire.Messages.FetchResponse.FetchableTopicResponse.PartitionData.AbortedTransaction
            {
                ProducerId = found.ProducerId, FirstOffset = found.FirstOffset,
            })]);
            var batches = Split(BytesOf(slice));
            Invariant.Require("K3", batches.Count > 0, $"offset {offset} cannot be read: {slice.Error}");
            visible.AddRange(batches.Where(batch => !aborted.Contains(batch) && !new RecordBatchHeader(batch).IsControl));
            offset = new RecordBatchHeader(batches[^1]).NextOffset;
        }

        return Latest(visible);
    }

    private static byte[] BytesOf(FetchSlice slice)
    {
        using var external = slice.Records.External;
        var bytes = new byte[slice.Records.LengthBytes];
        for (var read = 0; read < bytes.Length;)
        {
            read += external!.CopyTo(read, bytes.AsSpan(read));
        }

        return bytes;
    }

    /// <summary>What a replica has learned from its batches.</summary>
    private static string StateOf(Partition log) =>
        $"stable {log.LastStableOffset}, epochs {string.Join(' ', log.OpenOrNull()!.Epochs.Entries)}, producers "
        + string.Join(' ', log.DescribeProducers().Producers.Select(static p => (p.ProducerId, p.LastSequence, p.OpenTransactionOffset >= 0)).Order());

    private (PartitionTable Table, Partition Log) Open(CrashingDisk disk)
    {
        var table = new PartitionTable(new PartitionTableOptions(CrashingDisk.Root, FlushMode.Batch, new Clock(_clock), NullLogger.Instance, null, disk) { FlusherThreads = 0 });
        var log = table.Put(Image, _settings, 0).Find(0)!;
        Invariant.Require("K2", log.OpenOrNull() is not null, $"the log cannot be opened: {log.Log.Failure}");
        return (table, log);
    }

    /// <summary>A new replica that has copied these batches.</summary>
    private Partition CopyOf(List<byte[]> batches)
    {
        var copy = Open(new CrashingDisk()).Log;
        var outcome = copy.AppendMirrored(batches.SelectMany(static batch => batch).ToArray(), 1, 0, completeFrom: 0);
        Invariant.Require("K4", outcome.Error == ErrorCode.None, $"a new replica refuses the log: {outcome.ErrorMessage}");
        ((IFlushable)copy).Flush();
        return copy;
    }

    private long BoundaryFrom(long offset)
    {
        long[] ends = [offset, .. _batches.Select(static batch => new RecordBatchHeader(batch).NextOffset).Where(end => end > offset)];
        return ends[_random.Next(ends.Length)];
    }

    private void Append()
    {
        // Producer 0 is only idempotent, the higher ones have transactions.
        var (producer, nowMs) = (_random.Next(Producers + 1) - 1, _clock.GetUtcNow().ToUnixTimeMilliseconds());
        var own = _batches.FindAll(batch => new RecordBatchHeader(batch).ProducerId == producer);
        _epoch += _random.Chance(0.1) ? 1 : 0;
        byte[] batch;
        if (producer > 0 && own.Count > 0 && !new RecordBatchHeader(own[^1]).IsControl && _random.Chance(0.7))
        {
            batch = new TransactionMarker(_random.Chance(0.6), 0).ToBatch(producer, 0, nowMs);
        }
        else
        {
            var builder = new RecordBatchBuilder(_random.Chance(0.2) ? (CompressionType)_random.Next(5) : CompressionType.None) { IsTransactional = producer > 0 };
            if (producer >= 0)
            {
                var sequence = own.Sum(static sent => new RecordBatchHeader(sent).IsControl ? 0 : new RecordBatchHeader(sent).RecordCount);
                (builder.ProducerId, builder.ProducerEpoch, builder.BaseSequence) = (producer, 0, sequence);
            }

            for (var count = 1 + _random.Next(4); count > 0; count--)
            {
                builder.Append(nowMs - _random.Next(500), new[] { (byte)_random.Next(_keys) }, _random.Chance(0.25) ? null : BitConverter.GetBytes(_random.NextBits()));
            }

            batch = builder.Build();
        }

        RecordBatch.PatchOffsets(batch, End, _epoch);
        _batches.Add(batch);
        var outcome = _log.AppendMirrored(batch, 1, 0);
        Invariant.Require("P3", outcome.Error == ErrorCode.None, $"an append was refused: {outcome.ErrorMessage}");
    }

    /// <summary>A failover: the log loses records that not all regions have.</summary>
    private void Cut()
    {
        var offset = BoundaryFrom(_limit);
        Invariant.Require("P3", _log.CutMirror(offset, 1) is null, "the log cannot be truncated");
        _batches.RemoveAll(batch => new RecordBatchHeader(batch).BaseOffset >= offset);
        _epoch++;
        Check(_log);
    }

    private void Clean(bool cutsPower)
    {
        // A response that is being sent holds a range of a segment's file.
        var (held, expected) = (_log.Read(0, 1000, minOneBatch: true), BytesOf(_log.Read(0, 1000, minOneBatch: true)));
        var (from, fullAt, calls) = (_disk.Operations.Count, _random.Chance(0.15) ? _random.Next(40) : int.MaxValue, 0);
        var budget = new CleanerBudget(OffsetMap.EntryBytes * (2 + _random.Next(20)), 0.9, 100 + _random.Next(500), _ => _disk.IsFull |= calls++ == fullAt) { Bug = _bug };
        try
        {
            RemovedRecords += _log.Cleaning.Clean(_limit, budget)?.RemovedRecords ?? 0;
        }
        catch (IOException) when (_disk.IsFull)
        {
            Invariant.Require("K2", !_log.HasFailed, "a full disk has made the log fail");
        }

        _disk.IsFull = false;
        Invariant.Require("K3", BytesOf(held).AsSpan().SequenceEqual(expected), "a response has changed while it was sent");
        Check(_log);
        var (copy, whole) = (CopyOf(Read(_log)), CopyOf(_batches));
        Invariant.Require("K4", StateOf(copy) == StateOf(whole), $"a new replica has {StateOf(copy)} instead of {StateOf(whole)}");
        Invariant.Require("K4", Consume(copy) == Consume(whole), $"a new replica serves {Consume(copy)} instead of {Consume(whole)}");
        if (cutsPower && _disk.Operations.Count > from)
        {
            CutPower(from, Consume(whole), StateOf(whole));
        }
    }

    private void CutPower(int from, string values, string state)
    {
        for (var count = from; count <= _disk.Operations.Count; count++)
        {
            var moment = new CrashPoint(_disk, count);
            foreach (var disk in (CrashingDisk[])[moment.After(0), moment.After(_random)])
            {
                var log = Open(disk).Log;
                if (disk.Operations.Any(static operation => operation.Name.EndsWith(LogNames.SwapSuffix, StringComparison.Ordinal)))
                {
                    // The power fails again while the opening completes a replacement.
                    Check(Open(new CrashPoint(disk, _random.Next(disk.Operations.Count)).After(_random)).Log);
                }

                Check(log);
                Invariant.Require("K4", (Consume(log), StateOf(log)) == (values, state), $"after a power cut: {Consume(log)}, {StateOf(log)} instead of {values}, {state}");
            }
        }

        if (_random.Chance(0.4))
        {
            _disk = new CrashPoint(_disk, from + _random.Next(_disk.Operations.Count - from + 1)).After(_random);
            _disk.UnsyncedSuffix = _unsyncedSuffix;
            (_table, _log) = Open(_disk);
        }
    }

    private void Check(Partition log)
    {
        States++;
        Invariant.Require("K2", log.LogEndOffset == End, $"the log ends at {log.LogEndOffset} instead of {End}");
        var batches = Read(log);
        var written = _batches.SelectMany(RecordsOf).ToHashSet();
        Invariant.Require("K3", batches.SelectMany(RecordsOf).All(written.Contains), "the log has a record that was not written");
        foreach (var end in (long[])[_limit, End])
        {
            var (found, wanted) = (LatestBefore(batches, end), LatestBefore(_batches, end));
            Invariant.Require("K1", found == wanted, $"the latest values before offset {end} are {found} instead of {wanted}");
        }
    }
}
