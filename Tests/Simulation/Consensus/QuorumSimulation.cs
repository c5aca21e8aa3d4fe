using Consensus;
using Kernel.Machines;

namespace Tests.Simulation.Consensus;

/// <summary>
/// A quorum of production machines over a simulated network, disks and clock. The same seed always gives the same run. <see cref="Swarm"/> describes the faults.
/// Then the faults end, and the quorum must commit new entries on all replicas.
/// </summary>
internal sealed partial class QuorumSimulation
{
    public static readonly RaftInput.DeadlineReached Deadline = new();
    private const long Ms = TimeSpan.TicksPerMillisecond;
    private readonly PriorityQueue<Happening, (long Ticks, int Order)> _happenings = new();
    private readonly SimulatedReplica[] _nodes;
    private readonly bool[,] _isCut;
    private readonly Swarm _swarm;
    private int _order;
    private bool _isHealed;
    private ReplicaKey _candidate;

    public QuorumSimulation(ulong seed, PlantedBug planted = PlantedBug.None, Swarm? swarm = null, Story? story = null)
    {
        Random = new Prng(seed);
        _swarm = swarm ?? Swarm.Draw(Random, planted);
        Story = story;
        var count = _swarm.Voters + _swarm.Observers;
        _isCut = new bool[count, count];
        Settings = new RaftSettings
        {
            ElectionTimeout = TimeSpan.FromMilliseconds(100),
            FetchTimeout = TimeSpan.FromMilliseconds(300),
            MaxFetchWait = TimeSpan.FromMilliseconds(80),
            RequestTimeout = TimeSpan.FromMilliseconds(150),
            RetryBackoff = TimeSpan.FromMilliseconds(10),
            MaxFetchBytes = 64,
            IsDistant = _swarm.IsDistant,
            RelayTimeout = TimeSpan.FromMilliseconds(150),
            Contacts = [.. Enumerable.Range(0, count).Select(i => (i, ""))],
            Planted = _swarm.Planted,
        };

        var keys = Enumerable.Range(0, count).Select(i => new ReplicaKey(i, Random.NextGuid())).ToArray();
        var config = new QuorumConfig([.. keys.Take(_swarm.Voters).Select(k => new Voter(k))], 1);
        Promises = new Promises(1, 7, config);
        _nodes = new SimulatedReplica[count];
        for (var i = 0; i < count; i++)
        {
            var disk = new SimulatedDisk();
            if (i < _swarm.Voters)
            {
                disk.Log.Reset(new LogPosition(1, 1), config, 7);
                disk.Vote = new VoteState(1, null);
            }

            _nodes[i] = new SimulatedReplica(this, i, keys[i], disk);
        }
    }

    public Prng Random { get; }

    public RaftSettings Settings { get; }

    public Promises Promises { get; }

    /// <summary>The logs on lost disks, by the replica that had the disk.</summary>
    public Dictionary<ReplicaKey, ChainedLog> LostDisks { get; } = [];

    public Story? Story { get; }

    public long Ticks { get; private set; }

    public long Events { get; private set; }

    public Now Now => new(new Instant(Ticks), 1_700_000_000_000 + (Ticks / Ms));

    public IReadOnlyList<SimulatedReplica> Nodes => _nodes;

    /// <summary>Runs the faults, then heals and expects agreement.</summary>
    public void Run()
    {
        StartAll();
        ScheduleFaults();
        RunFor(_swarm.FaultsMs);
        Heal();
        AgreeWithin(20_000);
        if (Random.Chance(0.25))
        {
            ReturnNode();
        }
    }

    public void StartAll()
    {
        foreach (var node in _nodes)
        {
            node.Start();
        }
    }

    public void RunFor(int ms, Func<bool>? until = null)
    {
        var end = Ticks + (ms * Ms);
        while (_happenings.TryPeek(out var happening, out var at) && at.Ticks <= end && until?.Invoke() != true)
        {
            _happenings.Dequeue();
            Ticks = at.Ticks;
            Events++;
            Happen(happening);
        }

        Ticks = until is null ? end : Ticks;
    }

    public void Send(SimulatedReplica from, int to, RaftMessage message)
    {
        if (_swarm.SkipsPreVotes && message is RaftMessage.VoteRequest { IsPreVote: true } asked)
        {
            Deliver(to, from.Id, new RaftMessage.VoteResponse(asked.Voter, asked.Epoch, null, IsGranted: true, IsPreVote: true));
            return;
        }

        if (to < 0 || to >= _nodes.Length || _isCut[from.Id, to])
        {
            return;
        }

        if (_isHealed || _swarm.Loss == 0 || !Random.Chance(_swarm.Loss))
        {
            Deliver(from.Id, to, message);
            if (_swarm.Duplicates > 0 && Random.Chance(_swarm.Duplicates))
            {
                Deliver(from.Id, to, message);
            }
        }
        else if (Random.Chance(0.5))
        {
            // The message is lost because its connection failed, and the sender notices this.
            Return(from, message);
        }
    }

