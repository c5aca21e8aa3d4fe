using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Federation.Core.Settings;
using Kernel.Ids;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>A broker starts in eu, the home of orders. The mirror in us has a group's offset, and ap does not answer.</summary>
public sealed class ReturningGroupsTests
{
    private const string Topic = "demo.orders";

    private readonly MachineDriver _driver = new(Eu);
    private readonly OrdersLedger _ledger = new();
    private readonly Dictionary<RegionId, long> _offsets = new() { [Eu] = -1, [Us] = 110 };
    private readonly Dictionary<RegionId, List<GroupSetting>> _settings = new() { [Eu] = [], [Us] = [] };
    private bool _isHeld = true;

    [Fact]
    public void After_a_plain_restart_groups_wait_only_as_long_as_producers()
    {
        var groups = Start(hasEmptyDisk: false);
        Assert.True(AwaitsAfter(groups, seconds: 2));
        _isHeld = false;
        Assert.False(AwaitsAfter(groups, seconds: 1));
        Assert.DoesNotContain(_driver.Calls, static call => call is ReadGroupOffsets);
    }

    [Fact]
    public void After_an_empty_disk_groups_wait_for_their_offsets_and_settings()
    {
        _isHeld = false;
        var groups = Start(hasEmptyDisk: true);
        Assert.True(AwaitsAfter(groups, seconds: 2));
        _offsets[Eu] = 40;
        Assert.True(AwaitsAfter(groups, seconds: 2));

        // The group goes on in us. Its offset at the first reading is enough.
        (_offsets[Eu], _offsets[Us]) = (110, 120);
        _settings[Us].Add(new("demo.workers", "share.auto.offset.reset", "earliest"));
        Assert.True(AwaitsAfter(groups, seconds: 2));
        _settings[Eu] = _settings[Us];
        Assert.False(AwaitsAfter(groups, seconds: 1));
    }

    /// <summary>The first reading may be for another tenant only.</summary>
    [Fact]
    public void A_topic_is_not_compared_with_a_reading_for_other_topics()
    {
        _ledger.Do(new FederationCommand.CreateTopic("demo", "other", 1, "us", ["eu"], new Dictionary<string, string>()));
        _ledger.Do(new FederationCommand.NoteHome("demo", "other", Guid.NewGuid()));
        _offsets[Us] = -1;
        var groups = Start(hasEmptyDisk: true);
        Assert.True(AwaitsAfter(groups, seconds: 2));
        Assert.False(groups.Awaits("demo.other"));
        (_isHeld, _offsets[Us]) = (false, 110);
        Assert.True(AwaitsAfter(groups, seconds: 2));
    }

    [Fact]
    public void The_limit_counts_from_the_end_of_a_restore()
    {
        var groups = Start(hasEmptyDisk: false);
        _ledger.Do(new FederationCommand.RestoreHome("demo", "orders", OrdersId, _ledger.Orders.FencingEpoch, false, "an old disk"));
        _isHeld = false;
        Assert.True(AwaitsAfter(groups, seconds: 600));
        _ledger.Report([200, 200], Eu, Eu);
        Assert.True(AwaitsAfter(groups, (int)ReturningGroups.Limit.TotalSeconds - 1));
        Assert.False(AwaitsAfter(groups, seconds: 3));
        Assert.Single(_driver.Calls, static call => call is RegionCall.Log { IsWarning: true });
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void Groups_and_fetches_wait_while_a_former_home_refills_as_a_mirror_also_after_a_restart(bool handsOver, bool hasEmptyDisk)
    {
        var ends = new ExpectedEnds(_driver.Machine, _ledger.Image, static _ => false);
        if (handsOver)
        {
            _ledger.Do(RepairRules.Restore(_ledger.Orders, "an empty disk"));
        }

        _ledger.Do(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us", handsOver ? null : new([], SilentMs: 70)));
        _ledger.Report([200, 200], Us, Us);
        _ledger.Report(handsOver ? [40, 40] : [], Eu);
        (_isHeld, _offsets[Eu]) = (false, 40);
        var groups = Start(hasEmptyDisk);
        Assert.True(AwaitsAfter(groups, seconds: 600));
        Assert.Equal(long.MaxValue, ends.Of(OrdersId, 0));
        _offsets[Eu] = 110;
        Assert.False(AwaitsAfter(groups, seconds: 1));
    }

    [Fact]
    public void Groups_do_not_wait_for_ever_for_a_refill_that_is_stuck()
    {
        _ledger.FailOver(Us, [200, 200]);
        _ledger.Report([], Eu);
        (_isHeld, _offsets[Eu]) = (false, 40);
        var groups = Start(hasEmptyDisk: true);
        Assert.True(AwaitsAfter(groups, seconds: 14 * 60));
        Assert.False(AwaitsAfter(groups, seconds: 2 * 60));
    }

    private ReturningGroups Start(bool hasEmptyDisk) =>
        new(_driver.Machine, _ledger.Image, id => _isHeld && id == OrdersId, hasEmptyDisk, () => _ledger.Image);

    private bool AwaitsAfter(ReturningGroups groups, int seconds)
    {
        _driver.Run(_ledger, seconds, call => call switch
        {
            ReadGroupOffsets read when _offsets.TryGetValue(read.Region, out var offset) =>
                new List<RegionOffset> { new("workers", new(Topic, 0), offset, HasMembers: true, IsShare: true) },
            ReadRegionSettings read when _settings.TryGetValue(read.Region, out var settings) => new RegionSettings([], settings, [], []),
            RegionCall.ReadReports => new MirrorReports(
                [(Eu, [new(Topic, 0, "us", "eu", MirrorState.CatchingUp, 200, 40, 5_000, null) { IsFilling = true }], null)]),
            RegionCall.Log => null,
            _ => new RegionFailure("no answer"),
        });
        return groups.Awaits(Topic);
    }
}
