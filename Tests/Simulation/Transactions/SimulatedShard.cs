using Broker.Core.Append;
using Broker.Core.Transactions;
using Kernel.Machines;
using Protocol.Wire;

namespace Tests.Simulation.Transactions;

/// <summary>Hosts the production <see cref="TransactionMachine"/> for one leader epoch. It runs until it is stopped, which can be long after it was deposed.</summary>
internal sealed class SimulatedShard
{
    private readonly TransactionSimulation _world;
    private readonly TransactionMachine _machine;
    private readonly Dictionary<long, Action<TransactionReply>> _waiting = [];
    private readonly int _epoch;
    private readonly int _clockErrorMs;
    private long _requests;
    private long _timerMs = long.MaxValue;

    public SimulatedShard(TransactionSimulation world, TransactionSettings settings, TransactionBug bug)
    {
        _world = world;
        _clockErrorMs = world.Random.Chance(0.2) ? world.Random.Next(7_200_000) - 3_600_000 : 0;
        var ledger = new TransactionLedger(settings) { Bug = bug };
        world.Log.Elect().ForEach(ledger.Apply);
        _epoch = world.Log.LeaderEpoch;
        _machine = new TransactionMachine(ledger, settings, _epoch, Now);
        Step(new TransactionInput.Committed(0));
    }

    /// <summary>Coordinators alternate between two network addresses.</summary>
    public int Address => _epoch % 2;

    public bool HasStopped { get; private set; }

    public IEnumerable<string> OpenIds => _machine.Ledger.Transactions.Where(id => id.Value.IsOpen).Select(id => id.Key);

    private Now Now => new(new(_world.NowMs * TimeSpan.TicksPerMillisecond), _world.Clock.GetUtcNow().ToUnixTimeMilliseconds() + _clockErrorMs);

    /// <param name="commits">The transfer that the command asks to commit.</param>
    public void Submit(TransactionCommand command, Action<TransactionReply> answer, Transfer? commits = null)
    {
        if (HasStopped)
        {
            answer(new TransactionReply.Plain(ErrorCode.NotCoordinator));
            return;
        }

        _waiting.Add(++_requests, reply =>
        {
            if (reply is TransactionReply.NeedsProducerId)
            {
                _world.After(1 + _world.Random.Next(20), () => Submit(command with { NewProducerId = _world.NextProducerId() }, answer, commits));
            }
            else
            {
                answer(reply);
            }
        });
        Step(new TransactionInput.Submit(_requests, command), commits);
    }

    /// <param name="isCrash">Waiting requests get no answer.</param>
    public void Stop(bool isCrash)
    {
        HasStopped = true;
        foreach (var answer in isCrash ? [] : _waiting.Values.ToList())
        {
            answer(new TransactionReply.Plain(ErrorCode.NotCoordinator));
        }

        _waiting.Clear();
    }

    private void Step(TransactionInput input, Transfer? commits = null)
    {
        if (HasStopped)
        {
            return;
        }

        var outbox = new Outbox<TransactionEffect>();
        _machine.Step(input, Now, outbox);
        foreach (var effect in outbox.Effects)
        {
            switch (effect)
            {
                case TransactionEffect.Append append:
                    _world.Log.Append(_epoch, append.Records, commits, () => Step(new TransactionInput.Committed(append.Sequence)));
                    break;
                case TransactionEffect.Answer answer:
                    Invariant.Require("A1", _waiting.Remove(answer.Request, out var reply), "a request is answered twice");
                    reply(answer.Reply);
                    break;
                case TransactionEffect.WriteMarkers write:
                    var missing = write.Markers.Partitions.Select(_world.PartitionOf).ToHashSet();
                    missing.ToList().ForEach(partition => SendMarker(write.Markers, partition, missing));
                    break;
            }
        }

        var dueMs = _machine.Deadline!.Value.Ticks / TimeSpan.TicksPerMillisecond;
        if (dueMs < _timerMs)
        {
            _timerMs = dueMs;
            _world.After((int)Math.Max(0, dueMs - _world.NowMs), () =>
            {
                if (_timerMs == dueMs)
                {
                    _timerMs = long.MaxValue;
                    Step(new TransactionInput.Tick(Now.WallMs));
                }
            });
        }
    }

    private void SendMarker(TransactionMarkers markers, SimulatedPartition partition, HashSet<SimulatedPartition> missing)
    {
        var write = new MarkerWrite(markers.Producer.Id, markers.Producer.Epoch, markers.Marker.IsCommit, markers.Marker.CoordinatorEpoch, markers.TransactionVersion);
        _world.Call<ErrorCode?>(Address, partition.Address, mayRepeat: true, Write, error =>
        {
            if (HasStopped)
            {
                return;
            }

            if (error is null || !TransactionMarkers.IsSettledBy(error.Value))
            {
                _world.After(20, () => SendMarker(markers, partition, missing));
            }
            else if (missing.Remove(partition) && missing.Count == 0)
            {
                Step(new TransactionInput.MarkersWritten(markers));
            }
        });

        void Write(Action<ErrorCode?> answer)
        {
            // In version 1, a marker that arrives after its repeat ends the next transaction. The protocol cannot prevent that.
            if (markers.TransactionVersion >= 2 || missing.Contains(partition))
            {
                partition.WriteMarker(write, error => answer(error));
            }
        }
    }
}
