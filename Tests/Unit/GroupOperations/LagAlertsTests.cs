namespace Tests.Unit.GroupOperations;

/// <summary>The alert rules for groups, evaluated by Prometheus' own tool.</summary>
public sealed class LagAlertsTests
{
    [Fact]
    public async Task The_alerts_fire_for_groups_that_are_behind_and_not_for_an_idle_topic()
    {
        var run = await Programs.RunAsync(new(RealParts.Program("promtool"), ["test", "rules", Path.Combine(SourceTree.Root, "Tests", "Unit", "GroupOperations", "lag-alerts.yaml")]));
        Assert.True(run.Code == 0, $"{run}");
        Assert.Contains("SUCCESS", run.Output, StringComparison.Ordinal);
    }
}
