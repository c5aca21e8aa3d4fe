using Protocol.Contracts.Control;

namespace Tests.Unit.Cli;

public sealed class LossTextTests
{
    [Theory]
    [InlineData("possible")]
    [InlineData("closed")]
    public void A_report_announces_offsets_only_if_it_has_some(string loss)
    {
        var move = new MoveResource
        {
            Tenant = "demo", Topic = "alone", From = "eu", To = "eu", State = "done", Loss = loss, Evidence = "return", AtRisk = [],
        };
        Assert.DoesNotContain("these offsets", LossText.Explain(move), StringComparison.Ordinal);
        Assert.Contains("these offsets", LossText.Explain(move with { AtRisk = [new(0, 5, 5)] }), StringComparison.Ordinal);
    }
}
