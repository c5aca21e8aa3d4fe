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
/// A history of several logs that share a small journal: appends, truncations, deletions, a full disk, failed syncs and restarts. Then the
/// power is cut after every disk operation, and again during the replay. The logs are mirrors, which can be truncated at any batch.
/// </summary>
internal sealed class JournalTrace(ulong seed, StorageBug bug) : ICommitWaiter
{
    private const int Logs = 3;

    private readonly SimulatedClock _clock = new();
    private readonly Prng _random = new(seed);
    private readonly CrashingDisk _disk = new(bug);
    private readonly List<(int Operations, Expected[] Logs)> _history = [];
    private readonly Expected[] _logs = new Expected[Logs];
    private LogSettings _settings = null!;
    private PartitionTable _table = null!;

    /// <summary>Throws <see cref="InvariantViolatedException"/>.</summary>
    public void Run()
    {
        _settings = new() { SegmentBytes = 500 + _random.Next(3000), RetentionAge = null };
        for (var log = 0; log < Logs; log++)
        {
            _logs[log] = new(_random.NextGuid(), [], 0);
        }

        Expect(0, _logs[0]);
        Restart();
        for (var steps = 100; steps > 0; steps--)
        {
            Step(_random.Next(Logs));
        }

        for (var count = 0; count <= _disk.Operations.Count; count++)
        {
            var expected = _history.FindLast(moment => moment.Operations <= count).Logs;
            var disk = CutPower(_disk, count);
            OpenAndCheck(disk, expected);
            OpenAndCheck(CutPower(disk, _random.Next(disk.Operations.Count + 1)), expected);
        }
    }

    public void OnCommitted(int tag, ErrorCode error)
    {
        var (end, log) = Math.DivRem(tag, Logs);
        if (error == ErrorCode.None)
        {
            Expect(log, _logs[log] with { Acknowledged = end });
        }
    }

    private CrashingDisk CutPower(CrashingDisk disk, int count) =>
        _random.Chance(0.4) ? new CrashPoint(disk, count).After(0) : new CrashPoint(disk, count).After(_random);

    private void Step(int log)
    {
        switch (_random.Next(60))
        {
            case 0:
                _disk.FailsNextSync = true;
                break;
            case 1:
                _disk.IsFull = !_disk.IsFull;
                break;
            case 2:
                if (_random.Chance(0.3))
                {
                    _table.CloseAsync().AsTask().GetAwaiter().GetResult();
                }

                Restart();
                break;
            case 3:
                CreateAgain(log);
                break;
            case 4 or 5:
                _clock.NowMs += _random.Next(200_000);
                _table.RunUpkeep();
                break;
            case 6 or 7:
                Truncate(log);
                break;
            case < 28:
                // A log's first append may have to wait for the journal's sync, which one thread cannot simulate.
                _disk.DuringSync = _random.Chance(0.3) && Find(log).Log.Current is { HasFolder: true } ? () => Append(log) : null;
                _table.RunFlushes();
                _disk.DuringSync = null;
                break;
            default:
                Append(log);
                break;
        }
    }

    private void Append(int log)
    {
        var before = _logs[log].Batches;
        var builder = new RecordBatchBuilder { BaseOffset = before.Length, PartitionLeaderEpoch = 0 };
        builder.Append(1000, _random.NextGuid().ToByteArray(), new byte[_random.Next(3) * 40]);
        var batch = builder.Build();
        Expect(log, _logs[log] with { Batches = before.Add(batch) });
        if (Find(log).AppendMirrored(batch, 1, 0, this, ((before.Length + 1) * Logs) + log).Error != ErrorCode.None)
        {
            Expect(log, _logs[log] with { Batches = before });
        }
    }

    private void Truncate(int log)
    {
        _table.RunFlushes();
        var end = _random.Next(_logs[log].Acknowledged + 1);
        Expect(log, _logs[log] with { Acknowledged = end });
        if (Find(log).CutMirror(end, 1) is null)
        {
            Expect(log, _logs[log] with { Batches = _logs[log].Batches[..end] });
        }
    }

    /// <summary>With the same id, this is a replica that was moved away and back.</summary>
    private void CreateAgain(int log)
    {
        (_disk.IsFull, _disk.FailsNextSync) = (false, false);
        Expect(log, _logs[log] with { Acknowledged = 0 });
        _table.Remove(_logs[log].Id);
        Expect(log, new(_random.Chance(0.5) ? _logs[log].Id : _random.NextGuid(), [], 0));
        Put(_table, log, _logs[log].Id);
    }

    /// <summary>Consumers can read what a start finds, so all of it must be durable.</summary>
    private void Restart()
    {
        (_disk.IsFull, _disk.FailsNextSync) = (false, false);
        _table = OpenAndCheck(_disk, _logs);
        for (var log = 0; log < Logs; log++)
        {
            var end = (int)Find(log).LogEndOffset;
            Expect(log, new(_logs[log].Id, _logs[log].Batches[..end], end));
        }
    }

    private PartitionTable OpenAndCheck(CrashingDisk disk, Expected[] logs)
    {
        var table = new PartitionTable(new(CrashingDisk.Root, FlushMode.Batch, new Clock(_clock), NullLogger.Instance, Storage: disk)
        {
            FlusherThreads = 0,
            JournalFileBytes = 300 + _random.Next(3000),
        });
        foreach (var (index, (id, batches, acknowledged)) in logs.Index())
        {
            var log = Put(table, index, id);
            Invariant.Require("P3", log.HasLog, $"{log.Name} cannot be opened: {log.Log.Failure}");
            var (end, found) = ((int)log.LogEndOffset, new List<byte>());
            Invariant.Require("P3", end >= acknowledged, $"{log.Name} ends at {end}, and {acknowledged} records were acknowledged");
            log.ReadCommitted(0, bytes => found.AddRange(bytes));
            var isSame = found.SequenceEqual(batches.Take(end).SelectMany(static batch => batch));
            Invariant.Require("P10", isSame, $"{log.Name} has batches that were removed, or never appended");
        }

        return table;
    }

    private Partition Find(int log) => _table.Find(_logs[log].Id, 0)!;

    private Partition Put(PartitionTable table, int log, Guid id) =>
        table.Put(new(id, $"t{log}", 1, ImmutableSortedDictionary<string, string>.Empty, mirror: new("eu", 1)), _settings, 0).Find(0)!;

    private void Expect(int log, Expected expected)
    {
        _logs[log] = expected;
        _history.Add((_disk.Operations.Count, [.. _logs]));
    }

    /// <summary>Each batch has one record.</summary>
    private sealed record Expected(Guid Id, ImmutableArray<byte[]> Batches, int Acknowledged);
}
