using Broker.Core.Sharing;
using Kernel.Machines;
using Protocol.Wire;

namespace Tests.Simulation.Consumers;

/// <summary>The host of a <see cref="SharePartition"/> in a <see cref="ShareSimulation"/>, for one leadership. It may go on for a while after another broker leads.</summary>
internal sealed class SimulatedLeader(ShareSimulation world, int partition, ShareSettings settings)
{
    private readonly SharePartition _machine = new(0, settings);
    private readonly Outbox<ShareEffect> _outbox = new();
    private readonly Dictionary<long, Action<ErrorCode>> _acknowledging = [];
    private readonly Dictionary<long, (string Member, long UntilMs)> _locks = [];
    private long _requests;

    public int Partition => partition;

    public bool HasEnded => _machine.Failure != ErrorCode.None;

    /// <summary>The records whose acceptance was confirmed before this leader began.</summary>
    public required HashSet<long> AcceptedBefore { get; init; }

    public List<AcquiredRecords> Fetch(string member, int maxRecords, bool isStrict, bool hasOthers, out bool isAlone)
    {
        List<AcquiredRecords> acquired = [];
        if (_machine.NextOffset(member, world.Now, out isAlone) is { } from && !(isAlone && hasOthers))
        {
            acquired = _machine.Acquire(member, from, [.. world.LogOf(partition).Where(batch => batch.Last >= from).Take(4)], maxRecords, isStrict, world.Now);
        }

        foreach (var range in acquired)
        {
            Invariant.Require("SG3", range.DeliveryCount <= settings.DeliveryLimit, $"{range} is beyond the delivery limit");
            for (var offset = range.First; offset <= range.Last; offset++)
            {
                Invariant.Require("SG3", !_locks.TryGetValue(offset, out var held) || held.UntilMs <= world.NowMs, $"{member} gets {partition}/{offset}, which {held.Member} holds");
                Invariant.Require("SG2", !AcceptedBefore.Contains(offset), $"{partition}/{offset} was accepted, and is delivered again");
                _locks[offset] = (member, world.NowMs + settings.LockMs);
            }
        }

        Invariant.Require("SG3", !isStrict || acquired.Sum(static range => range.Last - range.First + 1) <= maxRecords, "a member gets more records than it has asked for");
        Advance();
        return acquired;
    }

    /// <summary>Returns whether the member held the records.</summary>
    public bool Acknowledge(string member, List<Acknowledgement> acknowledgements, Action<ErrorCode> onAnswer)
    {
        var holds = !HasEnded && acknowledgements.TrueForAll(ack => _locks.TryGetValue(ack.First, out var held) && held.Member == member && held.UntilMs > world.NowMs);
        foreach (var ack in holds ? acknowledgements : [])
        {
            _locks[ack.First] = (member, ack.Type == AcknowledgeType.Renew ? world.NowMs + settings.LockMs : 0);
        }

        _acknowledging.Add(++_requests, error => onAnswer(holds ? error : ErrorCode.InvalidRecordState));
        _machine.Acknowledge(_requests, member, acknowledgements, world.Now);
        Advance();
        return holds;
    }

    public void Release(string member)
    {
        foreach (var (offset, _) in _locks.Where(held => held.Value.Member == member).ToList())
        {
            _locks.Remove(offset);
        }

        _machine.Release(member);
        Advance();
    }

    public void Stop()
    {
        _machine.Fail(ErrorCode.NotLeaderOrFollower);
        Advance();
    }

    /// <summary>As the broker's timer, it runs the machine only at its deadline.</summary>
    public void Tick()
    {
        if (_machine.Deadline <= world.Now.Monotonic)
        {
            Advance();
        }
    }

    private void Advance()
    {
        _machine.Advance(world.Now, _outbox);
        var effects = _outbox.Effects.ToList();
        _outbox.Clear();
        foreach (var effect in effects)
        {
            switch (effect)
            {
                case ShareEffect.Call call:
                    world.Call(partition, call.Value, answer => Continue(() => _machine.OnAnswer(answer, world.Now)));
                    break;
                case ShareEffect.Park park:
                    world.Park(partition, park.Runs, parked => Continue(() => _machine.OnParked(parked, world.Now)));
                    break;
                case ShareEffect.Answer answer:
                    Invariant.Require("SG2", _acknowledging.Remove(answer.Request, out var onAnswer), "an acknowledgement is answered twice");
                    onAnswer!(answer.Error);
                    break;
            }
        }
    }

    private void Continue(Action step)
    {
        if (!HasEnded)
        {
            step();
            Advance();
        }
    }
}
