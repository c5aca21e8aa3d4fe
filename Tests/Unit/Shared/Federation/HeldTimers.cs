namespace Tests.Unit.Control;

/// <summary>A clock whose timers all fire when a test says so.</summary>
internal sealed class HeldTimers : TimeProvider
{
    private readonly List<HeldTimer> _timers = [];
    private readonly Lock _gate = new();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new HeldTimer(callback, state);
        lock (_gate)
        {
            _timers.Add(timer);
        }

        return timer;
    }

    /// <summary>Fires what was made so far and not disposed, once.</summary>
    public void FireAll()
    {
        List<HeldTimer> due;
        lock (_gate)
        {
            due = [.. _timers];
            _timers.Clear();
        }

        due.ForEach(t => t.Fire());
    }

    private sealed class HeldTimer(TimerCallback callback, object? state) : ITimer
    {
        private volatile bool _isDisposed;

        public void Fire()
        {
            if (!_isDisposed)
            {
                callback(state);
            }
        }

        public bool Change(TimeSpan dueTime, TimeSpan period) => true;

        public void Dispose() => _isDisposed = true;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
