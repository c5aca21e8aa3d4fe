using Broker.Core.Groups;
using Broker.Core.Sharing;
using Kernel.Machines;
using Protocol.Wire;
using Tests.Simulation.Groups;

namespace Tests.Simulation.Consumers;

/// <summary>
/// A share group that reads a few partitions, with its coordinator, the partitions' leaders and a dead-letter topic. In two runs of three, consumers release, reject, hang and
/// die, leaders change, calls are lost or late, the coordinator crashes and dead letters are refused. In the third, the only fault is one record that kills its consumer. The
/// checks are SG1 to SG5 of <c>Tests/Simulation/README.md</c>.
/// </summary>
internal sealed class ShareSimulation
{
    private const string Group = "g";
    private static readonly TopicKey Topic = new("t", new(1, 2, 3, new byte[8]));

    private readonly Prng _random;
    private readonly GroupCoordinatorModel _coordinator;
    private readonly ShareSettings _settings;
    private readonly PriorityQueue<Action, (long AtMs, long Order)> _later = new();
    private readonly Dictionary<long, Action<GroupReply>> _asked = [];
    private readonly List<SimulatedLeader> _leaders = [];
    private readonly Log[] _logs;
    private readonly Consumer[] _consumers;
    private readonly (int Partition, long Offset)? _pill;
    private long _numbers;
    private bool _hasFaults;

    public ShareSimulation(ulong seed, GroupBug groupBug = GroupBug.None, ShareBug bug = ShareBug.None)
    {
        _random = new Prng(seed);
        _hasFaults = _random.Chance(0.67);
        _settings = new() { LockMs = _hasFaults ? 2000 : 30_000, DeliveryLimit = 2 + _random.Next(4), MaxInFlight = 10 + _random.Next(50), DeadLetterTopic = "dlq.t", Bug = bug };
        _coordinator = new(new GroupSettings { Bug = groupBug }, _random, Now, (request, reply) => (_asked.Remove(request, out var onReply) ? onReply : null)?.Invoke(reply));
        _logs = [.. Enumerable.Range(0, 1 + _random.Next(3)).Select(_ => new Log(_random))];
        _consumers = [.. Enumerable.Range(0, 1 + _random.Next(3)).Select(_ => new Consumer { Member = $"m{++_numbers}" })];
        var poisoned = _random.Next(_logs.Length);
        _pill = _hasFaults ? null : (poisoned, _logs[poisoned].Records.ElementAt(_random.Next(_logs[poisoned].Records.Count)));
        _coordinator.Step(new GroupInput.SetStartOffsets(++_numbers, Group, []), Now);
        _coordinator.WriteSome(Now);
    }

    public long NowMs { get; private set; }

    public Now Now => new(new Instant(NowMs * TimeSpan.TicksPerMillisecond), 1_700_000_000_000 + NowMs);

    public int Parked => _logs.Sum(static log => log.Parked.Count);

    public IReadOnlyList<LoggedBatch> LogOf(int partition) => _logs[partition].Batches;

    public void Run()
    {
        for (var turn = 0; turn < 250 && _hasFaults; turn++)
        {
            Fault();
            Turn();
        }

        _hasFaults = false;
        for (var end = NowMs + 120_000; !Enumerable.Range(0, _logs.Length).All(partition => StoredOf(partition)?.Offset == _logs[partition].End);)
        {
            Invariant.Require("SG4", NowMs < end, "records are neither accepted nor parked two minutes after the last fault");
            Turn();
        }

        var parked = _logs.SelectMany(static (log, partition) => log.Parked.Select(offset => (partition, offset))).ToList();
        Invariant.Require("SG5", _pill is not { } pill || parked.SequenceEqual([pill]), $"the poison pill is {_pill}, but [{string.Join(", ", parked)}] are parked");
    }

