using System.Collections.Concurrent;
using Loadtests.Measure;

namespace Loadtests.Scenarios;

/// <summary>The measurements of one step. Thread-safe.</summary>
internal sealed class StepFigures(string step)
{
    private readonly LatencyRecorder _latency = new();
    private readonly ConcurrentDictionary<string, int> _errors = new();
    private readonly ConcurrentDictionary<int, double> _slowest = new();
    private long _bytes;

    /// <summary>The step's name.</summary>
    public string Step { get; } = step;

    /// <summary>Iterations without an error in this step.</summary>
    public long Succeeded => _latency.Count;

    /// <summary>Iterations with an error in this step.</summary>
    public long Failed => _errors.Values.Sum();

    /// <summary>Bytes that the step has written or read.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>How often each error was seen.</summary>
    public IReadOnlyDictionary<string, int> Errors => _errors;

    /// <summary>The longest latency of each second of the run, in milliseconds.</summary>
    public IReadOnlyDictionary<int, double> SlowestBySecond => _slowest;

    /// <summary>The part of the iterations that failed, in percent.</summary>
    public double FailedPercent => Succeeded + Failed == 0 ? 0 : 100.0 * Failed / (Succeeded + Failed);

    /// <summary>A percentile of the latency of successful iterations, in milliseconds; NaN if there are none.</summary>
    public double Millis(double percentile) => _latency.Millis(percentile);

    /// <param name="second">The second of the run, from 0.</param>
    public void Add(in StepResult result, int second)
    {
        if (result.Error is { } error)
        {
            _errors.AddOrUpdate(error, 1, static (_, count) => count + 1);
            return;
        }

        var milliseconds = result.Milliseconds;
        _latency.Record(TimeSpan.FromMilliseconds(milliseconds));
        _slowest.AddOrUpdate(second, milliseconds, (_, slowest) => Math.Max(slowest, milliseconds));
        Interlocked.Add(ref _bytes, result.Bytes);
    }

    /// <summary>Whether a promise about this step holds. False if the step never succeeded.</summary>
    public bool Keeps(Promise promise) => Succeeded > 0 && Millis(99) < promise.P99Below && FailedPercent <= promise.MaxFailedPercent;
}
