using System.Collections.Immutable;
using System.Runtime.ExceptionServices;
using Federation.Core.ApacheKafka;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Tests.Simulation.Kafka;

/// <summary>A region's cluster. It keeps its data when it is down.</summary>
internal sealed class ModelProcess(KafkaModel model, int address) : SimulatedProcess
{
    public KafkaModel Model => model;

    public int Address => address;

    /// <summary>How many topics it has deleted.</summary>
    public int Deletions { get; set; }

    public void SetUp(bool isUp) => (IsUp, Life) = (isUp, Life + 1);
}

/// <summary>
/// Three regions on Apache Kafka with one topic: producers, operators who move its home, and faults, driven by one seed. Requests to Kafka get lost, fail half-way and arrive
/// after their sender has given up or ended. Then the faults end, an operator takes the steps that the findings name, and the regions must agree.
/// </summary>
internal sealed class KafkaSimulation : SimulatedWorld, ILogger
{
    /// <summary>The network address of the control ledger. The control nodes have the addresses from 0 on, then come further processes and the clusters.</summary>
    public const int Ledger = -1;
    public const string Tenant = "demo";
    public const string Name = "demo.orders";
    public static readonly RegionId[] Regions = [new("eu"), new("us"), new("ap")];

    private const int FaultsUntilMs = 14_000;
    private const int MaxSettlingMs = 120_000;
    private const int MaxNotes = 200;

    private readonly FederationLedger _ledger = new();
    private readonly Queue<string> _notes = new();
    private readonly bool _isCompacted;
    private readonly bool _hasFailovers;
    private double _lateRequests;
    private Exception? _failure;

    public KafkaSimulation(ulong seed, KafkaBug bug = KafkaBug.None)
        : base(seed)
    {
        (Loss, MaxDelayMs, MaxLinkDelayMs) = (Random.Chance(0.25) ? Random.NextDouble() * 0.01 : 0, 1 + Random.Next(Random.Chance(0.2) ? 40 : 6), 1 + Random.Next(Random.Chance(0.3) ? 400 : 30));
        (IsLossy, MaxPauseMs, _lateRequests) = (Loss > 0, 600 + Random.Next(2_400), Random.Chance(0.6) ? Random.NextDouble() * 0.15 : 0);
        (HasTransactions, _isCompacted, _hasFailovers) = (Random.Chance(0.6), Random.Chance(0.25), Random.Chance(0.5));
        Checks = new(this);
        Nodes = [.. Enumerable.Range(0, 2 * Regions.Length).Select(address => new KafkaNode(this, address % Regions.Length, address) { HasLinks = address < Regions.Length || Random.Chance(0.15) })];
        Clusters = [.. Regions.Select((_, i) => new ModelProcess(new(Random, () => NowMs) { Failures = Random.Chance(0.4) ? Random.NextDouble() * 0.05 : 0 }, Nodes.Length + i))];
        Array.ForEach(Clusters, cluster =>
        {
            cluster.SetUp(true);
            cluster.Model.Appended += (log, entries) => Checks.Appended(cluster.Model, log, entries);
            cluster.Model.Deleting += topic =>
            {
                Checks.Deleting(topic);
                cluster.Deletions++;
            };
        });
        CreateTopic(bug);
    }

    public KafkaChecks Checks { get; }

    public KafkaNode[] Nodes { get; }

    public IEnumerable<KafkaNode> Controls => Nodes.Take(Regions.Length);

    public ModelProcess[] Clusters { get; }

    /// <summary>Each state that the ledger has had.</summary>
    public List<FederationImage> Images { get; } = [];

    public int FirstVersion { get; private set; }

    public FederatedTopic Topic => _ledger.Image.Topics[Name];

    public IReadOnlyList<ModelLog> HomeLogs => LogsOf(Array.IndexOf(Regions, Topic.Home));

    /// <summary>The logs to which a client has written without a gateway.</summary>
    public HashSet<ModelLog> HasStrays { get; } = [];

