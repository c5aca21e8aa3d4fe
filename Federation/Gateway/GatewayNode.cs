using System.Net;
using Federation.Core.Connections;
using Federation.Core.Homes;
using Federation.Core.Measurements;
using Federation.Gateway.Applications;
using Federation.Gateway.Peers;
using Federation.Gateway.Upstream;
using Microsoft.Extensions.Logging;
using Protocol.Transport;

namespace Federation.Gateway;

/// <summary>
/// A region's gateway for Kafka clients. Each client sees the virtual cluster of its tenant; the gateway forwards requests to the tenant's real cluster. A
/// process may have several. It has no state that must survive a restart.
/// </summary>
public sealed class GatewayNode : IAsyncDisposable
{
    private const int MaxLibraries = 20;
    private readonly GatewayServices _services;
    private readonly List<GatewayListener> _listeners = [];
    private readonly Lock _gate = new();
    private SessionWatch? _sessions;
    private Task? _stopped;

    private GatewayNode(GatewayOptions options)
    {
        Options = options;
        var metrics = new GatewayMetrics();
        _services = new GatewayServices(options, metrics, new GatewayClusters(options, metrics)) { CloseMoved = OnClustersChanged };
    }

    public GatewayOptions Options { get; }

    /// <summary>The address of the open listener; if there is none, of the first listener on which clients sign in.</summary>
    public IPEndPoint EndPoint => _listeners[0].EndPoint;

    /// <summary>The addresses of the listeners on which clients sign in, in the order of the options.</summary>
    public IReadOnlyList<IPEndPoint> SignInEndPoints => [.. _listeners.Skip(Options.Bind is null ? 0 : 1).Select(listener => listener.EndPoint)];

    /// <summary>An open listener, for clients in this process; null if the gateway has none.</summary>
    public MemoryListener? OpenInMemory => _listeners.Find(static listener => listener.SignIn is null)?.InMemory;

    /// <summary>The same for a listener with SASL: one that accepts tokens, if there is one.</summary>
    public MemoryListener? SaslInMemory =>
        _listeners.Where(static listener => listener.SignIn is { ByCertificate: false, Implies.Only: null })
            .MaxBy(static listener => listener.SignIn!.TakesTokens)?.InMemory;

    /// <summary>The same for a listener on which clients sign in with certificates.</summary>
    public MemoryListener? CertificatesInMemory =>
        _listeners.Find(static listener => listener.SignIn is { ByCertificate: true, Implies.Only: null })?.InMemory;

    /// <summary>Whether at least one cluster can be reached. The gateway accepts clients in any case; they retry.</summary>
    public bool IsReady => _services.Clusters.Trouble is null;

    /// <summary>The reason why the gateway is not ready, for operators; null when it is ready.</summary>
    public string? NotReadyReason => _services.Clusters.Trouble;

    /// <summary>Why the identity provider's keys cannot be read from their address; null if they can, or have none.</summary>
    public string? TokenProblem => _services.Tokens?.Problem;

    /// <summary>The region's clusters, each with the reason why the gateway cannot reach it, or null.</summary>
    public IReadOnlyList<(string Cluster, string? Trouble)> Clusters => [.. _services.Clusters.All.Select(static one => (one.Cluster.Name, one.Worker.Trouble))];

    /// <summary>Client connections that are open.</summary>
    public int ConnectionCount => _listeners.Sum(listener => listener.ConnectionCount);

    internal GatewayApplications Applications => _services.Applications;

    internal LastUses LastUses => _services.LastUses;

    /// <summary>The connected clients by tenant and library. If a tenant's clients have very many libraries, only the most frequent ones.</summary>
    public IReadOnlyList<ConnectedClients> Clients() => ConnectedClients.Limit(
        _listeners.SelectMany(static listener => listener.Clients)
            .GroupBy(static client => (Tenant: client.Tenant.Names.Tenant.Name, client.Software))
            .Select(static clients => new ConnectedClients(clients.Key.Tenant, clients.Key.Software, clients.Count()).WithPrincipals(clients.Select(static client => client.AclPrincipal)))
            .GroupBy(static clients => clients.Tenant).SelectMany(static clients => clients.OrderByDescending(static c => c.Connections).Take(MaxLibraries)));

