using YamlDotNet.RepresentationModel;

namespace Tests.Unit.Telemetry;

/// <summary>The alert rules, evaluated by Prometheus' own tool.</summary>
public sealed class AlertRulesTests
{
    private static readonly string Folder = Path.Combine(SourceTree.Root, "deploy", "observe");

    private static string[] Files => Directory.GetFiles(Path.Combine(Folder, "tests"), "*.yaml");

    [Fact]
    public async Task The_alerts_fire_for_failures_and_not_for_healthy_series()
    {
        var run = await Programs.RunAsync(new(RealParts.Program("promtool"), ["test", "rules", .. Files]));
        Assert.True(run.Code == 0, $"{run}");
        Assert.Contains("SUCCESS", run.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void Every_alert_has_a_test_in_which_it_fires()
    {
        var alerts = Items(Read(Path.Combine(Folder, "alerts.yaml")), "groups").SelectMany(static group => Items(group, "rules")).Select(static rule => $"{rule["alert"]}").ToList();
        var firing = Files.Select(Read).SelectMany(static file => Items(file, "tests")).SelectMany(static test => Items(test, "alert_rule_test"))
            .Where(static check => Items(check, "exp_alerts").Any()).Select(static check => $"{check["alertname"]}");
        Assert.NotEmpty(alerts);
        Assert.Equal(alerts.Order(), firing.Distinct().Order());
    }

    private static YamlNode Read(string file)
    {
        var yaml = new YamlStream();
        yaml.Load(new StringReader(File.ReadAllText(file)));
        return yaml.Documents[0].RootNode;
    }

    private static IEnumerable<YamlNode> Items(YamlNode parent, string name) => ((YamlMappingNode)parent).Children.TryGetValue(name, out var list) ? (YamlSequenceNode)list : [];
}
