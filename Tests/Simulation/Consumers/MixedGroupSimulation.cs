using Broker.Core.Groups;
using Kernel.Machines;
using Protocol.Wire;
using Tests.Simulation.Groups;

namespace Tests.Simulation.Consumers;

/// <summary>
/// One group whose consumers use both protocols, so that it is upgraded and downgraded again and again. Consumers die, pause, leave and restart with the other protocol. The
/// topic grows, connections break, and the coordinator crashes with a part of its last records. The checks are G1 to G6 of <c>Tests/Simulation/README.md</c>.
/// </summary>
internal sealed class MixedGroupSimulation
{
    public const string Group = "g";
    public const string Topic = "t";
    public const int SessionMs = 30_000;
    public const int RebalanceMs = 10_000;
    public const int HeartbeatMs = 2000;
    public static readonly Guid TopicId = new(1, 2, 3, new byte[8]);

    private const int Turns = 300;

    private readonly GroupCoordinatorModel _coordinator;
    private readonly Dictionary<long, Action<GroupReply>> _asked = [];
    private readonly Queue<Action> _replies = new();
    private readonly List<(long AtMs, SimulatedConsumer Sender, string MemberId, int Epoch, int Partition, long Offset)> _delayed = [];
    private readonly Slot[] _slots;
    private readonly Track[] _tracks = [.. Enumerable.Range(0, 12).Select(static _ => new Track())];
    private readonly bool _isCooperative;
    private readonly double _modernShare;
    private long _requests;

    public MixedGroupSimulation(ulong seed, GroupBug bug = GroupBug.None)
    {
        Random = new Prng(seed);
        var settings = new GroupSettings { InitialRebalanceDelay = TimeSpan.FromSeconds(Random.Next(2)), OffsetsRetentionCheckInterval = TimeSpan.FromDays(1), Bug = bug };
        _coordinator = new(settings, Random, Now, OnAnswer);
        (_isCooperative, _modernShare, Partitions) = (Random.Chance(0.5), Random.NextDouble(), 1 + Random.Next(6));
        _slots = [.. Enumerable.Range(0, 2 + Random.Next(4)).Select(i => new Slot(Random.Chance(0.3) ? $"i{i}" : null))];
        ChangeTopic();
    }

    public Prng Random { get; }

    public long NowMs { get; private set; }

    public int Partitions { get; private set; }

    public bool HasTopicGrown { get; private set; }

    public long NextRequest => _requests + 1;

    /// <summary>How often the group has changed its type while it had members.</summary>
    public int Conversions { get; private set; }

    private Now Now => new(new Instant(NowMs * TimeSpan.TicksPerMillisecond), 1_700_000_000_000 + NowMs);

    private IEnumerable<SimulatedConsumer> Living => _slots.Select(static slot => slot.Consumer).OfType<SimulatedConsumer>().Where(static consumer => !consumer.IsDead);

    private bool IsModern => _coordinator.Ledger.Memberships.Find(Group) is { Epoch: not null };

    public void Run()
    {
        for (var turn = 0; turn < Turns; turn++)
        {
            var wasModern = IsModern;
            Fault(_slots[Random.Next(_slots.Length)]);
            Turn(writes: Random.Chance(0.7));
            Conversions += wasModern != IsModern && Living.Any(static consumer => consumer.Owned.Count > 0) ? 1 : 0;
        }

        foreach (var slot in _slots)
        {
            slot.PausedUntilMs = 0;
            Start(slot, chance: 0.5);
        }

        // A conversion starts all sessions again, so a dead member can outlive several.
        for (var start = NowMs; NowMs < start + (SessionMs / 2) || WhyUnsettled() is not null;)
        {
            Invariant.Require("G5", NowMs < start + (4 * SessionMs), $"{WhyUnsettled()}");
            Start(_slots[0], chance: 1);
            Turn(writes: true);
        }

        Invariant.Require("G4", GroupCoordinatorModel.Fingerprint(_coordinator.Ledger) == GroupCoordinatorModel.Fingerprint(_coordinator.Replay()), "the log does not say what the ledger has");
    }

    public void Send(Func<long, GroupInput> input, Action<GroupReply> onReply)
    {
        _asked.Add(++_requests, onReply);
        _coordinator.Step(input(_requests), Now);
    }

