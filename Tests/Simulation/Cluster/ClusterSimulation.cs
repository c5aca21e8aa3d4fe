using Broker.Core.Cleaning;
using Broker.Core.Metadata;
using Kernel.Machines;
using Tests.Simulation.Storage;

namespace Tests.Simulation.Cluster;

/// <summary>
/// A cluster of brokers with a controller, producers, consumers and their groups, driven by one seed. It runs the production code of the ledger, of partitions, of
/// their logs on disk and of the groups, and all messages are bytes of the production codec. The seed decides which kinds of faults happen, and how often. Then
/// the faults end, and all replicas must catch up. After a power cut of all brokers they must still have everything that was acknowledged.
/// </summary>
internal sealed class ClusterSimulation : SimulatedWorld
{
    /// <summary>Network addresses that are not brokers.</summary>
    public const int Clients = -1;
    public const int Controllers = -2;

    public const string ClusterId = "simulated";

    /// <summary>The topic that producers write. The groups' offsets are in a replicated topic too.</summary>
    public const string Records = "records";
    public const int Partitions = 2;

    /// <summary>The mirror of another region's topic, with one partition. Forks are mirrors too.</summary>
    public const string Mirror = "mirror";

    public const int FaultCountsForMs = 2_000;
    private const int SettleMs = 5_000;

    /// <summary>How long producers may wait after the controller was killed: for several elections, each of which takes a second or two.</summary>
    private const int MaxWaitMs = 10_000;

    /// <summary>If a broker's clock were slow by more than an hour, it would refuse the records of all producers (message.timestamp.after.max.ms).</summary>
    private const int MaxClockErrorMs = 50 * 60_000;

    private readonly int _faultEveryMs;
    private readonly bool[] _faults;
    private readonly bool _movesReplicas;
    private long _values;

    // The brokers that have returned with an old disk, until all of them have registered.
    private List<SimulatedBroker> _restored = [];

    /// <param name="bug">A bug that all brokers have.</param>
    /// <param name="losesControllers">For <see cref="RunWithKilledControllers"/>: three brokers, which are also the controllers, and a network without faults.</param>
    public ClusterSimulation(ulong seed, StorageBug bug = StorageBug.None, bool losesControllers = false, bool compacts = false)
        : base(seed)
    {
        Compaction = compacts ? new(Random) : null;
        Bug = bug;
        Times = losesControllers ? ClusterTimes.Default : ClusterTimes.Short;
        var brokers = 3 + (Random.Chance(0.2) ? 1 + Random.Next(2) : 0);
        MinInSync = 1 + Random.Next(3);
        Loss = Random.Chance(0.5) ? Random.NextDouble() * 0.2 : 0;
        Repeats = Random.Chance(0.5) ? Random.NextDouble() * 0.2 : 0;
        MaxDelayMs = 1 + Random.Next(Random.Chance(0.3) ? 60 : 8);
        _faultEveryMs = 200 + Random.Next(2_000);
        _faults = [.. Enumerable.Range(0, Enum.GetValues<Fault>().Length).Select(_ => Random.Chance(0.6))];
        _movesReplicas = Random.Chance(0.5);
        ChooseDiskFaults();
        PauseMs = 20 + Random.Next(100);
        if (losesControllers)
        {
            (brokers, MinInSync, Loss, Repeats) = (3, 2, 0, 0);
        }

        Checks = new ClusterChecks(this);
        Controller = losesControllers ? new ElectedController(this) : new SimulatedController(this);
        Brokers = [.. Enumerable.Range(0, brokers).Select(id => new SimulatedBroker(this, id))];
        Producers = [.. Enumerable.Range(0, 2 + Random.Next(2)).Select(id => new ModelProducer(this, id, acksAll: id < 2 || Random.Chance(0.5)))];
        Consumers = [.. Enumerable.Range(0, Partitions).Select(id => new ModelConsumer(this, id))];
        Link = new ModelLink(this);
    }

    public StorageBug Bug { get; }

    /// <summary>False plants a bug: the controller takes each disk for the newest one.</summary>
    public bool ChecksStamps { get; init; } = true;

    /// <summary>If the records and the groups' offsets are compacted: what the cleaners have seen. Otherwise null.</summary>
    public CompactionHistory? Compaction { get; }

    public CleaningBug CleaningBug { get; init; }

    /// <summary>Whether a broker has returned with an older copy of its disk.</summary>
    public bool HasOldDisk { get; private set; }

    public ClusterTimes Times { get; }

    public int MinInSync { get; }

    /// <summary>The longest pause of a client between two requests.</summary>
    public int PauseMs { get; }

    public Coverage Coverage { get; } = new();

    public ErrorLog Errors { get; } = new();

