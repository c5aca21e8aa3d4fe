using System.Security.Cryptography;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Tenancy.Accounts;
using Hosting;
using Kernel.Ids;

namespace Tests.Simulation.Scale;

/// <summary>
/// Three regions with many clusters and tenants, but without records. Each tenant has a credential, two quotas and three topics, whose home is one region and which the others mirror. One of
/// the topics fails over automatically. Every reader gets every image of the ledger, which is the worst case: real processes may skip some.
/// </summary>
internal sealed class LargeFederation : SimulatedWorld
{
    public const string Control = "control ledger";
    public const string Machines = "region machines";
    public const string Views = "images of clusters";
    public const string Gateways = "gateways";
    public const string Links = "links";

    /// <summary>The time of a call to another region, and of a commit in the ledger.</summary>
    public const int RemoteMs = 20;

    private const int MaxWaitMs = 3_600_000;
    private static readonly (string Name, int Partitions)[] TenantTopics = [(FederatedTopic.SchemaLogName, 1), ("events", 3), ("orders", 6)];

    private readonly CredentialSecrets _secrets = new(
        ScramKeys.FromSalted(HashAlgorithmName.SHA256, new byte[32], new byte[16], TenantLimits.ScramIterations),
        ScramKeys.FromSalted(HashAlgorithmName.SHA512, new byte[64], new byte[16], TenantLimits.ScramIterations),
        PasswordHash.Of("password", new byte[16]));

    private readonly TopicSelection _moving = new(static topic => topic.Move is not null);
    private bool _isRunning;

    public LargeFederation(int clustersPerRegion, int tenants)
        : base(seed: 1)
    {
        Time = new(Clock);
        Regions = [new(this, new("ap")), new(this, new("eu")), new(this, new("us"))];
        foreach (var region in Regions)
        {
            Accept(new FederationCommand.JoinRegion(region.Id));
            foreach (var name in Enumerable.Range(2, clustersPerRegion - 1).Select(i => $"{region.Id}-{i}"))
            {
                Accept(new FederationCommand.AddCluster(name, region.Id.Name, ClusterKind.Federation, name, [$"{name}.example:9092"], null));
            }
        }

        for (var i = 0; i < tenants; i++)
        {
            CreateTenant(i);
            foreach (var (name, partitions) in TenantTopics)
            {
                CreateTopic(i, name, partitions, name == "orders" ? FailoverMode.Auto : FailoverMode.Manual);
            }
        }

        _isRunning = true;
        Array.ForEach(Regions, static region => region.Start());
        Publish();
        var leader = new RegionMachine(default, Federation.Control.Moves.RegionDriver.MaxCommands);
        _ = new LostRegions(leader);
        Regions[^1].Run(leader);
        RunUntil(() => !_moving.In(Image).Any());
        Idle(TimeSpan.FromSeconds(1));
    }

    public CostMeter Meter { get; } = new();

    public Clock Time { get; }

    public LargeRegion[] Regions { get; }

    public LedgerPair<FederationCommand, FederationRecord, FederationReply, FederationImage> Ledger { get; } = new(static () => new FederationLedger(), new ControlCodec());

    /// <summary>The ledger as all regions have it.</summary>
    public FederationImage Image => Ledger.Follower.Image;

    public static string TenantName(int tenant) => $"tenant-{tenant}";

    public LargeRegion RegionOf(RegionId id) => Array.Find(Regions, region => region.Id == id)!;

    public void CreateTenant(int tenant)
    {
        Accept(new FederationCommand.CreateTenant(TenantName(tenant), [], null));
        Accept(new FederationCommand.CreateCredential(TenantName(tenant), "app", "app", _secrets));
        Accept(new FederationCommand.SetQuotas(TenantName(tenant), "", "", [new("produce", 1_000_000), new("partitions", 10_000)]));
    }

    /// <summary>Creates a topic in the ledger and in the tenant's home.</summary>
    public void CreateTopic(int tenant, string name, int partitions, FailoverMode failover)
    {
        var home = Regions[tenant % Regions.Length];
        string[] mirrors = [.. Enumerable.Range(1, Regions.Length - 1).Select(i => Regions[(tenant + i) % Regions.Length].Id.Name)];
        var configs = new Dictionary<string, string> { ["retention.ms"] = "604800000" };
        Accept(new FederationCommand.CreateTopic(TenantName(tenant), name, partitions, home.Id.Name, mirrors, configs) { Failover = failover });
        var id = Random.NextGuid();
        home.Cluster.Create(id, partitions);
        Accept(new FederationCommand.NoteHome(TenantName(tenant), name, id));
    }

    /// <summary>Executes a command that the ledger must not refuse.</summary>
    public void Accept(FederationCommand command) => Assert.Null(Execute(command with { CommandId = Random.NextGuid() }).Message);

    public FederationReply Execute(FederationCommand command)
    {
        (FederationReply Reply, byte[] Entry) decided = (null!, []);
        Meter.Run(Control, () => Ledger.Follow((decided = Ledger.Decide(command, Time.Now)).Entry));
        if (_isRunning && decided.Entry.Length > 0)
        {
            Publish();
        }

        return decided.Reply;
    }

    /// <summary>A region stops. Control fails the topics with a lease over, and an operator the others. Returns when all of them accept writes again.</summary>
    public void Lose(LargeRegion lost)
    {
        var homed = new TopicSelection(topic => topic.Home == lost.Id);
        var manual = homed.In(Image).Where(static topic => topic.Failover == FailoverMode.Manual).ToList();
        lost.Stop();
        Idle(HomeLease.Duration);
        var request = new MoveRequest(manual, to: null) { IsFailover = true, AcceptsLoss = true };
        var machine = new RegionMachine(default, Federation.Control.Moves.RegionDriver.MaxCommands);
        machine.Start(request.Run(machine));
        Regions[^1].Run(machine);
        RunUntil(() => machine.IsIdle && !homed.In(Image).Any() && !_moving.In(Image).Any());
        Assert.Null(machine.Failure);
        Assert.Equal(manual.Count, request.Outcomes.Count(static outcome => outcome.Refusal is null));
    }

    /// <summary>A lost region starts again. Returns when no region has to compare a replica with its home any more.</summary>
    public void Return(LargeRegion lost)
    {
        var cut = new TopicSelection(static topic => !topic.Cuts.IsEmpty);
        lost.Start();
        Publish();
        RunUntil(() => !cut.In(Image).Any());
    }

    public void Idle(TimeSpan time) => RunUntil(NowMs + (long)time.TotalMilliseconds);

    protected override SimulatedProcess? ProcessAt(int address) => null;

    /// <summary>The sources of links learn of a change first, so that they refuse no topic.</summary>
    private void Publish()
    {
        Meter.Run(Views, () => Array.ForEach(Regions, static region => region.DivideImage()));
        Meter.Run(Links, () =>
        {
            Array.ForEach(Regions, static region => region.Links.ForEach(static link => link.TellSource()));
            Array.ForEach(Regions, static region => region.Links.ForEach(static link => link.TellDestination()));
        });
        Meter.Run(Gateways, () => Array.ForEach(Regions, static region => region.TellGateway()));
        Meter.Run(Machines, () => Array.ForEach(Regions, static region => region.TellMachines()));
    }

    private void RunUntil(Func<bool> isDone)
    {
        for (var endMs = NowMs + MaxWaitMs; !isDone(); Idle(TimeSpan.FromMilliseconds(100)))
        {
            Assert.True(NowMs < endMs, "the regions do not finish");
        }
    }
}