    /// <summary>What homes in other regions have acknowledged to this gateway. Topics whose home is not in another region any more are left out.</summary>
    public IReadOnlyList<AcknowledgedEnd> Acknowledged() => _services.Homes.Acknowledged();

    /// <summary>Returns what clients have written and read since the last call. It also works after the gateway has stopped.</summary>
    public TrafficReport TakeTraffic() => _services.Traffic.Take();

    /// <summary>Returns when the gateway accepts clients. That may be before it can reach the cluster. Throws <see cref="GatewayStartException"/>.</summary>
    public static async Task<GatewayNode> StartAsync(GatewayOptions options, CancellationToken cancel = default)
    {
        cancel.ThrowIfCancellationRequested();
        options.Check();
        var node = new GatewayNode(options);
        try
        {
            node.Start();
            return node;
        }
        catch
        {
            await node.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Sends clients to the region's other gateways, if there are any, as if the leaders of their partitions had moved. Then stops accepting clients, answers
    /// requests in progress for at most <see cref="GatewayOptions.Drain"/>, and closes all connections.
    /// </summary>
    public Task StopAsync()
    {
        lock (_gate)
        {
            return _stopped ??= StopOnceAsync();
        }
    }

    /// <summary>Writes metrics in Prometheus' text format.</summary>
    /// <param name="labels">Put into every metric, as `region="eu"`; empty for none.</param>
    public void WriteMetrics(TextWriter writer, string labels = "") =>
        _services.Metrics.Write(writer, labels, ConnectionCount, _services.Clusters.All.Sum(static one => one.Worker.Routes.Brokers.Count), IsReady, Clusters);

    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    private void Start()
    {
        // A change of the routes must not find the list of listeners half filled.
        using var starting = _gate.EnterScope();
        _services.Routes.Start();
        if (Options.Bind is { } bind)
        {
            _listeners.Add(GatewayListener.Open(_services, bind));
            Options.Logger.LogInformation("region {Region}: tenant {Tenant} is served on {EndPoint}", Options.Region, Options.Tenant, EndPoint);
        }

        foreach (var listener in Options.SignInListeners)
        {
            _listeners.Add(GatewayListener.Open(_services, listener));
            if (listener.Implies.Only is { } tenant)
            {
                Options.Logger.LogInformation(
                    "region {Region}: tenant {Tenant} is served on {EndPoint}", Options.Region, tenant, _listeners[^1].EndPoint);
                continue;
            }

            if (listener.IsOpen)
            {
                Options.Logger.LogInformation("region {Region}: tenant {Tenant} is served with TLS on {EndPoint}", Options.Region, Options.Tenant, _listeners[^1].EndPoint);
                continue;
            }

            Options.Logger.LogInformation("region {Region}: clients sign in on {EndPoint}", Options.Region, _listeners[^1].EndPoint);
        }

        _services.Clusters.Start();
        _services.Clusters.Members.Changed += OnClustersChanged;
        _services.Peers.Start();
        _services.LastUses.Start();
        _sessions = SessionWatch.Start(_services, _listeners);
    }

    /// <summary>Each request checks its connection's cluster too. This ends those that wait, such as JoinGroup.</summary>
    private void OnClustersChanged() => ThreadPool.QueueUserWorkItem(_ =>
    {
        _services.Homes.CloseOutdated();
        lock (_gate)
        {
            if (_stopped is null)
            {
                _listeners.ForEach(static listener => listener.CloseMoved());
            }
        }
    });

    private async Task StopOnceAsync()
    {
        _services.Clusters.Members.Changed -= OnClustersChanged;
        if (_services.Peers.Leave() && Options.Drain > TimeSpan.Zero)
        {
            await Task.Delay(PeerWatch.NoticeTime, Options.Clock.Provider).ConfigureAwait(false);
        }

        await Task.WhenAll(_listeners.Select(listener => listener.StopAsync(Options.Drain))).ConfigureAwait(false);
        if (_sessions is not null)
        {
            await _sessions.DisposeAsync().ConfigureAwait(false);
        }

        await _services.DisposeAsync().ConfigureAwait(false);
    }
}
