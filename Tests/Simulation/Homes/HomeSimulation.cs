using System.Globalization;
using System.Runtime.ExceptionServices;
using Federation.Core.Health;
using Federation.Core.Homes;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Tests.Simulation.Cluster;

namespace Tests.Simulation.Homes;

/// <summary>
/// Three regions and one topic: the control ledger, each region's control node, broker and links, producers that write through any region's gateway, and operators who move the
/// topic's home, driven by one seed. All decisions are those of the production code. A run has either many short faults, or a few <see cref="Incidents"/>. Then the faults end,
/// and the regions must agree.
/// </summary>
internal sealed class HomeSimulation : SimulatedWorld
{
    /// <summary>The network address of the producers. The control nodes have the addresses from 0 on, then come the brokers.</summary>
    public const int Clients = -1;

    public const string Tenant = "demo";
    public const string TopicName = "orders";

    /// <summary>The topic's name on the clusters.</summary>
    public const string Topic = "demo.orders";

    public static readonly RegionId[] Regions = [new("eu"), new("us"), new("ap")];

    private const int FaultsFromMs = 5_000;
    private const int FaultsUntilMs = 38_000;
    private const int MaxSettlingMs = 90_000;
    private const int ProducingMs = 4_000;
    private const int MaxNotes = 300;

    private readonly Queue<string> _notes = new();
    private readonly RegionProducer[] _producers;
    private readonly bool _hasIncidents;
    private readonly Fault[] _faults;
    private readonly int _faultEveryMs;
    private readonly int _commandEveryMs;
    private Exception? _failure;
    private long _values;
    private long _producerIds;

