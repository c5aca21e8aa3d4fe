using Federation.Core.Quotas;
using Protocol.Wire;
using QuotaService.Core.Leases;
using QuotaService.Core.Quotas;

namespace Federation.Gateway.Quotas;

/// <summary>
/// The limits of one client connection. As in Apache Kafka, a request that exceeds a limit is served, and the gateway then stops reading from the connection
/// until the usage is within the limit again. If one pause is too short for that, requests are refused, and clients try again later: the tenant may have many
/// connections, or open a new one for each request. Produce requests are also refused while the tenant has reached its storage quota.
/// </summary>
/// <param name="tooFast">The reason why the tenant cannot open another connection in this second; null if it can.</param>
internal sealed class ConnectionQuota(LeasedQuotas quotas, string tenant, string principal, string? tooFast) : IConnectionQuota
{
    /// <summary>The longest pause. Clients give up after 30 s by default, and some do not know that they are throttled.</summary>
    private static readonly TimeSpan MaxThrottle = TimeSpan.FromSeconds(10);

    /// <summary>The pause after a refused request. The client then tries again.</summary>
    private static readonly TimeSpan RefusedPause = TimeSpan.FromSeconds(1);

    /// <summary>How long a client waits for room for its connection. An allocator that has just started gives away nothing for three seconds.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(4);

    /// <summary>The time between two attempts.</summary>
    private static readonly TimeSpan WaitStep = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private readonly bool _isTooFast = tooFast is not null;
    private bool _isClosed;
    private volatile string? _refusal = tooFast ?? Count(quotas, tenant, principal);
    private volatile Limited _limited = new(QuotaTable.Empty, null, null, [], [], [], []);

    /// <inheritdoc />
    public string? Refusal => _refusal;

    /// <inheritdoc />
    public bool MayWait => !_isTooFast && quotas.Connections.IsShared;

    /// <inheritdoc />
    public async Task<string?> WaitAsync()
    {
        for (var until = quotas.Now + MaxWait; _refusal is not null && quotas.Now < until;)
        {
            await Task.Delay(WaitStep, quotas.Clock.Provider).ConfigureAwait(false);
            lock (_gate)
            {
                // A client that signs in again while it waits has two calls here, but its connection counts once.
                if (_isClosed || _refusal is null)
                {
                    return null;
                }

                _refusal = Count(quotas, tenant, principal);
            }
        }

        return _refusal;
    }

    public QuotaVerdict Admit(in QuotaRequest request)
    {
        var limited = Find(request.ClientId);
        if (!limited.IsAny)
        {
            return default;
        }

        if (request.Api == ApiKey.Produce && limited.Storage is { } storage && quotas.StoredBy(tenant) is var stored && stored >= storage)
        {
            return Refuse(stored, storage, TakeOne(limited.Requests));
        }

        var buckets = limited.Of(request.Api);
        if (CanRefuse(request) && Exhausted(buckets) is { } exhausted)
        {
            // A share fetch also has acknowledgements, which must reach the brokers.
            return request.Api == ApiKey.ShareFetch ? new() { MaxAnswerBytes = 0 } : Refuse(request.Api, exhausted);
        }

        var pause = TakeOne(limited.Requests);
        return IsFetch(request.Api)
            ? QuotaVerdict.Admit(pause) with { MaxAnswerBytes = BytesOfOnePause(buckets) }
            : QuotaVerdict.Admit(Max(pause, request.Api == ApiKey.Produce ? Take(buckets, request.Bytes) : TakeOne(buckets)));
    }

    public bool Counts(in QuotaRequest request) => IsFetch(request.Api) && Find(request.ClientId).Fetch.Length > 0;

    public TimeSpan Answered(in QuotaRequest request, int answerBytes) =>
        IsFetch(request.Api) ? Take(Find(request.ClientId).Fetch, answerBytes) : TimeSpan.Zero;

