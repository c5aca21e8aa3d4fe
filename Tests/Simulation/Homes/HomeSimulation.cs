using System.Globalization;
using System.Runtime.ExceptionServices;
using Broker.Node.Partitions;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Tests.Simulation.Cluster;
using Tests.Simulation.Storage;

namespace Tests.Simulation.Homes;

/// <summary>
/// Three regions and one topic, which may be active-active: the control ledger, each region's control node, broker and links, clients, and operators who move the topic's home,
/// driven by one seed. All decisions are those of the production code. A run has either many short faults, or a few <see cref="Incidents"/>. Then the faults end, and the
/// regions must agree.
/// </summary>
internal sealed class HomeSimulation : SimulatedWorld
{
    /// <summary>The network address of the producers. The control nodes have the addresses from 0 on, then come the brokers.</summary>
    public const int Clients = -1;

    public const string Tenant = "demo";
    public const string TopicName = "orders";

    public static readonly RegionId[] Regions = [new("eu"), new("us"), new("ap")];

    private const int FaultsFromMs = 5_000;
    private const int FaultsUntilMs = 38_000;
    private const int MaxSettlingMs = 90_000;
    private const int MaxRepairSteps = 4;
    private const int MaxWaitMs = 6_000;
    private const int MaxNotes = 300;

    private readonly Queue<string> _notes = new();
    private readonly HashSet<long> _producerIds = [];
    private readonly bool _hasIncidents;
    private readonly Fault[] _faults;
    private readonly int _faultEveryMs;
    private readonly int _commandEveryMs;
    private Exception? _failure;
    private long _values;

    public HomeSimulation(ulong seed, bool hasIncidents, PlantedBug bug = PlantedBug.None, HostBug hostBug = HostBug.None, bool hasBundle = false, bool compacts = false)
        : base(seed)
    {
        (Bug, HostBug, _hasIncidents) = (bug, hostBug, hasIncidents);
        Notes = new NoteLog(this);
        Loss = Random.Chance(hasIncidents ? 0.2 : 0.5) ? Random.NextDouble() * 0.03 : 0;
        Repeats = Random.Chance(0.5) ? Random.NextDouble() * 0.05 : 0;
        MaxDelayMs = 1 + Random.Next(Random.Chance(0.3) ? 100 : 10);
        MaxLinkDelayMs = 1 + Random.Next(Random.Chance(0.4) ? 600 : 50);
        MaxSyncMs = 1 + Random.Next(Random.Chance(0.3) ? 100 : 5);
        MaxPauseMs = hasIncidents ? 300 + Random.Next(1_500) : 150 + Random.Next(600);
        IsLossy = Loss > 0;
        (HasRpo, IsActiveActive, HasSchemas) = (hasIncidents && Random.Chance(0.25), hasIncidents && Random.Chance(0.15), hasIncidents && Random.Chance(0.25));
        Bundle = hasBundle ? new(this) : null;
        (IsActiveActive, HasSchemas) = (IsActiveActive && !hasBundle, HasSchemas && !hasBundle && !compacts);
        Compaction = compacts ? new(Random) : null;
        _faultEveryMs = 1_500 + Random.Next(5_000);
        _commandEveryMs = 1_500 + Random.Next(8_000);
        _faults = [.. Enum.GetValues<Fault>().Where(_ => Random.Chance(0.8))];
        Control = new ControlQuorum(this);
        Commits = new CopiedCommits(this);
        Hosts = [.. Enumerable.Range(0, Regions.Length).Select(region => new RegionHost(this, region, address: region))];
        Brokers = [.. Enumerable.Range(0, Regions.Length).Select(region => new RegionBroker(this, region, address: Regions.Length + region))];
        Processes = [.. Hosts, .. Brokers];
    }

    private enum Fault
    {
        /// <summary>A process ends, and starts again.</summary>
        Kill,

        /// <summary>A machine loses power.</summary>
        PowerCut,

        /// <summary>All machines of a region lose power.</summary>
        RegionDown,

        /// <summary>No message gets from one process to another.</summary>
        CutOneWay,

        /// <summary>A region is cut off from the other regions. Producers still reach it.</summary>
        Isolation,

        /// <summary>A process does nothing for some time, and does not notice that.</summary>
        Freeze,

        /// <summary>A wall clock jumps.</summary>
        ClockJump,
    }

    /// <summary>A bug that the production code has in this run.</summary>
    public PlantedBug Bug { get; }

    /// <summary>A bug that the simulation plants itself.</summary>
    public HostBug HostBug { get; }

