using System.Collections.Immutable;
using System.Runtime.ExceptionServices;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Kernel.Machines;

namespace Tests.Simulation.TenantMoves;

/// <summary>
/// A region with two clusters of random kinds, and a tenant that operators move back and forth while its applications run. Processes crash, freeze and lose the ledger, clusters
/// go down, and moves are cancelled. Then the faults end, an operator follows the findings, and one more move must succeed if none has.
/// </summary>
internal sealed class MoveSimulation : SimulatedWorld
{
    /// <summary>The network address of the control ledger. The processes have the addresses 0 and 1, and the clusters 2 and 3.</summary>
    public const int Ledger = -1;
    public const string Tenant = "acme";
    public const string Orders = "acme.orders";
    public static readonly RegionId Region = new("eu");

    private const int FaultsUntilMs = 9_000;

    private readonly FederationLedger _ledger = new();
    private readonly List<string> _notes = [];
    private readonly MoveCluster[] _clusters;
    private readonly MoveClients _clients;
    private Exception? _failure;

    public MoveSimulation(ulong seed, MoveBug bug = MoveBug.None)
        : base(seed)
    {
        (Bug, Loss, MaxDelayMs, MaxMirrorLagMs) = (bug, Random.Chance(0.2) ? Random.NextDouble() * 0.004 : 0, 1 + Random.Next(4), Random.Chance(0.3) ? 600 : 100);
        (Checks, _clients, Nodes, _clusters) = (new(this), new(this), [new(this, 0), new(this, 1)], [new(this, "eu", 2), new(this, "eu-2", 3)]);
        foreach (var cluster in _clusters)
        {
            cluster.Create("other.orders", 1);
            cluster.Model.Deleting += topic => Guard(() => Checks.Deleting(cluster, topic));
        }

        Checks.Administer(_clusters[0], Orders, () => _clusters[0].Create(Orders, 1 + Random.Next(2)));
        Checks.Administer(_clusters[0], "acme.local-0", () => _clusters[0].Create("acme.local-0", 1));
        var (home, kind) = (_clusters[0].Model.Topics[Orders], _clusters[1].Kind);
        Require(new FederationCommand.JoinRegion(Region));
        Require(new FederationCommand.CreateTenant(Tenant, [], null));
        int? slot = kind == ClusterKind.Federation ? Require(new FederationCommand.ReserveCluster("eu-2", "eu")).Slot : null;
        Require(new FederationCommand.AddCluster("eu-2", "eu", kind, "second", ["broker:9092"], null) { BrokerSlot = slot });
        Require(new FederationCommand.CreateTopic(Tenant, "orders", home.Logs.Count, "eu", [], ImmutableDictionary<string, string>.Empty));
        Require(new FederationCommand.NoteHome(Tenant, "orders", home.Id));
    }

    public MoveBug Bug { get; }

    public MoveChecks Checks { get; }

    public MoveNode[] Nodes { get; }

    public FederationImage Image => _ledger.Image;

    public Now Now => new(new(NowMs * TimeSpan.TicksPerMillisecond), 1_700_000_000_000 + NowMs);

    /// <summary>The tenant's cluster.</summary>
    public MoveCluster Present => Cluster(Image.PlacementOf(Region, Tenant));

    public int MaxMirrorLagMs { get; }

    public int Cancellations { get; private set; }

    /// <summary>Clients begin nothing new.</summary>
    public bool IsEnding { get; private set; }

    private MoveCluster Other => _clusters[Present == _clusters[0] ? 1 : 0];

    public MoveCluster Cluster(string name) => _clusters[name == "eu" ? 0 : 1];

    public FederationReply Decide(FederationCommand command)
    {
        var (before, left) = (Image, Present);
        var (records, reply) = _ledger.Decide(command, Now);
        foreach (var record in records)
        {
            _ledger.Apply(record);
            Note(record is FederationRecord.TenantMoveAdvanced advanced ? $"{advanced.Phase} {advanced.Reason}" : record.GetType().Name);
        }

        if (Present != left)
        {
            Guard(() => Checks.Switched(before, left));
        }

        return reply;
    }