    public bool MayStore(string? clientId) => Find(clientId) is var limited && !(quotas.StoredBy(tenant) >= limited.Storage) && Exhausted(limited.Produce) is null;

    public void Stored(string? clientId, long bytes) => Take(bytes > 0 ? Find(clientId).Produce : [], bytes);

    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            if (_refusal is null)
            {
                quotas.Connections.Close(tenant, principal);
            }
        }
    }

    /// <summary>Counts the connection. Returns the reason if there is no room for it.</summary>
    private static string? Count(LeasedQuotas quotas, string tenant, string principal) => quotas.Connections.Open(quotas.Buckets.Table, tenant, principal) switch
    {
        null => null,
        var (entity, open, limit) when open < limit && quotas.Connections.IsCutOff =>
            $"{entity} has a quota of {limit} connections, but this gateway can accept only {open} now: it cannot reach the first region, which divides the quotas. Try again.",
        var (entity, open, limit) =>
            $"{entity} has used up its quota of {limit} connections ({open} at this gateway). " + FederatedQuota.HowToChange($"{entity}", QuotaDimensions.NameOf(QuotaDimension.Connections)),
    };

    private static bool IsFetch(ApiKey api) => api is ApiKey.Fetch or ApiKey.ShareFetch;

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;

    /// <summary>Whether the request's version has an error for quotas. The first versions of the APIs that change topics have none (KIP-599).</summary>
    private static bool CanRefuse(in QuotaRequest request) => request.Api switch
    {
        ApiKey.CreateTopics => request.Version >= 6,
        ApiKey.DeleteTopics => request.Version >= 5,
        ApiKey.CreatePartitions => request.Version >= 3,
        _ => true,
    };

    /// <summary>The most bytes that a client can fetch at once so that one pause compensates for them, as in Kafka; null: any number.</summary>
    private static long? BytesOfOnePause(HeldBucket[] buckets)
    {
        long? least = null;
        foreach (var bucket in buckets)
        {
            var bytes = (long)Math.Max(1, bucket.Limit.Rate * MaxThrottle.TotalSeconds);
            least = Math.Min(least ?? bytes, bytes);
        }

        return least;
    }

    /// <summary>Takes an amount from the buckets of all levels. Returns the longest pause that results.</summary>
    private TimeSpan Take(HeldBucket[] buckets, long amount)
    {
        var longest = TimeSpan.Zero;
        HeldBucket? slowest = null;
        foreach (var bucket in buckets)
        {
            var balance = bucket.Take(amount);
            if (balance < 0 && bucket.WaitFor(balance, quotas.Now) is var wait && wait > longest)
            {
                (longest, slowest) = (wait, bucket);
            }
        }

        if (slowest is null)
        {
            return TimeSpan.Zero;
        }

        longest = longest < MaxThrottle ? longest : MaxThrottle;
        slowest.Throttled(longest);
        return longest;
    }

    /// <summary>
    /// Counts one request. Most requests are never refused because of their number, so clients with many connections can send more than the longest pauses compensate for.
    /// What exceeds one pause is not counted. Otherwise, the debt would grow for as long as that lasts, and the tenant's clients would then have to pause for hours.
    /// </summary>
    private TimeSpan TakeOne(HeldBucket[] buckets)
    {
        var pause = Take(buckets, 1);
        if (pause >= MaxThrottle)
        {
            foreach (var bucket in buckets)
            {
                if (bucket.Balance is < 0 and var balance && bucket.WaitFor(balance, quotas.Now) > MaxThrottle)
                {
                    bucket.GiveBack(1);
                }
            }
        }

        return pause;
    }

    /// <summary>A bucket that is overdrawn by more than one pause can compensate; null if there is none.</summary>
    private HeldBucket? Exhausted(HeldBucket[] buckets)
    {
        foreach (var bucket in buckets)
        {
            // With each renewal of the lease, the debt goes to the store, and the balance here is zero again.
            if (bucket.Balance <= 0 && bucket.WaitForTokens(quotas.Now) >= MaxThrottle)
            {
                return bucket;
            }
        }

        return null;
    }

    /// <summary>Refuses to store more, with an error that clients do not retry.</summary>
    private QuotaVerdict Refuse(long stored, long quota, TimeSpan throttle) => QuotaVerdict.Refuse(
        ErrorCode.PolicyViolation,
        $"{tenant} stores {Quantity.Rounded(stored)} in this region, and its quota is {Quantity.Text(quota, isBytes: true, isRate: false)}: delete topics or records, or shorten their retention. "
            + FederatedQuota.HowToChange(tenant, QuotaDimensions.NameOf(QuotaDimension.Storage)),
        throttle);

    /// <summary>Refuses a request until the quota is no longer overdrawn by more than one pause.</summary>
    private QuotaVerdict Refuse(ApiKey api, HeldBucket exhausted)
    {
        var wait = exhausted.WaitForTokens(quotas.Now);

        // A fetch gets an answer without records, which counts against the quota and has a pause of its own.
        var pause = api == ApiKey.Fetch ? TimeSpan.Zero : RefusedPause;
        exhausted.Throttled(pause);

        // Every producer retries after this error and knows that nothing was written. Few producers know Kafka's error for quotas.
        return QuotaVerdict.Refuse(
            api == ApiKey.Produce ? ErrorCode.NotEnoughReplicas : ErrorCode.ThrottlingQuotaExceeded,
            $"{ReachedLimit.Describe(exhausted)}. Retry the request in {Math.Ceiling(wait.TotalSeconds)} s. `fed quota why {tenant}` shows more",
            pause);
    }

    /// <summary>Returns the buckets that apply to a client id now.</summary>
    private Limited Find(string? clientId)
    {
        // Every request comes here, so this neither reads a clock nor looks anything up while nothing has changed.
        var limited = _limited;
        return limited.Table == quotas.Buckets.Table && (limited.ClientId == clientId || !limited.Table.Limits(tenant)) && !limited.HasEnded
            ? limited
            : _limited = Resolve(clientId);
    }

    private Limited Resolve(string? clientId)
    {
        var table = quotas.Buckets.Table;
        var storage = (long?)table.LimitOf(new QuotaKey(new QuotaEntity(tenant), QuotaDimension.Storage))?.Rate;
        return new Limited(table, clientId, storage, Find(QuotaDimension.Requests), Find(QuotaDimension.Produce), Find(QuotaDimension.Fetch), Find(QuotaDimension.TopicChanges));

        HeldBucket[] Find(QuotaDimension dimension) => quotas.ClientBuckets.Find(tenant, principal, clientId ?? "", dimension, quotas.Now);
    }

    /// <summary>The buckets that apply to a client id, according to one version of the table.</summary>
    /// <param name="Storage">The most bytes that the tenant may store; null: any number.</param>
    private sealed record Limited(
        QuotaTable Table, string? ClientId, long? Storage, HeldBucket[] Requests, HeldBucket[] Produce, HeldBucket[] Fetch, HeldBucket[] TopicChanges)
    {
        private readonly HeldBucket[] _all = [.. Requests, .. Produce, .. Fetch, .. TopicChanges];

        public bool IsAny => _all.Length > 0 || Storage is not null;

        /// <summary>The buckets that a request counts against, without those for all requests.</summary>
        public HeldBucket[] Of(ApiKey api) => api switch
        {
            ApiKey.Produce => Produce,
            ApiKey.Fetch or ApiKey.ShareFetch => Fetch,
            ApiKey.CreateTopics or ApiKey.DeleteTopics or ApiKey.CreatePartitions or ApiKey.AlterPartitionReassignments => TopicChanges,
            _ => [],
        };

        /// <summary>Whether one of the buckets was removed, because it was not used for some time.</summary>
        public bool HasEnded => HeldBucket.HaveEnded(_all);
    }
}