    public HomeSimulation(ulong seed, bool hasIncidents, PlantedBug bug = PlantedBug.None)
        : base(seed)
    {
        (Bug, _hasIncidents) = (bug, hasIncidents);
        Notes = new NoteLog(this);
        Loss = Random.Chance(hasIncidents ? 0.2 : 0.5) ? Random.NextDouble() * 0.03 : 0;
        Repeats = Random.Chance(0.5) ? Random.NextDouble() * 0.05 : 0;
        MaxDelayMs = 1 + Random.Next(Random.Chance(0.3) ? 100 : 10);
        MaxLinkDelayMs = 1 + Random.Next(Random.Chance(0.4) ? 600 : 50);
        MaxSyncMs = 1 + Random.Next(Random.Chance(0.3) ? 100 : 5);
        MaxPauseMs = 150 + Random.Next(600);
        IsLossy = Loss > 0;
        Configs = hasIncidents && Random.Chance(0.25) ? new() { ["rpo.max"] = "0" } : [];
        _faultEveryMs = 1_500 + Random.Next(5_000);
        _commandEveryMs = 1_500 + Random.Next(8_000);
        _faults = [.. Enum.GetValues<Fault>().Where(_ => Random.Chance(0.8))];
        Control = new ControlQuorum(this);
        Checks = new HomeChecks(this);
        Hosts = [.. Enumerable.Range(0, Regions.Length).Select(region => new RegionHost(this, region, address: region))];
        Brokers = [.. Enumerable.Range(0, Regions.Length).Select(region => new RegionBroker(this, region, address: Regions.Length + region))];
        Processes = [.. Hosts, .. Brokers];
        _producers = [.. Enumerable.Range(0, 3).Select(id => new RegionProducer(this, id))];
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

    /// <summary>The topic's settings.</summary>
    public Dictionary<string, string> Configs { get; }

    /// <summary>Whether a home acknowledges only records that another region has.</summary>
    public bool HasRpo => Configs.Count > 0;

    public ControlQuorum Control { get; }

    public HomeChecks Checks { get; }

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

    /// <summary>How often a producer failed, so that its application created another one.</summary>
    public int ProducerFailures => _producers.Sum(static producer => producer.Failures);

    /// <summary>The producers of a partition write nothing new until the regions have agreed.</summary>
    public void PauseProducers(int partition) => Array.ForEach(_producers, producer => producer.Pause(partition));

    public long NextValue() => ++_values;

    public long NextProducerId() => ++_producerIds;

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
            $"\nat {NowMs} ms, the ledger says: {Describe(Control.Topic)}",
            .. Hosts.Select(static host => host.Describe()),
            .. Brokers.Select(static broker => broker.Describe()),
            .. _producers.Select(static producer => producer.Describe()),
        ];
        return string.Join('\n', lines);
    }

    /// <summary>What the ledger says about the topic's home.</summary>
    public static string Describe(FederatedTopic topic) =>
        $"home {topic.Home}, fencing epoch {topic.FencingEpoch}, {topic.Failover}"
        + (topic.Move is { } move ? $", {move.Phase} from {move.From} to {move.To}{(move.IsFailover ? " (failover)" : "")}, ends {string.Join(", ", move.FencedEnds)}" : "")
        + (topic.HomeStart.IsEmpty ? "" : $", begins at {string.Join("/", topic.HomeStart)}")
        + string.Concat(topic.Cuts.Select(static cut => $", {cut.Region} removes what it has from {string.Join("/", cut.Offsets)} on"))
        + string.Concat(topic.Forks.Select(static fork => $", fork of {fork.Region} in epoch {fork.FencingEpoch}: {string.Join(", ", fork.Ranges)}"));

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
            Begin();
            RunUntil(FaultsUntilMs);
            Heal();
            Settle();
            Array.ForEach(_producers, static producer => producer.Resume());
            int[] before = [.. _producers.Select(static producer => producer.Done)];
            RunUntil(NowMs + ProducingMs);
            for (var i = 0; i < before.Length; i++)
            {
                Invariant.Require("A1", _producers[i].Done > before[i], $"producer {i} gets nothing acknowledged although all faults are over");
            }

            IsEnding = true;
            Settle();
            ThrowIfFailed();
            Invariant.Require("A1", Errors.First is null, $"a broker has logged an error: {Errors.First}");
            Checks.Settled();
            FollowAdvice();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    protected override SimulatedProcess? ProcessAt(int address) => address < 0 ? null : Processes[address];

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

    private void Begin()
    {
        Array.ForEach(Brokers, static broker => broker.Start());
        if (HasRpo)
        {
            Events.Add("rpo.max");
        }

        var (partitions, mirrors) = (1 + Random.Next(2), _hasIncidents && Random.Chance(0.3) ? 1 : 2);
        Control.CreateTopic(Brokers[0].CreateTopic(partitions), partitions, mirrors, Random.Chance(0.5) ? FailoverMode.Auto : FailoverMode.Manual);
        FirstVersion = Control.Version;
        Array.ForEach(Brokers, broker => broker.Learn(FirstVersion));
        Array.ForEach(Hosts, static host => host.Start());
        Control.Start();
        Array.ForEach(_producers, static producer => producer.Next());
        if (_hasIncidents)
        {
            new Incidents(this).Draw(FaultsFromMs, FaultsUntilMs);
            return;
        }

        for (var at = (long)FaultsFromMs; at < FaultsUntilMs; at += 1 + Random.Next(2 * _faultEveryMs))
        {
            At(at, MakeFault);
        }

        for (var at = (long)FaultsFromMs; at < FaultsUntilMs; at += 1 + Random.Next(2 * _commandEveryMs))
        {
            At(at, () => Command(Hosts[Random.Next(Hosts.Length)], Random.Next(10)));
        }
    }

    /// <summary>Runs until no move, cut or mirror has needed anything for some seconds. If that takes too long, the checks say what is wrong.</summary>
    private void Settle()
    {
        var (end, calm) = (NowMs + MaxSettlingMs, 0);
        while (NowMs < end && calm < (IsEnding ? 3 : 8))
        {
            RunUntil(NowMs + 1_000);
            calm = Control.Topic is { Move: null, Cuts.IsEmpty: true } && Hosts.All(static host => host.IsCalm) ? calm + 1 : 0;
        }
    }

    /// <summary>An operator does what `fed status` says about forks.</summary>
    private void FollowAdvice()
    {
        var waiting = TopicChecks.Of(Control.Images[^1], nowMs: 0).Where(static finding => finding.Code == FindingKind.ForkWaiting.Code);
        foreach (var name in waiting.Select(static finding => finding.Remedy.Split('`')[1].Split(' ')[3]))
        {
            Decide(name, discard: false);
            if (ForkRules.Find(Control.Topic, name)!.State == ForkState.Reconciling)
            {
                Invariant.Require("N6", Hosts.Any(static host => host.IsForkStuck), $"{name} is not reconciled, and no region says why");
                Decide(name, discard: true);
            }
        }

        Checks.AdviceFollowed();

        void Decide(string fork, bool discard)
        {
            Events.Add(discard ? "lost fork discarded" : "fork reconciled");
            Watch(Hosts[Control.Leader].ExecuteAsync(new FederationCommand.SettleFork(Tenant, TopicName, fork, discard)));
            for (var end = NowMs + ProducingMs; NowMs < end && ForkRules.Find(Control.Topic, fork)!.State != (discard ? ForkState.Discarded : ForkState.Reconciled);)
            {
                RunUntil(NowMs + 100);
            }
        }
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
            0 => Array.IndexOf(Regions, Control.Topic.Home),
            1 => Control.Leader,
            _ => Random.Next(Regions.Length),
        };
        Events.Add($"{fault}");

        // Then operators look for a remedy, in a region that they can still reach.
        if (Regions[region] == Control.Topic.Home && Random.Chance(0.7))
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
                var other = Processes[(process.Address + 1 + Random.Next(Processes.Length - 1)) % Processes.Length];
                Cut([Random.Chance(0.5) ? (process.Address, other.Address) : (other.Address, process.Address)], ChooseMs(20_000));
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
                Watch(host.MoveAsync(new() { Topics = [TopicName], To = to.Name, AcceptWait = Random.Chance(0.7) }));
                break;
            case < 5:
                Note($"operator: cancel the move, at {host}");
                Watch(host.ExecuteAsync(new FederationCommand.CancelMove(Tenant, TopicName)));
                break;
            case < 7:
                var mode = Control.Topic.Failover == FailoverMode.Auto ? FailoverMode.Manual : FailoverMode.Auto;
                Note($"operator: {mode} failover, at {host}");
                Watch(host.ExecuteAsync(new FederationCommand.SetFailover(Tenant, TopicName, mode)));
                break;
            default:
                Note($"operator: fail over to {to}, at {host}");
                Watch(host.MoveAsync(new() { From = host.Ledger.Image.Topics[Topic].Home.Name, To = Random.Chance(0.7) ? to.Name : null, Failover = true, AcceptLoss = true }));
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
