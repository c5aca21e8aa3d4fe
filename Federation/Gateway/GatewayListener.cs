using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Federation.Gateway.Connections;
using Federation.Gateway.Peers;
using Federation.Gateway.SignIn;
using Kernel.Ids;
using Protocol.Transport;

namespace Federation.Gateway;

/// <summary>
/// One listener of a gateway. Metadata answers give clients the address of their own listener, so each listener has its own view of every tenant's virtual
/// cluster. The gateway owns it. Thread-safe.
/// </summary>
internal sealed class GatewayListener
{
    /// <summary>So many new connections are served at once if the listener has a maximum rate.</summary>
    private const int MinBurst = 8;

    /// <summary>Timers fire only every few milliseconds, so a higher rate needs larger bursts.</summary>
    private const int BurstsPerSecond = 125;

    /// <summary>So many IP addresses are needed to reach the listener's rate. So a flood from one machine leaves most of it to others.</summary>
    private const int AddressesForFullRate = 4;

    private readonly GatewayServices _services;
    private readonly FrameServer _server;
    private readonly ConcurrentDictionary<(string Name, bool IsImplied), Tenant> _tenants = new();
    private readonly SignInListener? _signIn;
    private readonly string _host;
    private readonly int _port;
    private volatile bool _isOpen;

    /// <summary>Whether the clients need a credential. Otherwise, they all belong to the gateway's tenant.</summary>
    private bool SignsIn => _signIn is { IsOpen: false } or { Implies.Only: not null };

    private GatewayListener(GatewayServices services, IPEndPoint bind, string? host, int? port, SignInListener? signIn)
    {
        _services = services;
        _signIn = signIn;
        var options = services.Options;
        try
        {
            _server = FrameServer.Start(new FrameServerOptions
            {
                Bind = bind,
                MaxIdle = options.MaxIdle,
                ExpectsFloods = true,
                NewConnections = RatesOf(options.MaxConnectionRate),
                Accept = Accept,
                Tls = signIn?.Tls,
                Proxy = signIn is null ? options.Proxy : signIn.Proxy,
                Logger = options.Logger,
            });
        }
        catch (SocketException e)
        {
            throw new GatewayStartException($"the gateway cannot listen on {bind}: {e.Message}", e);
        }

        // The advertised port may be the bound one, which is known only now.
        _host = host ?? _server.EndPoint.Address.ToString();
        _port = port ?? _server.EndPoint.Port;
        _isOpen = true;
    }

    public IPEndPoint EndPoint => _server.EndPoint;

    /// <summary>How clients sign in; null if they do not.</summary>
    public SignInListener? SignIn => SignsIn ? _signIn : null;

    /// <summary>Connects clients in this process.</summary>
    public MemoryListener InMemory => _server.ConnectInMemory;

    public int ConnectionCount => _server.ConnectionCount;

    /// <summary>The connections of clients that have signed in, or need not. Other gateways are no clients.</summary>
    public IEnumerable<TenantConnection> Clients =>
        _server.ReadAll(static handler => handler as TenantConnection ?? (handler as SignInConnection)?.Inner).OfType<TenantConnection>()
            .Where(static client => client.Software.Name != PeerWatch.ClientId);

    /// <summary>Opens the listener whose clients all belong to one tenant. Throws <see cref="GatewayStartException"/>.</summary>
    public static GatewayListener Open(GatewayServices services, IPEndPoint bind) =>
        new(services, bind, services.Options.AdvertisedHost, services.Options.AdvertisedPort, signIn: null);

    /// <summary>Opens a listener on which clients sign in. Throws <see cref="GatewayStartException"/>.</summary>
    public static GatewayListener Open(GatewayServices services, SignInListener signIn) =>
        new(services, signIn.Bind, signIn.AdvertisedHost, signIn.AdvertisedPort, signIn);

    /// <summary>The tenant as clients of this listener see it.</summary>
    /// <param name="isImplied">Whether the client has used an address of this tenant. It then gets only such addresses.</param>
    public Tenant TenantOf(TenantId tenant, bool isImplied = false)
    {
        var key = (tenant.Name, isImplied);

        // The gateway may learn of a deletion and of a new tenant with the same name at once.
        if (_tenants.TryGetValue(key, out var known) && known.Incarnation != (_services.Directory.Find(tenant.Name)?.Incarnation ?? 0))
        {
            Forget(key, known);
        }

        var (host, name) = (_host, _signIn?.Name ?? _services.Options.ListenerName);
        if (isImplied)
        {
            host = _signIn!.Implies.Hosts.GetValueOrDefault(tenant.Name)?[0] ?? host;
            name = ImpliedTenants.AddressName(name, tenant.Name);
        }

        return _tenants.GetOrAdd(key, _ => _services.TenantOf(tenant, SignsIn ? null : _services.Options.ClusterId, host, _port, name));
    }

    /// <summary>
    /// Closes connections whose credential was revoked or rotated, and those that did not sign in in time. Forgets tenants that may not connect any more.
    /// </summary>
    public void CloseEnded()
    {
        if (SignsIn)
        {
            var context = _services.SignInContext();
            _server.CloseWhere(handler => handler is SignInConnection connection && connection.HasEnded(context));
            foreach (var (key, tenant) in _tenants)
            {
                if (context.Directory.Find(key.Name) is not { } account || account.WhyRefused(context.Region) is not null)
                {
                    Forget(key, tenant);
                }
            }
        }
    }

    /// <summary>Closes the connections that have got another cluster or region, or whose producer hangs since then.</summary>
    public void CloseMoved() => _server.CloseWhere(static handler =>
        (handler as TenantConnection ?? (handler as SignInConnection)?.Inner) is { } one
        && (one.HasMoved() || one.Producer.IsStalled || (one.Route.Sweep() && !one.Software.IsOwn())));

    public Task StopAsync(TimeSpan drain) => _server.StopAsync(drain);

    private static ConnectionRates? RatesOf(int rate) =>
        rate == GatewayOptions.DefaultMaxConnectionRate ? null : new(rate, Math.Max(1, rate / AddressesForFullRate), Math.Max(MinBurst, rate / BurstsPerSecond));

    private void Forget((string Name, bool IsImplied) key, Tenant tenant)
    {
        var name = key.Name;
        _tenants.TryRemove(KeyValuePair.Create(key, tenant));
        _services.ForgetTopicIds(name, tenant.Incarnation);
        _services.Schemas.Forget(name);
        _services.Metrics.Forget(name);
    }

    private IConnectionHandler Accept(AcceptedConnection accepted) =>
        !_isOpen ? TooEarly.Instance
        : !SignsIn ? new TenantConnection(accepted, TenantOf(_services.Options.Tenant), TenantConnection.Anonymous, _services)
        : new SignInConnection(accepted, this, _signIn!, _services).WithPass(accepted.Pass);

    /// <summary>Closes the connection of a client that connected before the listener was ready. The client connects again.</summary>
    private sealed class TooEarly : IConnectionHandler
    {
        public static readonly TooEarly Instance = new();

        public ValueTask<Answer> HandleAsync(ReceivedFrame frame, CancellationToken closed)
        {
            frame.Dispose();
            return new(Answer.Close);
        }

        public void OnClosed()
        {
        }
    }
}
