using System.Buffers;
using Federation.Control.Drills;
using Federation.Control.Peers;
using Federation.Control.Quorum;
using Federation.Core.Bundles;
using Federation.Core.Clients;
using Federation.Core.Drills;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Kernel.Machines;
using Protocol.Contracts.Control;
using Tests.Unit.Homes;

namespace Tests.Unit.Drills;

/// <summary>
/// The leader of the quorum with the real ledger, beside stand-ins for regions and applications. A switch takes two seconds, and each
/// step of a move one. Applications write all the time, except while their routes change.
/// </summary>
internal sealed class DrillWorld
{
    private readonly ControlCodec _codec = new();
    private readonly Dictionary<(string Principal, string Region), List<BusyPeriod>> _writes = [];
    private RegionMachine _machine = null!;
    private long _nowMs = 100_000;
    private int _switchSeconds;

    public DrillWorld() => ReplaceLeader();

    public OrdersLedger Ledger { get; } = new();

    public List<PlacedClient> Clients { get; } = [];

    /// <summary>The regions that do not answer.</summary>
    public HashSet<string> Down { get; } = [];

    /// <summary>The principals that are connected, and write nothing.</summary>
    public HashSet<string> Quiet { get; } = [];

    /// <summary>The topics that are not federated.</summary>
    public List<(string Region, string Name)> Local { get; } = [];

    /// <summary>Why switches are given up; null if they are not.</summary>
    public string? SwitchFailure { get; set; }

    /// <summary>New homes never get the last records.</summary>
    public bool IsLinkStuck { get; set; }

    public ClientRouting Routing => ClientRouting.Of(Ledger.Image, "demo");

    public IReadOnlyList<Drill> Drills => Ledger.Image.Tenants.Find("demo")!.Drills;

    public DrillResource Report => DrillResources.ReportOf("demo", Drills[^1], _nowMs);

    private Now Now => new(default(Instant) + TimeSpan.FromMilliseconds(_nowMs), _nowMs);

    /// <summary>The new one has only a snapshot of the ledger.</summary>
    public void ReplaceLeader()
    {
        var bytes = new ArrayBufferWriter<byte>();
        _codec.WriteImage(bytes, Ledger.Image);
        Ledger.Image = _codec.ReadImage(bytes.WrittenSpan);
        _ = new RunningDrills(_machine = new(default, maxCalls: 8));
    }

    public void Connect(string principal, string region = "eu", string topic = "orders", string[]? groups = null, string[]? ids = null) =>
        Clients.Add(new(region, new("demo", principal, "client", new("java", "4"))
        {
            WrittenTopics = [topic], Groups = groups ?? [], TransactionalIds = ids ?? [],
        }));

    public void Create(string topic, string home, string[] mirrors, string tenant = "demo")
    {
        Assert.Null(Do(new FederationCommand.CreateTopic(tenant, topic, 2, home, mirrors, new Dictionary<string, string>())).Message);
        Do(new FederationCommand.NoteHome(tenant, topic, Guid.NewGuid()));
    }

    public string HomeOf(string topic) => Ledger.Image.Topics[$"demo.{topic}"].Home.Name;

    public DrillPlan Plan(string lost = "eu", string? to = "us", long durationMs = 20_000, bool movesSchemas = true)
    {
        var plan = new DrillPlan(_machine, "demo", lost, to) { DurationMs = durationMs, StartedBy = "ann", MovesSchemaLog = movesSchemas };
        _machine.Start(plan.Read());
        Run(1);
        return plan;
    }

    /// <summary>Begins a drill, which holds for 20 seconds. By default, it returns in that phase.</summary>
    public void Begin(int seconds = 12)
    {
        var plan = Plan();
        Assert.Null((plan.Refusal ?? Do(new FederationCommand.BeginDrill("demo", plan.Drill))).Message);
        Run(seconds);
    }

    /// <summary>An operator's change of the routes.</summary>
    public void Switch(ClientWish wish) => Assert.Null(Do(new FederationCommand.ChangeClients(
        "demo", Routing.Number, new(wish.ApplyTo(Routing.Routes, Clients, ["eu", "us", "ap"]), 0, []))).Message);