    /// <summary>Only a consumer that the group has removed may still think that it owns the partition.</summary>
    public void OnTaken(SimulatedConsumer taker, int partition)
    {
        NoteZombies();
        foreach (var other in Living.Where(other => other.Owned.Contains(partition) && !other.IsZombie && !taker.IsZombie))
        {
            Invariant.Require("G1", !IsMember(taker), $"{taker.MemberId} gets partition {partition}, which {other.MemberId} owns");
        }

        _tracks[partition].Owner = IsMember(taker) ? taker : _tracks[partition].Owner;
        taker.IsZombie |= !IsMember(taker);
    }

    public void NoteZombies()
    {
        foreach (var consumer in Living.Where(consumer => consumer is { Owned.Count: > 0, IsZombie: false } && !IsMember(consumer)))
        {
            consumer.IsZombie = true;
        }
    }

    /// <summary>Returns the position after some records.</summary>
    public long Process(int partition, long position)
    {
        position += Random.Next(3);
        _tracks[partition].Processed = Math.Max(_tracks[partition].Processed, position);
        return position;
    }

    public void FetchOffset(int partition, Action<long> onOffset)
    {
        var (track, acknowledged) = (_tracks[partition], _tracks[partition].Acknowledged);
        Send(request => new GroupInput.FetchOffsets(request, Group, [new(Topic, partition)]), reply =>
        {
            var offset = ((GroupReply.Fetched)reply).Found[0].Value?.Offset ?? 0;
            Invariant.Require("G2", offset >= acknowledged, $"partition {partition} is at {offset}, although {acknowledged} was acknowledged");
            Invariant.Require("G6", offset <= track.Processed, $"partition {partition} is at {offset}, but was processed only up to {track.Processed}");
            onOffset(offset);
        });
    }

    public void Commit(SimulatedConsumer consumer, int partition, long offset)
    {
        NoteZombies();

        // Kafka's protocols do not check the partitions of a member that has the present epoch, and a zombie may have joined again with its old ones.
        if (!consumer.IsZombie || !IsMember(consumer))
        {
            SendCommit(consumer, consumer.MemberId, consumer.Epoch, partition, offset);
        }
    }

    /// <summary>Keeps a commit in the network until another consumer has the partition.</summary>
    public void Delay(SimulatedConsumer consumer, int partition, long offset)
    {
        if (!consumer.IsZombie)
        {
            _delayed.Add((NowMs, consumer, consumer.MemberId, consumer.Epoch, partition, offset));
        }
    }

    private string? WhyUnsettled()
    {
        var owned = Living.SelectMany(static consumer => consumer.Owned).Order().ToList();
        return !Living.All(static consumer => consumer.IsSettled) || !owned.SequenceEqual(Enumerable.Range(0, Partitions)) ? $"of {Partitions} partitions, [{string.Join(' ', owned)}] are read"
            : IsModern != Living.Any(static consumer => consumer is ModernConsumer) ? "the group's type is not that of its members"
            : null;
    }

    private void SendCommit(SimulatedConsumer sender, string memberId, int epoch, int partition, long offset)
    {
        var track = _tracks[partition];
        var owner = track.Owner != sender && track.Owner?.Owned.Contains(partition) == true && !track.Owner.IsZombie ? track.Owner : null;
        Send(request => new GroupInput.CommitOffsets(request, Group, memberId, sender.Instance, epoch, -1, [new(Topic, TopicId, partition, offset, -1, null)]), reply =>
        {
            Invariant.Require("G3", reply.Error != ErrorCode.None || owner is null, $"{memberId} commits partition {partition} with epoch {epoch}, although {owner?.MemberId} owns it");
            track.Acknowledged = reply.Error == ErrorCode.None ? Math.Max(track.Acknowledged, offset) : track.Acknowledged;
        });
    }

    private bool IsMember(SimulatedConsumer consumer)
    {
        if (_coordinator.Ledger.Memberships.Find(Group) is { Epoch: not null } members)
        {
            return members.Subscriptions.ContainsKey(consumer.MemberId);
        }

        var isMember = false;
        _asked.Add(++_requests, reply => isMember = ((GroupReply.Described)reply).Group.Members.Any(member => member.MemberId == consumer.MemberId));
        _coordinator.Step(new GroupInput.Describe(_requests, Group), Now);
        return isMember;
    }

