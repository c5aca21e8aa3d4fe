using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Tests.Unit.Homes;

/// <summary>An exception that left the machine would stop all procedures of a region, without a log line or a finding.</summary>
public sealed class ThrowingProcedureTests
{
    private const string Reason = "the move was cancelled";

    private readonly RegionMachine _machine = new(new("eu"), maxCalls: 1);

    [Fact]
    public void A_query_of_procedures_fails_only_its_owner() =>
        CheckFails(new All(Enumerable.Range(0, 1).Select<int, IEnumerable<RegionCall>>(static _ => throw new IOException(Reason))));

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void The_condition_of_a_pause_fails_only_its_owner(int goodChecks) =>
        CheckFails(new Pause(null) { Until = _ => goodChecks-- > 0 ? false : throw new IOException(Reason) });

    private void CheckFails(RegionCall call)
    {
        var (outbox, other) = (new Outbox<RegionCall>(), new Log("another procedure continues"));
        _machine.Start([call]);
        _machine.Step(new(FederationImage.Empty, LeadingEpoch: null), default, outbox);
        _machine.Start([other]);
        _machine.Step(new(FederationImage.Empty, LeadingEpoch: null), default, outbox);
        Assert.Equal(Reason, _machine.Failure?.Message);
        Assert.Equal([other], outbox.Effects);
    }
}
