using Federation.Control;
using Federation.Control.Measurements;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Hosting;
using Kernel.Ids;
using Protocol.Contracts.Control;
using Tests.Unit.Control;
using static Federation.Core.Homes.FederationCommand;

namespace Tests.Unit.TenantMoves;

/// <summary>Commands report a take-over as done only when the tenant's topics accept writes. The test acts for the region.</summary>
public sealed class TakeOverWaitTests
{
    private const string Refuses = "may still refuse writes";
    private const string Stuck = "eu does not answer";
    private static readonly RegionId Eu = new("eu");
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly MoveTenantBody TakeOverBody = new() { Cluster = "eu", TakeOver = true };
    private readonly MemoryLedger _ledger = new(Clock.System);

    public TakeOverWaitTests()
    {
        Execute(new JoinRegion(Eu));
        Execute(new CreateTenant("acme", [], null));
        Execute(new AddCluster("eu-2", "eu", ClusterKind.Federation, "second", ["broker:9092"], null));
        Execute(new PlaceTenant("acme", "eu-2"));
    }

    private MovedTenant Moves => _ledger.Image.MovesOf(Eu, "acme")!;

    [Fact]
    public async Task A_take_over_returns_when_the_region_has_carried_it_out()
    {
        var taking = Control(Patience).TenantMoveAdmin.BeginAsync("acme", TakeOverBody, CancellationToken.None);
        await Wait.UntilAsync(() => _ledger.Image.PlacementOf(Eu, "acme") == "eu");
        Assert.False(taking.IsCompleted);
        Finish();
        Assert.Equal("done", (await taking).State);
    }

    [Fact]
    public async Task An_unfinished_take_over_is_listed_as_a_move_with_its_problem_and_not_as_an_old_copy()
    {
        var admin = Control(TimeSpan.Zero).TenantMoveAdmin;
        var move = await admin.BeginAsync("acme", TakeOverBody, CancellationToken.None);
        Assert.Equal("switching", move.State);
        Assert.Contains(Refuses, move.Problem, StringComparison.Ordinal);

        var list = await admin.ListAsync("acme", CancellationToken.None);
        Assert.Equal(("switching", Stuck), (Assert.Single(list.Moves).State, list.Moves[0].Problem));
        Assert.Empty(list.OldCopies);
        Finish();
        Assert.Equal("done", Assert.Single((await admin.ListAsync("acme", CancellationToken.None)).Moves).State);
    }

    [Fact]
    public async Task A_take_over_names_a_gateway_that_does_not_know_of_it()
    {
        var taking = Control(Patience, "gateway-2").TenantMoveAdmin.BeginAsync("acme", TakeOverBody, CancellationToken.None);
        await Wait.UntilAsync(() => _ledger.Image.PlacementOf(Eu, "acme") == "eu");
        Finish();
        var move = await taking;
        Assert.Equal("switching", move.State);
        Assert.Equal("eu/gateway-2 has not confirmed the take-over, and may still use cluster eu-2", move.Problem);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_removal_of_a_lost_cluster_waits_for_the_take_overs_of_its_tenants(bool isInTime)
    {
        Execute(new BeginTenantMove("acme", "eu", ClusterKind.Federation, ClusterKind.Federation, new()));
        MoveNotes notes = new([new("acme.orders", Guid.NewGuid(), Guid.NewGuid(), 1, IsMirror: false)], [], [], [], 0);
        Execute(new AdvanceTenantMove("acme", Eu, Moves.Move!.Step, TenantMovePhase.Copying) { Notes = notes });

        var membership = Control(isInTime ? Patience : TimeSpan.Zero).Membership;
        var removing = membership.RemoveAsync("eu-2", acceptsLoss: true, isDryRun: false, CancellationToken.None);
        if (isInTime)
        {
            await Wait.UntilAsync(() => _ledger.Image.PlacementOf(Eu, "acme") == "eu");
            Assert.False(removing.IsCompleted);
            Finish();
        }

        var (change, isComplete) = await removing;
        Assert.Equal(isInTime, isComplete);
        Assert.Equal(!isInTime, Array.Exists(change.Notes, static note => note.Contains(Refuses, StringComparison.Ordinal)));
    }

    private void Execute(FederationCommand command) => Assert.Null(_ledger.Execute(command).Message);

    private void Finish() => Execute(new NoteOldCopyDeleted("acme", Eu, Assert.Single(Moves.OldCopies).Number));

    private ControlNode Control(TimeSpan patience, params string[] lagging)
    {
        var eu = new FakeRegion("eu") { Lagging = lagging, Measure = Answer };
        return new(new() { Regions = () => [], PeerOf = _ => eu, Clock = Clock.System, Patience = patience }, _ledger);
    }

    private MeasureAnswer Answer(MeasureCall call) => call switch
    {
        MeasureCall.PlanTakeOver => new() { Outlook = new(ClusterKind.Federation, ClusterKind.Federation, 1, 1, null, []) },
        MeasureCall.ReadClusters => new() { Clusters = [new("eu-2", "no broker answers")] },
        _ => new() { OldCopies = [.. Moves.OldCopies.Select(static old => new OldCopyProblem("acme", old.Number, false, Stuck))] },
    };
}
