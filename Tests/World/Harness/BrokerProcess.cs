using System.Globalization;
using Protocol.Wire.Messages;

namespace Tests.World.Harness;

/// <summary>One broker as a process of its own, on a free port and a folder of the caller's. It can be killed and started again. Dispose kills it; the folder is the caller's.</summary>
internal sealed class BrokerProcess(string dataFolder, params string[] extra) : IAsyncDisposable
{
    private static readonly HttpClient Http = new();
    private readonly int _metricsPort = Ports.Free();
    private string _before = "";
    private ServerProcess? _process;

    public int Port { get; } = Ports.Free();

    /// <summary>More arguments, which may depend on the ports of other brokers. Each start reads them.</summary>
    public IReadOnlyList<string> More { get; set; } = [];

    /// <summary>The address on which it listens.</summary>
    public string Host { get; init; } = "127.0.0.1";

    /// <summary>A command that starts the broker and becomes its process, for example to enter a network namespace.</summary>
    public IReadOnlyList<string> Within { get; init; } = [];

    public string Bootstrap => $"{Host}:{Port}";

    public int Id => _process!.Id;

    /// <summary>Everything that it has printed, also before it was killed.</summary>
    public string Output => _before + _process;

    /// <summary>Starts and returns when it answers.</summary>
    public Task StartAsync()
    {
        _process = new ServerProcess("Broker.Node.dll", ["--data", dataFolder, "--listen", Bootstrap, "--metrics", $"{Host}:{_metricsPort}", .. extra, .. More], within: Within);
        return _process.UntilReadyAsync(
            async () => await Ask.OnceAsync<MetadataRequest, MetadataResponse>(Host, Port, new() { Topics = [] }, 12) is { Brokers.Count: > 0 }, $"the broker at {Bootstrap}");
    }

    /// <summary>All its metrics, as Prometheus reads them.</summary>
    public Task<string> MetricsAsync() => Http.GetStringAsync($"http://{Host}:{_metricsPort}/metrics");

    /// <summary>The present value of one of its metrics: a whole number without labels. The broker must have been in service for a moment.</summary>
    public async Task<long> MetricAsync(string name)
    {
        var metrics = await MetricsAsync();
        var sample = metrics.Split('\n').Single(line => line.StartsWith($"{name} ", StringComparison.Ordinal));
        return long.Parse(sample[(name.Length + 1)..], CultureInfo.InvariantCulture);
    }

    /// <inheritdoc cref="ServerProcess.Freeze"/>
    public void Freeze() => _process!.Freeze();

    /// <inheritdoc cref="ServerProcess.Thaw"/>
    public void Thaw() => _process!.Thaw();

    /// <summary>kill -9, and waits until the process is gone.</summary>
    public async Task KillAsync()
    {
        if (_process is { } process)
        {
            await process.DisposeAsync();
            (_before, _process) = (Output, null);
        }
    }

    public async ValueTask DisposeAsync() => await KillAsync();
}
