using System.Globalization;
using System.Net;
using System.Text;

namespace Loadtests.Scenarios;

/// <summary>Formats a finished run as text, or as a self-contained HTML file. Pure.</summary>
internal static class LoadReport
{
    private const int Width = 760;
    private const int Height = 120;

    /// <summary>The part of the run by which the last iteration may be late before the report says so.</summary>
    private const double LatePart = 0.01;

    /// <summary>One line for each step and result, with its promise.</summary>
    public static string Text(string name, LoadRun run) => Text(name, run, isNarrow: false);

    /// <param name="isNarrow">Puts each promise on a line of its own, so that the table fits into a terminal of 80 columns.</param>
    internal static string Text(string name, LoadRun run, bool isNarrow)
    {
        var (header, beforePromise) = isNarrow ? ("", "\n  promise: ") : ("   promise", "   ");
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"{name}: {run.Duration.TotalSeconds:0} s\n");
        text.Append(CultureInfo.InvariantCulture, $"{"step",-17}{"per second",12}{"failed",10}{"p50",10}{"p99",10}{"max",10}{header}\n");
        foreach (var (step, promise) in Rows(run))
        {
            text.Append(
                CultureInfo.InvariantCulture,
                $"{step.Step,-17} {step.Succeeded / run.Duration.TotalSeconds,11:0.0} {step.Failed,9} {Ms(step, 50),9} {Ms(step, 99),9} {Ms(step, 100),9}{beforePromise}{Verdict(step, promise)}\n");
            foreach (var (error, count) in step.Errors.OrderByDescending(e => e.Value))
            {
                text.Append(CultureInfo.InvariantCulture, $"  {count} × {error}\n");
            }
        }

        foreach (var finding in run.Findings)
        {
            text.Append(CultureInfo.InvariantCulture, $"{finding.Name}: {Value(finding)}{beforePromise}{Verdict(finding)}\n");
        }

        if (run.Unfinished > 0)
        {
            text.Append(CultureInfo.InvariantCulture, $"{run.Unfinished} iterations did not end\n");
        }

        if (Lateness(run) is { } late)
        {
            text.Append(CultureInfo.InvariantCulture, $"{late}\n");
        }

        return text.ToString();
    }

    /// <summary>The same, plus a chart with the slowest iteration of each second.</summary>
    public static string Html(string name, LoadRun run)
    {
        var body = new StringBuilder();
        foreach (var (step, promise) in Rows(run))
        {
            var kept = promise is null || step.Keeps(promise) ? "kept" : "broken";
            body.Append(
                CultureInfo.InvariantCulture,
                $"<tr class={kept}><td>{Escape(step.Step)}<td>{step.Succeeded / run.Duration.TotalSeconds:0.0}<td>{step.Failed}<td>{Ms(step, 50)}<td>{Ms(step, 99)}<td>{Ms(step, 100)}<td>{Escape(Verdict(step, promise))}\n");
        }

        foreach (var finding in run.Findings)
        {
            body.Append(
                CultureInfo.InvariantCulture,
                $"<tr class={(finding.IsKept ? "kept" : "broken")}><td>{Escape(finding.Name)}<td colspan=5>{Escape(Value(finding))}<td>{Escape(Verdict(finding))}\n");
        }

        var lateness = Lateness(run) is { } late ? $" {late}." : "";
        var charts = string.Concat(Rows(run).Select(row => Chart(row.Step, row.Promise)));
        return $$"""
            <!doctype html>
            <html lang=en><meta charset=utf-8><title>Load test: {{Escape(name)}}</title>
            <style>
            body { font: 15px system-ui, sans-serif; margin: 2em auto; max-width: 56em; padding: 0 1em; }
            table { border-collapse: collapse; } td, th { padding: .3em .9em; text-align: right; border-bottom: 1px solid #ddd; }
            td:first-child, th:first-child, td:last-child, th:last-child { text-align: left; }
            .broken td { background: #fde8e8; } svg { display: block; background: #f7f7f7; } polyline { fill: none; stroke: #2563eb; stroke-width: 1.5; } line { stroke: #dc2626; stroke-dasharray: 4; }
            </style>
            <h1>{{Escape(name)}}: {{(run.IsKept ? "all promises kept" : "promises broken")}}</h1>
            <p>{{run.Duration.TotalSeconds.ToString("0", CultureInfo.InvariantCulture)}} s, open load model: latencies count from when an iteration was due.{{(run.Unfinished > 0 ? $" {run.Unfinished} iterations did not end." : "")}}{{lateness}}</p>
            <table><tr><th>step<th>per second<th>failed<th>p50<th>p99<th>max<th>promise
            {{body}}</table>
            {{charts}}</html>

            """;
    }

    private static IEnumerable<(StepFigures Step, Promise? Promise)> Rows(LoadRun run) => run.Steps.Select(step => (step, run.Promises.FirstOrDefault(p => p.Step == step.Step)));

    /// <summary>Says that the load generator could not keep the rate; null if it could.</summary>
    private static string? Lateness(LoadRun run) => run.Late <= LatePart * run.Duration ? null : string.Create(
        CultureInfo.InvariantCulture,
        $"The last iteration started {run.Late.TotalMilliseconds:0} ms late, so the real rate was lower: this machine cannot start so many iterations per second");

    private static string Chart(StepFigures step, Promise? promise)
    {
        if (step.SlowestBySecond.Count < 2)
        {
            return "";
        }

        var seconds = step.SlowestBySecond.Keys.Max();
        var top = Math.Max(step.SlowestBySecond.Values.Max(), double.IsFinite(promise?.P99Below ?? double.NaN) ? promise!.P99Below * 1.1 : 0);
        string At(double second, double value) =>
            string.Create(CultureInfo.InvariantCulture, $"{second / seconds * Width:0.0},{Height - (value / top * Height):0.0}");
        var points = string.Join(' ', step.SlowestBySecond.OrderBy(s => s.Key).Select(s => At(s.Key, s.Value)));
        var limit = promise is { P99Below: var below } && double.IsFinite(below)
            ? string.Create(CultureInfo.InvariantCulture, $"<line x1=0 x2={Width} y1={Height - (below / top * Height):0.0} y2={Height - (below / top * Height):0.0} />")
            : "";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"<h2>{Escape(step.Step)}</h2><p>Slowest of each second; the top is {top:0.0} ms.</p><svg width={Width} height={Height}><polyline points=\"{points}\" />{limit}</svg>\n");
    }

    private static string Ms(StepFigures step, double percentile) => step.Succeeded == 0 ? "–" : step.Millis(percentile).ToString("0.00", CultureInfo.InvariantCulture) + " ms";

    private static string Value(Finding finding) => string.Create(CultureInfo.InvariantCulture, $"{finding.Value:0.##} {finding.Unit}");

    private static string Verdict(StepFigures step, Promise? promise) => promise is null ? "none"
        : string.Create(
            CultureInfo.InvariantCulture,
            $"{(double.IsFinite(promise.P99Below) ? $"p99 < {promise.P99Below:0} ms, " : "")}{(promise.MaxFailedPercent > 0 ? $"at most {promise.MaxFailedPercent:0.##} % failures" : "no failure")}: {(step.Keeps(promise) ? "kept" : step.Succeeded + step.Failed == 0 ? "NOT MEASURED" : "BROKEN")}");

    private static string Verdict(Finding finding) =>
        string.Create(CultureInfo.InvariantCulture, $"{finding.Least:0.##} to {finding.Most:0.##} {finding.Unit}: {(finding.IsKept ? "kept" : "BROKEN")}");

    private static string Escape(string text) => WebUtility.HtmlEncode(text);
}