    /// <summary>Whether a region that keeps a fork gets an empty disk after the other incidents. By chance, that happens in only one of several thousand runs.</summary>
    public bool LosesFork { get; init; }

    /// <summary>Whether operators also remove mirrors, regions and the tenant during the incidents. See <see cref="Homes.Removals"/>.</summary>
    public bool HasRemovals { get; init; }

    /// <summary>These operators; null if the run has none.</summary>
    public Removals? Removals { get; private set; }

    /// <summary>If the topic is in a bundle with others: its checks. Otherwise null.</summary>
    public BundleChecks? Bundle { get; }

    /// <summary>If the topic is compacted: what the cleaners have seen. Otherwise null.</summary>
    public CompactionHistory? Compaction { get; }

    /// <summary>Whether the first two regions write to the topic, each to a regional topic.</summary>
    public bool IsActiveActive { get; }

    /// <summary>Whether the first partition of each topic is also a log of schemas.</summary>
    public bool HasSchemas { get; }

    /// <summary>Whether a home acknowledges only records that another region has.</summary>
    public bool HasRpo { get; }

    public ControlQuorum Control { get; }

    /// <summary>The topic, or its regional topics. Other ones after the topic was deleted and created again.</summary>
    public SimulatedTopic[] Topics { get; private set; } = [];

    /// <summary>The same, with those that were deleted.</summary>
    public List<SimulatedTopic> AllTopics { get; } = [];

    public CopiedCommits Commits { get; }

    public RegionHost[] Hosts { get; }

    public RegionBroker[] Brokers { get; }

    /// <summary>The control nodes and the brokers, by address.</summary>
    public RegionProcess[] Processes { get; }

    public ErrorLog Errors { get; } = new();

    /// <summary>Takes what the production code logs.</summary>
    public ILogger Notes { get; }

    /// <summary>Whether the network loses messages at random.</summary>
    public bool IsLossy { get; }

    /// <summary>For each region: until when a fault has kept it from answering.</summary>
    public long[] DisturbedUntilMs { get; } = new long[Regions.Length];

    /// <summary>Faults and other events that the run has had.</summary>
    public HashSet<string> Events { get; } = [];

    /// <summary>The oldest version of the ledger that a process can have.</summary>
    public int FirstVersion { get; set; }

    /// <summary>How long a message of a link takes at most.</summary>
    public int MaxLinkDelayMs { get; }

    /// <summary>How long a sync of a broker's disk takes at most.</summary>
    public int MaxSyncMs { get; }

    /// <summary>The longest pause of a producer between two batches.</summary>
    public int MaxPauseMs { get; }

    /// <summary>Producers write nothing new.</summary>
    public bool IsEnding { get; private set; }

    /// <summary>The longest pause of a producer after an error.</summary>
    public int MaxRetryPauseMs => _hasIncidents ? 400 : 50;

    public long NextValue() => ++_values;

    /// <summary>A producer asks a region for an id.</summary>
    public long NextProducerId(RegionBroker broker)
    {
        var id = broker.NextProducerId();
        Invariant.Require("N1", _producerIds.Add(id), $"{broker.Id} gives producer id {id} again");
        return id;
    }

    public RegionBroker BrokerOf(RegionId region) => Brokers[Array.IndexOf(Regions, region)];

    /// <summary>The committed batches that a log would have without compaction.</summary>
    public byte[] Uncompacted(Partition log) => Compaction?.Restore(log, ClusterChecks.ReadCommitted(log)) ?? ClusterChecks.ReadCommitted(log);

    public RegionProcess ProcessOf(int address) => Processes[address];

    /// <summary>Remembers an event for the message of a failed run.</summary>
    public void Note(string text)
    {
        if (_notes.Count == MaxNotes)
        {
            _notes.Dequeue();
        }

        _notes.Enqueue(string.Create(CultureInfo.InvariantCulture, $"{NowMs,6} ms  {text}"));
    }

    /// <summary>The last events and the present state.</summary>
    public string Describe()
    {
        string[] lines =
        [
            .. _notes,
            $"\nat {NowMs} ms, the ledger says: {string.Join("; ", Topics.Select(static topic => Describe(topic.Image)))}",
            .. Hosts.Select(static host => host.Describe()),
            .. Topics.SelectMany(topic => Brokers.Select(broker => broker.Describe(topic))),
            .. Topics.SelectMany(static topic => topic.Producers).Select(static producer => producer.Describe()),
        ];
        return string.Join('\n', lines);
    }

