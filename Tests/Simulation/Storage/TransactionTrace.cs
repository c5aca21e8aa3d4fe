using System.Collections.Immutable;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Partitions;
using Hosting;
using Kernel.Machines;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Tests.Simulation.Storage;

/// <summary>
/// A history of one log in which three producers commit and abort transactions, with checkpoints, deletions, truncations, restarts and power cuts. It runs the production
/// code on one thread. After each step it checks the log, and also the logs that a power cut during the step may leave behind.
/// </summary>
internal sealed class TransactionTrace
{
    private const int Steps = 60;
    private const int Producers = 3;
    private const int PowerCutsPerStep = 3;
    private static readonly Guid TopicId = new(1, 2, 4, new byte[8]);

    private readonly SimulatedClock _clock = new();
    private readonly Prng _random;
    private readonly TransactionStorageBug _bug;
    private readonly LogSettings _settings;
    private readonly bool _isFollower;
    private CrashingDisk _disk = new();
    private PartitionTable _table;
    private Partition _log;
    private ImmutableArray<byte[]> _batches = [];
    private long _highWatermark;
    private int _epoch;

    public TransactionTrace(ulong seed, TransactionStorageBug bug)
    {
        (_random, _bug) = (new Prng(seed), bug);
        _isFollower = _random.Chance(0.6);
        _settings = new LogSettings { SegmentBytes = 200 + _random.Next(900), IndexIntervalBytes = 1 + _random.Next(300), RetentionAge = null };
        (_table, _log) = Open(_disk);
    }

    /// <summary>How many states of the disk were tried.</summary>
    public int States { get; private set; }

    private TopicImage Image => _isFollower
        ? new TopicImage(
            TopicId,
            "t",
            [new PartitionImage { Replicas = [1, 2], InSync = [1, 2], Leader = 2, LeaderChanges = _epoch, PartitionEpoch = _epoch }],
            ImmutableSortedDictionary<string, string>.Empty)
        : new TopicImage(TopicId, "t", 1, ImmutableSortedDictionary<string, string>.Empty);

    /// <summary>Throws <see cref="InvariantViolatedException"/>.</summary>
    public void Run()
    {
        for (var step = 0; step < Steps; step++)
        {
            var (operations, before, committed) = (_disk.Operations.Count, _batches, _highWatermark);
            Step();
            Check(_log, _batches);

            // If the power fails during a truncation, the log may still have the removed batches.
            var known = before.Length > _batches.Length ? before : _batches;
            for (var cut = 0; cut < PowerCutsPerStep && operations < _disk.Operations.Count; cut++)
            {
                States++;
                var disk = new CrashPoint(_disk, operations + 1 + _random.Next(_disk.Operations.Count - operations)).After(_random);
                var (table, log) = Open(disk);
                Check(log, known);
                Invariant.Require("P1", log.LogEndOffset >= committed, $"the log ends at {log.LogEndOffset}, but was committed up to {committed}");
                if (_random.Chance(0.03))
                {
                    (_disk, _table, _log) = (disk, table, log);
                    _batches = [.. known.TakeWhile(batch => new RecordBatchHeader(batch).NextOffset <= log.LogEndOffset)];

                    // The leader commits nothing that this follower has not synced.
                    _highWatermark = log.LogEndOffset < _highWatermark ? committed : _highWatermark;
                    Elect();
                    break;
                }
            }
        }

        // Once all transactions have ended, everything can be read.
        for (var producer = 0; producer < Producers; producer++)
        {
            Append(producer, isMarker: true);
        }

        Commit(_log.LogEndOffset);
        Check(_log, _batches);
        Invariant.Require("T6", _log.LastStableOffset == _log.LogEndOffset, $"no transaction is open, but the last stable offset is {_log.LastStableOffset}");
    }

    private void Check(Partition log, ImmutableArray<byte[]> batches) =>
        TransactionLogCheck.Run(log, batches, _isFollower ? _highWatermark : log.HighWatermark, 1 + _random.Next(400));

    private (PartitionTable Table, Partition Log) Open(CrashingDisk disk)
    {
        var options = new PartitionTableOptions(CrashingDisk.Root, FlushMode.Batch, new Clock(_clock), NullLogger.Instance, Storage: new TransactionBugDisk(disk, _bug))
        {
            FlusherThreads = 0,
            AbortedPerFile = 2,
        };
        var table = new PartitionTable(options);
        var log = table.Put(Image, _settings, _isFollower ? 0 : _epoch).Find(0)!;
        Invariant.Require("P3", log.OpenOrNull() is not null, $"the log cannot be opened: {log.Log.Failure}");
        return (table, log);
    }

