using System.Collections.Concurrent;
using Federation.Core.Connections;
using Hosting;
using Protocol.Wire;

namespace Federation.Gateway;

/// <summary>Counts a gateway's work. Thread-safe.</summary>
internal sealed class GatewayMetrics
{
    /// <summary>The most tenants with series of their own. Those that connect later are counted together, under an empty name.</summary>
    public const int MaxTenants = 200;

    private readonly long[] _requests = new long[128];
    private readonly ConcurrentDictionary<string, TenantMetrics> _tenants = new(StringComparer.Ordinal);
    private readonly TenantMetrics _otherTenants = new();
    private readonly long[,] _recordBytes = new long[2, 2];
    private long _signIns;
    private long _failedSignIns;
    private long _overQuota;
    private long _receivedBytes;
    private long _answeredBytes;
    private long _badRequests;
    private long _foreignNames;
    private long _lostUpstream;
    private long _upstreamConnects;
    private long _upstreamConnectFailures;

    /// <summary>From the arrival of a produce request to its answer. Writes that go to another region, or that exceed a quota, are left out.</summary>
    public DurationHistogram ProduceTimes { get; } = DurationHistogram.OfLatencies();

    /// <summary>The counters for a tenant.</summary>
    public TenantMetrics Of(string tenant) =>
        _tenants.TryGetValue(tenant, out var known) ? known : _tenants.Count < MaxTenants ? _tenants.GetOrAdd(tenant, static _ => new TenantMetrics()) : _otherTenants;

    /// <summary>Ends the series of a tenant that may no longer connect.</summary>
    public void Forget(string tenant) => _tenants.TryRemove(tenant, out _);

    public void Request(ApiKey key, int bytes)
    {
        Interlocked.Increment(ref _requests[(int)key & 127]);
        Interlocked.Add(ref _receivedBytes, bytes);
    }

    public void Answered(int bytes) => Interlocked.Add(ref _answeredBytes, bytes);

    /// <summary>Records have passed between the gateway and a broker of its region.</summary>
    public void Records(bool isProduced, bool isInMemory, long bytes) =>
        Interlocked.Add(ref _recordBytes[isProduced ? 0 : 1, isInMemory ? 0 : 1], bytes);

    /// <summary>A connection was closed because of an invalid request.</summary>
    public void BadRequest() => Interlocked.Increment(ref _badRequests);

    /// <summary>An answer was not sent, because it had the name of another tenant's resource. This must never happen: alert on it.</summary>
    public void ForeignName() => Interlocked.Increment(ref _foreignNames);

    /// <summary>A connection was closed because a broker closed its connection without answering.</summary>
    public void LostUpstream() => Interlocked.Increment(ref _lostUpstream);

    /// <summary>A client has signed in, or could not.</summary>
    public void SignIn(bool succeeded) => Interlocked.Increment(ref succeeded ? ref _signIns : ref _failedSignIns);

    /// <summary>A client could not sign in, because its tenant has as many connections as its quota allows.</summary>
    public void OverQuota() => Interlocked.Increment(ref _overQuota);

    public void UpstreamConnected() => Interlocked.Increment(ref _upstreamConnects);

    public void UpstreamConnectFailed() => Interlocked.Increment(ref _upstreamConnectFailures);