    /// <summary>The records that retention or compaction has removed from a home.</summary>
    public HashSet<long> Removed { get; } = [];

    /// <summary>For each region: until when a fault has kept it from answering.</summary>
    public long[] DisturbedUntilMs { get; } = [long.MinValue, long.MinValue, long.MinValue];

    public bool IsLossy { get; }

    public bool HasTransactions { get; }

    public int MaxLinkDelayMs { get; }

    public int MaxPauseMs { get; }

    /// <summary>Producers write nothing new.</summary>
    public bool IsEnding { get; private set; }

    /// <summary>Takes what the production code logs.</summary>
    public ILogger Notes => this;

    public IReadOnlyList<ModelLog> LogsOf(int region) => Clusters[region].Model.Topics.GetValueOrDefault(Name)?.Logs ?? [];

    /// <summary>How long an append is on its way. Some arrive after their time limit.</summary>
    public int ChooseDelayMs() => Random.Chance(_lateRequests) ? Random.Next(3 * KafkaNode.AnswerLimitMs) : 0;

    public FederationReply Decide(FederationCommand command)
    {
        var (records, reply) = _ledger.Decide(command, new(new(NowMs * TimeSpan.TicksPerMillisecond), Clock.GetUtcNow().ToUnixTimeMilliseconds()));
        foreach (var record in records)
        {
            var before = _ledger.Image.Topics.GetValueOrDefault(Name);
            _ledger.Apply(record);
            Note($"ledger: {record.GetType().Name}{(before is null ? "" : $": {Homes.HomeSimulation.Describe(Topic)}")}");
            if (before is not null)
            {
                Checks.Changed(before, Topic, record);
            }
        }

        Images.AddRange(records.Count > 0 ? [_ledger.Image] : []);
        return reply;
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
            var before = Checks.Count;
            for (var end = NowMs + 20_000; Checks.Count == before && NowMs < end;)
            {
                RunUntil(NowMs + 200);
            }

            Invariant.Require("A1", Checks.Count > before, "no producer gets an acknowledgement although all faults are over");
            IsEnding = true;
            Settle();
            Checks.CheckAcknowledged(Topic);
            Checks.CheckMirrors();
            LossRules.Open(Topic).ToList().ForEach(report => Decide(new FederationCommand.CloseLoss(Tenant, Topic.Name, report.Home!.Region.Name)));
            var finding = TopicChecks.Of(_ledger.Image, 0).FirstOrDefault();
            Invariant.Require("N6", finding is null, $"a finding remains: {finding}");
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    /// <summary>Makes the run fail if this task fails.</summary>
    public void Watch(Task work) => work.ContinueWith(
        failed => Fail(failed.Exception!.InnerException!), CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted | TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

    public void Fail(Exception failure) => _failure ??= failure;

    /// <summary>Remembers an event for the message of a failed run.</summary>
    public void Note(string text)
    {
        _notes.Enqueue($"{NowMs,6} ms  {text}");
        _ = _notes.Count > MaxNotes && _notes.TryDequeue(out _);
    }

    /// <summary>The last events and the present state.</summary>
    public string Describe() => string.Join('\n', _notes.Concat(Controls.SelectMany(static node => node.Problems)).Concat(Regions.SelectMany((region, i) => LogsOf(i).Select(log =>
        $"{region} {log.Start} to {log.End}: {string.Join(' ', log.Entries.TakeLast(40).Select(static entry => $"{entry.Offset}={(entry.IsMarker ? "m" : $"{entry.Value}")}"))}"))));

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) => Note(formatter(state, exception));

    protected override SimulatedProcess? ProcessAt(int address) => address < 0 ? null : address < Nodes.Length ? Nodes[address] : Clusters[address - Nodes.Length];

    private void CreateTopic(KafkaBug bug)
    {
        var configs = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
        configs = _isCompacted ? configs.Add("cleanup.policy", "compact") : configs;
        configs = Random.Chance(0.3) ? configs.Add("message.timestamp.type", "LogAppendTime") : configs;
        var home = Clusters[0].Model.Create(Name, 1 + Random.Next(2));
        home.Configs = configs;
        home.Logs[0].BeginAt(Random.Chance(0.03) ? Kernel.Limits.MaxKafkaMarkersAtStart + 1 : Random.Chance(0.3) ? Random.Next(30) : 0);
        Array.ForEach(Regions, region => Decide(new FederationCommand.JoinRegion(region)));
        Decide(new FederationCommand.CreateTopic(Tenant, "orders", home.Logs.Count, "eu", Random.Chance(0.4) ? ["us"] : ["us", "ap"], configs));
        _ledger.Return(_ledger.Image.WithTopic(Topic with { KafkaBug = bug }));
        Decide(new FederationCommand.NoteHome(Tenant, "orders", home.Id));
        FirstVersion = Images.Count - 1;
    }

    private void Begin()
    {
        Array.ForEach(Nodes, static node => node.Start());
        Array.ForEach([.. Nodes.Where(node => Topic.IsIn(node.Id))], node => new KafkaClients(this, node).Next());
        for (var events = 1 + Random.Next(10); events > 0; events--)
        {
            At(1_000 + Random.Next(FaultsUntilMs - 1_000), Happen);
        }
    }

    private void Happen()
    {
        var (home, other) = (Array.IndexOf(Regions, Topic.Home), Random.Next(Regions.Length));
        var (region, ms, kind) = (Random.Chance(0.4) ? home : other, 1 + Random.Next(Random.Chance(0.5) ? 1_000 : 8_000), Random.Next(14));
        var node = Nodes[region + (Random.Chance(0.3) ? Regions.Length : 0)];
        Note($"event {kind} in {Regions[region]} for {ms} ms");
        DisturbedUntilMs[region] = kind < 5 ? Math.Max(DisturbedUntilMs[region], NowMs + ms) : DisturbedUntilMs[region];
        switch (kind)
        {
            case 0:
                Restart(node, ms);
                break;
            case 1:
                node.PausedUntilMs = Math.Min(NowMs + ms, FaultsUntilMs);
                break;
            case 2 or 3:
                Clusters[region].SetUp(false);
                After(ms, () => Clusters[region].SetUp(true));
                Array.ForEach([.. Nodes.Where(one => kind == 3 && one.Region == region)], one => Restart(one, ms));
                break;
            case 4:
                var own = Enumerable.Range(0, 3).Select(i => region + (i * Regions.Length)).ToList();
                var cuts = own.SelectMany(near => Enumerable.Range(Ledger, 10).Except(own).SelectMany(far => new[] { (near, far), (far, near) })).ToList();
                Cuts.UnionWith(cuts);
                After(ms, () => Cuts.ExceptWith(cuts));
                break;
            case < 9 when Nodes[region].IsRunning:
                Watch(Nodes[region].MoveAsync(new() { Topics = ["orders"], To = Regions[other].Name, AcceptWait = Random.Chance(0.7) }));
                break;
            case 9:
                Decide(Random.Chance(0.6) ? new FederationCommand.CancelMove(Tenant, "orders") : new FederationCommand.AddPartitions(Tenant, "orders", Topic.Partitions + 1));
                break;
            case 10 or 11 when Topic.Move is null && Topic.Cuts.IsEmpty && Failovers == 0:
                Clean(HomeLogs[Random.Next(HomeLogs.Count)]);
                break;
            case 12 when other != home && Topic.Move is not { Phase: MovePhase.Promoting } && !_isCompacted && LogsOf(other) is [var log, ..] && Topic.KafkaReplicaIn(Regions[other]) is { IsFilling: false }:
                log.Add([Checks.NextValue()], NowMs);
                Checks.Stored(Clusters[other].Model, 0, [log.Entries[^1]]);
                HasStrays.Add(log);
                break;
        }

        if (kind is >= 2 and <= 4 && region == home && _hasFailovers && Nodes[(home + 1 + Random.Next(2)) % Regions.Length] is var far)
        {
            far.After(Random.Next(1_000), () => Watch(far.MoveAsync(new() { From = Regions[home].Name, Failover = true, AcceptLoss = true })));
        }
    }

    private int Failovers => Checks.Failovers;

    /// <summary>Retention and compaction remove only records that have been there for a while, so no link has them in flight.</summary>
    private void Clean(ModelLog log)
    {
        var partition = HomeLogs.ToList().IndexOf(log);
        var ends = Topic.Mirrors.Select(mirror => LogsOf(Array.IndexOf(Regions, mirror)).ElementAtOrDefault(partition)?.End ?? 0).Append(log.Stable);
        var before = log.Entries.Select(static entry => entry.Value).ToList();
        (_isCompacted ? log.Compact : (Action<long>)log.DeleteBefore)(ends.Min() - Random.Next(4));
        Removed.UnionWith(before.Except(log.Entries.Select(static entry => entry.Value)));
    }

    private void Restart(KafkaNode node, int ms)
    {
        node.Crash();
        After(ms, () => (node.IsUp ? static () => { } : (Action)node.Start)());
    }

    private void Heal()
    {
        Note("all faults are over");
        Cuts.Clear();
        (Loss, _lateRequests) = (0, 0);
        Array.ForEach(Clusters, static cluster => cluster.Model.Failures = 0);
        Array.ForEach([.. Clusters.Where(static cluster => !cluster.IsUp)], static cluster => cluster.SetUp(true));
        foreach (var node in Nodes.Where(static node => !node.IsUp || node is { IsControl: false, HasLinks: true }))
        {
            node.HasLinks = node.IsControl;
            node.Start();
        }
    }

    /// <summary>Runs until nothing has needed attention for some seconds, while an operator follows the findings.</summary>
    private void Settle()
    {
        var failedFor = new int[Regions.Length];
        for (var (end, calm) = (NowMs + MaxSettlingMs, 0); calm < (IsEnding ? 2 : 3);)
        {
            RunUntil(NowMs + 1_000);
            if (_failure is not null)
            {
                ExceptionDispatchInfo.Throw(_failure);
            }

            // TopicReconciler is not simulated. Of its work, a running topic needs only this.
            Clusters[Array.IndexOf(Regions, Topic.Home)].Model.Grow(Name, Topic.Partitions);
            foreach (var fork in Topic.Cuts.Select(cut => Topic.ForkInPlace(cut.Region)).OfType<TopicFork>().Where(static fork => fork.State == ForkState.Kept).ToList())
            {
                Checks.Save(fork);
                Decide(new FederationCommand.SettleFork(Tenant, "orders", fork.Topic, Discard: true));
            }

            foreach (var node in Controls)
            {
                // The finding mirror-diverged says: wait, then save the mirror's records and delete it.
                failedFor[node.Region] = node.Mirrors.Any(static mirror => mirror.Fault == MirrorFault.Diverged) ? failedFor[node.Region] + 1 : 0;
                if (failedFor[node.Region] > 20 && Clusters[node.Region].Model.Topics.GetValueOrDefault(Name) is { } diverged)
                {
                    Note($"operator: delete the mirror in {node.Id}");
                    Checks.Save(node.Region);
                    Clusters[node.Region].Model.Delete(diverged.Id);
                }
            }

            var isOpen = IsEnding && Clusters.Any(static cluster => cluster.Model.Transactions.Count > 0);
            var follows = Controls.Where(node => Topic.Mirrors.Contains(node.Id)).All(node => node.Mirrors.Count() == Topic.Partitions && !node.Problems.Any()
                && node.Mirrors.All(mirror => mirror.State != MirrorState.Connecting && (!IsEnding || mirror.LagRecords == 0))
                && LogsOf(node.Region).Zip(HomeLogs).All(logs => !IsEnding || logs.First.End == logs.Second.End));
            calm = Topic is { Move: null, Cuts.IsEmpty: true } && follows && !isOpen ? calm + 1 : 0;
            Invariant.Require("N6", NowMs < end, "the topic does not settle");
        }
    }
}