    /// <summary>Runs the simulation. Throws <see cref="InvariantViolatedException"/>.</summary>
    public void Run()
    {
        // With a context, the production code would continue on other threads.
        var context = SynchronizationContext.Current;
        try
        {
            SynchronizationContext.SetSynchronizationContext(null);
            RunFaults();
            Settle();
            if (Checks.Switches == 0)
            {
                Move();
                Settle();
            }

            IsEnding = true;
            Settle();
            Invariant.Require("N6", Checks.Switches > 0, "the tenant does not move although all faults are over");
            Invariant.Require("N6", Other.Model.Topics.Keys.SequenceEqual(["other.orders"]), $"{Other.Name} is left with {string.Join(' ', Other.Model.Topics.Keys)}");
            Checks.CheckPresent();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    public void Fail(Exception failure) => _failure ??= failure;

    /// <summary>Remembers an event for the message of a failed run.</summary>
    public void Note(string text) => _notes.Add($"{NowMs,6} ms  {text}");

    public string Describe() => $"{_clusters[0].Kind} and {_clusters[1].Kind}\n{string.Join('\n', _notes.TakeLast(40))}";

    protected override SimulatedProcess? ProcessAt(int address) => address switch { Ledger => null, < 2 => Nodes[address], _ => _clusters[address - 2] };

    private FederationReply Require(FederationCommand command) => Decide(command) is { Error: FederationError.None } reply ? reply : throw new InvalidOperationException(Decide(command).Message);

    /// <summary>The production code would take a violation for a failed call.</summary>
    private void Guard(Action check)
    {
        try
        {
            check();
        }
        catch (InvariantViolatedException e)
        {
            Fail(e);
        }
    }

    private void Move() => Decide(new FederationCommand.BeginTenantMove(
        Tenant, Other.Name, Present.Kind, Other.Kind, new(CommitWaitMs: Random.Next(900), MaxPauseMs: 4_000, WatchMs: 250) { Replaces = true, KeepsOld = Random.Chance(0.3) }));

    private void RunFaults()
    {
        Array.ForEach(Nodes, static node => node.Start());
        _clients.Start();
        At(Random.Next(1_500), Move);
        for (var events = Random.Next(14); events > 0; events--)
        {
            At(Random.Next(Random.Chance(0.5) ? 4_000 : FaultsUntilMs), Happen);
        }

        RunUntil(FaultsUntilMs);
        Loss = 0;
    }

    private void Happen()
    {
        var (node, cluster, kind) = (Nodes[Random.Next(2)], _clusters[Random.Next(2)], Random.Next(12));
        var ms = (int)Math.Min(10 + Random.Next(Random.Chance(0.5) ? 500 : 4_000), FaultsUntilMs + 10 - NowMs);
        Note($"event {kind} for process {node.Address} or {cluster.Name}, {ms} ms");
        switch (kind)
        {
            case 0 or 1 when node.IsUp:
                node.Crash();
                After(ms, node.Start);
                break;
            case 2:
                node.PausedUntilMs = NowMs + ms;
                break;
            case 3 or 4:
                (int, int)[] cuts = [(Ledger, node.Address), (node.Address, Ledger)];
                Cuts.UnionWith(cuts);
                After(ms, () => Cuts.ExceptWith(cuts));
                break;
            case 5 when cluster.IsUp:
                cluster.SetUp(false);
                After(ms, () => cluster.SetUp(true));
                break;
            case 6:
                Cancellations += Decide(new FederationCommand.CancelTenantMove(Tenant, Region)).Error == FederationError.None ? 1 : 0;
                break;
            case 7 or 8:
                Move();
                break;
            case 9:
                _clients.Bypass(cluster, NowMs, NowMs + ms);
                break;
            default:
                _clients.Administer();
                break;
        }
    }

    /// <summary>Runs until no move and no old copy is left, while an operator cleans up.</summary>
    private void Settle()
    {
        var end = NowMs + 300_000;
        do
        {
            foreach (var old in Image.MovesOf(Region, Tenant)?.OldCopies ?? [])
            {
                var isInUse = Nodes[0].OldCopies!.Problems.Any(problem => problem.IsInUse && problem.Number == old.Number);
                if (isInUse)
                {
                    Checks.Save(Cluster(old.Cluster));
                }

                _ = !old.IsGivenUp || (isInUse && !old.AcceptsLoss) ? Decide(new FederationCommand.DeleteOldCopy(Tenant, old.Cluster, isInUse)) : null;
            }

            RunUntil(NowMs + 500);
            if (_failure is not null)
            {
                ExceptionDispatchInfo.Throw(_failure);
            }

            Invariant.Require("N6", NowMs < end, $"the move is stuck: {Nodes[0].Mover!.Progress.FirstOrDefault()} {Nodes[0].OldCopies!.Problems.FirstOrDefault()}");
        }
        while (Image.MovesOf(Region, Tenant) is not (null or { Move: null, OldCopies.IsEmpty: true }) || (IsEnding && !_clients.IsIdle));
    }
}