    /// <summary>What the ledger says about the topic's home.</summary>
    public static string Describe(FederatedTopic topic) =>
        $"{topic.Name} has home {topic.Home}, fencing epoch {topic.FencingEpoch}, {topic.Failover}"
        + (topic.Move is { } move ? $", {move.Phase} from {move.From} to {move.To}{(move.IsFailover ? " (failover)" : "")}, ends {string.Join(", ", move.FencedEnds)}" : "")
        + (topic.HomeStart.IsEmpty ? "" : $", begins at {string.Join("/", topic.HomeStart)}")
        + string.Concat(topic.FormerMirrors.Select(static former => $", removed mirror in {former.Region} {former.State}"))
        + string.Concat(topic.Cuts.Select(static cut => $", {cut.Region} removes what it has from {string.Join("/", cut.Offsets)} on"))
        + string.Concat(topic.Forks.Select(static fork => $", fork of {fork.Region} in epoch {fork.FencingEpoch}: {string.Join(", ", fork.Ranges)}"));

    /// <summary>Creates the topic, and starts its clients. The brokers of the first two regions must run.</summary>
    public void CreateTopics()
    {
        string[] names = [.. Regions.Select(static region => region.Name)];
        var (partitions, last) = (1 + Random.Next(2), _hasIncidents && Random.Chance(0.3) ? 2 : 3);
        Dictionary<string, string> configs = HasRpo ? new() { ["rpo.max"] = "0" } : [];
        configs = Compaction is null ? configs : new(configs.Concat(CompactionHistory.Configs));
        var single = new FederationCommand.CreateTopic(Tenant, TopicName, partitions, names[0], names[1..last], configs)
        {
            Failover = !IsActiveActive && Random.Chance(0.5) ? FailoverMode.Auto : FailoverMode.Manual,
        };
        Control.CreateTopics(IsActiveActive ? [new FederationCommand.JoinRegions(Tenant, TopicName, names[..2], partitions, names[2..last], configs)]
            : Bundle is null ? [single]
            :
            [
                new FederationCommand.CreateBundle(Tenant, BundleChecks.Name, BundleChecks.Prefix, [TopicName], single.Home, single.Mirrors) { Failover = single.Failover },
                single,
                single with { Name = $"{BundleChecks.Prefix}state", Partitions = 1 },
            ]);
        FirstVersion = Control.Version;
        Topics =
        [
            .. Control.Image.Topics.Values.OrderBy(static topic => topic.Name, StringComparer.Ordinal)
                .Select(topic => new SimulatedTopic(this, topic, topic.IsCommitLog ? 0 : IsActiveActive || Bundle is not null ? 2 : 3)),
        ];
        Array.ForEach(Topics, StartClients);
    }

    /// <summary>The name with which operators move a topic, or change its mirrors or its failover mode: in a bundle, that of the commit log.</summary>
    public string NameInCommands(string topic) => Control.Image.BundleOfTopic(Tenant, topic)?.LogName ?? topic;

    /// <summary>Deletes the replicas of deleted topics on a broker, if it runs.</summary>
    public void RemoveDeletedTopics(RegionBroker broker)
    {
        foreach (var topic in AllTopics.Where(topic => topic.IsDeleted && broker.IsRunning && topic.ReplicaIn(broker) is not null))
        {
            broker.DeleteTopic(topic.Id);
        }
    }

    /// <summary>Makes the run fail if this task fails. No other code awaits the task.</summary>
    public void Watch(Task work) => _ = WatchAsync(work);

    public void ThrowIfFailed()
    {
        if (_failure is not null)
        {
            ExceptionDispatchInfo.Throw(_failure);
        }
    }

