namespace Loadtests.Scenarios;

/// <summary>One measured part of an iteration.</summary>
/// <param name="Step">The step's name, to which promises refer.</param>
/// <param name="Milliseconds">Latency from the scheduled start, not from the actual one.</param>
/// <param name="Bytes">Number of bytes written or read.</param>
/// <param name="Error">The error; null if the step succeeded.</param>
public readonly record struct StepResult(string Step, double Milliseconds, long Bytes, string? Error = null);

/// <summary>The limits for a step: the 99th percentile of the latency in milliseconds, and the percentage of failed iterations.</summary>
public sealed record Promise(string Step, double P99Below, double MaxFailedPercent = 0);

/// <summary>A result for the whole run, with its allowed range.</summary>
public sealed record Finding(string Name, double Value, string Unit, double Least, double Most)
{
    /// <summary>Whether the value is a rate, so that it depends on the speed of the machine.</summary>
    public bool IsRate { get; init; }

    /// <summary>Whether the value is in its range.</summary>
    public bool IsKept => Value >= Least && Value <= Most;
}
