using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Tests.World.Harness;

/// <summary>A Kubernetes cluster of one node, with a network of its own. Dispose ends it, with all programs that run in it.</summary>
internal sealed class KubernetesCluster : IAsyncDisposable
{
    private readonly string _script = RealParts.SharedFile("containers/kubernetes");
    private readonly PosixSignalRegistration[] _signals;

    // The cluster outlives this process, so it is also ended if the tests are stopped.
    public KubernetesCluster() => _signals = [.. new[] { PosixSignal.SIGTERM, PosixSignal.SIGINT }.Select(signal => PosixSignalRegistration.Create(signal, _ => End()))];

    /// <summary>The environment variables of all programs.</summary>
    public Dictionary<string, string> Variables { get; } = new() { ["KUBERNETES_STATE"] = $"/var/tmp/federation-kubernetes-{Environment.ProcessId}" };

    /// <summary>Starts the cluster, with these images of podman.</summary>
    public async Task StartAsync(params string[] images)
    {
        await Run.AsyncOk(_script, ["up"], input: null, Variables);
        await Run.AsyncOk(_script, ["load", .. images], input: null, Variables);
    }

    /// <summary>Runs kubectl, helm or another program in the cluster's network, and returns its output. Fails the test if it fails.</summary>
    public Task<string> OkAsync(params string[] command) => Run.AsyncOk(_script, ["run", .. command], input: null, Variables);

    /// <summary>The same, but returns how the program ended.</summary>
    public Task<Run.Ended> RunAsync(params string[] command) => Run.AsyncToEnd(_script, ["run", .. command], 3 * Run.Limit, input: null, Variables);

    public async ValueTask DisposeAsync()
    {
        await Run.AsyncOk(_script, ["down"], input: null, Variables);
        Array.ForEach(_signals, static signal => signal.Dispose());
    }

    private void End()
    {
        using var down = Process.Start(new ProcessStartInfo(_script, ["down"]) { Environment = { ["KUBERNETES_STATE"] = Variables["KUBERNETES_STATE"] } })!;
        down.WaitForExit();
    }
}
