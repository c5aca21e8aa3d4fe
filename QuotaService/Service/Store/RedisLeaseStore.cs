using System.Globalization;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Quotas;
using QuotaService.Core.Leases;
using QuotaService.Core.Quotas;
using StackExchange.Redis;

namespace QuotaService.Service.Store;

/// <summary>
/// Stores the buckets in Redis 6 or later, or in a compatible server. One call of a script renews several buckets. All buckets of a tenant are in one hash slot,
/// and the script runs once for each tenant. The connection is restored automatically, also after a failover. A replica that takes over may lack the last
/// changes. Then the store leases at most the burst of each bucket once more, and charges it when the holders ask again.
/// </summary>
internal sealed class RedisLeaseStore : ILeaseStore
{
    /// <summary>
    /// How often to ask the servers which of them is the master. If an operator makes a replica the master while both run, nothing else tells the client, and the new
    /// replica refuses all calls.
    /// </summary>
    private const int RoleCheckSeconds = 2;

    private static readonly string Script = ReadScript();
    private readonly ConnectionMultiplexer _redis;
    private readonly PrimaryScript _script;
    private readonly string _regionSuffix;
    private readonly bool _mayBeSharded;
    private readonly string _times;
    private readonly ILogger _log;
    private volatile bool _isReachable = true;

    private RedisLeaseStore(ConnectionMultiplexer redis, LeaseTimes times, ILogger log, string? region, bool mayBeSharded)
    {
        _redis = redis;
        _script = new PrimaryScript(redis, Script);
        _regionSuffix = region is null ? "" : $":{region}";
        _mayBeSharded = mayBeSharded;
        _log = log;
        _times = string.Create(
            CultureInfo.InvariantCulture,
            $"{times.Lease.TotalMicroseconds * 1.02:R} {times.Silence.TotalMicroseconds:R} {times.Fallback.TotalMicroseconds * 1.02:R} {times.Savings.TotalSeconds:R} {LeaseBucket.IdlePart:R}");
    }

    /// <summary>Connects. If the server is unreachable, the client keeps trying in the background.</summary>
    /// <param name="connection">See <see cref="RedisAddress"/>.</param>
    public static async Task<RedisLeaseStore> ConnectAsync(string connection, LeaseTimes times, ILogger log) =>
        await ConnectAsync(RedisAddress.Parse(connection), times, log).ConfigureAwait(false);

    /// <param name="region">The region whose buckets this store keeps; null: there are no regions.</param>
    internal static async Task<RedisLeaseStore> ConnectAsync(ConfigurationOptions options, LeaseTimes times, ILogger log, string? region = null, bool mayBeSharded = true)
    {
        options.AbortOnConnectFail = false;
        options.AsyncTimeout = (int)times.StoreTimeout.TotalMilliseconds;

        // Connecting takes several round trips.
        options.ConnectTimeout = 4 * options.AsyncTimeout;
        options.ConfigCheckSeconds = RoleCheckSeconds;
        options.BacklogPolicy = BacklogPolicy.FailFast;
        options.ClientName = "federation-quotas";
        return new RedisLeaseStore(await ConnectionMultiplexer.ConnectAsync(options).ConfigureAwait(false), times, log, region, mayBeSharded);
    }

    public Task<IReadOnlyList<LeaseAnswer>> TakeAsync(IReadOnlyList<StoreAsk> asks) => TakeAsync(asks, 0);

    /// <summary>Connects this instance of the service to the region's other ones.</summary>
    /// <param name="own">Returns a tenant's usage at this instance.</param>
    internal Task<UsageExchange> ExchangeAsync(Func<string, IReadOnlyList<BucketUsage>> own) =>
        UsageExchange.StartAsync(_redis.GetSubscriber(), own, _regionSuffix);

