using Consensus;
using Kernel.Machines;

namespace Tests.Simulation.Consensus;

/// <summary>One node: a disk and, while the node is up, the production machine. Effects are performed as the production host performs them.</summary>
internal sealed class SimulatedReplica(QuorumSimulation quorum, int id, ReplicaKey key, SimulatedDisk disk)
{
    private readonly Outbox<RaftEffect> _outbox = new();
    private long _armedFor = long.MaxValue;
    private bool _isStepping;
    private RaftRole _role;
    private byte[] _fetched = [];

    public int Id => id;

    public ReplicaKey Key { get; private set; } = key;

    public SimulatedDisk Disk { get; private set; } = disk;

    /// <summary>Null while the node is down.</summary>
    public RaftMachine? Machine { get; private set; }

    /// <summary>What the machine's log holds, with hashes.</summary>
    public ChainedLog Log { get; } = new();

    /// <summary>Rises with every start. Timers and syncs of an earlier process are dropped.</summary>
    public int Incarnation { get; private set; }

    /// <summary>The last fetch of this process, and the node that it was sent to.</summary>
    public (int To, RaftMessage Request)? LastFetch { get; private set; }

    /// <summary>The process is paused until this time, and its inputs wait.</summary>
    public long PausedUntil { get; set; }

    public void Start()
    {
        var stored = Disk.Log;
        Log.Reset(stored.Start, stored.Config, stored.HashAt(stored.Start.Offset));
        Log.Write(stored.Start.Offset, [.. stored.Entries], stored.Entries.Count);
        Incarnation++;
        (_armedFor, _role, PausedUntil, LastFetch) = (long.MaxValue, RaftRole.Unattached, 0, null);
        Machine = new RaftMachine(
            quorum.Settings with { Relays = quorum.Settings.IsDistant && id >= 2 ? [(id - 1, ""), (id - 2, "")] : [] },
            new Voter(Key),
            new StoredReplica(Disk.Vote, stored.Start, stored.Config, [.. stored.Entries]),
            quorum.Random.NextBits());
        Step(new RaftInput.Started());
    }

    public void Crash()
    {
        Machine = null;
        Disk.Crash(quorum.Random);
        quorum.OnStopped(this);
    }

    /// <summary>The node gets an empty disk. With it, the node is another replica with the same node id.</summary>
    public void LoseDisk()
    {
        Machine = null;
        quorum.OnStopped(this);
        quorum.LostDisks[Key] = Disk.Log;
        Key = new ReplicaKey(id, quorum.Settings.Planted == PlantedBug.DirectoryIsIgnored ? Key.Directory : quorum.Random.NextGuid());
        Disk = new SimulatedDisk();
    }

    public void Step(RaftInput input)
    {
        if (Machine is not { } machine)
        {
            return;
        }

        _isStepping = true;
        quorum.Story?.Input(this, input);
        machine.Step(input, quorum.Now, _outbox);
        foreach (var effect in _outbox.Effects)
        {
            quorum.Story?.Effect(this, effect);
            Perform(effect);
            if (quorum.CrashesNow())
            {
                quorum.Story?.Says(this, "crashes in the middle of a step");
                Crash();
                break;
            }
        }

        _outbox.Clear();
        _isStepping = false;
        if (Machine is null)
        {
            return;
        }

        if (machine.Role != _role)
        {
            _role = machine.Role;
            quorum.Story?.Role(this, _role);
            if (_role == RaftRole.Leader)
            {
                quorum.Promises.OnLeader(Key, machine.Epoch, Log);
            }
        }

        quorum.Promises.OnEpoch(Key, machine.Epoch);
        if (machine.IsCurrent)
        {
            quorum.Promises.OnCurrent(Key, machine.HighWatermark);
        }

        Arm();
    }

    public void OnTimer(long armedFor)
    {
        if (Machine is null || armedFor != _armedFor)
        {
            return;
        }

        _armedFor = long.MaxValue;
        if (Machine.Deadline is { } due && due.Ticks <= quorum.Ticks)
        {
            Step(QuorumSimulation.Deadline);
        }
        else
        {
            Arm();
        }
    }

    /// <summary>The running sync ends: its writes are durable, unless the disk is full.</summary>
    public void OnSynced()
    {
        var count = Disk.Syncing;
        Disk.Syncing = 0;
        for (var i = 0; i < count; i++)
        {
            var work = Disk.Pending[0];
            if (Disk.IsFull && work.Write is { Entries.Length: > 0 } refused)
            {
                // Like the production host, drop all later writes together with the refused one.
                if (Machine!.Role == RaftRole.Leader)
                {
                    quorum.Promises.OnRefused(this, refused.Offset, quorum.Nodes);
                }

                Disk.Log.Write(refused.Offset, [], 0);
                Disk.Pending.Clear();
                Log.Write(refused.Offset, [], 0);
                Step(new RaftInput.WriteRefused(refused.Number));
                return;
            }

            Disk.Pending.RemoveAt(0);
            Disk.Apply(work);
            Confirm(work, isLast: i == count - 1);
            if (Machine is null)
            {
                return;
            }
        }

        StartSync();
    }

