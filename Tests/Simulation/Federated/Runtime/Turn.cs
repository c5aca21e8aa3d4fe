namespace Tests.Simulation.Federated.Runtime;

/// <summary>Where a real thread sleeps while it is another one's turn.</summary>
internal sealed class Turn
{
    private readonly object _signal = new();
    private bool _isGiven;

    /// <summary>
    /// Wakes the thread of this turn. The caller then sleeps until its own is given; without one, it is simulated no more.
    /// </summary>
    public void Give(Turn? own)
    {
        HookSwitch.Set(false);
        lock (_signal)
        {
            _isGiven = true;
            Monitor.Pulse(_signal);
        }

        if (own is not null)
        {
            own.Await();
            HookSwitch.Set(true);
        }
    }

    /// <summary>Sleeps until this turn is given. The hooks must be off.</summary>
    public void Await()
    {
        lock (_signal)
        {
            while (!_isGiven)
            {
                Monitor.Wait(_signal);
            }

            _isGiven = false;
        }
    }
}
