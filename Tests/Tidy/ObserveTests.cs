using System.Text.RegularExpressions;
using Xunit;

namespace Tests.Tidy;

/// <summary>Alert rules and dashboards use metrics that the product has, and each alert has a runbook.</summary>
public partial class ObserveTests
{
    [Fact]
    public void Every_metric_in_alerts_and_dashboards_exists()
    {
        var code = string.Concat(Repository.Files(".cs").Where(static path => !path.StartsWith("Tests/", StringComparison.Ordinal)).Select(Repository.Read));
        var known = Metric().Matches(code).Select(static match => match.Value).ToHashSet(StringComparer.Ordinal);
        var used = Repository.Files(".yaml").Concat(Repository.Files(".json")).Where(static path => path.StartsWith("deploy/observe/", StringComparison.Ordinal))
            .SelectMany(path => Metric().Matches(Repository.Read(path)).Select(match => (path, match.Value))).Distinct().ToList();
        Assert.Contains(used, static metric => metric.path.EndsWith(".yaml", StringComparison.Ordinal));
        Assert.Contains(used, static metric => metric.path.EndsWith(".json", StringComparison.Ordinal));
        Assert.DoesNotContain(used, metric => !known.Contains(metric.Value) && !known.Contains(HistogramSuffix().Replace(metric.Value, "")));
    }

    [Fact]
    public void Every_alert_has_a_runbook()
    {
        var rules = Repository.Read("deploy/observe/alerts.yaml").Split("- alert: ")[1..];
        Assert.NotEmpty(rules);
        Assert.All(rules, static rule =>
        {
            var lines = rule.Split('\n', StringSplitOptions.TrimEntries);
            var runbook = Assert.Single(lines, static line => line.StartsWith("runbook: ", StringComparison.Ordinal))["runbook: ".Length..];
            Assert.Contains($"`{lines[0]}`", Repository.Read(runbook), StringComparison.Ordinal);
            Assert.Contains($"`{lines[0]}`", Repository.Read("docs/runbooks/README.md"), StringComparison.Ordinal);
        });
    }

    [GeneratedRegex("_(?:bucket|count|sum)$", RegexOptions.NonBacktracking)]
    private static partial Regex HistogramSuffix();

    [GeneratedRegex(@"\b(?:broker|fed|federation|schema_registry)_[a-z_]+[a-z]\b", RegexOptions.NonBacktracking | RegexOptions.ExplicitCapture)]
    private static partial Regex Metric();
}
