using System.Net;
using Federation.Core.Tenancy.Authentication;
using Kernel;
using SchemaRegistry.Serdes;

namespace Federation.Bridge.Sessions;

/// <summary>Calls the region's schema registry for the bridge's clients, with their rights. The bridge owns it. Thread-safe.</summary>
internal sealed class RegistryClient(BridgeOptions options) : IDisposable
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    private readonly HttpClient _http = new(HandlerOf(options)) { Timeout = options.RetryTime, MaxResponseContentBufferSize = Limits.MaxSchemaRequestBytes };

    /// <summary>The error for a request whose schema cannot be used.</summary>
    public static Problem ProblemOf(SchemaLookupException failure) => failure.Failure switch
    {
        SchemaLookupFailure.Unavailable => ProblemKind.Unavailable.Because(failure.Message),
        SchemaLookupFailure.Throttled => ProblemKind.Throttled.Because(failure.Message),
        SchemaLookupFailure.Denied => ProblemKind.Forbidden.Because(failure.Message),
        SchemaLookupFailure.Invalid => ProblemKind.Invalid.Because(failure.Message) with { Code = 42205 },
        _ => ProblemKind.Invalid.Because(failure.Message) with { Code = 42207 },
    };

    /// <param name="principal">Null for clients without a credential. They can use only a registry that is open.</param>
    /// <param name="address">The client's address; null if no ACL of the tenant names one.</param>
    public RegistryCall For(string tenant, string? principal, IPAddress? address)
    {
        var client = ClientAddress.HeaderOf(options.Secret.Span, address);
        var authorization = principal is null ? null : GatewayToken.HeaderOf(options.Secret.Span, tenant, principal);
        return async (method, path, body, cancel) =>
        {
            var registry = options.Registry() ?? throw new HttpRequestException("this region has no schema registry");
            using var request = new HttpRequestMessage(method, new Uri($"{registry.AbsoluteUri.TrimEnd('/')}/tenants/{tenant}/{path}")) { Content = body };
            if (authorization is not null)
            {
                request.Headers.TryAddWithoutValidation("Authorization", authorization);
                request.Headers.TryAddWithoutValidation(ClientAddress.Header, client);
            }

            return await _http.SendAsync(request, cancel).ConfigureAwait(false);
        };
    }

    public void Dispose() => _http.Dispose();

    private static SocketsHttpHandler HandlerOf(BridgeOptions options)
    {
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false, ConnectTimeout = ConnectTimeout };
        options.SecureConnections?.Invoke(handler);
        return handler;
    }
}
