using System.Collections.Immutable;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Partitions;
using Broker.Node.Storage;
using Hosting;
using Kernel.Machines;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Tests.Simulation.Storage;

/// <summary>What a log has acknowledged at one moment, and what its disk may hold.</summary>
/// <param name="Operations">The number of disk operations up to this moment.</param>
/// <param name="Batches">All batches in order. After a power cut, the log may lack the last ones that are not durable.</param>
/// <param name="DurableEnd">The log has acknowledged everything before this offset as durable.</param>
/// <param name="Start">The log start offset that the log has reported.</param>
/// <param name="WantedStart">The log start offset that the last deletion has requested.</param>
/// <param name="HighWatermark">On a follower: the leader's high watermark.</param>
internal sealed record ToldLog(int Operations, ImmutableArray<byte[]> Batches, long DurableEnd, long Start, long WantedStart, long HighWatermark);

/// <summary>
/// A short history of one log on a disk in memory: appends, group commits, checkpoints, deletions, truncations, restarts. It runs the production code on one
/// thread. Then it cuts the power after every disk operation, in every state that the disk may be in, and lets the production code recover the log.
/// </summary>
internal sealed class StorageTrace : ICommitWaiter
{
    private const int Lives = 2;

    /// <summary>If a moment has more states than this, so many random ones are tried.</summary>
    private const int MaxStatesPerMoment = 12;

    private const short ProduceVersion = 13;
    private static readonly Guid TopicId = new(1, 2, 3, new byte[8]);

    private readonly SimulatedClock _clock = new();

    // Before the log is open, its users know nothing.
    private readonly List<ToldLog> _told = [new(0, [], 0, 0, 0, 0)];
    private readonly ulong _seed;
    private readonly Prng _random;
    private readonly LogSettings _settings;
    private readonly bool _isFollower;
    private CrashingDisk _disk;
    private PartitionTable _table;
    private Partition _log;
    private ImmutableArray<byte[]> _batches = [];
    private Exception? _failure;
    private long _end;
    private long _durableEnd;
    private long _start;
    private long _wantedStart;
    private long _highWatermark;
    private int _epoch;
    private int _lastEpoch;