    /// <summary>Runs the simulation. Throws <see cref="InvariantViolatedException"/>.</summary>
    public void Run()
    {
        // The production code continues on this thread when a simulated answer arrives, unless there is a context that wants to run it elsewhere.
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            RunUntil(Begin());
            Heal();
            var advice = new StatusAdvice(this);
            Removals?.AddRegions();
            Settle();
            if (Removals?.AddMirrors() == true)
            {
                Settle();
            }

            if (LosesFork && Topics.SelectMany(static topic => topic.Image.Forks).FirstOrDefault(static fork => fork.Waiting().Count > 0) is { } kept)
            {
                new Incidents(this).EmptyDisk(BrokerOf(kept.Region));
                Settle();
            }

            for (var steps = 0; steps < MaxRepairSteps && advice.RepairTopics(); steps++)
            {
                Settle();
            }

            CheckProgress();
            IsEnding = true;
            Settle();
            ThrowIfFailed();
            Invariant.Require("A1", Errors.First is null, $"a broker has logged an error: {Errors.First}");
            Invariant.Require("N6", !Array.Exists(Topics, static topic => topic.IsDeleted), "the name of the deleted topic or tenant is still not free");
            Array.ForEach(Topics, topic => topic.Checks.Settled(advice.Saved));
            advice.SettleForksAndReports();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    protected override SimulatedProcess? ProcessAt(int address) => address < 0 ? null : Processes[address];

    private void StartClients(SimulatedTopic topic)
    {
        AllTopics.Add(topic);
        Array.ForEach(topic.Producers, static producer => producer.Next());
        Array.ForEach(topic.Consumers, static consumer => consumer.Poll());
        if (HasSchemas)
        {
            After(0, new SchemaRegistrations(this, topic).Next);
        }
    }

    private void Adopt()
    {
        if (Bundle!.TryAdopt($"{BundleChecks.Prefix}later") is { } topic)
        {
            Topics = [.. Topics, topic];
            StartClients(topic);
        }
    }

    private async Task WatchAsync(Task work)
    {
        try
        {
            await work;
        }
        catch (Exception e)
        {
            _failure ??= e;
        }
    }

    /// <summary>Returns when the faults end.</summary>
    private int Begin()
    {
        Array.ForEach(Brokers, static broker => broker.Start());
        Events.UnionWith(new[] { (HasRpo, "rpo.max"), (IsActiveActive, "active-active"), (HasSchemas, "schemas") }.Where(static kind => kind.Item1).Select(static kind => kind.Item2));
        CreateTopics();
        Array.ForEach(Brokers, broker => broker.Learn(FirstVersion));
        Array.ForEach(Hosts, static host => host.Start());
        Control.Start();
        if (_hasIncidents)
        {
            var incidents = new Incidents(this);
            var endMs = incidents.Draw();
            Removals = HasRemovals ? new(this, incidents, endMs) : null;
            return endMs;
        }

        for (var at = (long)FaultsFromMs; at < FaultsUntilMs; at += 1 + Random.Next(2 * _faultEveryMs))
        {
            At(at, MakeFault);
        }

        for (var at = (long)FaultsFromMs; at < FaultsUntilMs; at += 1 + Random.Next(2 * _commandEveryMs))
        {
            At(at, () => Command(Hosts[Random.Next(Hosts.Length)], Random.Next(10)));
        }

        if (Bundle is not null)
        {
            At(Random.Next(FaultsUntilMs), Adopt);
        }

        return FaultsUntilMs;
    }

    /// <summary>Runs until no move, cut or mirror has needed anything for some seconds. If that takes too long, the checks say what is wrong.</summary>
    private void Settle()
    {
        var (end, calm) = (NowMs + MaxSettlingMs, 0);
        while (NowMs < end && calm < (IsEnding ? 3 : 8))
        {
            RunUntil(NowMs + 1_000);
            var isMoving = Topics.Any(static topic => topic.IsDeleted) || Control.Image.Topics.Values.Any(static topic => topic is not { Move: null, Cuts.IsEmpty: true }
                || topic.FormerMirrors.Any(static former => former.HasReplica()));
            calm = !isMoving && Hosts.All(static host => host.IsCalm) ? calm + 1 : 0;
        }
    }

    private void CheckProgress()
    {
        var before = Topics.Where(static topic => !topic.IsForgotten).SelectMany(static topic => topic.Producers).ToDictionary(static producer => producer, static producer => producer.Done);
        Array.ForEach([.. before.Keys], static producer => producer.Resume());
        Invariant.Require(
            "A1", RunUntil(() => before.All(static producer => producer.Key.Done > producer.Value)), "a producer gets nothing acknowledged although all faults are over");
    }

    /// <summary>Returns false if the condition does not hold soon.</summary>
    public bool RunUntil(Func<bool> condition)
    {
        for (var end = NowMs + MaxWaitMs; NowMs < end && !condition();)
        {
            RunUntil(NowMs + 100);
        }

        return condition();
    }

    private void MakeFault()
    {
        if (_faults.Length == 0)
        {
            return;
        }

        // Faults often hit the region that matters most: the topic's home, or the leader of the control quorum.
        var fault = _faults[Random.Next(_faults.Length)];
        var region = Random.Next(4) switch
        {
            0 => Topics[0].Home,
            1 => Control.Leader,
            _ => Random.Next(Regions.Length),
        };
        Events.Add($"{fault}");

        // Then operators look for a remedy, in a region that they can still reach.
        if (region == Topics[0].Home && Random.Chance(0.7))
        {
            After(Random.Next(2_000), () => Command(Hosts[(region + 1 + Random.Next(Hosts.Length - 1)) % Hosts.Length], 4 + Random.Next(6)));
        }

        RegionProcess process = Random.Chance(0.5) ? Hosts[region] : Brokers[region];
        Note($"fault: {fault} of {(fault is Fault.RegionDown or Fault.Isolation ? Regions[region].Name : process.ToString())}");
        switch (fault)
        {
            case Fault.Kill or Fault.PowerCut:
                Restart(process, fault == Fault.PowerCut, ChooseMs(15_000));
                break;
            case Fault.RegionDown:
                var downMs = ChooseMs(15_000);
                Restart(Hosts[region], isPowerCut: true, downMs);
                Restart(Brokers[region], isPowerCut: true, downMs);
                break;
            case Fault.CutOneWay:
                CutOneWay(process, ChooseMs(20_000));
                break;
            case Fault.Isolation:
                Isolate(region, ChooseMs(20_000));
                break;
            case Fault.Freeze:
                process.PausedUntilMs = Math.Min(NowMs + ChooseMs(15_000), FaultsUntilMs);
                Disturb(region, process.PausedUntilMs);
                break;
            case Fault.ClockJump:
                // Brokers refuse records whose timestamps are an hour ahead of their clock.
                process.Machine.ErrorMs = Random.Next(3_000_000) - 1_500_000;
                break;
        }
    }

    /// <summary>An operator uses the command line in a region.</summary>
    private void Command(RegionHost host, int kind)
    {
        if (!host.IsRunning)
        {
            return;
        }

        var to = Regions[Random.Next(Regions.Length)];
        switch (kind)
        {
            case < 4:
                Note($"operator: move to {to}, at {host}");
                Watch(host.MoveAsync(new() { Topics = [NameInCommands(TopicName)], To = to.Name, AcceptWait = Random.Chance(0.7) }));
                break;
            case < 5:
                Note($"operator: cancel the move, at {host}");
                Watch(host.ExecuteAsync(new FederationCommand.CancelMove(Tenant, NameInCommands(TopicName))));
                break;
            case < 7:
                var mode = Topics[0].Image.Failover == FailoverMode.Auto ? FailoverMode.Manual : FailoverMode.Auto;
                Note($"operator: {mode} failover, at {host}");
                Watch(host.ExecuteAsync(new FederationCommand.SetFailover(Tenant, NameInCommands(TopicName), mode)));
                break;
            default:
                Note($"operator: fail over to {to}, at {host}");
                Watch(host.MoveAsync(new() { From = host.Ledger.Image.Topics[Topics[0].Image.ClusterName].Home.Name, To = Random.Chance(0.7) ? to.Name : null, Failover = true, AcceptLoss = true }));
                break;
        }
    }

    /// <summary>Most faults are short. Some last long enough for a failover or two.</summary>
    public int ChooseMs(int longest) => 1 + Random.Next(Random.Chance(0.4) ? 1_000 : longest);

    /// <summary>Ends a process, and starts it again later.</summary>
    public void Restart(RegionProcess process, bool isPowerCut, int downMs)
    {
        Disturb(process.Region, NowMs + downMs);
        if (process.IsUp)
        {
            process.Crash(isPowerCut);
            After(downMs, () => StartAgain(process));
        }
    }

    private static void StartAgain(RegionProcess process)
    {
        if (!process.IsUp)
        {
            process.Start();
        }
    }

    /// <summary>No message gets from a process to some other one, or back.</summary>
    public void CutOneWay(RegionProcess process, int ms)
    {
        var other = Processes[(process.Address + 1 + Random.Next(Processes.Length - 1)) % Processes.Length];
        Cut([Random.Chance(0.5) ? (process.Address, other.Address) : (other.Address, process.Address)], ms);
    }

    /// <summary>Cuts a region off from the other regions.</summary>
    public void Isolate(int region, int ms) => Cut(
        [
            .. Processes.Where(one => one.Region == region)
                .SelectMany(one => Processes.Where(far => far.Region != region).SelectMany(far => new[] { (one.Address, far.Address), (far.Address, one.Address) })),
        ],
        ms);

    private void Disturb(int region, long untilMs) => DisturbedUntilMs[region] = Math.Max(DisturbedUntilMs[region], untilMs);

    private void Cut((int From, int To)[] links, int ms)
    {
        for (var region = 0; region < Regions.Length; region++)
        {
            Disturb(region, NowMs + ms);
        }

        Cuts.UnionWith(links);
        After(ms, () => Cuts.ExceptWith(links));
    }

    private void Heal()
    {
        Note("all faults are over");
        Cuts.Clear();
        (Loss, Repeats) = (0, 0);
        Array.ForEach(Processes, StartAgain);
    }

    private sealed class NoteLog(HomeSimulation world) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            world.Note(formatter(state, exception));
    }
}