    /// <param name="now">The time in microseconds, for tests; 0: the server's own.</param>
    internal async Task<IReadOnlyList<LeaseAnswer>> TakeAsync(IReadOnlyList<StoreAsk> asks, long now)
    {
        try
        {
            var answers = new LeaseAnswer[asks.Count];
            var calls = Groups(asks).Select(group => CallAsync(asks, group, now, answers)).ToList();
            await Task.WhenAll(calls).ConfigureAwait(false);
            if (!_isReachable)
            {
                _isReachable = true;
                _log.LogInformation("the quota store answers again");
            }

            return answers;
        }
        catch (Exception e) when (e is RedisException or RedisCommandException or TimeoutException or FormatException or IndexOutOfRangeException)
        {
            if (_isReachable)
            {
                _isReachable = false;
                _log.LogWarning("the quota store does not answer, gateways use their shares of the quotas: {Problem}", e.Message);
            }

            throw new StoreException($"the quota store does not answer: {e.Message}", e);
        }
    }

    public async ValueTask DisposeAsync() => await _redis.DisposeAsync().ConfigureAwait(false);

    /// <summary>
    /// The bucket's key. The part in braces selects the hash slot. Regions may share a Redis, and each has its own part of a limit. While a region's processes
    /// use different keys, a tenant gets its quota once for each key, so a change of this format needs an upgrade note.
    /// </summary>
    private string KeyOf(QuotaKey key) =>
        $"fed:quota{_regionSuffix}:{{{key.Entity.Tenant}}}:{(int)key.Dimension}:{Uri.EscapeDataString(key.Entity.Application)}:{Uri.EscapeDataString(key.Entity.Client)}";

    /// <summary>
    /// In a sharded Redis, one call can only have keys of one hash slot, and the tenant selects the slot. Behind a proxy, such a Redis looks like a single server, and some
    /// proxies send a call to the shard of its first key without an error. The calls are pipelined.
    /// </summary>
    private IEnumerable<int[]> Groups(IReadOnlyList<StoreAsk> asks)
    {
        var all = Enumerable.Range(0, asks.Count);
        return _mayBeSharded ? all.GroupBy(i => asks[i].Key.Entity.Tenant).Select(g => g.ToArray()) : [all.ToArray()];
    }

    private async Task CallAsync(IReadOnlyList<StoreAsk> asks, int[] group, long now, LeaseAnswer[] answers)
    {
        var keys = new RedisKey[group.Length];
        var values = new RedisValue[group.Length + 1];
        values[0] = string.Create(CultureInfo.InvariantCulture, $"{now} {_times}");
        for (var i = 0; i < group.Length; i++)
        {
            var (key, limit, ask) = asks[group[i]];
            keys[i] = KeyOf(key);
            values[i + 1] = string.Create(
                CultureInfo.InvariantCulture,
                $"{limit.Rate:R} {limit.Burst:R} {ask.Holder} {ask.Incarnation} {ask.Sequence} {ask.Known} {ask.Held} {ask.Wanted} {ask.Returned} {ask.Share:R} {ask.Minted:R} {(ask.IsBusy ? 1 : 0)} {ask.Slowest:R} {ask.Answered}");
        }

        var results = (RedisResult[]?)await _script.RunAsync(keys, values).ConfigureAwait(false);
        for (var i = 0; i < group.Length; i++)
        {
            answers[group[i]] = Read(results![i].ToString(), asks[group[i]].Limit.Rate);
        }
    }

    private static LeaseAnswer Read(string text, double rate)
    {
        var parts = text.Split(' ');
        return new((LeaseStatus)int.Parse(parts[0], CultureInfo.InvariantCulture), Whole(parts[1]), Whole(parts[2]), Number(parts[3]), Number(parts[4]), Number(parts[5]), rate);

        static long Whole(string part) => long.Parse(part, CultureInfo.InvariantCulture);
        static double Number(string part) => double.Parse(part, CultureInfo.InvariantCulture);
    }

    private static string ReadScript()
    {
        using var stream = typeof(RedisLeaseStore).Assembly.GetManifestResourceStream("lease.lua")!;
        using var reader = new StreamReader(stream);
        return reader.ReadToEnd();
    }
}
