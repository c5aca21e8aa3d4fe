using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Quotas;
using Federation.Core.Tenancy.Acls;
using Federation.Core.Regions;
using Grpc.Core;
using Kernel;
using Kernel.Ids;
using Protocol.Channels;
using Protocol.Contracts.Control;
using Protocol.Contracts.Quotas;
using QuotaService.Core.Quotas;

namespace Federation.Control.Quotas;

/// <summary>Sets the tenants' limits in the ledger, and reads their usage from the regions' quota services. Thread-safe.</summary>
/// <param name="region">The region of this control node.</param>
/// <param name="service">The region's quota service; null while it is not running because nothing is limited. Throws <see cref="IOException"/> if the region has none.</param>
public sealed class QuotaControl(IControlLedger ledger, RegionId region, Func<Uri?> service)
{
    private const string None = "none";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>Returns the present regions with their addresses. Called from any thread; must not block.</summary>
    public Func<IReadOnlyList<RegionAddresses>> Regions { get; init; } = static () => [];

    /// <summary>Returns a region to send requests to; null if no process of it is known. Called from any thread; must not block.</summary>
    public Func<RegionId, IRegionPeer?> PeerOf { get; init; } = static _ => null;

    /// <summary>Sets up TLS for connections to the region's quota service; null for connections without it.</summary>
    public Action<SocketsHttpHandler>? SecureConnections { get; init; }

    /// <summary>Sets limits. If one of them is invalid, none is changed.</summary>
    public async ValueTask<FederationReply> SetAsync(QuotaEntity entity, IReadOnlyDictionary<string, string> limits, CancellationToken cancel)
    {
        try
        {
            _ = service();
        }
        catch (IOException e)
        {
            return Invalid($"the quotas would have no effect: {e.Message}");
        }

        var (changes, why) = Read(limits);
        return changes is null ? Invalid(why!)
            : new AclMistakes(ledger.Image, entity.Tenant).InQuota(entity.Application, changes) is { } mistake ? Invalid(mistake)
            : changes.Count == 0 ? Invalid("no limit is named; write for example produce=2MB/s")
            : entity == QuotaEntity.AllTenants && !changes.All(static change => QuotaDimensions.TryParse(change.Dimension, out var dimension) && QuotaDimensions.IsShared(dimension) && QuotaDimensions.IsRate(dimension))
                ? Invalid("a region's capacity is an amount a second: produce, fetch, requests or topic-changes")
            : await ledger.ExecuteAsync(new FederationCommand.SetQuotas(entity.Tenant, entity.Application, entity.Client, changes), cancel).ConfigureAwait(false);
    }

    /// <summary>Parses limits, such as 2MB/s, by dimension. Returns null and the reason if one is invalid.</summary>
    internal static (IReadOnlyList<FederationCommand.QuotaChange>? Changes, string? Why) Read(IReadOnlyDictionary<string, string> limits)
    {
        var changes = new List<FederationCommand.QuotaChange>();
        foreach (var (name, value) in limits)
        {
            // JSON may have null instead of a text.
            var text = value ?? "";
            if (!QuotaDimensions.TryParse(name, out var dimension))
            {
                return (null, $"'{name}' cannot be limited{Spelling.Hint(name, QuotaDimensions.All.Split(", "))}");
            }

            long? rate = null;
            if (!text.Trim().Equals(None, StringComparison.OrdinalIgnoreCase))
            {
                if (!Quantity.TryParse(text, QuotaDimensions.IsBytes(dimension), QuotaDimensions.IsRate(dimension), out var amount, out var why))
                {
                    return (null, $"{name}: {why}. '{None}' removes the limit");
                }

                rate = amount;
            }

            changes.Add(new(QuotaDimensions.NameOf(dimension), rate));
        }

        return (changes, null);
    }

    /// <summary>All limits, or those of one tenant.</summary>
    public QuotaResource[] List(string? tenant) => [.. ledger.Image.Quotas.Values.Where(q => tenant is null || q.Tenant == tenant).Select(Describe)];