    private void Step()
    {
        switch (_random.Next(24))
        {
            case 0 or 1:
                _clock.NowMs += 120_000;
                _table.RunUpkeep();
                break;
            case 2:
                _epoch++;
                (_table, _log) = Open(_disk);
                break;
            case 3 when _isFollower:
                Truncate();
                break;
            case 3:
                var start = _log.LogStartOffset + _random.Next((int)(_log.HighWatermark - _log.LogStartOffset) / 2 + 1);
                Invariant.Require("P9", _log.DeleteRecordsBefore(start).Error == ErrorCode.None, $"records before {start} cannot be deleted");
                break;
            case < 8:
                Commit(EndOfRandomUncommitted().End);
                break;
            case < 15:
                Append(_random.Next(Producers), isMarker: true);
                break;
            default:
                Append(_random.Next(Producers + 1), isMarker: false);
                break;
        }
    }

    /// <summary>Follows transaction version 2: each marker raises the producer's epoch. The producer after the last one writes without transactions.</summary>
    private void Append(int producer, bool isMarker)
    {
        var (epoch, sequence) = ((short)0, 0);
        foreach (var earlier in _batches)
        {
            var header = new RecordBatchHeader(earlier);
            (epoch, sequence) = header.ProducerId != producer ? (epoch, sequence) : (header.ProducerEpoch, header.IsControl ? 0 : sequence + header.RecordCount);
        }

        var nowMs = _clock.GetUtcNow().ToUnixTimeMilliseconds();
        var marker = new TransactionMarker(IsCommit: _random.Chance(0.4), _epoch);
        var builder = producer == Producers ? new() : new RecordBatchBuilder { ProducerId = producer, ProducerEpoch = epoch, BaseSequence = sequence, IsTransactional = true };
        for (var count = 1 + _random.Next(3); count > 0; count--)
        {
            builder.Append(nowMs, NullableBytes.Null, new byte[_random.Next(20)]);
        }

        var batch = isMarker ? marker.ToBatch(producer, (short)(epoch + 1), nowMs) : builder.Build();
        RecordBatch.PatchOffsets(batch, _log.LogEndOffset, _epoch);
        _batches = _batches.Add(batch);
        Require(_isFollower ? _log.AppendFetched(batch, _epoch, _log.LogEndOffset, _highWatermark, leaderLogStart: 0)
            : isMarker ? _log.AppendMarker(new(producer, (short)(epoch + 1), marker.IsCommit, _epoch, TransactionVersion: 2))
            : _log.Append(builder.Build(), 13));
    }

    private void Commit(long highWatermark)
    {
        _table.RunFlushes();
        if (_isFollower)
        {
            _highWatermark = highWatermark;
            Require(_log.AppendFetched(default, _epoch, _log.LogEndOffset, highWatermark, leaderLogStart: 0));
        }
    }

    /// <summary>A new leader lacks the last batches, which were not committed.</summary>
    private void Truncate()
    {
        _table.RunFlushes();
        var (count, end, epoch) = EndOfRandomUncommitted();
        if (count < _batches.Length)
        {
            Elect();
            Require(new(_log.CutTo(_epoch, epoch, end)));
            _batches = _batches[..count];
        }
    }

    private void Elect()
    {
        _epoch++;
        _table.Put(Image, _settings, _isFollower ? 0 : _epoch);
    }

    /// <summary>Chooses a boundary between batches, from the high watermark up to the log's end.</summary>
    private (int Count, long End, int Epoch) EndOfRandomUncommitted()
    {
        var committed = _batches.Count(batch => new RecordBatchHeader(batch).NextOffset <= _highWatermark);
        var count = committed + _random.Next(_batches.Length - committed + 1);
        if (count == 0)
        {
            return default;
        }

        var last = new RecordBatchHeader(_batches[count - 1]);
        return (count, last.NextOffset, last.PartitionLeaderEpoch);
    }

    private static void Require(AppendOutcome outcome) =>
        Invariant.Require("P3", outcome.Error == ErrorCode.None, $"the log refused a change: {outcome.Error} {outcome.ErrorMessage}");
}
