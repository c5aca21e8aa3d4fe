using Broker.Core.Metadata;
using Broker.Core.Tiering;
using Broker.Node.Partitions;
using Protocol.Wire;
using Protocol.Wire.Records;
using Tests.Simulation.Storage;

namespace Tests.Simulation.Tiering;

/// <summary>
/// The faults of one run. Brokers crash, lose power within a change of the disk, pause, are cut off, and get full, empty or old disks. The store fails and loses objects.
/// A failover cuts the log, and the whole cluster is lost and restored.
/// </summary>
internal sealed class TieringFaults(TieringSimulation world)
{
    // What the topic's home has written while this cluster is a mirror, by base offset.
    private readonly Dictionary<long, byte[]> _homeBatches = [];

    // An emptied store gets a replica's copy of the manifest. So a run that loses manifests neither loses all disks, nor fills one.
    private readonly bool _losesManifests = world.Random.Chance(0.3);
    private (CrashingDisk Disk, TopicImage Topic)? _backup;

    // The offsets that were written, but not committed, when the backup was made.
    private (long From, long To) _uncommittedInBackup;
    private (TieredBroker Broker, int Life, int Epoch)? _cutBy;
    private long? _cutAt;
    private long _restoredEnd;
    private int _homeEpoch;
    private bool _isOver;

    /// <summary>Whether a failover is removing records. Clients wait meanwhile.</summary>
    public bool IsCutting => _cutAt is not null;

    /// <summary>The offset from which it removes them; null if no failover does.</summary>
    public long? CutAt => _cutAt;

    /// <summary>Whether the next append may take the offsets of committed records, because the leader has lost them.</summary>
    public bool MayLoseRecords { get; private set; }

    private ModelController Controller => world.Controller;

    public void Begin()
    {
        (world.Store.Faults, world.Store.MaxDelayMs) = (world.Random.Next(4) * 0.02, 5 + world.Random.Next(60));
        Next();
    }

    public void End()
    {
        (_isOver, world.Store.Faults, world.Store.DownUntilMs, world.Store.MaxDelayMs) = (true, 0, 0, 5);
        foreach (var broker in world.Brokers)
        {
            (broker.LosesPowerSoon, broker.Disk.IsFull) = (false, false);
        }
    }

    public void OnCrash(TieredBroker broker)
    {
        Controller.Fence(broker.Id);
        broker.IsCutOff = false;
        var life = broker.Life;
        world.After(100 + world.Random.Next(2_000), () =>
        {
            if (!broker.IsUp && broker.Life == life)
            {
                broker.Disk.IsFull = false;
                Controller.Unfence(broker.Id);
                broker.Start();
            }
        });
    }

    /// <summary>Appends a batch as a producer, or as the link if the topic is a mirror.</summary>
    public void Append(Partition leader, byte[] batch, long homeStart)
    {
        var end = leader.LogEndOffset;
        if (leader.Topic.Mirror is { } mirror)
        {
            RecordBatch.PatchOffsets(batch, end, _homeEpoch);
            _homeBatches.TryAdd(end, batch);
            leader.AppendMirrored(_homeBatches[end], mirror.FencingEpoch, homeStart);
        }
        else if (leader.IsWritable)
        {
            Write(leader, () => leader.AppendInternal(batch));
        }
    }

    /// <summary>Runs what may append to a log. A home's first append after the loss of its disk decides which records are lost.</summary>
    public void Write(Partition leader, Action write)
    {
        var decides = MayLoseRecords && leader is { IsLeader: true, IsWritable: true, Topic.Mirror: null };
        if (decides)
        {
            FollowBackup(leader);
        }

        var end = leader.LogEndOffset;
        write();
        if (decides && leader.LogEndOffset > end)
        {
            Invariant.Require("S3", end >= _restoredEnd, $"the store had records up to {_restoredEnd}, and the home continues at {end}. {world}");
            world.Truth.TruncateTo(end);
            (MayLoseRecords, _restoredEnd, _backup, _uncommittedInBackup) = (false, 0, null, default);
        }
    }

    /// <summary>
    /// A power cut after the backup may have removed uncommitted batches, so that others got their offsets. The old disk brings the
    /// first ones back, and its log counts.
    /// </summary>
    private void FollowBackup(Partition leader)
    {
        var to = Math.Min(_uncommittedInBackup.To, leader.LogEndOffset);
        for (var offset = Math.Max(_uncommittedInBackup.From, leader.LocalStartOffset); offset < Math.Min(to, world.Truth.End); offset++)
        {
            if (leader.EpochAt(offset) < world.Truth.EpochAt(offset))
            {
                world.Count("old disk with replaced records");
                world.Truth.TruncateTo(offset);
                world.Truth.Extend(leader);
            }
        }
    }

