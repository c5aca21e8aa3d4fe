using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Verification;
using Kernel.Ids;
using Tests.Unit.Mirroring;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>A broker of the home eu has started with 10 records, while ap did not answer.</summary>
public sealed class LateMirrorsTests
{
    private readonly MachineDriver _driver = new(Eu);
    private readonly OrdersLedger _ledger = new();
    private readonly Dictionary<RegionId, long> _ends = new() { [Eu] = 10, [Us] = 10 };
    private readonly ReplicaChecks _checks;
    private long _differsFrom = long.MaxValue;

    public LateMirrorsTests()
    {
        _checks = new(_driver.Machine, _ledger.Image);
        Run(seconds: 60);
        _ends[Eu] = 20;
    }

    [Fact]
    public void Only_the_offsets_from_the_silent_mirror_wait() =>
        Assert.Equal((false, 10, long.MaxValue), (_checks.IsHeld(OrdersId), EndFor(Ap), EndFor(Us)));

    [Theory]
    [InlineData(15, long.MaxValue, long.MaxValue)]
    [InlineData(15, 10, 10)]
    [InlineData(25, long.MaxValue, 10)]
    [InlineData(-1, long.MaxValue, 10)]
    public void They_wait_until_the_home_has_all_records_of_the_mirror(long mirrorEnd, long differsFrom, long importable)
    {
        (_ends[Ap], _differsFrom) = (mirrorEnd, differsFrom);
        Run(seconds: 5);
        Assert.Equal(importable, EndFor(Ap));
    }

    [Fact]
    public void Offsets_up_to_a_fork_are_imported_before_the_mirror_is_truncated()
    {
        (_ends[Ap], _differsFrom) = (15, 12);
        _ledger.Do(new FederationCommand.NoteDiverged("demo", "orders", OrdersId, 1, Ap, 2, [new(0, 12, 15)]));
        Run(seconds: 5);
        Assert.Equal(12, EndFor(Ap));
    }

    [Fact]
    public void A_former_home_takes_all_offsets()
    {
        _ledger.FailOver(Us, [10, 0]);
        Run(seconds: 5);
        Assert.Equal((long.MaxValue, true), (EndFor(Ap), _driver.Machine.IsIdle));
    }

    private long EndFor(RegionId region) => _checks.Late.ImportableEnd(OrdersId, 0, region.Name);

    private byte[] BatchAt(RegionId region, long offset) =>
        offset >= _ends[region] ? [] : MirrorDriver.Batch(offset, offset + 1, bodyBytes: region == Ap && offset >= _differsFrom ? 40 : 39);

    private void Run(int seconds) => _driver.Run(_ledger, seconds, call => call switch
    {
        RegionCall.ReadReplicas { Region: var region } => _ends.TryGetValue(region ?? Eu, out var end)
            ? new ReplicaState[] { new(OrdersId, region is null ? null : "eu", 1, [end, 0]) } : new RegionFailure("no answer"),
        ProbeLog probe => LogProbe.Of(BatchAt(probe.Region, probe.Offset), probe.Offset, withRecord: false),
        _ => null,
    });
}
