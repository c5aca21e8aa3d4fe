using Federation.Core.Homes;
using Federation.Core.Moves;
using Federation.Core.RegionControl;
using static Federation.Core.Homes.FederationCommand;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>The ledger is restored. Its bundle has its home in eu, and a mirror in us.</summary>
public sealed class ComparedBundlesTests
{
    private const string LogName = "__bundle_commits.app-";

    private readonly OrdersLedger _ledger = new();
    private readonly MachineDriver _driver = new(Eu);

    public ComparedBundlesTests()
    {
        _ledger.Do(new CreateBundle("demo", "app", "app-", [], "eu", ["us"]));
        _ledger.Do(new NoteHome("demo", LogName, Guid.NewGuid()));
        _ledger.Image = RepairRules.AfterRestore(_ledger.Image);
    }

    private FederatedTopic Log => _ledger.Image.Topics[$"demo.{LogName}"];

    /// <summary>Either the promotion or the next regular check sees the cancelled move first.</summary>
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void A_cancelled_move_becomes_a_failover_only_if_a_replica_was_not_compared(bool mirrorAnswers, bool isPromoted)
    {
        _ = new ReplicaChecks(_driver.Machine, new HomeTasks(new(Eu, maxCalls: 1), compares: false));
        _driver.Run(_ledger, seconds: 1, call => Answer(call, mirrorAnswers));
        _ledger.Do(new MoveTopic("demo", LogName, "us"));
        _ledger.Do(new CancelMove("demo", LogName));
        if (isPromoted)
        {
            var member = new MemberState(_driver.Machine, Log, HomeTask.Of(Log, Eu)!);
            _driver.Machine.Start(new Promotion(_driver.Machine, null, [member]).CheckDisks([]));
        }

        _driver.Run(_ledger, seconds: isPromoted ? 0 : 5, call => Answer(call, mirrorAnswers: true));
        Assert.Equal((!mirrorAnswers, mirrorAnswers), (Log.Move!.IsFailover, Log.Move.IsCancelled));
    }

    [Fact]
    public void A_bundle_that_has_moved_is_compared_again_if_the_same_backup_is_restored()
    {
        var (compared, restored) = (new ComparedBundles(), Log);
        compared.Note(restored);
        Assert.True(compared.Has(restored));
        _ledger.Do(new FailOverTopic("demo", LogName, "eu", "us", new([], SilentMs: 70)));
        Assert.False(compared.Has(Log));
        Assert.False(compared.Has(restored));
    }

    [Fact]
    public void An_epoch_from_after_the_restore_proves_nothing()
    {
        var (compared, raised) = (new ComparedBundles(), Log with { FencingEpoch = Log.NextFencingEpoch });
        compared.Note(raised);
        Assert.False(compared.Has(raised));
    }

    private object? Answer(RegionCall call, bool mirrorAnswers) => call switch
    {
        RegionCall.Execute execute => _ledger.Do(execute.Command),
        RegionCall.ReadReplicas { Region: not null } when !mirrorAnswers => new RegionFailure("no answer"),
        RegionCall.ReadReplicas read => read.Topics.Select(id => new ReplicaState(id, read.Region is null ? null : "eu", 1, [0])).ToArray(),
        _ => null,
    };
}