    /// <summary>Commands and records are serialized, as between control nodes.</summary>
    public FederationReply Do(FederationCommand command)
    {
        var ledger = new FederationLedger();
        ledger.Return(Ledger.Image);
        var (records, reply) = ledger.Decide(PeerCodec.Read(PeerCodec.Write(command, "eu")), Now);
        foreach (var record in records)
        {
            var bytes = new ArrayBufferWriter<byte>();
            _codec.WriteRecord(bytes, record);
            ledger.Apply(_codec.ReadRecord(bytes.WrittenSpan));
        }

        Ledger.Image = ledger.Image;
        return reply;
    }

    public void Run(int seconds)
    {
        var (calls, outbox) = (new Queue<RegionCall>(), new Outbox<RegionCall>());
        for (var second = 0; second < seconds; second++)
        {
            PassSecond();
            RegionCall? call = null;
            do
            {
                var result = call is null ? null : Answer(call);
                _machine.Step(new(Ledger.Image, 1, call, result is RegionFailure ? null : result, result as RegionFailure), Now, outbox);
                outbox.Effects.ToList().ForEach(calls.Enqueue);
                outbox.Clear();
            }
            while (calls.TryDequeue(out call));
            Assert.Null(_machine.Failure);
        }
    }

    private void PassSecond()
    {
        _nowMs += 1000;
        for (var i = 0; i < Clients.Count; i++)
        {
            var (region, client) = Clients[i] = Clients[i] with
            {
                Region = Routing.Routes.RegionOf(Clients[i].Client.Principal, Clients[i].Region),
            };
            if (!Quiet.Contains(client.Principal) && !Routing.IsLeaving(client.Principal, region))
            {
                _writes.TryAdd((client.Principal, region), []);
                _writes[(client.Principal, region)].Add(new(_nowMs - 1000, _nowMs));
            }
        }

        if (Routing.Change is not null && ++_switchSeconds % 2 == 0)
        {
            Do(new FederationCommand.EndClientChange("demo", Routing.Number, SwitchFailure, [], null));
        }

        foreach (var topic in Ledger.Image.Topics.Values.Where(topic => topic.Move is not null && Ledger.Image.BundleOf(topic) is null))
        {
            var isDraining = topic.Move!.Phase == MovePhase.Draining;
            var region = isDraining ? topic.Move.To : topic.Home;
            if (!Down.Contains(region.Name) && !(isDraining && IsLinkStuck))
            {
                Do(HomeTask.Of(topic, region)!.Report(topic, region, [0, 0])!);
            }
        }
    }

    private object? Answer(RegionCall call) => call switch
    {
        RegionCall.Execute execute => Do(execute.Command),
        RegionCall.Log log => throw new InvalidOperationException(log.Text),
        ReadClients read when Down.Contains(read.Region.Name) => new RegionFailure("no answer"),
        ReadClients { Region.Name: var region } => new RegionClients(
            Clients.ConvertAll(one => one.Client with
            {
                Connections = one.Region == region ? 1 : 0,
                Writes = [.. _writes.GetValueOrDefault((one.Client.Principal, region), []).TakeLast(6)],
            }),
            Ledger.Image.Version, [], ["tenants"]),
        ReadTenantFacts read => new TenantFacts(
            new Dictionary<string, bool>(),
            Local.Where(one => one.Region == read.Region.Name).ToDictionary(static one => $"demo.{one.Name}", static _ => 0)),
        RegionCall.ReadReports read => new MirrorReports([(read.Regions.ElementAtOrDefault(0), Mirrors(), null)]),
        ReadGroupOffsets => Array.Empty<RegionOffset>(),
        _ => null,
    };

    private List<PartitionMirrorStatus> Mirrors() => Ledger.Image.Topics.Values.SelectMany(static topic => topic.Mirrors.Select(
        to => new PartitionMirrorStatus(topic.ClusterName, 0, topic.Home.Name, to.Name, MirrorState.Following, 0, 0, 0, null))).ToList();
}
