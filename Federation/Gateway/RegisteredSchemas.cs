using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Authentication;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire.Records;

namespace Federation.Gateway;

/// <summary>
/// Finds out whether tenants have registered a schema. Asks the schema registries, and remembers the registered schemas. The gateway owns it. Thread-safe.
/// </summary>
internal sealed class RegisteredSchemas(GatewayOptions options) : IDisposable
{
    /// <summary>Confluent's error code for an unknown id or GUID.</summary>
    private const int SchemaNotFound = 40403;

    private const int MaxAnswerBytes = 1024 * 1024;

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long to wait before the gateway asks a second time whether an unknown schema is registered. If it was registered a moment ago, the asked process may not have read it
    /// yet.
    /// </summary>
    private static readonly TimeSpan ArrivalTime = TimeSpan.FromMilliseconds(500);

    /// <summary>How long an answer counts. No registry tells the gateway of a permanent deletion.</summary>
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, Remembered> _remembered = new(StringComparer.Ordinal);
    private readonly HttpClient _http = new(HandlerOf(options))
    {
        Timeout = AnswerTimeout,
        MaxResponseContentBufferSize = MaxAnswerBytes,
    };

    /// <summary>The schemas that the gateway knows to be registered, each with the time at which to ask again.</summary>
    public ConcurrentDictionary<SchemaId, Instant> KnownOf(TenantNames names)
    {
        // A failover can lose the last schemas. Their ids are then no longer registered.
        var log = LogOf(names);
        var version = (log?.HomeId, log?.LastFailover);
        if (!_remembered.TryGetValue(names.Tenant.Name, out var remembered) || remembered.Log != version)
        {
            _remembered[names.Tenant.Name] = remembered = new(version, new());
        }

        return remembered.Schemas;
    }

    /// <summary>Asks whether a schema is registered. Null: the registries cannot be asked now.</summary>
    /// <param name="subject">The subject that a consumer would name. It says in which context the schema is, if the tenant has several.</param>
    public async Task<bool?> FindAsync(TenantNames names, string subject, SchemaId schema)
    {
        var known = KnownOf(names);
        var isRegistered = await AskAsync(names, subject, schema).ConfigureAwait(false);
        if (isRegistered == false)
        {
            await Task.Delay(ArrivalTime, options.Clock.Provider).ConfigureAwait(false);
            isRegistered = await AskAsync(names, subject, schema).ConfigureAwait(false);
        }

        // While the registries cannot be asked, their last answer counts.
        isRegistered ??= known.ContainsKey(schema) ? true : null;
        if (isRegistered == false)
        {
            known.TryRemove(schema, out _);
        }
        else if (isRegistered == true)
        {
            if (known.Count >= Limits.MaxRememberedSchemaIds)
            {
                known.Clear();
            }

            known[schema] = options.Clock.Monotonic + AskAgainAfter;
        }

        return isRegistered;
    }

    /// <summary>Drops what is remembered of a tenant.</summary>
    public void Forget(string tenant) => _remembered.TryRemove(tenant, out _);

    public void Dispose() => _http.Dispose();

    private static SocketsHttpHandler HandlerOf(GatewayOptions options)
    {
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false, ConnectTimeout = ConnectTimeout };
        options.SecureConnections?.Invoke(handler);
        return handler;
    }

    private FederatedTopic? LogOf(TenantNames names) => options.Directory?.Image.Topics.GetValueOrDefault(names.TopicToCluster(FederatedTopic.SchemaLogName));

    /// <summary>
    /// Asks the registry of this region, and if that does not know the schema, the registry of the region that writes the tenant's schemas: new schemas arrive later in other
    /// regions.
    /// </summary>
    private async Task<bool?> AskAsync(TenantNames names, string subject, SchemaId schema)
    {
        var home = LogOf(names)?.Home ?? options.Region;
        var isRegistered = home == options.Region ? null : await AskAsync(options.Region, names.Tenant, subject, schema).ConfigureAwait(false);
        return isRegistered == true ? true : await AskAsync(home, names.Tenant, subject, schema).ConfigureAwait(false);
    }

    private async Task<bool?> AskAsync(RegionId region, TenantId tenant, string subject, SchemaId schema)
    {
        if (options.RegistryOf(region) is not { } registry)
        {
            return null;
        }

        var path = schema.Number is { } id ? $"ids/{id}/subjects?limit=1&subject={Uri.EscapeDataString(subject)}" : $"guids/{schema.Guid}/ids";
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, new Uri($"{registry.AbsoluteUri.TrimEnd('/')}/tenants/{tenant}/schemas/{path}"));
            request.Headers.TryAddWithoutValidation("Authorization", GatewayToken.HeaderOf(options.Secret.Span, tenant.Name));
            using var answer = await _http.SendAsync(request).ConfigureAwait(false);
            return answer.IsSuccessStatusCode ? true
                : answer.StatusCode == HttpStatusCode.NotFound && CodeOf(await answer.Content.ReadAsStringAsync().ConfigureAwait(false)) == SchemaNotFound ? false
                : default(bool?);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or SocketException or OperationCanceledException or JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>The error code in an answer. Throws <see cref="JsonException"/> and <see cref="InvalidOperationException"/>.</summary>
    private static int? CodeOf(string answer) => JsonNode.Parse(answer)?["error_code"]?.GetValue<int>();

    /// <param name="Log">The topic with the tenant's schemas, and the last failover that lost some of them.</param>
    private sealed record Remembered((Guid? Id, long? LastFailover) Log, ConcurrentDictionary<SchemaId, Instant> Schemas);
}
