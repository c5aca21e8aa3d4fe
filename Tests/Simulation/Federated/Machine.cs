using System.Net;
using Broker.Node;
using Federation.Core.Homes;
using Federation.Standalone;
using Federation.Standalone.Parts;
using Federation.Standalone.Regions;
using Federation.Standalone.Run;
using Microsoft.Extensions.Logging;
using Tests.Simulation.Federated.Runtime;

namespace Tests.Simulation.Federated;

/// <summary>
/// A machine with a disk, on which `fed run` or a broker of "Apache Kafka" runs. A process that ends by itself starts again.
/// </summary>
internal sealed class Machine(World world, string name, string region, IPAddress address)
{
    private const int RestartMs = 3_000;

    private VirtualProcess? _process;
    private IFederationView? _view;
    private CancellationTokenSource? _stop;
    private int _outages = 1;

    public string Name => name;

    public string Region => region;

    public IPAddress Address => address;

    /// <summary>Its roles besides that of a broker.</summary>
    public IReadOnlyList<string> Roles { get; init; } = [];

    /// <summary>The cluster of its broker; null if it has none.</summary>
    public ClusterPlan? Cluster { get; init; }

    public int BrokerId { get; init; }

    /// <summary>Null in a run without zones.</summary>
    public string? Zone { get; init; }

    public long SkewMs { get; init; }

    public string BrokerAddress => $"{address}:{MachineConfig.BrokerPort}";

    public string Folder => Path.Combine(world.Folder, name);

    public string BrokerFolder => Cluster!.Name == region ? Path.Combine(Folder, region) : FurtherCluster.FolderIn(Folder, Cluster.Name);

    public bool IsStarted { get; private set; }

    /// <summary>Why its last process has ended by itself; null if the operator has dealt with that.</summary>
    public string? Error { get; set; }

    /// <summary>When its last process has begun to start.</summary>
    public long BootedMs { get; private set; }

    /// <summary>The ledger of its process, which changes until the process has ended; null if it has not started a gateway.</summary>
    public FederationImage? Ledger => _view?.Image;

    /// <summary>Ends one outage. The process starts when all have ended.</summary>
    public void Start()
    {
        if (--_outages == 0)
        {
            BootedMs = World.NowMs;
            _process = new(name, address, world.TimingOf(name).NextBits()) { SkewMs = SkewMs, IsKafka = Cluster is { IsKafka: true } };
            Scheduler.Current.Post(_process, () => World.Watch(ServeAsync()));
        }
    }

    /// <summary>Begins an outage with kill -9.</summary>
    public void Kill()
    {
        _outages++;
        _process?.Kill();
        (_process, _view, IsStarted) = (null, null, false);
    }

    /// <summary>SIGTERM.</summary>
    public void Restart()
    {
        if (_process is not null)
        {
            Scheduler.Current.Post(_process, () => _stop!.Cancel());
        }
    }

    public void Freeze(int forMs) => _process?.FrozenUntilMs = Math.Max(_process.FrozenUntilMs, World.NowMs + forMs);

    private async Task ServeAsync()
    {
        var stop = (_stop = new()).Token;
        var loggers = new LoggerFactory([world.Story]);
        try
        {
            await (Cluster is { IsKafka: true } ? RunKafkaAsync(loggers, stop) : RunFederationAsync(loggers, stop));
        }
        catch (Exception e) when (e is FederationStartException or BrokerStartException or OperationCanceledException)
        {
            world.Story.Tell($"{name} does not start: {Error = e.Message}");
        }

        Kill();
        Scheduler.Current.Post(world.Network.Carrier, Start, RestartMs);
    }

    private async Task RunFederationAsync(ILoggerFactory loggers, CancellationToken stop)
    {
        File.WriteAllText($"{Folder}.yaml", MachineConfig.Of(this, world));
        var variables = new Dictionary<string, string> { ["FED_CONTROL_ADMIN_TOKEN"] = MachineConfig.Token };
        var (options, mistakes) = RegionFile.Read($"{Folder}.yaml", variables);
        await using var host = await FederationHost.StartAsync(
            options ?? throw new InvalidDataException(string.Join('\n', mistakes)), loggers, stop);
        (_view, IsStarted) = (host.Regions is [var own] ? own.Find<GatewayPart>()?.Node.Options.Directory : null, true);
        world.Story.Tell($"{name} stops: {await host.UntilBrokerStopsAsync(stop) ?? "SIGTERM"}");
        IsStarted = false;
    }

    private async Task RunKafkaAsync(ILoggerFactory loggers, CancellationToken stop)
    {
        var broker = await KafkaStandIn.StartAsync(this, world, loggers.CreateLogger("kafka"), stop);
        IsStarted = true;
        await Task.WhenAny(broker.StoppedItself, Task.Delay(Timeout.Infinite, stop));
        IsStarted = false;
        await broker.StopAsync();
    }
}
