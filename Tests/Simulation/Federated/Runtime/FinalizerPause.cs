using System.Runtime.CompilerServices;

namespace Tests.Simulation.Federated.Runtime;

/// <summary>
/// Blocks the finalizer thread during a run. Finalizers close the streams of killed processes, which would continue their code at a
/// random time. Between runs, that thread has the hooks on, so such work goes to a scheduler that has ended.
/// </summary>
internal sealed class FinalizerPause : IDisposable
{
    private readonly Turn _paused = new();
    private readonly Turn _resumed = new();

    public FinalizerPause()
    {
        Abandon();
        GC.Collect(0);
        _paused.Await();
    }

    public void Dispose()
    {
        _resumed.Give(own: null);
        GC.WaitForPendingFinalizers();
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Abandon() => GC.KeepAlive(new Blocker(this));

    private sealed class Blocker(FinalizerPause pause)
    {
        ~Blocker() => pause._paused.Give(pause._resumed);
    }
}
