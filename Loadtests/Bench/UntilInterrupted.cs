using System.Runtime.InteropServices;

namespace Loadtests.Bench;

/// <summary>Ends a bench on Ctrl+C or SIGTERM without leaving its servers and files behind.</summary>
internal static class UntilInterrupted
{
    /// <summary>The exit code of programs that Ctrl+C has ended.</summary>
    private const int Interrupted = 130;

    /// <summary>
    /// Returns the exit code of the work when that has ended, or 130 at the first signal. Disposes the servers in both cases, so what is left of interrupted work
    /// fails. Another Ctrl+C ends the process at once. Another SIGTERM does not, because `timeout` sends two.
    /// </summary>
    public static async Task<int> RunAsync(IAsyncDisposable servers, Func<Task<int>> work)
    {
        var signal = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var onInterrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var onTerm = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        await using (servers.ConfigureAwait(false))
        {
            var working = Task.Run(work);
            return await Task.WhenAny(working, signal.Task).ConfigureAwait(false) == working ? await working.ConfigureAwait(false) : Interrupted;
        }

        void Stop(PosixSignalContext context) => context.Cancel = signal.TrySetResult() || context.Signal == PosixSignal.SIGTERM;
    }
}