    /// <summary>The process has stopped, so its connections fail. Nodes that wait for its response to a fetch notice this.</summary>
    public void OnStopped(SimulatedReplica stopped)
    {
        foreach (var node in _nodes)
        {
            if (node.LastFetch is var (to, request) && to == stopped.Id && !_isCut[to, node.Id])
            {
                Return(node, request);
            }
        }
    }

    public void ScheduleSync(SimulatedReplica node) =>
        After(Random.Next((int)((_isHealed ? 1 : _swarm.MaxDiskMs) * Ms) + 1), new Happening(What.Sync, node.Id, node.Incarnation));

    public void ScheduleTimer(SimulatedReplica node, long at) => After(at - Ticks, new Happening(What.Timer, node.Id, node.Incarnation, At: at));

    /// <summary>Whether a majority of the voters has everything before the offset on its disk, or had it when the disk was lost.</summary>
    public bool HasMajority(QuorumConfig config, long offset, ulong hash)
    {
        var durable = 0;
        foreach (var voter in config.Voters)
        {
            var node = _nodes[voter.Key.Id];
            var log = node.Key == voter.Key ? node.Disk.Log : LostDisks.GetValueOrDefault(voter.Key);
            durable += log?.End >= offset && (offset < log.Start.Offset || log.HashAt(offset) == hash) ? 1 : 0;
        }

        return durable >= config.Majority;
    }

    /// <summary>The candidate whose vote request the current step answers.</summary>
    public ReplicaKey CandidateOf(int node) => _candidate.Id == node ? _candidate : _nodes[node].Key;

    public void Cut(int a, int b, bool isCut = true) => (_isCut[a, b], _isCut[b, a]) = (isCut, isCut);

    /// <summary>Tells the sender of a request that no response will come.</summary>
    private void Return(SimulatedReplica sender, RaftMessage message)
    {
        if (message is RaftMessage.VoteRequest or RaftMessage.BeginQuorumEpochRequest or RaftMessage.EndQuorumEpochRequest or RaftMessage.FetchRequest
            or RaftMessage.FetchSnapshotRequest)
        {
            After(Ms / 10, new Happening(What.Undelivered, sender.Id, sender.Incarnation, message));
        }
    }

    private void Deliver(int from, int to, RaftMessage message)
    {
        var delay = Random.Next((int)((_isHealed ? 1 : _swarm.MaxDelayMs) * Ms)) + (Ms / 10);
        After(delay, new Happening(What.Message, to, from, message));
    }

    private void After(long ticks, Happening happening) => _happenings.Enqueue(happening, (Ticks + ticks, _order++));

    private void Happen(Happening happening)
    {
        var node = _nodes[happening.Node];
        if (node.PausedUntil > Ticks && happening.What is What.Message or What.Undelivered or What.Sync or What.Timer)
        {
            After(node.PausedUntil - Ticks, happening);
            return;
        }

        switch (happening.What)
        {
            case What.Message when node.Machine is null && !_isCut[node.Id, happening.Other]:
                Return(_nodes[happening.Other], happening.Message!);
                break;
            case What.Message:
                _candidate = happening.Message is RaftMessage.VoteRequest vote ? vote.Candidate : default;
                node.Step(new RaftInput.Received(happening.Other, happening.Message!));
                break;
            case What.Undelivered when happening.Other == node.Incarnation:
                node.Step(new RaftInput.Undelivered(happening.Message!));
                break;
            case What.Timer when happening.Other == node.Incarnation:
                node.OnTimer(happening.At);
                break;
            case What.Sync when happening.Other == node.Incarnation && node.Machine is not null:
                node.OnSynced();
                break;
            case What.Undelivered or What.Timer or What.Sync:
                break;
            default:
                HappenFault(happening.What, node, happening.Other);
                break;
        }
    }

    private enum What : byte
    {
        Message,
        Undelivered,
        Timer,
        Sync,
        Propose,
        Crash,
        Restart,
        Partition,
        Rejoin,
        Pause,
        FullDisk,
        EmptyDisk,
        LostDisk,
        ChangeVoters,
        Snapshot,
    }

    private readonly record struct Happening(What What, int Node, int Other = 0, RaftMessage? Message = null, long At = 0);
}
