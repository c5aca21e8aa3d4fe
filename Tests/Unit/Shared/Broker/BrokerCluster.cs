using System.Net;
using Broker.Node;
using Broker.Node.Cluster;
using Broker.Node.Fetching;
using Broker.Node.Listening;
using Broker.Node.Tiering;
using Hosting;
using Microsoft.Extensions.Logging;

namespace Tests.Unit.Cluster;

/// <summary>Several brokers in this process, each with a directory and a port of its own.</summary>
internal sealed class BrokerCluster : IAsyncDisposable
{
    public const string Id = "cluster-of-tests";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);
    private readonly string _folder = Directory.CreateTempSubdirectory("cluster-").FullName;
    private readonly int[] _ports;
    private readonly int _replicas;
    private readonly List<string> _lines = [];

    /// <param name="replicas">The default replication factor.</param>
    public BrokerCluster(int brokers, int replicas = 1)
    {
        _replicas = replicas;
        _ports = [.. Enumerable.Range(0, brokers).Select(_ => Ports.Free())];
        Controllers = [.. _ports.Select((port, i) => new NodeAddress(i + 1, "127.0.0.1", port))];
    }

    public IReadOnlyList<NodeAddress> Controllers { get; }

    /// <summary>Broker 1 is in rack-1, and so on, and consumers are sent to the replica in their rack.</summary>
    public bool IsRackAware { get; init; }

    /// <summary>replica.lag.time.max.ms.</summary>
    public int MaxLagMs { get; init; } = 30_000;

    /// <summary>
    /// broker.session.timeout.ms of the next starts. Tests stop brokers, which closes their connections, and the controller fences them at once. A broker that a busy machine delays
    /// must not be fenced.
    /// </summary>
    public int SessionTimeoutMs { get; set; } = 10_000;

    /// <summary>The clock of the next starts.</summary>
    public Clock Clock { get; set; } = Clock.System;

    /// <summary>The object store of all brokers; null for none.</summary>
    public TieringOptions? Tiering { get; init; }

    /// <summary>Further settings of the next starts.</summary>
    public Dictionary<string, string> Properties { get; } = [];

    public Dictionary<int, BrokerNode> Nodes { get; } = [];

    public string FolderOf(int id) => Path.Combine(_folder, $"{id}");

    public BrokerOptions OptionsOf(int id, ILogger? logger = null) => new()
    {
        DataDirectory = FolderOf(id),
        NodeId = id,
        ClusterId = Id,
        Controllers = Controllers,
        Rack = IsRackAware ? $"rack-{id}" : null,
        Listeners = [new Listener("PLAINTEXT", new IPEndPoint(IPAddress.Loopback, _ports[id - 1]), "127.0.0.1", _ports[id - 1])],
        Logger = logger ?? new LinesLogger($"broker {id}", _lines),
        Clock = Clock,
        Tiering = Tiering,
        Properties = new Dictionary<string, string>(Properties)
        {
            ["broker.session.timeout.ms"] = $"{SessionTimeoutMs}", ["broker.heartbeat.interval.ms"] = "200", ["default.replication.factor"] = $"{_replicas}",
            ["replica.selector.class"] = IsRackAware ? RackAwareReplicaSelector.ClassName : "",
            ["replica.lag.time.max.ms"] = $"{MaxLagMs}",
        },
    };

    /// <summary>Starts a broker, which the caller has to stop. Fails after <see cref="Limit"/>: a broker waits for its controllers without a limit.</summary>
    public static async Task<BrokerNode> StartNodeAsync(BrokerOptions options)
    {
        using var limit = new CancellationTokenSource(Limit);
        try
        {
            return await BrokerNode.StartAsync(options, limit.Token);
        }
        catch (OperationCanceledException e) when (limit.IsCancellationRequested)
        {
            throw new TimeoutException($"broker {options.NodeId} has not started after {Limit}", e);
        }
    }

    public async Task StartAsync(params int[] ids)
    {
        var starts = ids.Select(id => StartNodeAsync(OptionsOf(id))).ToList();
        try
        {
            await Task.WhenAll(starts);
        }
        finally
        {
            // Those that started are stopped with the cluster, even if another one failed.
            foreach (var node in starts.Where(start => start.IsCompletedSuccessfully).Select(start => start.Result))
            {
                Nodes[node.Options.NodeId] = node;
            }
        }
    }

    public async Task StopAsync(int id)
    {
        Nodes.Remove(id, out var node);
        await node!.StopAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Nodes.Values.Select(n => n.StopAsync()));
        lock (_lines)
        {
            // The test runner shows this output if the test fails.
            TestContext.Current.TestOutputHelper?.WriteLine(string.Join('\n', _lines.TakeLast(200)));
        }

        Directory.Delete(_folder, recursive: true);
    }
}
