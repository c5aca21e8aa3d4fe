namespace Tests.Simulation;

/// <summary>A timer that elapses once. The production code that runs in simulations uses no periodic timers.</summary>
/// <param name="after">Runs an action after a time.</param>
internal sealed class SimulatedTimer(Action<TimeSpan, Action> after, Action elapsed) : ITimer
{
    private int _changes;

    public bool Change(TimeSpan dueTime, TimeSpan period)
    {
        var change = ++_changes;
        if (dueTime != Timeout.InfiniteTimeSpan)
        {
            after(dueTime, () =>
            {
                if (change == _changes)
                {
                    elapsed();
                }
            });
        }

        return true;
    }

    public void Dispose() => _changes++;

    public ValueTask DisposeAsync()
    {
        Dispose();
        return default;
    }
}
