namespace Tests.Simulation.Federated;

/// <param name="Failure">Null if all rules hold.</param>
/// <param name="Story">The plan, the faults and the commands.</param>
/// <param name="Fingerprints">See <see cref="Network.VirtualNetwork.Fingerprints"/>.</param>
/// <param name="Counts">How often each thing has happened.</param>
internal sealed record RunResult(RunFailure? Failure, string Story, List<int> Fingerprints, Dictionary<string, int> Counts)
{
    /// <summary>Counts the rounds that have begun.</summary>
    public const string RoundsKey = "rounds";

    public TimeSpan ProcessorTime { get; init; }

    /// <summary>The planted bugs whose hooks were never called.</summary>
    public List<string> IdleBugs { get; init; } = [];

    /// <summary>Null if both runs are equal.</summary>
    public string? DifferenceFrom(RunResult replay)
    {
        if (!Fingerprints.SequenceEqual(replay.Fingerprints))
        {
            var equalSeconds = Fingerprints.Zip(replay.Fingerprints).TakeWhile(static two => two.First == two.Second).Count();
            return $"other packets in second {equalSeconds}";
        }

        return Failure?.Rule == replay.Failure?.Rule ? null : $"it breaks {replay.Failure?.Rule ?? "no rule"}";
    }
}

/// <param name="Rule">The name of a rule, or the type of an exception.</param>
internal sealed record RunFailure(string Rule, string Message)
{
    /// <summary>Whether something has not happened in time.</summary>
    public bool IsTimeout { get; init; }

    public static RunFailure Of(Exception e) => e.GetBaseException() is InvariantViolatedException violated
        ? new(violated.Message.Split(':')[0], violated.Message)
        : new(e.GetBaseException().GetType().Name, e.ToString());
}