    public StorageTrace(ulong seed, StorageBug bug = StorageBug.None)
    {
        (_seed, _random) = (seed, new Prng(seed));
        _isFollower = _random.Chance(0.4);
        _settings = new LogSettings { SegmentBytes = 300 + _random.Next(900), IndexIntervalBytes = 1 + _random.Next(300), RetentionAge = null };
        _disk = new CrashingDisk(bug);
        (_table, _log) = Open(_disk);
        Tell();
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
    /// <param name="only">Try only the state with this number.</param>
    public void Run(int? only = null)
    {
        for (var life = 1; life <= Lives; life++)
        {
            for (var steps = 4 + _random.Next(9); steps > 0; steps--)
            {
                Step();
                Invariant.Require("P3", _failure is null, $"the log failed: {_failure}");
            }

            CutPower(only);
            if (life < Lives)
            {
                StartAfterPowerCut();
            }
        }
    }

    /// <summary>Everything before the offset is durable.</summary>
    public void OnCommitted(int tag, ErrorCode error)
    {
        _failure ??= error == ErrorCode.None ? null : new IOException($"the batch before offset {tag} was refused: {error}");
        _durableEnd = Math.Max(_durableEnd, tag);
        Tell();
    }

    private void Tell() => _told.Add(new ToldLog(_disk.Operations.Count, _batches, _durableEnd, _start, _wantedStart, _highWatermark));

    private (PartitionTable Table, Partition Log) Open(CrashingDisk disk)
    {
        var options = new PartitionTableOptions(
            CrashingDisk.Root, FlushMode.Batch, new Clock(_clock), NullLogger.Instance, (_, failure) => _failure ??= failure, disk)
        {
            FlusherThreads = 0,
            JournalFileBytes = _settings.SegmentBytes,
        };
        var table = new PartitionTable(options);
        var log = table.Put(Image, _settings, _isFollower ? 0 : _epoch).Find(0)!;
        Invariant.Require("P3", log.OpenOrNull() is not null, $"the log cannot be opened: {_failure}");
        return (table, log);
    }

    private void Step()
    {
        switch (_random.Next(14))
        {
            case 0 or 1:
                _clock.NowMs += 120_000;
                AppendDuringSync();
                _table.RunUpkeep();
                break;
            case 2:
                Restart();
                break;
            case 3 when _random.Chance(0.5):
                _table.CloseAsync().AsTask().GetAwaiter().GetResult();
                Restart();
                break;
            case 4 or 5:
                if (_isFollower)
                {
                    Truncate();
                }
                else
                {
                    DeleteRecords();
                }

                break;
            case < 9:
                AppendDuringSync();
                _table.RunFlushes();
                break;
            default:
                Append();
                break;
        }

        _disk.DuringSync = null;
    }

    private void AppendDuringSync() => _disk.DuringSync = _random.Chance(0.3) ? Append : null;

    private void Append()
    {
        var count = 1 + _random.Next(3);
        var end = _end + count;
        var batch = _isFollower ? Batch(count, _end, _lastEpoch += _random.Next(_epoch - _lastEpoch + 1)) : Batch(count);
        _highWatermark = _isFollower && _random.Chance(0.5) ? _durableEnd : _highWatermark;
        _batches = _batches.Add(batch);
        Tell();
        var outcome = _isFollower
            ? _log.AppendFetched(batch, _epoch, _end, _highWatermark, leaderLogStart: 0, this, (int)end)
            : _log.Append(batch, ProduceVersion, this, (int)end);

        // The log has forgotten the producer with its records.
        var mustRepeat = !_isFollower && outcome.Error == ErrorCode.NotLeaderOrFollower;
        outcome = mustRepeat ? _log.Append(batch, ProduceVersion, this, (int)end) : outcome;
        _failure ??= outcome.Error == ErrorCode.None ? null : new IOException($"an append was refused: {outcome.Error} {outcome.ErrorMessage}");
        _end = end;
    }

    private byte[] Batch(int count, long baseOffset = 0, int epoch = -1)
    {
        var batch = new RecordBatchBuilder { BaseOffset = baseOffset, PartitionLeaderEpoch = epoch, ProducerId = 7, ProducerEpoch = 0, BaseSequence = (int)_end };
        for (var i = 0; i < count; i++)
        {
            var value = new byte[_random.Next(60)];
            for (var j = 0; j < value.Length; j++)
            {
                value[j] = (byte)_random.Next(256);
            }

            batch.Append(_clock.GetUtcNow().ToUnixTimeMilliseconds(), NullableBytes.Null, value);
        }

        return batch.Build();
    }

    private void DeleteRecords()
    {
        _wantedStart = _start + _random.Next((int)(_durableEnd - _start) + 1);
        Tell();
        var (error, start) = _log.DeleteRecordsBefore(_wantedStart);
        Invariant.Require("P9", error == ErrorCode.None && start == _wantedStart, $"records before {_wantedStart} cannot be deleted: {error}, the log starts at {start}");
        _start = start;
        Tell();
    }

    /// <summary>A new leader lacks the last records, which were not committed. As in production, the log has been synced before.</summary>
    private void Truncate()
    {
        _table.RunFlushes();
        var committed = _batches.Count(batch => new RecordBatchHeader(batch).NextOffset <= _highWatermark);
        if (committed == _batches.Length)
        {
            return;
        }

        var kept = _batches[..(committed + _random.Next(_batches.Length - committed))];
        _epoch++;
        _table.Put(Image, _settings, 0);
        var (end, epoch) = EndOf(kept);
        _durableEnd = end;
        Tell();
        var error = _log.CutTo(_epoch, epoch, end);
        Invariant.Require("P6", error == ErrorCode.None, $"the log cannot be truncated to {end}: {error} {_failure}");
        (_batches, _end, _lastEpoch) = (kept, end, epoch);
        Tell();
    }

    private static (long End, int Epoch) EndOf(ImmutableArray<byte[]> batches)
    {
        if (batches.IsEmpty)
        {
            return (0, 0);
        }

        var last = new RecordBatchHeader(batches[^1]);
        return (last.NextOffset, last.PartitionLeaderEpoch);
    }

    /// <summary>The process is killed, and another one opens the log. Without a power cut, no record is lost. After the recovery, all records are durable.</summary>
    private void Restart()
    {
        _epoch++;
        (_table, _log) = Open(_disk);
        Invariant.Require("P3", _log.LogEndOffset == _end, $"the log ends at {_log.LogEndOffset} after a restart, and {_end} before");
        _durableEnd = _end;
        Tell();
    }

    /// <summary>Cuts the power after each operation.</summary>
    private void CutPower(int? only)
    {
        for (var count = 0; count <= _disk.Operations.Count; count++)
        {
            var told = ToldAfter(count);
            var moment = new CrashPoint(_disk, count);
            var hasFewStates = moment.States <= MaxStatesPerMoment;
            for (var state = 0; state < (hasFewStates ? moment.States : MaxStatesPerMoment); state++)
            {
                States++;
                if (only is null || only == States)
                {
                    Recover(hasFewStates || state == 0 ? moment.After(state) : moment.After(new Prng(_seed ^ ((ulong)States << 32))), told);
                }
            }
        }
    }

    private ToldLog ToldAfter(int operations) => _told.FindLast(told => told.Operations <= operations)!;

    /// <summary>The log must be as its users know it, also if the power fails again right after the recovery. Then it must take more records.</summary>
    private void Recover(CrashingDisk disk, ToldLog told)
    {
        var (_, log) = Open(disk);
        Check(log, told);
        var found = (log.LogStartOffset, log.LogEndOffset, log.HighWatermark);
        (_, log) = Open(new CrashPoint(disk, disk.Operations.Count).After(0));
        Check(log, told);
        var again = (log.LogStartOffset, log.LogEndOffset, log.HighWatermark);
        Invariant.Require("P3", found == again, $"(start, end, high watermark) are {found} after a recovery, and {again} after another power cut and recovery");
        if (!_isFollower)
        {
            var batch = new RecordBatchBuilder();
            batch.Append(_clock.GetUtcNow().ToUnixTimeMilliseconds(), NullableBytes.Null, NullableBytes.Null);
            var outcome = log.Append(batch.Build(), ProduceVersion);
            ((IFlushable)log).Flush();
            Invariant.Require(
                "P7",
                outcome.BaseOffset == again.LogEndOffset && log.HighWatermark == outcome.BaseOffset + 1,
                $"after a recovery up to {again.LogEndOffset}, the next batch got offset {outcome.BaseOffset} ({outcome.Error} {outcome.ErrorMessage}), committed is {log.HighWatermark}");
        }
    }

    private void Check(Partition log, ToldLog told)
    {
        var (start, end) = (log.LogStartOffset, log.LogEndOffset);
        Invariant.Require("P3", end >= told.DurableEnd, $"the log ends at {end}, and everything before {told.DurableEnd} was acknowledged as durable");
        Invariant.Require("P9", start >= told.Start && start <= told.WantedStart, $"the log starts at {start}, not between {told.Start} and {told.WantedStart}");
        Invariant.Require(
            "P1", _isFollower ? log.HighWatermark <= told.HighWatermark : log.HighWatermark == end, $"the high watermark is {log.HighWatermark}, the log ends at {end}");
        var (next, at, lastBase) = (start, 0, -1L);
        while (next < end)
        {
            var batches = new RecordBatchReader(Read(log, next));
            while (batches.MoveNext())
            {
                while (at < told.Batches.Length && new RecordBatchHeader(told.Batches[at]).NextOffset <= next)
                {
                    at++;
                }

                Invariant.Require(
                    "P10", at < told.Batches.Length && batches.Current.SequenceEqual(told.Batches[at]), $"at offset {next}, the log has a batch that was not appended there");
                var epoch = log.EpochAt(next);
                Invariant.Require("P4", epoch == batches.Header.PartitionLeaderEpoch, $"offset {next} has epoch {batches.Header.PartitionLeaderEpoch}, the log says {epoch}");
                (next, lastBase) = (batches.Header.NextOffset, batches.Header.BaseOffset);
            }
        }

        if (lastBase >= start)
        {
            var producers = log.DescribeProducers().Producers;
            Invariant.Require(
                "P8", producers.Count == 1 && producers[0].LastSequence == end - 1, $"the log knows {string.Join(", ", producers)}, the last sequence is {end - 1}");
        }
    }

    /// <summary>Reads batches from the one that has the offset, as a follower does.</summary>
    internal static byte[] Read(Partition log, long offset)
    {
        var slice = log.ReadForFollower(offset, int.MaxValue, minOneBatch: true);
        var records = slice.Records.External;
        Invariant.Require("P9", records is not null, $"nothing can be read at offset {offset}: {slice.Error}");
        using (records)
        {
            var bytes = new byte[records.LengthBytes];
            for (var read = 0; read < bytes.Length;)
            {
                read += records.CopyTo(read, bytes.AsSpan(read));
            }

            return bytes;
        }
    }

    /// <summary>Continues on a disk after a power cut. The operations of the recovery belong to the next life.</summary>
    private void StartAfterPowerCut()
    {
        var count = _random.Next(_disk.Operations.Count + 1);
        var told = ToldAfter(count) with { Operations = 0 };
        _disk = new CrashPoint(_disk, count).After(_random);
        _told.Clear();
        _told.Add(told);
        _epoch++;
        (_table, _log) = Open(_disk);
        Check(_log, told);
        (_start, _end, _highWatermark) = (_log.LogStartOffset, _log.LogEndOffset, told.HighWatermark);
        (_wantedStart, _durableEnd) = (_start, _end);
        _batches = [.. told.Batches.TakeWhile(batch => new RecordBatchHeader(batch).NextOffset <= _end)];
        _lastEpoch = EndOf(_batches).Epoch;
        Tell();
    }
}