    private void Next() => world.After(100 + world.Random.Next(1_300), () =>
    {
        if (!_isOver)
        {
            Strike(world.Brokers[world.Random.Chance(0.5) && Controller.State.Leader >= 0 ? Controller.State.Leader : world.Random.Next(world.Brokers.Length)]);
            Next();
        }
    });

    private void Strike(TieredBroker broker)
    {
        var (random, store) = (world.Random, world.Store);
        var isCalm = !IsCutting && !MayLoseRecords;
        switch (random.Next(14))
        {
            case 0 when broker.IsUp && !MayLoseRecords:
                broker.Crash(random.Chance(0.5) ? broker.Disk.Operations.Count : null);
                if (Controller.State.Leader != broker.Id && !Controller.State.InSync.Contains(broker.Id) && random.Chance(0.6))
                {
                    broker.Disk = new();
                    world.Count("empty disk");
                }

                break;
            case 1 or 2 when !MayLoseRecords:
                broker.LosesPowerSoon = true;
                break;
            case 3 or 4 when broker is { IsUp: true, IsCutOff: false } && world.Brokers.Length > 1 && !MayLoseRecords:
                CutOff(broker, pauses: random.Chance(0.5));
                break;
            case 5:
                store.DownUntilMs = world.NowMs + random.Next(4_000);
                break;
            case 6 when broker is { IsUp: true, Disk: var disk } && !_losesManifests:
                world.Count("full disk", broker);
                disk.IsFull = true;
                world.After(random.Next(2_000), () => disk.IsFull = false);
                break;
            case 6 or 11 when _losesManifests && isCalm && world.Manifest is { Pages: [_, ..] pages }:
                world.Count("damaged page");
                store.Damage(RemoteKeys.Page(TieringSimulation.LogId, pages[random.Next(pages.Length)].Name));
                break;
            case 7 when store.Objects.Keys.Where(MayDamage).ToList() is { Count: > 0 } keys && isCalm:
                world.Count("damage");
                store.Damage(_losesManifests && random.Chance(0.5) ? keys[^1] : keys[random.Next(keys.Count)]);
                break;
            case 8 when Controller.State is { Leader: >= 0, InSync: var inSync } && isCalm:
                Controller.Elect(inSync[random.Next(inSync.Count)], inSync, Controller.State.IsRecovering);
                break;
            case 9 when isCalm && Controller.Leader is { Partition: { Topic.Mirror: null, IsCaughtUp: true } leader }:
                FailOver(leader);
                break;
            case 10 when isCalm && Controller.Topic.Mirror is { } mirror:
                Promote(mirror);
                break;
            case 11 when isCalm && !_losesManifests && Controller.Topic.Mirror is null && random.Chance(0.5):
                LoseCluster();
                break;
            case 12 or 13 when isCalm && Controller.Topic.Mirror is null:
                (world.Brokers.Length == 1 ? (Action<TieredBroker>)UseOldDisk : ElectUncleanly)(broker);
                break;
        }
    }

    private bool MayDamage(string key) => _losesManifests || RemoteKeys.SegmentOf(TieringSimulation.LogId, key) is not null;

    /// <summary>It continues to lead as far as it knows, and reaches the store.</summary>
    private void CutOff(TieredBroker broker, bool pauses)
    {
        var (life, forMs) = (broker.Life, 500 + world.Random.Next(4_000));
        (broker.IsCutOff, broker.PausedUntilMs) = (true, pauses ? world.NowMs + (forMs / 2) : 0);
        Controller.Fence(broker.Id);
        world.After(forMs, () => world.Run(broker, life, () =>
        {
            broker.IsCutOff = false;
            Controller.Unfence(broker.Id);
        }));
    }

    /// <summary>Another region has taken over without the newest records, so this cluster removes them and becomes a mirror.</summary>
    private void FailOver(Partition leader)
    {
        world.Allow(leader);
        _cutAt = world.Truth.BatchStart(Math.Max(0, leader.HighWatermark - world.Random.Next(120)));
        (_homeEpoch, _backup) = (Controller.State.LeaderChanges + 100, null);
        _homeBatches.Clear();
        Controller.Topic = Controller.Topic with { Mirror = new("other", Math.Max(1, Controller.Topic.FencingEpoch) + 1), HomeEpoch = 0 };
        world.Count(_cutAt < leader.LocalStartOffset ? "cut into the history" : "cut");
        ContinueCut();
    }

