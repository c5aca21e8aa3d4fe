using Federation.Control.Moves;
using Federation.Control.Peers;
using Federation.Control.Regions;
using Federation.Core.Clusters;
using Federation.Core.Cuts;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Federation.Gateway;
using Federation.Gateway.Upstream;
using Hosting;
using Kernel.Ids;
using Kernel.Machines;

namespace Tests.Simulation.Scale;

/// <summary>A region of a <see cref="LargeFederation"/>: the region machines of its clusters, the parts of a gateway that follow the ledger, and its links. Its brokers are a model.</summary>
internal sealed class LargeRegion(LargeFederation world, RegionId id) : IFederationView
{
    private readonly List<RunningMachine> _machines = [];
    private readonly Dictionary<RegionId, (Instant At, IndexedMirrors Mirrors)> _reports = [];
    private RemoteHomes _homes = RemoteHomes.None;
    private ClusterImages _images = new(id);

    // The clusters whose images differ from the last ones.
    private HashSet<string> _changed = [];

    public event Action? Changed;

    public RegionId Id => id;

    public bool IsUp { get; private set; }

    public FederationImage Image => world.Image;

    public ModelReplicas Cluster { get; } = new();

    /// <summary>Those of which this region is the destination.</summary>
    public List<LargeLink> Links { get; } = [];

    /// <summary>The topics for which the gateway holds writes.</summary>
    public MovingHomes Moving { get; private set; } = null!;

    /// <summary>The topics whose writes the gateway forwards.</summary>
    public RemoteHomes Homes => _homes;

    public void Start()
    {
        IsUp = true;
        Links.AddRange(world.Regions.Where(source => source != this).Select(source => new LargeLink(world, source, this)));
        world.Meter.Run(LargeFederation.Links, () => Array.ForEach(world.Regions, static region => region.Links.ForEach(static link => link.Connect())));

        var options = new GatewayOptions { Region = id, Secret = default, Directory = this, Clock = new Clock(new WithoutTimers()) };
        Moving = new(options);
        _ = new AnswerWatch(options);

        DivideImage();
        foreach (var cluster in Image.ClustersOf(id).Select(static cluster => cluster.Name))
        {
            // As in production, the procedures are divided among several machines.
            Run(cluster, static machine =>
            {
                _ = new ReplicaChecks(machine, new HomeTasks(machine, compares: true));
                _ = (new BundleUpkeep(machine), new MirrorDeletions(machine), new LeftoverDeletions(machine));
            });
            Run(cluster, machine => _ = new ExpectedEnds(machine, _images.Of(cluster), static _ => false));
            Run(cluster, static machine => _ = new LeaseRenewal(machine));
            Run(cluster, static machine => _ = new ForkSettlement(machine));
            Run(cluster, static machine => _ = new TenantSweeps(machine));
            Run(cluster, SkippedRecordsCount.Start);
        }
    }

    public void Stop()
    {
        (IsUp, Changed, _homes) = (false, null, RemoteHomes.None);
        _machines.Clear();
        _reports.Clear();
        Links.Clear();
        world.Meter.Run(LargeFederation.Links, () => Array.ForEach(world.Regions, region => region.Links.ForEach(link => link.Lose(this))));
    }

    /// <summary>Runs a machine until the region stops.</summary>
    /// <param name="cluster">The cluster whose tenants it sees; null for all tenants.</param>
    public void Run(RegionMachine machine, string? cluster = null)
    {
        var running = new RunningMachine(machine, cluster);
        _machines.Add(running);
        world.After(0, () => Resume(running, null, null, null));
    }

    public void DivideImage()
    {
        if (IsUp)
        {
            var before = _images;
            _images = _images.With(Image);
            _changed = [.. Image.ClustersOf(id).Select(static cluster => cluster.Name).Where(name => ClusterImages.Differ(before.Of(name), _images.Of(name)))];
        }
    }

    public void TellGateway()
    {
        if (IsUp)
        {
            Changed?.Invoke();
            _homes = RemoteHomes.Of(Image, id, _homes);
        }
    }

    public void TellMachines()
    {
        foreach (var running in _machines.Where(running => running.Cluster is null || _changed.Contains(running.Cluster)))
        {
            Step(running, null, null, null);
        }
    }

    /// <summary>What the region tells the others about its mirrors.</summary>
    public RegionReport Report() => new([.. Links.SelectMany(static link => link.Status)], new Dictionary<string, string?>(), Findings: []);

