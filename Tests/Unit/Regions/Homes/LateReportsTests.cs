using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Protocol.Wire;
using static Federation.Core.Homes.FederationCommand;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>A process acts on an old copy of the ledger.</summary>
public sealed class LateReportsTests
{
    private readonly OrdersLedger _ledger = new();

    [Fact]
    public void A_step_of_a_deleted_topic_does_not_count_for_the_next_one_with_its_name()
    {
        _ledger.Do(new MoveTopic("demo", "orders", "us"));
        var late = HomeTask.Of(_ledger.Orders, Eu)!.Report(_ledger.Orders, Eu, [3, 3])!;
        _ledger.Do(new DeleteTopic("demo", "orders"));
        Array.ForEach([Eu, Us, Ap], region => _ledger.Do(new NoteRemoved("demo", "orders", region.Name)));
        _ledger.Do(new CreateTopic("demo", "orders", 2, "eu", ["us"], new Dictionary<string, string>()));
        _ledger.Do(new NoteHome("demo", "orders", Guid.NewGuid()));
        _ledger.Do(new MoveTopic("demo", "orders", "us"));

        Assert.Equal(FederationError.NotFound, _ledger.Do(late).Error);
        Assert.Equal(MovePhase.Fencing, _ledger.Orders.Move!.Phase);
    }

    [Fact]
    public void A_home_is_not_expected_to_return_with_the_records_of_the_home_before_it()
    {
        _ledger.Do(new FailOverTopic("demo", "orders", "eu", "us", new([], SilentMs: 70)));
        var mirror = new PartitionMirrorStatus("demo.orders", 0, "us", "eu", MirrorState.Connecting, -1, 9, -1, null);
        var late = new TopicOutcome(_ledger.Orders, "eu").Failover(_ledger.Image, _ledger.Orders, new([(Eu, [mirror], null)]));
        _ledger.Report([5, 0], Us, Us, Ap);
        _ledger.Return(Eu, new(0, 5, 9));

        _ledger.Do(late);
        _ledger.Report([5, 0], Eu, Eu, Ap);
        Assert.Equal(Us, Assert.Single(LossRules.Open(_ledger.Orders)).Home!.Region);
        _ledger.Report([5, 0], Us);
        Assert.Empty(LossRules.Open(_ledger.Orders));
    }

    /// <summary>Without a source, the replica accepts writes already, so its further records are its own.</summary>
    [Theory]
    [InlineData("us", 9)]
    [InlineData(null, 5)]
    public void A_new_home_starts_after_the_records_that_it_has_gathered_since_its_report(string? source, long start)
    {
        _ledger.Do(new FailOverTopic("demo", "orders", "eu", "us", new([new(0, 5, 9)], SilentMs: 70)));
        _ledger.Report([5, 0], Us);
        var driver = new MachineDriver(Us);
        _ = new HomeTasks(driver.Machine, compares: false);
        driver.Run(_ledger, seconds: 1, call => call switch
        {
            RegionCall.ReadReplicas => new ReplicaState[] { new(OrdersId, source, 2, [9, 0]) },
            RegionCall.AlterHome => new AlterAnswer(ErrorCode.None, null, [9, 0], []),
            RegionCall.Execute execute => _ledger.Do(execute.Command),
            _ => null,
        });
        Assert.Equal(start, _ledger.Orders.HomeStart[0]);
    }
}