    /// <summary>Consumers get their answers a moment later.</summary>
    private void OnAnswer(long request, GroupReply reply)
    {
        Invariant.Require("G4", _asked.Remove(request, out var onReply), "a request is answered twice");

        // The classic protocol keeps a static member that misses a rebalance, with its last subscription. Only its old generation fences it.
        foreach (var member in reply is GroupReply.Joined { SkipAssignment: false } joined ? joined.Members.Where(static member => member.InstanceId is not null) : [])
        {
            Living.Where(consumer => consumer.MemberId == member.MemberId && consumer.Owned.Except(ClassicConsumer.ClaimsOf(member)).Any()).ToList().ForEach(static late => late.IsZombie = true);
        }

        if (reply is GroupReply.Described)
        {
            onReply!(reply);
        }
        else
        {
            _replies.Enqueue(() => onReply!(reply));
        }
    }

    private void Turn(bool writes)
    {
        NowMs += 1 + Random.Next(800);
        _coordinator.Step(new GroupInput.Tick(), Now);
        var first = Random.Next(_slots.Length);
        foreach (var slot in _slots[first..].Concat(_slots[..first]).Where(slot => slot.Consumer is { IsDead: false } && NowMs >= slot.PausedUntilMs))
        {
            slot.Consumer!.Act();
            Deliver();
        }

        _delayed.RemoveAll(commit => NowMs - commit.AtMs > 5000);
        NoteZombies();
        foreach (var commit in _delayed.FindAll(commit => _tracks[commit.Partition].Owner is { IsZombie: false } owner && owner != commit.Sender && owner.Owned.Contains(commit.Partition)))
        {
            _delayed.Remove(commit);
            SendCommit(commit.Sender, commit.MemberId, commit.Epoch, commit.Partition, commit.Offset);
        }

        for (var i = writes ? 4 : 0; i > 0; i--)
        {
            _coordinator.WriteSome(Now);
        }

        Deliver();
    }

    private void Deliver()
    {
        while (_replies.TryDequeue(out var deliver))
        {
            deliver();
        }
    }

    private void Fault(Slot slot)
    {
        var consumer = slot.Consumer is { IsDead: false } living ? living : null;
        switch (Random.Next(60))
        {
            case < 12:
                Start(slot, chance: 1);
                break;
            case 12:
                consumer?.Die();
                break;
            case 13 or 14 or 15:
                consumer?.Close();
                break;
            case 16 or 17:
                consumer?.Disconnect();
                break;
            case 18:
                slot.PausedUntilMs = NowMs + Random.Next(2 * SessionMs);
                break;
            case 19 when Partitions < _tracks.Length && Random.Chance(0.3):
                (Partitions, HasTopicGrown) = (Partitions + 1, true);
                ChangeTopic();
                break;
            case 20 or 21:
                _asked.Clear();
                _coordinator.Crash(Now);
                Living.ToList().ForEach(static each => each.Disconnect());
                break;
        }
    }

    private void Start(Slot slot, double chance)
    {
        if (slot.Consumer is null or { IsDead: true } && Random.Chance(chance))
        {
            slot.Consumer = Random.Chance(_modernShare) ? new ModernConsumer(this, slot.Instance) : new ClassicConsumer(this, slot.Instance, _isCooperative);
            slot.PausedUntilMs = 0;
        }
    }

    private void ChangeTopic()
    {
        var cluster = GroupCoordinatorModel.ClusterWith(TopicId, Topic, Partitions, Group, ("consumer.session.timeout.ms", $"{SessionMs}"), ("consumer.heartbeat.interval.ms", $"{HeartbeatMs}"));
        _coordinator.Step(new GroupInput.ClusterChanged(cluster), Now);
        Living.ToList().ForEach(static consumer => consumer.OnTopicChanged());
    }

    /// <summary>The place of one process, which may be started again.</summary>
    private sealed class Slot(string? instance)
    {
        public string? Instance => instance;

        public SimulatedConsumer? Consumer { get; set; }

        public long PausedUntilMs { get; set; }
    }

    private sealed class Track
    {
        public SimulatedConsumer? Owner { get; set; }

        public long Processed { get; set; }

        public long Acknowledged { get; set; }
    }
}