    private void Run(string cluster, Action<RegionMachine> addProcedures)
    {
        var machine = new RegionMachine(id, RegionDriver.MaxClusterCalls);
        addProcedures(machine);
        Run(machine, cluster);
    }

    private void Resume(RunningMachine running, RegionCall? call, object? result, RegionFailure? failure)
    {
        if (_machines.Contains(running))
        {
            world.Meter.Run(LargeFederation.Machines, () => Step(running, call, result, failure));
        }
    }

    private void Step(RunningMachine running, RegionCall? ended, object? result, RegionFailure? failure)
    {
        var now = world.Time.Now;
        running.Machine.Step(new(running.Cluster is null ? Image : _images.Of(running.Cluster), LeadingEpoch: 1, ended, result, failure), now, running.Outbox);
        for (var i = 0; i < running.Outbox.Effects.Count; i++)
        {
            Begin(running, running.Outbox.Effects[i]);
        }

        running.Outbox.Clear();
        if (running.Machine.Deadline is { } deadline && !(running.WakeAt <= deadline))
        {
            WakeAt(running, deadline);
        }
    }

    private void WakeAt(RunningMachine running, Instant deadline)
    {
        running.WakeAt = deadline;
        world.After((int)Math.Ceiling((deadline - world.Time.Monotonic).TotalMilliseconds), () =>
        {
            if (running.WakeAt == deadline)
            {
                running.WakeAt = null;
                Resume(running, null, null, null);
            }
        });
    }

    private void Begin(RunningMachine running, RegionCall call) => world.After(
        call is RegionCall.AlterHome or RegionCall.CountPartitions or RegionCall.Log or RegionCall.ReadReplicas { Region: null } ? 1 : LargeFederation.RemoteMs,
        () =>
        {
            if (call is RegionCall.ReadReplicas { Region: { } other } && !world.RegionOf(other).IsUp)
            {
                Resume(running, call, null, new($"{other} does not answer"));
            }
            else if (_machines.Contains(running))
            {
                Resume(running, call, CarryOut(call, running.Cluster), null);
            }
        });

    private object? CarryOut(RegionCall call, string? cluster) => call switch
    {
        RegionCall.Execute execute => world.Execute(execute.Command),
        RegionCall.RenewLease => world.Execute(new FederationCommand.RenewLease(id.Name) { Cluster = cluster == id.Name ? null : cluster }),
        RegionCall.CountPartitions count => Cluster.Read([count.TopicId]).Sum(static replica => replica.Ends.Count),
        RegionCall.AlterHome alter => Cluster.Alter(alter.TopicId, alter.Task),
        RegionCall.ReadReplicas read => world.RegionOf(read.Region ?? id).Cluster.Read(read.Topics),
        RegionCall.ReadReports read => ReadReports(read.Regions),
        RegionCall.Compare compare => compare.Cut,
        RegionCall.Log log => log.IsWarning && !log.Text.Contains("becomes the home", StringComparison.Ordinal) ? throw new InvalidOperationException(log.Text) : null,
        _ => throw new InvalidOperationException($"{call.GetType().Name} is not expected: all replicas are complete"),
    };

    private MirrorReports ReadReports(IReadOnlyList<RegionId> regions)
    {
        MirrorReports reports = null!;
        world.Meter.Run(
            LargeFederation.Machines,
            () => reports = new([.. regions.Select(region => (region, MirrorsOf(region), (GatewayReport?)null))]));
        return reports;
    }

    /// <summary>Keeps another region's report for as long as <see cref="RemoteRegion"/> does.</summary>
    private IndexedMirrors MirrorsOf(RegionId region)
    {
        if (region == id || !_reports.TryGetValue(region, out var last) || world.Time.Monotonic - last.At >= RemoteRegion.ReportAge)
        {
            _reports[region] = last = (world.Time.Monotonic, new(world.RegionOf(region).Report().Mirrors));
        }

        return last.Mirrors;
    }

    private sealed class RunningMachine(RegionMachine machine, string? cluster)
    {
        public string? Cluster => cluster;

        public RegionMachine Machine => machine;

        public Outbox<RegionCall> Outbox { get; } = new();

        public Instant? WakeAt { get; set; }
    }

    /// <summary>The gateway's timers would run on other threads. They only end waits of clients, and there are none.</summary>
    private sealed class WithoutTimers : TimeProvider, ITimer
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) => this;

        public bool Change(TimeSpan dueTime, TimeSpan period) => true;

        public void Dispose()
        {
        }

        public ValueTask DisposeAsync() => default;
    }
}
