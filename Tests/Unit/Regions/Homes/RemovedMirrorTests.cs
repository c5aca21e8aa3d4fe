using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Removal;
using Federation.Core.Verification;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>The machine of us, whose mirror an operator has removed. Its replica ends at the offsets 50 and 7.</summary>
public sealed class RemovedMirrorTests
{
    private readonly MachineDriver _driver = new(Us);
    private readonly OrdersLedger _ledger = new();
    private bool _isHomeSilent;
    private long _homeEnd = 50;

    public RemovedMirrorTests() => _ledger.Do(new FederationCommand.RemoveMirror("demo", "orders", "us"));

    private bool IsDeleted => _driver.Calls.Exists(static call => call is RegionCall.AlterHome { Task.DeletesMirror: true });

    [Theory]
    [InlineData(true, 50)]
    [InlineData(false, 49)]
    public void It_stays_until_the_home_is_known_to_have_its_records(bool isHomeSilent, long homeEnd)
    {
        _ = new MirrorDeletions(_driver.Machine);
        (_isHomeSilent, _homeEnd) = (isHomeSilent, homeEnd);
        _driver.Run(_ledger, seconds: 60, Answer);
        Assert.False(IsDeleted);

        (_isHomeSilent, _homeEnd) = (false, 50);
        _driver.Run(_ledger, seconds: 3, Answer);
        Assert.True(IsDeleted);
    }

    [Fact]
    public void It_is_deleted_again_if_an_old_disk_brings_it_back()
    {
        _ledger.Do(_ledger.Orders.FormerMirrorIn(Us)!.Report(_ledger.Orders, FormerMirrorState.Deleting));
        _ledger.Do(_ledger.Orders.FormerMirrorIn(Us)!.Report(_ledger.Orders, FormerMirrorState.Deleted));
        Assert.False(_ledger.Orders.HasReplicaIn(Us));

        _ = new MirrorDeletions(_driver.Machine);
        _ = new ReplicaChecks(_driver.Machine, new HomeTasks(_driver.Machine, compares: true));
        _driver.Run(_ledger, seconds: 3, Answer);
        Assert.True(IsDeleted);
    }

    [Theory]
    [InlineData(50, true)]
    [InlineData(49, false)]
    public void A_tiered_one_that_returns_without_its_objects_is_compared_by_its_ends(long homeEnd, bool isDeleted)
    {
        var ledger = new OrdersLedger(new() { [TieredTopics.Setting] = "true" });
        ledger.Do(new FederationCommand.RemoveMirror("demo", "orders", "us"));
        foreach (var state in new[] { FormerMirrorState.Deleting, FormerMirrorState.Deleted, FormerMirrorState.Kept })
        {
            ledger.Do(ledger.Orders.FormerMirrorIn(Us)!.Report(ledger.Orders, state));
        }

        (_ledger.Image, _homeEnd) = (ledger.Image, homeEnd);
        _ = new MirrorDeletions(_driver.Machine);
        _driver.Run(_ledger, seconds: 60, call => call is RegionCall.Compare ? new RegionFailure("an object is missing") : Answer(call));
        Assert.Equal(isDeleted, IsDeleted);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void That_of_a_tiered_topic_stays_for_repairs_until_the_home_has_found_its_objects(bool answers)
    {
        var ledger = new OrdersLedger(new() { [TieredTopics.Setting] = "true" });
        ledger.Do(new FederationCommand.RemoveMirror("demo", "orders", "us"));
        _ledger.Image = ledger.Image;
        _ = new MirrorDeletions(_driver.Machine);
        object answer = answers ? "lacks an object" : new RegionFailure("no answer");
        _driver.Run(_ledger, seconds: 60, call => call is StoreCheck ? answer : Answer(call));
        Assert.False(IsDeleted);
        Assert.Equal([Ap, Us], TieredTopics.RepairSources(_ledger.Orders, Eu));

        _driver.Run(_ledger, seconds: 3, Answer);
        Assert.True(IsDeleted);
        Assert.Equal([Ap], TieredTopics.RepairSources(_ledger.Orders, Eu));
    }

    private object? Answer(RegionCall call) => call switch
    {
        RegionCall.Execute execute => _ledger.Do(execute.Command),
        RegionCall.ReadReplicas read when read.Region == Eu =>
            _isHomeSilent ? new RegionFailure("no answer") : new ReplicaState[] { new(OrdersId, null, 1, [_homeEnd, 7]) },
        RegionCall.ReadReplicas => IsDeleted ? [] : new ReplicaState[] { new(OrdersId, "eu", 1, [50, 7]) },
        RegionCall.Compare compare => compare.Cut with { Offsets = [_homeEnd, 7] },
        ProbeLog probe => new LogProbe(probe.Offset, Batch: null),
        RegionCall.AlterHome => new AlterAnswer(Protocol.Wire.ErrorCode.UnknownTopicId, null, [], []),
        ReadGroupOffsets => Array.Empty<RegionOffset>(),
        _ => null,
    };
}