    /// <summary>What a tenant uses in this region. Throws <see cref="IOException"/> when the quota service does not answer.</summary>
    public async Task<QuotaUsageResource[]> UsageAsync(string tenant, CancellationToken cancel) =>
        List(tenant).Length == 0 ? [] : [.. (await ReadAsync(region, service(), SecureConnections, tenant, cancel).ConfigureAwait(false)).Select(bucket => Describe(region, bucket))];

    /// <summary>What a tenant uses in all regions that it may use. If one does not answer in time, the result names it and has the usage in the others.</summary>
    public async Task<QuotaUsageList> UsageInRegionsAsync(string tenant, CancellationToken cancel)
    {
        if (List(tenant).Length == 0)
        {
            return new([]);
        }

        var account = ledger.Image.Tenants.Find(tenant);
        var used = Regions().Select(static known => known.Region).Where(known => account is not { Regions: { IsEmpty: false } own } || own.Contains(known.Name));
        var answers = await Task.WhenAll(used.Select(known => TryReadAsync(known, tenant, cancel))).ConfigureAwait(false);
        var troubles = answers.Select(static answer => answer.Trouble).OfType<string>().ToArray();
        return new([.. answers.SelectMany(static answer => answer.Usage)]) { Troubles = troubles.Length > 0 ? troubles : null };
    }

    /// <summary>Asks a quota service what a tenant uses. Throws <see cref="IOException"/> when it does not answer in time.</summary>
    /// <param name="of">The service's region.</param>
    /// <param name="address">The service's address; null while it is not running because nothing is limited.</param>
    /// <param name="secure">Sets up TLS; null for a connection without it.</param>
    internal static async Task<IReadOnlyList<BucketUsage>> ReadAsync(RegionId of, Uri? address, Action<SocketsHttpHandler>? secure, string tenant, CancellationToken cancel)
    {
        if (address is null)
        {
            return [];
        }

        try
        {
            using var channel = ServiceChannel.Open(address, secure);
            var usage = await new Quota.QuotaClient(channel).UsageAsync(new UsageRequest { Tenant = tenant }, deadline: DateTime.UtcNow + Patience, cancellationToken: cancel).ConfigureAwait(false);
            return [.. usage.Buckets];
        }
        catch (RpcException e)
        {
            throw new IOException($"the quota service of {of} does not answer: {e.Status.Detail}", e);
        }
    }

    private async Task<(QuotaUsageResource[] Usage, string? Trouble)> TryReadAsync(RegionId of, string tenant, CancellationToken cancel)
    {
        try
        {
            var peer = PeerOf(of) ?? throw new IOException("no process of the region is known");
            var usage = await peer.ReadUsageAsync(tenant, cancel).ConfigureAwait(false);

            // A region with a newer version may have limits of other kinds.
            return ([.. usage.Where(static bucket => Enum.IsDefined((QuotaDimension)(int)bucket.Dimension)).Select(bucket => Describe(of, bucket))], null);
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            return ([], $"the usage in {of} is unknown: {e.Message}");
        }
    }

    private static FederationReply Invalid(string why) => new(FederationError.Invalid, why);

    private static QuotaResource Describe(FederatedQuota quota) => Describe(quota.Tenant, quota.Application, quota.Client, quota.Dimension, quota.Rate);

    private static QuotaResource Describe(string tenant, string application, string client, string name, long rate) => new()
    {
        Tenant = tenant,
        Application = application.Length > 0 ? application : null,
        Client = client.Length > 0 ? client : null,
        Dimension = name,
        Limit = QuotaDimensions.TryParse(name, out var dimension) ? Quantity.Text(rate, QuotaDimensions.IsBytes(dimension), QuotaDimensions.IsRate(dimension)) : $"{rate}",
        Rate = rate,
    };

    private static QuotaUsageResource Describe(RegionId of, BucketUsage bucket) => new()
    {
        Quota = Describe(bucket.Entity.Tenant, bucket.Entity.Application, bucket.Entity.Client, QuotaDimensions.NameOf((QuotaDimension)(int)bucket.Dimension), bucket.Rate),
        Region = of.Name,
        Used = (long)bucket.Used,
        ThrottledMs = bucket.ThrottledMs,
        WaitMs = bucket.WaitMs,
    };
}
