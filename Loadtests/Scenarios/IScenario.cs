namespace Loadtests.Scenarios;

/// <summary>
/// One iteration of a load test, which `fed load` or NBomber repeats. Iterations run concurrently. A scenario creates its topics when it starts, and deletes
/// them on dispose.
/// </summary>
public interface IScenario : IAsyncDisposable
{
    /// <summary>The limits that the steps must keep.</summary>
    IReadOnlyList<Promise> Promises { get; }

    /// <summary>Creates topics and clients. Throws <see cref="LoadException"/> when the federation refuses.</summary>
    Task StartAsync(CancellationToken cancel);

    /// <summary>One iteration. Returns failures as results. Throws only <see cref="OperationCanceledException"/>, at the end of the run.</summary>
    /// <param name="due">The scheduled start, as a <see cref="System.Diagnostics.Stopwatch.GetTimestamp"/> value.</param>
    Task<IReadOnlyList<StepResult>> RunAsync(long due, CancellationToken cancel);

    /// <summary>Called at the end of the warm-up: <see cref="Findings"/> covers the time from here.</summary>
    void BeginMeasuring()
    {
    }

    /// <summary>Results for the whole run. Called when the load has ended.</summary>
    IReadOnlyList<Finding> Findings() => [];
}

/// <summary>The load test cannot run. The message says why, and what to do.</summary>
internal sealed class LoadException(string message, Exception? inner = null) : Exception(message, inner);