    /// <summary>A call that fails may still reach the coordinator, also after later ones.</summary>
    public void Call(int partition, ShareCall call, Action<ShareAnswer> onAnswer)
    {
        var (isAnswered, isLate) = (false, _hasFaults && _random.Chance(0.1));
        After(_random.Next(isLate ? 3000 : 20), () =>
        {
            _asked.Add(++_numbers, reply => After(_random.Next(20), () => Answer(((GroupReply.Shared)reply).Answer)));
            _coordinator.Step(new GroupInput.AccessShareState(_numbers, Group, Topic, partition, call), Now);
            CheckStored(partition);
        });
        After(isLate ? 100 : 3000, () => Answer(new(ErrorCode.RequestTimedOut)));

        void Answer(ShareAnswer answer)
        {
            if (!isAnswered)
            {
                isAnswered = true;
                onAnswer(answer);
            }
        }
    }

    /// <summary>Stores the dead letters of some records. The answer to that may be lost.</summary>
    public void Park(int partition, IReadOnlyList<RecordRun> runs, Action<IReadOnlyList<RecordRun>> onParked) => After(_random.Next(100), () =>
    {
        List<RecordRun> stored = _hasFaults && _random.Chance(0.4) ? [] : [.. runs.Take(1 + _random.Next(runs.Count))];
        foreach (var offset in _logs[partition].Records.Where(offset => stored.Exists(run => offset >= run.First && offset <= run.Last)))
        {
            Invariant.Require("SG2", !_logs[partition].Accepted.Contains(offset), $"{partition}/{offset} was accepted, and is parked");
            _logs[partition].Parked.Add(offset);
        }

        onParked(_hasFaults && _random.Chance(0.1) ? [] : stored);
    });

    private CommittedOffset? StoredOf(int partition) => _coordinator.Ledger.FindOffset(Group, Topic.Name, partition);

    private void CheckStored(int partition)
    {
        var (log, stored) = (_logs[partition], StoredOf(partition));
        foreach (var offset in log.Records)
        {
            var isDone = offset < stored?.Offset || stored?.Share!.Runs.Any(run => run.State == RecordState.Done && offset >= run.First && offset <= run.Last) == true;
            Invariant.Require("SG1", !isDone || log.Processed.Contains(offset) || log.Parked.Contains(offset), $"{partition}/{offset} is done, but was neither accepted nor parked");
            Invariant.Require("SG2", isDone || !log.Accepted.Contains(offset), $"the acceptance of {partition}/{offset} was confirmed, but is not stored");
        }
    }

    private void After(int ms, Action action) => _later.Enqueue(action, (NowMs + ms, ++_numbers));

    private void Turn()
    {
        NowMs += 1 + _random.Next(60);
        while (_later.TryPeek(out var action, out var due) && due.AtMs <= NowMs)
        {
            _later.Dequeue()();
        }

        _coordinator.WriteSome(Now);
        _leaders.RemoveAll(static leader => leader.HasEnded);
        _leaders.ForEach(static leader => leader.Tick());
        foreach (var partition in Enumerable.Range(0, _logs.Length).Where(partition => !_leaders.Exists(leader => leader.Partition == partition)))
        {
            Lead(partition);
        }

        foreach (var consumer in _consumers.Where(consumer => NowMs >= consumer.PausedUntilMs))
        {
            Work(consumer);
        }
    }

    private void Lead(int partition) => _leaders.Add(new(this, partition, _settings) { AcceptedBefore = [.. _logs[partition].Accepted] });

