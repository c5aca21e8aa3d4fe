using Broker.Core.Fetching;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Fetching;
using Broker.Node.Partitions;
using Broker.Node.Tiering;
using Hosting;
using Protocol.Wire;
using Tests.Simulation.Cluster;
using Tests.Simulation.Storage;

namespace Tests.Simulation.Tiering;

/// <summary>A broker with one tiered partition: the production log, replication and tiered storage on a disk in memory. This class replaces their threads and connections.</summary>
internal sealed class TieredBroker(TieringSimulation world, int id) : SimulatedProcess
{
    private const int TickMs = 150;

    private PartitionTable _partitions = null!;
    private Task? _action;
    private bool _mayContinue;

    public int Id => id;

    public CrashingDisk Disk { get; set; } = new();

    public Partition Partition => _partitions.Find(TieringSimulation.TopicId, 0)!;

    /// <summary>Whether it reaches neither the controller nor other brokers. It still reaches the store.</summary>
    public bool IsCutOff { get; set; }

    /// <summary>Whether the power fails in the middle of its next change of the disk.</summary>
    public bool LosesPowerSoon { get; set; }

    /// <summary>Whether it has the controller's present metadata.</summary>
    public bool IsCurrent => IsUp && Partition.Topic.Image == world.Controller.Topic;

    public void Start()
    {
        var (life, clock, buffers) = (++Life, new Clock(world.Time), new BufferPool(100_000));
        (IsUp, _action, LosesPowerSoon) = (true, null, false);
        var store = world.Store.For(completion => world.Run(this, life, () =>
        {
            Change(completion);
            RunTier();
        }));
        var cache = new RemoteCache(world.CacheBytes, static () => long.MaxValue, buffers, clock, CancellationToken.None);
        _partitions = new(new(CrashingDisk.Root, FlushMode.Batch, clock, world.Errors, Storage: Disk)
        {
            NodeId = id,
            FlusherThreads = 0,
            JournalFileBytes = 4000,
            AbortedPerFile = 2,
            RetentionCheckInterval = TimeSpan.FromSeconds(1),
            OnIsrChange = (_, change) => world.After(5, () => world.Run(this, life, () => world.Controller.ChangeIsr(this, change))),
            Tiering = new(store, cache, buffers, clock, tier => tier.Machine.Bug = world.Bug, (_, atLeast) => world.Controller.RaiseEpochAsync(this, atLeast))
            {
                Interval = TimeSpan.FromMilliseconds(400),
                SegmentBytes = 700,
                ChunkBytes = 300,
                PageSegments = () => world.PageSegments,
                NextSeed = world.Random.NextBits,
                ReadElsewhere = (_, _, _, offset, _, _) => Task.FromResult<ReadOnlyMemory<byte>>(world.Truth.Read(offset)),
            },
        });
        ReadMetadata();
        Partition.OpenOrNull();
        Tick(life);
    }

    /// <param name="operations">How many operations of the disk were begun when the power failed; null: only the process ends.</param>
    public void Crash(int? operations)
    {
        IsUp = false;
        Disk = operations is { } count ? new CrashPoint(Disk, count).After(world.Random) : Disk;
        world.Count("crash", this);
        world.OnCrash(this);
    }

    public void ReadMetadata()
    {
        _partitions.Put(world.Controller.Topic, world.Settings, leaderEpoch: 0);
        world.Observe(this);
    }

    /// <summary>Runs something that may change the disk, and has no other lasting effect.</summary>
    public void Change(Action change)
    {
        var before = Disk.Operations.Count;
        change();
        if (IsUp && LosesPowerSoon && Disk.Operations.Count > before + 1)
        {
            Crash(before + world.Random.Next(Disk.Operations.Count - before + 1));
        }
    }

    /// <summary>Has the log start, the local start, the high watermark and the end.</summary>
    public override string ToString() => !IsUp || Partition.History.Tier?.Status is not { } status ? $"{id} is down"
        : $"{id} {Partition.Role} in {Partition.AssignedEpoch} {Partition.LogStartOffset}/{Partition.LocalStartOffset}/{Partition.HighWatermark}/{Partition.LogEndOffset} "
            + $"{status.Opening} {status.Failure}{status.Problem}";

    private void Tick(int life) => world.After(1 + world.Random.Next(TickMs), () => world.Run(this, life, () =>
    {
        // A full disk can fail a log. An operator restarts the broker then.
        if (Partition.HasFailed)
        {
            Crash(operations: null);
            return;
        }

        if (!IsCutOff && !IsCurrent && world.Random.Chance(0.6))
        {
            ReadMetadata();
        }

        _partitions.RunFlushes();
        world.Observe(this);
        if (world.Random.Chance(0.05))
        {
            world.Write(Partition, _partitions.RunUpkeep);
            world.Observe(this);
        }

        Fetch();
        RunTier();
        Tick(life);
    }));

    private void RunTier()
    {
        while (IsUp && _action is null or { IsCompleted: true })
        {
            _action?.GetAwaiter().GetResult();
            (var tier, _action) = (Partition.History.Tier!, null);
            if ((!tier.Woken.IsCompleted && tier.Services.Clock.Monotonic < tier.Machine.Deadline && !_mayContinue) || tier.Next() is not { } action)
            {
                _mayContinue = false;
                return;
            }

            _mayContinue = true;
            world.Count(action.GetType().Name, this);
            Change(() => _action = tier.PerformAsync(action, CancellationToken.None));
        }
    }

    private void Fetch()
    {
        if (Partition.NextFetch() is not { } asked || IsCutOff || world.Brokers[asked.Leader] is not { IsUp: true, IsCutOff: false } leader || leader.PausedUntilMs > world.NowMs)
        {
            return;
        }

        leader.Partition.OnFollowerFetch(id, Life, asked.LeaderEpoch, asked.Offset, asked.LastEpoch, asked.LogStartOffset);
        world.Observe(leader);
        var read = new WatchedSession(reusesPartitions: false).Put(new FetchKey(null, TieringSimulation.TopicId, 0));
        (read.FetchOffset, read.MaxBytes, read.IsFollower, read.CurrentLeaderEpoch, read.LastFetchedEpoch) = (asked.Offset, 2_000, true, asked.LeaderEpoch, asked.LastEpoch);
        var budget = new FetchBudget(2_000, 2_000);
        PartitionFetch.Resolve(read, leader._partitions);
        PartitionFetch.Read(read, ref budget, MessageBytes.FetchVersion);
        using var frame = FetchAnswer.Write(MessageBytes.FetchVersion, 0, ErrorCode.None, 0, [read], readCommitted: false);
        var answer = MessageBytes.ReadFetchResponse(frame.ToArray()).Responses[0].Partitions[0];
        Change(() =>
        {
            Partition.Following.Take(asked, answer, waiter: null, out _);
            Partition.Following.WriteJournal();
        });
    }
}