    public ClusterChecks Checks { get; }

    public SimulatedController Controller { get; }

    public IReadOnlyList<SimulatedBroker> Brokers { get; }

    public IReadOnlyList<ModelProducer> Producers { get; }

    public IReadOnlyList<ModelConsumer> Consumers { get; }

    public ModelLink Link { get; }

    public Now Now => new(new Instant(NowMs * TimeSpan.TicksPerMillisecond), Clock.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>The id of the topic; null until the controller has created it.</summary>
    public Guid? RecordsId => Controller.Image.Find(Records)?.Id;

    /// <summary>Clients write nothing new: neither batches nor offsets.</summary>
    public bool IsEnding { get; private set; }

    /// <summary>Whether the controller knows which disk each broker has.</summary>
    private bool KnowsDisks => Brokers.All(broker => Controller.Image.Brokers.GetValueOrDefault(broker.Id)?.DirectoryId == broker.Directory);

    public long NextValue() => ++_values;

    /// <summary>A partition's leader in the metadata, and its epoch.</summary>
    public (int Leader, int Epoch) LeaderOf(string topic, int partition)
    {
        var image = Controller.Image.Find(topic)!;
        return (image.Partitions[partition].Leader, Controller.Image.LeaderEpochOf(image, partition));
    }

    /// <summary>Whether the broker knows that it leads the partition now.</summary>
    public bool IsLeader(SimulatedBroker broker, string topic, int partition) =>
        LeaderOf(topic, partition) is var (leader, epoch) && leader == broker.Id && broker.Partitions.Find(topic, partition)?.AssignedEpoch == epoch;

    /// <summary>Where a client sends a request: usually to the leader, sometimes to another broker, as a client with old metadata.</summary>
    public int FindBroker(string topic, int partition) =>
        Random.Chance(0.95) && LeaderOf(topic, partition).Leader is >= 0 and var leader ? leader : Random.Next(Brokers.Count);

    /// <summary>Sends a client's request to a broker. The network may lose the request or the response.</summary>
    public void Ask(int broker, Action<SimulatedBroker, Action<byte[]>> serve, Action<byte[]> answered) => Send(
        Clients, broker, () => serve(Brokers[broker], response => Send(broker, Clients, () => answered(response))));

    /// <summary>One of the broker's logs has failed, so an operator restarts the broker some time later.</summary>
    public void RestartLater(SimulatedBroker broker)
    {
        var life = broker.Life;
        After(500 + Random.Next(2_000), () =>
        {
            if (broker.Life == life)
            {
                Restart(broker, isPowerCut: Random.Chance(0.5));
            }
        });
    }

    /// <summary>Describes the state of the cluster, for the message of a failed run.</summary>
    public string Describe()
    {
        var partitions = Controller.Image.Topics.Values.SelectMany(static topic => topic.Partitions.Select((state, index) =>
            $"{topic.Name}-{index}: leader {state.Leader}, ISR {state.InSync}, eligible {state.Eligible}, partition epoch {state.PartitionEpoch}"));
        return $"at {NowMs} ms, min ISR {MinInSync}\n{string.Join('\n', partitions)}\n{string.Join('\n', Brokers.Select(static broker => broker.Describe()))}";
    }

    /// <summary>Runs with faults for the given time, then 20 s without them. Throws <see cref="InvariantViolatedException"/>.</summary>
    public void Run(int faultsForMs)
    {
        Start();
        for (var at = 1_000L; at < faultsForMs; at += 1 + Random.Next(_faultEveryMs * 2))
        {
            At(at, MakeFault);
        }

        for (var at = 2_000L; _movesReplicas && at < faultsForMs; at += 1_000 + Random.Next(10_000))
        {
            At(at, MoveReplicas);
        }

        for (var at = 1_500L; _faults[(int)Fault.OldDisk] && at < faultsForMs; at += Random.Next(6_000))
        {
            At(at, () => Brokers[Random.Next(Brokers.Count)].BackUp());
        }

        RunUntil(faultsForMs);
        Heal();
        RunUntil(NowMs + SettleMs);
        CheckProgress();
        IsEnding = true;
        RunUntil(NowMs + SettleMs);
        Checks.Settled();
        foreach (var broker in Brokers)
        {
            broker.Crash(isPowerCut: true);
        }

        foreach (var broker in Brokers)
        {
            broker.Start();
        }

        RunUntil(NowMs + SettleMs);
        Checks.Settled();
    }

    /// <summary>
    /// Kills the broker that is the controller, several times. While the two others run, producers must soon continue in every partition. Returns how long they waited, in
    /// milliseconds. Throws <see cref="InvariantViolatedException"/>.
    /// </summary>
    public List<long> RunWithKilledControllers(int kills)
    {
        var controller = (ElectedController)Controller;
        var waits = new List<long>();
        Start();
        for (var i = 0; i < kills; i++)
        {
            Invariant.Require("A3", RunUntil(NowMs + 60_000, () => controller.IsSettled && IsWhole), "a broker does not return to the ISR, or does not lead its partitions again");
            RunUntil(NowMs + Random.Next(3_000));
            var victim = Brokers[controller.Node];
            victim.Crash(isPowerCut: false);
            controller.Replace();

            // Records that all replicas had before the kill may still be acknowledged.
            var killedAt = NowMs;
            RunUntil(killedAt + 200);
            int[] before = [.. Producers.Select(static producer => producer.Done)];
            Invariant.Require(
                "A2",
                RunUntil(killedAt + MaxWaitMs, () => Producers.Select((producer, at) => producer.Done > before[at]).All(static continues => continues)),
                $"a producer still waits {MaxWaitMs} ms after the controller was killed");
            waits.Add(NowMs - killedAt);
            victim.Start();
        }

        return waits;
    }

    protected override SimulatedProcess? ProcessAt(int address) => address < 0 ? null : Brokers[address];

    /// <summary>Whether each partition has all replicas in the ISR, and its preferred leader.</summary>
    private bool IsWhole => RecordsId is not null && Controller.Image.Topics.Values.SelectMany(static topic => topic.Partitions).All(
        static partition => partition.InSync.Count == partition.Replicas.Count && partition.Leader == partition.Replicas[0]);

    private void Start()
    {
        foreach (var broker in Brokers)
        {
            broker.Start();
        }

        Controller.Tick();
        CheckErrors();
        Link.Next();
        foreach (var producer in Producers)
        {
            producer.Next();
        }

        foreach (var consumer in Consumers)
        {
            consumer.Next();
        }
    }

    /// <summary>Runs until the condition holds. Returns false if it does not until the given time.</summary>
    private bool RunUntil(long endMs, Func<bool> condition)
    {
        while (!condition() && NowMs < endMs)
        {
            RunUntil(NowMs + 10);
        }

        return NowMs < endMs;
    }

    private void CheckErrors()
    {
        Invariant.Require("P3", Errors.First is null, $"a broker has logged an error: {Errors.First}");
        After(50, CheckErrors);
    }

    /// <summary>
    /// Fewer than min.insync.replicas disks may be lost. A replica that cannot write leaves the ISR although it has every committed record, so it counts as lost too.
    /// </summary>
    private void ChooseDiskFaults()
    {
        _faults[(int)Fault.LostDisk] &= MinInSync > 1 && Random.Chance(0.5);
        if (_faults[(int)Fault.LostDisk] || (_faults[(int)Fault.OldDisk] &= Random.Chance(0.6)))
        {
            _faults[(int)Fault.FailedSync] = false;
            _faults[(int)Fault.FullDisk] = false;
        }
    }

    /// <summary>
    /// Whether other brokers have every committed record of these. The next disk may be lost when the controller knows of the last loss.
    /// While a partition moves, the move could end with this broker as the only replica in sync.
    /// </summary>
    private bool MayLoseDisks(params List<SimulatedBroker> brokers) =>
        KnowsDisks && Brokers.All(static each => each.CanServe) && Controller.Image.Topics.Values.SelectMany(static topic => topic.Partitions).All(partition =>
            !partition.IsReassigning
            && (!brokers.Exists(broker => partition.Replicas.Contains(broker.Id)) || partition.InSync.Concat(partition.Eligible).Any(id => !brokers.Contains(Brokers[id]))));

    private void MakeFault()
    {
        var fault = (Fault)(1 + Random.Next(_faults.Length - 1));
        _restored = _restored.TrueForAll(static broker => broker is { IsUp: true, CanServe: true }) ? [] : _restored;
        if (!_faults[(int)fault] || RecordsId is null || _restored.Count > 0)
        {
            return;
        }

        var broker = Random.Chance(0.5) && LeaderOf(Records, 0).Leader is >= 0 and var leader ? Brokers[leader] : Brokers[Random.Next(Brokers.Count)];
        if (fault == Fault.LostDisk && !MayLoseDisks(broker))
        {
            return;
        }

        if (fault == Fault.OldDisk)
        {
            RestoreOldDisk();
            return;
        }

        broker.Suffer(fault);
        switch (fault)
        {
            case Fault.Kill or Fault.PowerCut:
                Restart(broker, fault == Fault.PowerCut);
                break;
            case Fault.PowerCutOfAll:
                foreach (var victim in Brokers)
                {
                    victim.Suffer(fault);
                    Restart(victim, isPowerCut: true);
                }

                break;
            case Fault.Shutdown:
                broker.ShutDown(() => Restart(broker, isPowerCut: false));
                break;
            case Fault.LostDisk:
                Restart(broker, isPowerCut: false);
                broker.LoseDisk();
                break;
            case Fault.CutOneWay:
                var other = Random.Next(Brokers.Count + 2) - 2;
                Cut([Random.Chance(0.5) ? (broker.Id, other) : (other, broker.Id)]);
                break;
            case Fault.Isolation:
                Cut([.. Enumerable.Range(Controllers, Brokers.Count - Controllers).SelectMany(each => new[] { (broker.Id, each), (each, broker.Id) })]);
                break;
            case Fault.ClockJump:
                broker.Time.ErrorMs = Random.Next(2 * MaxClockErrorMs) - MaxClockErrorMs;
                break;
            case Fault.Pause:
                broker.PausedUntilMs = NowMs + Random.Next(2_000);
                break;
            case Fault.FullDisk:
                broker.Disk.IsFull = true;
                After(Random.Next(2_500), () => broker.Disk.IsFull = false);
                break;
            case Fault.SlowDisk:
                broker.MaxSyncMs = Random.Chance(0.5) ? 4 : 1 + Random.Next(1_500);
                break;
            case Fault.FailedSync:
                broker.Disk.FailsNextSync = true;
                break;
            case Fault.ControllerChange:
                Controller.Change();
                break;
            case Fault.LeaderMove:
                Controller.MoveLeaders();
                break;
            default:
                throw new InvalidOperationException($"{fault}");
        }
    }

    /// <summary>
    /// One broker or two return with older copies of their disks, usually after all brokers were killed. No other fault begins until the
    /// controller knows that.
    /// </summary>
    private void RestoreOldDisk()
    {
        var old = Brokers.Where(static broker => broker.HasBackup).OrderBy(_ => Random.NextBits()).Take(1 + Random.Next(2)).ToList();
        if (old.Count > 0 && MayLoseDisks(old) && Brokers.All(static each => each.IsUp))
        {
            foreach (var victim in old.Count > 1 || Random.Chance(0.8) ? Brokers : old)
            {
                victim.Suffer(Fault.OldDisk);
                Restart(victim, isPowerCut: Random.Chance(0.5));
            }

            old.ForEach(static broker => broker.RestoreBackup());
            _restored = old;
            HasOldDisk = true;
        }
    }

    /// <summary>An operator moves a partition to other brokers, or cancels a move, while faults happen.</summary>
    private void MoveReplicas()
    {
        var (topic, partition) = Random.Chance(0.3) ? (TopicNames.ConsumerOffsets, 0) : (Records, Random.Next(Partitions));
        if (RecordsId is not null && KnowsDisks && _restored.Count == 0 && Controller.MoveReplicas(topic, partition) && LeaderOf(topic, partition).Leader is >= 0 and var leader)
        {
            Brokers[leader].Cover("reassign replicas", "leader");
        }
    }

    /// <summary>No message gets through in these directions, for some time.</summary>
    private void Cut((int From, int To)[] links)
    {
        Cuts.UnionWith(links);
        After(Random.Next(Random.Chance(0.5) ? 1_000 : 6_000), () => Cuts.ExceptWith(links));
    }

    private void Restart(SimulatedBroker broker, bool isPowerCut)
    {
        if (broker.IsUp)
        {
            broker.Crash(isPowerCut);
            After(Random.Next(Random.Chance(0.5) ? 20 : 1_500), () =>
            {
                if (!broker.IsUp)
                {
                    broker.Start();
                }
            });
        }
    }

    private void Heal()
    {
        Cuts.Clear();
        Array.Clear(_faults);
        (Loss, Repeats, MaxDelayMs) = (0, 0, 4);
        foreach (var broker in Brokers)
        {
            broker.Disk.IsFull = false;
            (broker.PausedUntilMs, broker.MaxSyncMs) = (0, 4);
            broker.Disk.FailsNextSync = false;
        }
    }

    private void CheckProgress()
    {
        int[] before = [.. Producers.Select(static producer => producer.Done), .. Consumers.Select(static consumer => consumer.Done)];
        var mirrored = Link.End;
        RunUntil(NowMs + SettleMs);
        Invariant.Require("A1", Link.End > mirrored, "the mirror takes no records although all faults are over");
        int[] after = [.. Producers.Select(static producer => producer.Done), .. Consumers.Select(static consumer => consumer.Done)];
        for (var i = 0; i < before.Length; i++)
        {
            Invariant.Require("A1", after[i] > before[i], $"{(i < Producers.Count ? $"{Producers[i]}" : $"{Consumers[i - Producers.Count]}")} gets no answers although all faults are over");
        }
    }
}
