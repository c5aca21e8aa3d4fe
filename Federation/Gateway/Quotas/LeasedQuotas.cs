using Grpc.Core;
using Grpc.Net.Client;
using Hosting;
using Microsoft.Extensions.Logging;
using Protocol.Channels;
using Protocol.Contracts.Quotas;
using QuotaService.Core.Leases;
using QuotaService.Core.Quotas;
using QuotaService.Holder;

namespace Federation.Gateway.Quotas;

/// <summary>
/// The tenants' quotas at one gateway. Each request is checked against local leases. A background loop renews the leases in use at the region's quota service,
/// with one call for all of them. If there are no limits, it makes no calls and no connection. Thread-safe.
/// </summary>
public sealed class LeasedQuotas : IQuotaGate, IAsyncDisposable
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);

    /// <summary>The time limit of a call.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(500);

    /// <summary>The quota service starts with the first limit, within a few seconds. If it takes longer than this, it cannot start.</summary>
    private static readonly TimeSpan Start = TimeSpan.FromSeconds(30);

    private readonly LeasedQuotasOptions _options;
    private readonly LeaseHolder _holder;
    private readonly Lock _connecting = new();
    private (Uri Address, GrpcChannel Channel, Quota.QuotaClient Client)? _service;

    // Since when there is no quota service, although there are limits; null if there is one.
    private Kernel.Machines.Instant? _aloneSince;
    private long _calls;
    private long _failures;
    private volatile bool _isSilent;

    /// <summary>Starts to renew leases. Disposing it stops that.</summary>
    public LeasedQuotas(LeasedQuotasOptions options)
    {
        _options = options;
        _holder = new LeaseHolder(options.Gateway, Tick, options.Limits, options.Times, options.Clock, options.Logger, SendAsync);
        Buckets = _holder.Buckets;
        ClientBuckets = new ClientBuckets(Buckets);
    }

    /// <summary>The leases.</summary>
    internal HeldBuckets Buckets { get; }

    /// <summary>The leases that a client's requests count against.</summary>
    internal ClientBuckets ClientBuckets { get; }

    /// <summary>The open connections.</summary>
    internal HeldConnections Connections => _options.Connections;

    /// <summary>The connections that clients open.</summary>
    internal NewConnections NewConnections { get; } = new();

    internal Clock Clock => _options.Clock;

    internal Kernel.Machines.Instant Now => _options.Clock.Monotonic;

    /// <summary>The bytes that a tenant stores in the region; 0 if unknown.</summary>
    internal long StoredBy(string tenant) => _options.Stored().GetValueOrDefault(tenant);

    /// <inheritdoc />
    public long PartitionsOf(string tenant) => _options.Partitions().GetValueOrDefault(tenant);

    /// <summary>Every connection gets an object, even if its tenant has no limits: limits may be set while it is open.</summary>
    public IConnectionQuota Open(in QuotaSubject subject) =>
        new ConnectionQuota(this, subject.Tenant.Name, subject.Principal, NewConnections.Open(Buckets.Table, subject.Tenant.Name, subject.Principal, Now));

    /// <summary>
    /// How much is used of the limits without leases: open connections to this process, new ones to this gateway, and the bytes, partitions and topics in the region. Only
    /// of tenants and applications that have such a limit.
    /// </summary>
    public IReadOnlyList<(QuotaKey Key, long Used)> Amounts()
    {
        var table = Buckets.Table;
        var stored = _options.Stored().Select(static tenant => (Key: new QuotaKey(new QuotaEntity(tenant.Key), QuotaDimension.Storage), Used: tenant.Value));
        var partitions = _options.Partitions().Select(static tenant => (Key: new QuotaKey(new QuotaEntity(tenant.Key), QuotaDimension.Partitions), Used: tenant.Value));
        var topics = _options.Topics().Select(static tenant => (Key: new QuotaKey(new QuotaEntity(tenant.Key), QuotaDimension.Topics), Used: tenant.Value));
        var open = Connections.All().Select(static entity => (Key: new QuotaKey(entity.Key, QuotaDimension.Connections), Used: entity.Value));
        var opened = NewConnections.All(Now).Select(static entity => (Key: new QuotaKey(entity.Key, QuotaDimension.NewConnections), Used: (long)entity.Value));
        return [.. stored.Concat(partitions).Concat(topics).Concat(open).Concat(opened).Where(amount => table.LimitOf(amount.Key) is not null)];
    }

    /// <summary>Writes metrics in Prometheus' text format. Only limits that have throttled a client, or that are half used, have series of their own.</summary>
    /// <param name="labels">Put into every metric, as `region="eu"`; empty for none.</param>
    public void WriteMetrics(TextWriter writer, string labels = "")
    {
        var (now, table) = (Now, Buckets.Table);
        var reached = Buckets.All.Values.Where(static bucket => bucket.ThrottledMs > 0).ToList();
        var amounts = Amounts().Select(amount => (amount.Key, amount.Used, Limit: table.LimitOf(amount.Key)?.Rate ?? 0)).Where(static amount => amount.Used * 2 >= amount.Limit).ToList();
        var metrics = new MetricWriter(writer, labels);
        Write("fed_quota_throttle_seconds_total", "counter", "For how long clients were told to pause, by the limit that was reached.", reached.Select(static b => (b.Key, b.ThrottledMs / 1000.0)));
        Write("fed_quota_wait_seconds", "gauge", "For how long a client of the limit would have to pause now.", reached.Select(b => (b.Key, b.WaitForTokens(now).TotalSeconds)));
        Write(
            "fed_quota_used", "gauge", "What this gateway uses of a limit: units per second, connections, or the bytes, partitions or topics in the region.",
            [.. reached.Select(static b => (b.Key, b.Used)), .. amounts.Select(static a => (a.Key, (double)a.Used))]);
        Write(
            "fed_quota_limit", "gauge", "The limit: for all regions together, for each gateway (new connections), or for each region (storage, partitions, topics).",
            [.. reached.Select(static b => (b.Key, b.Limit.Rate)), .. amounts.Select(static a => (a.Key, a.Limit))]);
        metrics.Write("fed_quota_lease_calls_total", "counter", "Calls of the quota service.", _calls);
        metrics.Write("fed_quota_lease_failures_total", "counter", "Calls that the quota service did not answer in time.", _failures);

        void Write(string name, string type, string help, IEnumerable<(QuotaKey Key, double Value)> values)
        {
            metrics.Begin(name, type, help);
            foreach (var (key, value) in values)
            {
                metrics.Sample(Math.Round(value, 3), ("tenant", key.Entity.Tenant), ("limit", key.Entity.ToString()), ("dimension", QuotaDimensions.NameOf(key.Dimension)));
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _holder.DisposeAsync().ConfigureAwait(false);
        _service?.Channel.Dispose();
    }

    private async Task<LeaseResponse> SendAsync(LeaseRequest request, CancellationToken cancel)
    {
        if (Client() is not { } client)
        {
            return AnswerAlone(request);
        }

        try
        {
            Interlocked.Increment(ref _calls);
            var response = await client.LeaseAsync(request, deadline: DateTime.UtcNow + Patience, cancellationToken: cancel).ConfigureAwait(false);
            if (_isSilent)
            {
                _isSilent = false;
                _options.Logger.LogInformation("gateway {Gateway}: the quota service answers again", _options.Gateway);
            }

            return response;
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            Interlocked.Increment(ref _failures);
            if (!_isSilent)
            {
                _isSilent = true;
                _options.Logger.LogWarning(
                    "gateway {Gateway} uses its shares of the quotas, the quota service does not answer: {Problem}", _options.Gateway,
                    e is RpcException { Status: var status } ? $"{status.StatusCode} {status.Detail}".TrimEnd() : e.Message);
            }

            return new LeaseResponse();
        }
    }

    /// <summary>If the quota service cannot start, the gateway applies the limits alone. Otherwise, the tenants' clients could do nothing.</summary>
    private LeaseResponse AnswerAlone(LeaseRequest request)
    {
        var response = new LeaseResponse();
        lock (_connecting)
        {
            if (Now - _aloneSince >= Start)
            {
                response.Buckets.AddRange(request.Buckets.Select(static _ => new BucketAnswer { Status = (int)LeaseStatus.Unavailable, Share = 1 }));
            }
        }

        return response;
    }

    private Quota.QuotaClient? Client()
    {
        lock (_connecting)
        {
            var address = _options.Service();
            if (address != _service?.Address)
            {
                _service?.Channel.Dispose();
                _service = null;
                if (address is not null)
                {
                    var channel = ServiceChannel.Open(address, _options.SecureConnections, static handler => handler.ConnectTimeout = Patience);
                    _service = (address, channel, new Quota.QuotaClient(channel));
                }
            }

            _aloneSince = address is null ? _aloneSince ?? Now : null;
            return _service?.Client;
        }
    }
}