    /// <summary>A consumer processes all that it has fetched, from whichever brokers, before it acknowledges anything.</summary>
    private void Work(Consumer consumer)
    {
        if (consumer.Held.Exists(held => (held.Leader.Partition, held.Offset) == _pill))
        {
            Restart(consumer, closesSessions: true);
            return;
        }

        foreach (var held in consumer.Held.GroupBy(static held => held.Leader, static held => held.Offset).ToList())
        {
            var (log, acks) = (_logs[held.Key.Partition], held.Order().Take(_hasFaults && _random.Chance(0.2) ? 1 : int.MaxValue).Select(offset => new Acknowledgement(offset, offset, Judge(held.Key.Partition, offset))).ToList());
            var accepted = acks.Where(static ack => ack.Type == AcknowledgeType.Accept).Select(static ack => ack.First).ToList();
            var holds = held.Key.Acknowledge(consumer.Member, acks, error => log.Accepted.UnionWith(error == ErrorCode.None ? accepted : []));
            log.Processed.UnionWith(holds ? accepted : []);
            consumer.Held.RemoveAll(one => one.Leader == held.Key && acks.Exists(ack => ack.First == one.Offset && !(holds && ack.Type == AcknowledgeType.Renew)));
        }

        foreach (var leader in consumer.Held.Count > 0 ? [] : _leaders.Where(_ => _random.Chance(0.7)).ToList())
        {
            foreach (var range in leader.Fetch(consumer.Member, 1 + _random.Next(20), _random.Chance(0.3), hasOthers: false, out _))
            {
                consumer.Held.AddRange(Enumerable.Range(0, (int)(range.Last - range.First + 1)).Select(i => (leader, range.First + i)));
            }
        }
    }

    private AcknowledgeType Judge(int partition, long offset) => !_logs[partition].Records.Contains(offset) ? AcknowledgeType.Gap
        : (_hasFaults ? _random.Next(12) : -1) switch { 0 => AcknowledgeType.Reject, 1 => AcknowledgeType.Renew, 2 or 3 or 4 or 5 => AcknowledgeType.Release, _ => AcknowledgeType.Accept };

    private void Restart(Consumer consumer, bool closesSessions)
    {
        _leaders.ForEach(leader => leader.Release(closesSessions ? consumer.Member : ""));
        consumer.Held.Clear();
        (consumer.Member, consumer.PausedUntilMs) = ($"m{++_numbers}", NowMs + _random.Next(500));
    }

    private void Fault()
    {
        var consumer = _consumers[_random.Next(_consumers.Length)];
        switch (_random.Next(60))
        {
            case 0 or 1 or 2:
                Restart(consumer, closesSessions: _random.Chance(0.7));
                break;
            case 3 or 4:
                consumer.PausedUntilMs = NowMs + (_random.Chance(0.5) ? _settings.LockMs + _random.Next(150) : _random.Next(2 * _settings.LockMs));
                break;
            case 5 or 6 when _leaders.Count > 0:
                var old = _leaders[_random.Next(_leaders.Count)];
                After(_random.Chance(0.5) ? 0 : _random.Next(2000), old.Stop);
                Lead(old.Partition);
                break;
            case 7:
                _asked.Clear();
                _coordinator.Crash(Now);
                Enumerable.Range(0, _logs.Length).ToList().ForEach(CheckStored);
                break;
        }
    }

    private sealed class Consumer
    {
        public required string Member { get; set; }

        public long PausedUntilMs { get; set; }

        public List<(SimulatedLeader Leader, long Offset)> Held { get; } = [];
    }

    /// <summary>A partition's batches. Some are markers, and compaction has left gaps within and between them.</summary>
    private sealed class Log
    {
        public Log(Prng random)
        {
            for (var i = 5 + random.Next(15); i >= 0; i--)
            {
                var first = End + (random.Chance(0.1) ? random.Next(1000) : 0);
                var batch = i > 0 && random.Chance(0.1) ? new LoggedBatch(first, first, IsDeliverable: false) : new(first, first + random.Next(10));
                Batches.Add(batch);
                Records.UnionWith(Enumerable.Range(0, batch.IsDeliverable ? (int)(batch.Last - first + 1) : 0).Where(at => at == 0 || random.Chance(0.9)).Select(at => first + at));
            }
        }

        public List<LoggedBatch> Batches { get; } = [];

        public long End => Batches.Count == 0 ? 0 : Batches[^1].Last + 1;

        public SortedSet<long> Records { get; } = [];

        /// <summary>A member that held them has accepted them.</summary>
        public HashSet<long> Processed { get; } = [];

        /// <summary>That was confirmed to the member.</summary>
        public HashSet<long> Accepted { get; } = [];

        public SortedSet<long> Parked { get; } = [];
    }
}
