using Broker.Core.Groups;
using Broker.Node.Coordinators;
using Broker.Node.Groups;
using Broker.Node.Partitions;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Tests.Simulation.Cluster;

/// <summary>
/// Coordinates the groups of a partition that its broker leads: the production machine over the production log, as <see cref="GroupShard"/> does it with threads.
/// </summary>
internal sealed class SimulatedCoordinator : ICommitWaiter
{
    private readonly Dictionary<long, Action<GroupReply>> _asked = [];
    private readonly Queue<(int Tag, ErrorCode Error)> _commits = new();
    private readonly Outbox<GroupEffect> _outbox = new();
    private readonly Func<Now> _now;
    private readonly Action _appended;
    private readonly GroupMachine _machine;
    private readonly CoordinatorBatchWriter<GroupRecord> _writer;
    private long _requests;
    private bool _isBusy;

    /// <summary>Loads the groups from the log, which must be committed up to its end.</summary>
    /// <param name="appended">Called when there are new records to sync.</param>
    public SimulatedCoordinator(PartitionCoordinatorLog log, Func<Now> now, ILogger logger, Action appended)
    {
        (Log, _now, _appended) = (log, now, appended);
        var settings = new GroupSettings();
        var ledger = new GroupLedger(settings);
        new CoordinatorLogReader<GroupRecord>(GroupLogCodec.Instance, (GroupRecord record, in RecordBatchHeader _) => ledger.Apply(record), null, "offsets", logger).Read(log);
        _machine = new GroupMachine(ledger, settings, now());
        _writer = new CoordinatorBatchWriter<GroupRecord>(log, GroupLogCodec.Instance, this);
    }

    public PartitionCoordinatorLog Log { get; }

    /// <summary>An append failed, so the machine may differ from the log. Another coordinator must load the log again.</summary>
    public bool HasStopped { get; private set; }

    public void Ask(Func<long, GroupInput> input, Action<GroupReply> answered)
    {
        _asked.Add(++_requests, answered);
        Step(input(_requests));
        WorkOff();
    }

    public void OnCommitted(int tag, ErrorCode error)
    {
        _commits.Enqueue((tag, error));
        if (!_isBusy)
        {
            WorkOff();
        }
    }

    /// <summary>Appends the records of the last steps. This may commit records at once, and the next steps may have more records.</summary>
    private void WorkOff()
    {
        _isBusy = true;
        while (!HasStopped)
        {
            var before = _writer.AppendedBytes;
            _writer.Flush();
            if (_writer.AppendedBytes > before)
            {
                _appended();
            }

            if (_writer.Error != ErrorCode.None)
            {
                Stop();
            }
            else if (!_commits.TryDequeue(out var commit))
            {
                break;
            }
            else if (commit.Error != ErrorCode.None)
            {
                Stop();
            }
            else
            {
                Step(new GroupInput.Committed(commit.Tag));
            }
        }

        _isBusy = false;
    }

    private void Step(GroupInput input)
    {
        if (HasStopped)
        {
            return;
        }

        var now = _now();
        _machine.Step(input, now, _outbox);
        foreach (var effect in _outbox.Effects)
        {
            if (effect is GroupEffect.Append append)
            {
                _writer.Add(append.Sequence, append.Records, now.WallMs);
            }
            else if (effect is GroupEffect.Answer answer && _asked.Remove(answer.Request, out var answered))
            {
                answered(answer.Reply);
            }
        }

        _outbox.Clear();
    }

    private void Stop()
    {
        HasStopped = true;
        foreach (var answered in _asked.Values)
        {
            answered(new GroupReply.Plain(ErrorCode.NotCoordinator));
        }

        _asked.Clear();
    }
}