    public void Write(TextWriter writer, string labels, int connections, int brokers, bool ready, IReadOnlyList<(string Cluster, string? Trouble)>? clusters = null)
    {
        var metrics = new MetricWriter(writer, labels);
        metrics.Write("federation_gateway_ready", "gauge", "1 when a cluster behind the gateway can be reached.", ready ? 1 : 0);
        metrics.Begin("federation_gateway_cluster_reachable", "gauge", "1 when the gateway reaches this cluster of its region.");
        foreach (var (cluster, trouble) in clusters ?? [])
        {
            metrics.Sample(trouble is null ? 1 : 0, ("cluster", cluster));
        }

        metrics.Write("federation_gateway_connections", "gauge", "Client connections that are open.", connections);
        metrics.Write("federation_gateway_upstream_brokers", "gauge", "Brokers known behind the gateway.", brokers);
        metrics.Write("federation_gateway_received_bytes_total", "counter", "Bytes of requests from clients.", Interlocked.Read(ref _receivedBytes));
        metrics.Write("federation_gateway_answered_bytes_total", "counter", "Bytes of answers to clients.", Interlocked.Read(ref _answeredBytes));
        metrics.Write("federation_gateway_bad_requests_total", "counter", "Connections closed for what they sent.", Interlocked.Read(ref _badRequests));
        metrics.Write("federation_gateway_sign_ins_total", "counter", "Clients that signed in, those that did so again included.", Interlocked.Read(ref _signIns));
        metrics.Write("federation_gateway_failed_sign_ins_total", "counter", "Attempts to sign in that failed.", Interlocked.Read(ref _failedSignIns));
        metrics.Write("federation_gateway_over_quota_connections_total", "counter", "Connections refused: the tenant's quota allows no more.", Interlocked.Read(ref _overQuota));
        metrics.Write("federation_gateway_foreign_names_total", "counter", "Answers withheld: they named another tenant's resource.", Interlocked.Read(ref _foreignNames));
        metrics.Write("federation_gateway_lost_upstream_total", "counter", "Connections closed: a broker left a request unanswered.", Interlocked.Read(ref _lostUpstream));
        metrics.Write("federation_gateway_upstream_connects_total", "counter", "Connections made to brokers.", Interlocked.Read(ref _upstreamConnects));
        metrics.Write("federation_gateway_upstream_connect_failures_total", "counter", "Connections to brokers that failed.", Interlocked.Read(ref _upstreamConnectFailures));
        ProduceTimes.Write(metrics, "federation_gateway_produce_seconds", "Time from a produce request to its answer, for topics whose home is this region.");

        metrics.Begin("federation_gateway_broker_record_bytes_total", "counter", "Bytes of records to and from the region's brokers.");
        foreach (var (row, direction) in ((string[])["produce", "fetch"]).Index())
        {
            metrics.Sample(Interlocked.Read(ref _recordBytes[row, 0]), ("direction", direction), ("path", "memory"));
            metrics.Sample(Interlocked.Read(ref _recordBytes[row, 1]), ("direction", direction), ("path", "socket"));
        }

        metrics.Begin("federation_gateway_requests_total", "counter", "Requests from clients.");
        foreach (var (key, _) in ServedApis.All)
        {
            metrics.Sample(Interlocked.Read(ref _requests[(int)key]), ("api", key.ToString()));
        }

        List<KeyValuePair<string, TenantMetrics>> tenants =
            [.. _tenants.ToArray().OrderBy(static tenant => tenant.Key, StringComparer.Ordinal), new("", _otherTenants)];
        OfTenants("federation_gateway_tenant_requests_total", "Requests from the tenant's clients.", static tenant => tenant.Requests);
        OfTenants("federation_gateway_tenant_received_bytes_total", "Bytes of requests from the tenant's clients.", static tenant => tenant.ReceivedBytes);
        OfTenants("federation_gateway_tenant_answered_bytes_total", "Bytes of answers to the tenant's clients.", static tenant => tenant.AnsweredBytes);
        OfTenants("federation_gateway_tenant_refusals_total", "Requests of which an ACL, a policy or a quota refused a part or all.", static tenant => tenant.Refusals);
        OfTenants("federation_gateway_tenant_zone_bytes_total", "The tenant's bytes between zones.", static tenant => tenant.ZoneBytes);

        void OfTenants(string name, string help, Func<TenantMetrics, long> value)
        {
            metrics.Begin(name, "counter", help);
            foreach (var (tenant, counts) in tenants)
            {
                metrics.Sample(value(counts), ("tenant", tenant));
            }
        }
    }
}