    /// <summary>The steps of MirrorCuts, which the control node repeats until they succeed.</summary>
    private void ContinueCut() => world.After(50, () =>
    {
        if (_cutBy is var (cutter, life, epoch) && (!cutter.IsUp || cutter.Life != life || Controller.State.LeaderChanges != epoch))
        {
            world.Run(cutter, life, () => cutter.Partition.EndCut());
            _cutBy = null;
        }

        if (Controller.Leader is { IsCutOff: false } leader && TryCut(leader, _cutAt!.Value, Controller.Topic.FencingEpoch))
        {
            world.Truth.TruncateTo(_cutAt.Value);
            (_cutAt, _cutBy) = (null, null);
            if (world.Random.Chance(0.3))
            {
                // As after the cut of a bundle.
                Promote(Controller.Topic.Mirror!);
            }
        }
        else
        {
            ContinueCut();
        }
    });

    private bool TryCut(TieredBroker leader, long offset, long fencingEpoch)
    {
        var (partition, isDone) = (leader.Partition, false);
        if (!partition.HasFollowers || partition.LogEndOffset <= offset)
        {
            leader.Change(() => isDone = partition.CutMirror(offset, fencingEpoch) is null);
        }
        else if (_cutBy is not null)
        {
            leader.Change(() => isDone = partition.TryCut(fencingEpoch, out var refused) && refused is null);
        }
        else if (partition.BeginCut(offset, fencingEpoch) is null)
        {
            Controller.Elect(leader.Id, [leader.Id], isRecovering: true);
            _cutBy = (leader, leader.Life, Controller.State.LeaderChanges);
            leader.ReadMetadata();
        }

        return isDone && leader.IsUp;
    }

    private void Promote(MirrorOrigin mirror)
    {
        Controller.Topic = Controller.Topic with { Mirror = null, HomeEpoch = mirror.FencingEpoch };
        Controller.Elect(Controller.State.Leader, Controller.State.InSync, Controller.State.IsRecovering, _homeEpoch + 100);
    }

    private void LoseCluster()
    {
        _restoredEnd = world.Manifest is { } manifest && manifest.Owner == new RemoteOwner(manifest.Owner.Term with { FencingEpoch = Math.Max(1, Controller.Topic.FencingEpoch) }, true)
            && manifest.EndOffset <= world.Truth.End && (manifest.Segments.IsEmpty || manifest.EpochAt(manifest.EndOffset - 1) == world.Truth.EpochAt(manifest.EndOffset - 1))
            && Controller.Leader is { Partition: var leader } && leader.AssignedEpoch == manifest.Owner.Term.LeaderEpoch ? manifest.EndOffset : -1;
        if (_restoredEnd < 0)
        {
            // The store has records that a failover has removed. A restore would bring them back, which the true log cannot follow.
            _restoredEnd = 0;
            return;
        }

        world.Count("restore");
        MayLoseRecords = true;
        foreach (var broker in world.Brokers)
        {
            broker.Crash(operations: null);
            broker.Disk = new();
        }

        Controller.Topic = Controller.Topic with { HomeEpoch = Math.Max(1, Controller.Topic.FencingEpoch) + 1 };
        Controller.Elect(PartitionImage.NoLeader, [world.Random.Next(world.Brokers.Length)], atLeast: Controller.State.LeaderChanges + 100);
    }

    /// <summary>The only broker gets an older disk, with the older metadata. So it uses leader epochs a second time.</summary>
    private void UseOldDisk(TieredBroker broker)
    {
        if (!broker.IsUp || Controller.Leader is null)
        {
            return;
        }

        if (_backup is not var (disk, topic))
        {
            _backup = (new CrashPoint(broker.Disk, broker.Disk.Operations.Count).After(world.Random), Controller.Topic);
            _uncommittedInBackup = (world.Truth.End, broker.Partition.LogEndOffset);
            return;
        }

        world.Count("old disk");
        world.Allow(broker.Partition);
        MayLoseRecords = true;
        (Controller.Topic, _backup) = (topic, null);
        broker.Crash(operations: null);
        broker.Disk = disk;
    }

    /// <summary>Elects a replica that is behind. The true log can follow only if that has no other records than it.</summary>
    private void ElectUncleanly(TieredBroker _)
    {
        if (!world.Settings.AllowsUncleanLeader || world.Brokers.Any(static broker => broker.LosesPowerSoon) || world.Brokers.FirstOrDefault(broker => broker.IsUp
            && !Controller.State.InSync.Contains(broker.Id) && broker.Partition is { LogEndOffset: > 0 and var end } log && end < world.Truth.End
            && log.EpochAt(end - 1) == world.Truth.EpochAt(end - 1)) is not { } behind)
        {
            return;
        }

        world.Count("unclean election");
        MayLoseRecords = true;
        (behind.IsCutOff, behind.PausedUntilMs) = (false, 0);
        Controller.Elect(behind.Id, [behind.Id], isRecovering: true);
        foreach (var broker in world.Brokers.Where(static broker => broker.IsUp))
        {
            broker.ReadMetadata();
        }
    }
}