    /// <summary>Takes a snapshot of what this node has applied.</summary>
    public void TakeSnapshot()
    {
        if (Machine is { } machine && machine.HighWatermark > machine.SnapshotPosition.Offset && machine.HighWatermark >= machine.Log.Start)
        {
            var at = machine.Log.PositionAt(machine.HighWatermark);
            var config = machine.Log.ConfigAt(quorum.Settings.Planted == PlantedBug.SnapshotHasTheNewestVoters ? long.MaxValue : at.Offset);
            quorum.Promises.OnSnapshot(Key, at, config, Log.HashAt(at.Offset));
            Add(new DiskWork(null, at, config, null));
        }
    }

    private void Confirm(DiskWork work, bool isLast)
    {
        if (work.Write is { } write)
        {
            if (isLast || Disk.Pending.Count == 0 || Disk.Pending[0].Write is null)
            {
                Step(new RaftInput.Written(write.Number));
            }
        }
        else if (work.Hash is { } hash)
        {
            Log.Reset(work.Snapshot, work.Config!, hash);
            Step(new RaftInput.SnapshotInstalled(work.Snapshot, work.Config));
        }
        else
        {
            Step(new RaftInput.SnapshotTaken(work.Snapshot, work.Snapshot.Offset - quorum.Random.Next(20)));
        }
    }

    private void Perform(RaftEffect effect)
    {
        switch (effect)
        {
            case RaftEffect.SaveVote save:
                Disk.Vote = save.State;
                break;
            case RaftEffect.WriteLog write:
                if (Machine!.Role == RaftRole.Leader)
                {
                    quorum.Promises.OnLeaderWrite(Key, Machine.Epoch, write.Offset, write.Entries.Length);
                }

                Log.Write(write.Offset, write.Entries, write.Entries.Length);
                quorum.Promises.OnWrite(Key, Log, write.Offset);
                Add(new DiskWork(write, default, null, null));
                break;
            case RaftEffect.Commit commit:
                quorum.Promises.OnCommit(Key, Machine!.Epoch, Log, commit.HighWatermark, (offset, hash) => quorum.HasMajority(Machine.Log.Config, offset, hash));
                break;
            case RaftEffect.Send send:
                Check(send.Message);
                LastFetch = send.Message is RaftMessage.FetchRequest or RaftMessage.FetchSnapshotRequest ? (send.To, send.Message) : LastFetch;
                quorum.Send(this, send.To, send.Message);
                break;
            case RaftEffect.Respond respond:
                if (respond.Message is RaftMessage.VoteResponse { IsGranted: true, IsPreVote: false } vote)
                {
                    quorum.Promises.OnVote(Key, vote.Epoch, quorum.CandidateOf(respond.To), Disk.Vote);
                }

                quorum.Send(this, respond.To, respond.Message);
                break;
            case RaftEffect.SendSnapshot send:
                SendSnapshot(send);
                break;
            case RaftEffect.KeepSnapshot keep:
                _fetched = keep.Position == 0 ? [.. keep.Bytes.Span] : [.. _fetched, .. keep.Bytes.Span];
                break;
            case RaftEffect.InstallSnapshot install:
                var hash = BitConverter.ToUInt64(_fetched);
                EntryCodec.TryDecode(_fetched.AsSpan(8), out var config);
                quorum.Promises.OnSnapshot(Key, install.Snapshot, config, hash);
                Add(new DiskWork(null, install.Snapshot, config, hash));
                break;
            case RaftEffect.VotersAnswered answered:
                quorum.OnVotersAnswered(answered);
                break;
            default:
                throw new InvalidOperationException(effect.ToString());
        }
    }

    private void Check(RaftMessage message)
    {
        if (message is RaftMessage.FetchRequest fetch)
        {
            Promises.OnFetch(fetch, Log, Disk.Log);
        }
        else if (message is RaftMessage.VoteRequest { IsPreVote: false } vote)
        {
            quorum.Promises.OnVote(Key, vote.Epoch, Key, Disk.Vote);
        }
    }

    /// <summary>Sends a part of a snapshot, at most 40 bytes. A snapshot consists of the hash of the state and the voters.</summary>
    private void SendSnapshot(RaftEffect.SendSnapshot send)
    {
        var (response, durable) = (send.Response, Disk.Log);
        if (durable.Start != response.Snapshot)
        {
            quorum.Send(this, send.To, response with { Error = FetchError.SnapshotNotFound });
            return;
        }

        byte[] bytes = [.. BitConverter.GetBytes(durable.HashAt(durable.Start.Offset)), .. EntryCodec.Encode(durable.Config)];
        var (from, count) = ((int)response.Position, Math.Min(40, bytes.Length - (int)response.Position));
        quorum.Send(this, send.To, response with { Size = bytes.Length, Bytes = bytes.AsMemory(from, count) });
    }

    private void Add(DiskWork work)
    {
        Disk.Pending.Add(work);
        StartSync();
    }

    private void StartSync()
    {
        if (Disk.Syncing == 0 && Disk.Pending.Count > 0 && Machine is not null)
        {
            Disk.Syncing = Disk.Pending.Count;
            quorum.ScheduleSync(this);
        }
    }

    private void Arm()
    {
        if (!_isStepping && Machine!.Deadline is { } deadline && deadline.Ticks < _armedFor)
        {
            _armedFor = Math.Max(deadline.Ticks, quorum.Ticks + 1);
            quorum.ScheduleTimer(this, _armedFor);
        }
    }
}
