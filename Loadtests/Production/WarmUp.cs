namespace Loadtests.Production;

/// <summary>Decides when a system is warm: when more of the same load does not make it cheaper. Pure.</summary>
internal static class WarmUp
{
    /// <summary>The measurement begins after so many steps, and the output says that the system was not warm.</summary>
    public const int MaxSteps = 30;

    /// <summary>One step without a gain may be noise.</summary>
    private const int StepsWithoutGain = 2;

    private const double LeastGain = 0.05;
    private const double SaturatedShare = 0.7;

    /// <param name="costs">The processor time for the same work in each step so far.</param>
    /// <param name="ceiling">The highest possible cost. Near it, a gain shortens queues and does not lower the cost.</param>
    public static bool IsOver(IReadOnlyList<double> costs, double ceiling) => costs.Count > StepsWithoutGain
        && costs.TakeLast(StepsWithoutGain + 1).Max() < ceiling * SaturatedShare
        && costs.TakeLast(StepsWithoutGain).Min() > costs.SkipLast(StepsWithoutGain).Min() * (1 - LeastGain);
}
