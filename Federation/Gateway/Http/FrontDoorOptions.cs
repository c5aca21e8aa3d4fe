using System.Net;
using Federation.Core.Regions;
using Federation.Gateway.Quotas;
using Kernel.Ids;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Federation.Gateway.Http;

/// <summary>What an operator says of a region's HTTP front door.</summary>
public sealed record FrontDoorOptions
{
    /// <summary>Whose door it is: this region's services are asked first.</summary>
    public required RegionId Region { get; init; }

    /// <summary>Where to listen; port 0 takes a free one.</summary>
    public required IPEndPoint Bind { get; init; }

    /// <summary>The networks of the load balancers whose X-Forwarded-For the listener without TLS trusts.</summary>
    public IReadOnlyList<IPNetwork> ProxyNetworks { get; init; } = [];

    /// <summary>The networks of the load balancers whose X-Forwarded-For the listener with TLS trusts.</summary>
    public IReadOnlyList<IPNetwork> HttpsProxyNetworks { get; init; } = [];

    /// <summary>A second address, for clients that use TLS, and the function that sets up TLS there; null: there is none.</summary>
    public (IPEndPoint Bind, Action<ListenOptions> Encrypt)? Https { get; init; }

    /// <summary>The regions and their addresses. What changes there changes the routes, without a restart.</summary>
    public required IRegionView Regions { get; init; }

    /// <summary>
    /// The address of the region's control API in this process. Requests use it instead of the one in <see cref="Regions"/>, so that they also work while the
    /// machine is cut off from the network. Null: it runs elsewhere.
    /// </summary>
    public Uri? LocalControl { get; init; }

    /// <summary>The same for the region's schema registry.</summary>
    public Uri? LocalRegistry { get; init; }

    /// <summary>Returns why this process is not ready, or null if it is. If this is set, /health/live and /health/ready are answered here; null: the control API answers them.</summary>
    public Func<string?>? NotReadyReason { get; init; }

    /// <summary>Whether this process has started. Until then, its registries may not listen yet, which is no reason for a warning.</summary>
    public Func<bool> IsStarted { get; init; } = static () => true;

    /// <summary>Sets up TLS for connections to services with an https address; null: no service has one.</summary>
    public Action<SocketsHttpHandler>? SecureConnections { get; init; }

    /// <summary>The federation's secret, with which operators' certificates are passed on to the control API; empty: they are not.</summary>
    public ReadOnlyMemory<byte> Secret { get; init; }

    /// <summary>The host names that browsers may use; null: all.</summary>
    public Kernel.TrustedHosts? TrustedHosts { get; init; }

    /// <summary>Adds routes that this process serves itself; null: all requests are forwarded.</summary>
    public Action<IEndpointRouteBuilder>? MapOwn { get; init; }

    /// <summary>The buffers of connections; null: those of Kestrel.</summary>
    public IMemoryPoolFactory<byte>? Buffers { get; init; }

    /// <summary>Limits the requests of tenants to the schema registry; null: nothing is limited.</summary>
    public HttpQuota? Quotas { get; init; }

    /// <summary>
    /// How often each registry is asked whether it is well. One that came back is used again after at most this and
    /// <see cref="ProbeTimeout"/>.
    /// </summary>
    public TimeSpan ProbeInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long that answer may take. One region's silence delays the verdict on the others by as much.</summary>
    public TimeSpan ProbeTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Failed probes in a row that take a registry out; one alone may be a pause of a busy process.</summary>
    public int ProbeFailures { get; init; } = 2;

    /// <summary>How long a registry that could not be connected to is left alone, unless a probe finds it well before.</summary>
    public TimeSpan ReactivationPeriod { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>After this time without a request, a connection is closed. Null: Kestrel's default of 130 s.</summary>
    public TimeSpan? IdleTimeout { get; init; }

    /// <summary>How long connecting to a service may take, including the TLS handshake: a few round trips between the farthest regions.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long a service may take to answer, or pause within an answer. Longer than the 45 s for which creating or applying tenants waits for all regions, so
    /// that its report of what is missing arrives. Shorter than the minute that `fed` waits.
    /// </summary>
    public TimeSpan AnswerTimeout { get; init; } = TimeSpan.FromSeconds(55);

    /// <summary>
    /// How long a stop waits for requests under way. Then their connections are closed. If such a request creates a topic, the topic is still created, but the client
    /// gets no answer.
    /// </summary>
    public TimeSpan StopPatience { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Where its log lines go.</summary>
    public ILoggerFactory Loggers { get; init; } = NullLoggerFactory.Instance;

    internal ILogger CreateLogger() => Loggers.CreateLogger($"{Region}.http");
}
