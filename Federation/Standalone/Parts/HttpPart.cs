using System.Net;
using Federation.Bridge;
using Federation.Core.Regions;
using Federation.Gateway.Http;
using Federation.Gateway.Quotas;
using Federation.Standalone.Regions;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;
using SchemaRegistry.Service.Http;

namespace Federation.Standalone.Parts;

/// <summary>The region's HTTP front end.</summary>
internal sealed class HttpPart : IRegionPart
{
    private readonly FrontDoor _http;

    // Null if the gateway in this process has them.
    private readonly LeasedQuotas? _quotas;

    private HttpPart(FrontDoor http, LeasedQuotas? quotas) => (_http, _quotas) = (http, quotas);

    /// <param name="gateway">The tenants' quotas at the gateway in this process; null without one.</param>
    /// <param name="service">The region's quota service in this process; null: requests to the schema registry are not limited.</param>
    /// <param name="whyNotReady">Returns why this process is not ready; null if it is.</param>
    /// <param name="mapOwn">See <see cref="FrontDoorOptions.MapOwn"/>.</param>
    public static async Task<HttpPart> StartAsync(
        RegionContext context, HttpRole role, LeasedQuotas? gateway, QuotaPart? service, Func<string?> whyNotReady, Action<IEndpointRouteBuilder> mapOwn, CancellationToken cancel)
    {
        // Read the certificates first: if they cannot be used, nothing has to be closed.
        var https = HttpsOf(role.Https, context.Logger("http"));

        // Only a process with a registry knows the registry's tenants.
        var hasRegistry = context.Options.Registry is not null;
        var own = hasRegistry && gateway is null && service is not null ? service.Open($"http/{service.Name}") : null;
        var options = new FrontDoorOptions
        {
            Region = context.Region,
            Bind = role.Listener.Bind,
            Https = https,
            IdleTimeout = role.IdleTimeout,
            ProxyNetworks = role.Listener.ProxyNetworks,
            HttpsProxyNetworks = role.Https?.ProxyNetworks ?? [],
            Regions = context.Federation.Directory,
            LocalControl = context.Options.Control?.Api.LocalUrl,
            LocalRegistry = context.Options.Registry?.Listener.LocalUrl,
            NotReadyReason = context.Options.Control is null ? whyNotReady : null,
            IsStarted = context.Federation.IsStarted,
            SecureConnections = context.Federation.SecureConnections,
            Secret = context.Federation.Secret,
            TrustedHosts = context.Federation.TrustedHosts,
            Quotas = hasRegistry && (gateway ?? own) is { } quotas ? new HttpQuota(quotas, TenantOf) : null,
            MapOwn = mapOwn,
            Buffers = new LargeBlocks(),
            Loggers = context.Federation.Loggers,
        };
        var trip = new RoundTrip(context.Federation.MaxRoundTrip);
        options = options with { ProbeTimeout = trip.Scale(options.ProbeTimeout), ConnectTimeout = trip.Scale(options.ConnectTimeout) };
        try
        {
            return new(await FrontDoor.StartAsync(options, cancel).ConfigureAwait(false), own);
        }
        catch when (own is not null)
        {
            await own.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        string? TenantOf(string host, string target, string? authorization) =>
            RequestPath.Parse(target) is { } path && context.Federation.Tenants.Find(new(host, path.Tenant, authorization)) is { Status: 200, Tenant: var tenant } ? tenant : null;
    }

    /// <summary>
    /// A region's addresses for clients and other machines. If they cannot connect to the HTTP address without TLS, and no proxy is advertised in its place, they get the one with TLS.
    /// </summary>
    public static RegionAddresses AddressesOf(RegionOptions region) =>
        region.Http is { Listener: var plain, Https: { } https } && IPAddress.IsLoopback(plain.Bind.Address) && !IPAddress.IsLoopback(https.Bind.Address)
        && plain.Advertised.Host == https.Advertised.Host && plain.Advertised.Port == plain.Bind.Port
            ? region.Addresses with { Http = https.Url, HttpInside = https.InsideAddress is { } inside ? new($"https://{inside}") : null }
            : region.Addresses;

    /// <summary>Checks the health of all schema registries now, so that the next request goes to a healthy one.</summary>
    public Task ProbeAsync(CancellationToken cancel) => _http.ProbeAsync(cancel);

    public void WriteMetrics(TextWriter writer, string labels)
    {
        _http.WriteMetrics(writer, labels);
        _quotas?.WriteMetrics(writer, labels);
    }

    public async ValueTask DisposeAsync()
    {
        await _http.DisposeAsync().ConfigureAwait(false);
        if (_quotas is not null)
        {
            await _quotas.DisposeAsync().ConfigureAwait(false);
        }
    }

    private static (IPEndPoint Bind, Action<ListenOptions> Encrypt)? HttpsOf(ListenerOptions? listener, ILogger logger) =>
        listener?.Secure(logger) is { } encrypt ? (listener.Bind, encrypt) : null;
}
