using Hosting;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Control;

namespace Federation.Control.Health;

/// <summary>Counts the findings of `fed status` in the background, so that a scrape waits for no other machine. Thread-safe.</summary>
public sealed class FindingMetrics : IAsyncDisposable
{
    private static readonly TimeSpan ExamineEvery = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan StandbyPause = TimeSpan.FromSeconds(1);

    private readonly Clock _clock;
    private readonly BackgroundLoop _loop;
    private volatile Examination? _last;

    /// <param name="examine">Returns the findings that `fed status` would show now.</param>
    /// <param name="isActive">Whether this process counts them for its region. Each examination calls all clusters.</param>
    public FindingMetrics(
        Func<CancellationToken, Task<IReadOnlyList<FindingResource>>> examine, Func<bool> isActive, Clock clock, ILogger logger)
    {
        _clock = clock;
        _loop = new("counting the findings", ExamineEvery, clock, logger);
        _loop.Start(async cancel =>
        {
            _last = isActive() ? new(clock.Monotonic, await examine(cancel).ConfigureAwait(false)) : null;
            return _last is null ? StandbyPause : ExamineEvery;
        });
    }

    /// <summary>Writes nothing on a standby, and before the first examination.</summary>
    public void Write(MetricWriter metrics)
    {
        if (_last is not { } last)
        {
            return;
        }

        var age = Math.Round((_clock.Monotonic - last.At).TotalSeconds, 1);
        metrics.Write("federation_findings_age_seconds", "gauge", "Time since the findings were counted.", age);
        metrics.Begin("federation_findings", "gauge", "Findings of the whole federation, as `fed status` shows them in this region.");
        foreach (var same in last.Findings.GroupBy(static finding => (finding.Code, finding.Severity)))
        {
            metrics.Sample(same.Sum(static finding => 1 + finding.More), ("code", same.Key.Code), ("severity", same.Key.Severity));
        }
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    private sealed record Examination(Instant At, IReadOnlyList<FindingResource> Findings);
}
