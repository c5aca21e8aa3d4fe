using Grpc.Core;
using Protocol.Contracts.Quotas;
using QuotaService.Core.Leases;
using QuotaService.Core.Quotas;
using QuotaService.Holder;
using QuotaService.Service.Store;

namespace QuotaService.Service.Api;

/// <summary>`federation.quota.v1.Quota`: leases for gateways, decisions for other services.</summary>
/// <param name="exchange">Returns the connection to the region's other instances; null if there are none.</param>
internal sealed class QuotaApi(QuotaNodeOptions options, LeaseBatcher batcher, LocalLeases leases, UsageBook usage, Func<UsageExchange?>? exchange) : Quota.QuotaBase
{
    /// <summary>The largest number of buckets in a request. Gateways send only active ones.</summary>
    private const int MaxBuckets = 10_000;

    private const int MaxHolderChars = 64;

    public override async Task<CheckResponse> Check(CheckRequest request, ServerCallContext context)
    {
        var who = Read(request.Entity);
        var amounts = Read(request.Uses).AggregateBy(static use => use.Dimension, 0L, static (sum, use) => Math.Min(sum + use.Amount, Quantity.Max)).ToDictionary();
        var uses = amounts.Where(static use => use.Value > 0).Select(use => new QuotaUse(who, use.Key, use.Value));
        if (await leases.TryTakeAsync([.. uses], LeaseWait.Of(context, options.Clock)).ConfigureAwait(false) is not [var reached, ..])
        {
            return new CheckResponse { Allowed = true };
        }

        var wait = reached.WaitFor(reached.Balance - amounts[reached.Key.Dimension], options.Clock.Monotonic);
        return Reached(reached.Key, wait, allowed: false, reached.Remaining(options.Clock.Monotonic));
    }

    public override Task<CheckResponse> Report(CheckRequest request, ServerCallContext context)
    {
        var (who, uses) = (Read(request.Entity), Read(request.Uses));
        (TimeSpan Wait, QuotaKey? Key) longest = default;
        foreach (var (dimension, amount) in uses)
        {
            var taken = leases.Take(who, dimension, amount);
            longest = taken.Wait > longest.Wait ? taken : longest;
        }

        return Task.FromResult(longest.Key is { } key ? Reached(key, longest.Wait, allowed: true) : new CheckResponse { Allowed = true });
    }

    public override Task<LeaseResponse> Lease(LeaseRequest request, ServerCallContext context)
    {
        if (request.Holder.Length is 0 or > MaxHolderChars || !request.Holder.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_' or '/'))
        {
            throw Invalid($"a holder's name has 1 to {MaxHolderChars} letters, digits, '.', '-', '_' and '/'");
        }

        if (request.Buckets.Count > MaxBuckets)
        {
            throw Invalid($"a request has at most {MaxBuckets} buckets");
        }

        return RenewAsync(request, options, batcher, usage);
    }

    /// <summary>Renews leases, and notes what the holder uses of them.</summary>
    internal static async Task<LeaseResponse> RenewAsync(LeaseRequest request, QuotaNodeOptions options, LeaseBatcher batcher, UsageBook usage)
    {
        var table = options.Limits.Table;
        var response = new LeaseResponse();
        var asks = new List<StoreAsk>(request.Buckets.Count);
        var places = new List<BucketAnswer>(request.Buckets.Count);
        foreach (var bucket in request.Buckets)
        {
            var answer = new BucketAnswer { Status = BucketGone };
            response.Buckets.Add(answer);
            var key = new QuotaKey(Read(bucket.Entity), Read(bucket.Dimension));
            if (table.LimitOf(key) is { } limit)
            {
                usage.Note(request.Holder, key, bucket);
                answer.Soon = options.SoonRate(limit);
                places.Add(answer);
                asks.Add(new StoreAsk(key, options.RegionPart(key, limit), new LeaseAsk(
                    request.Holder, Math.Max(request.Incarnation, bucket.Incarnation), request.Sequence, Total(bucket.Known), bucket.Held, Amount(bucket.Wanted), Amount(bucket.Returned),
                    bucket.Share is >= 0 and <= 1 ? bucket.Share : throw Invalid("a share is a number from 0 to 1"), Number(bucket.Minted), bucket.Busy, Number(bucket.Slowest))
                {
                    Answered = Total(bucket.Answered),
                }));
            }
        }

        var answers = await batcher.TakeAsync(asks).ConfigureAwait(false);
        for (var i = 0; i < answers.Count; i++)
        {
            var (answer, place) = (answers[i], places[i]);
            (place.Status, place.Total, place.Share, place.Left, place.Pace, place.Rate) = ((int)answer.Status, answer.Total, answer.Share, answer.Left, answer.Pace, answer.Rate);
        }

        return response;
    }

    public override async Task<UsageResponse> Usage(UsageRequest request, ServerCallContext context)
    {
        var response = new UsageResponse();
        response.Buckets.AddRange(exchange?.Invoke() is { } others ? await others.AskAsync(request.Tenant).ConfigureAwait(false) : usage.Of(request.Tenant, options.Limits.Table));
        return response;
    }

    public override async Task Watch(WatchRequest request, IServerStreamWriter<Protocol.Contracts.Quotas.Limits> responseStream, ServerCallContext context)
    {
        // Not disposed, because a change of the limits may still release it while the call ends.
        var changed = new SemaphoreSlim(1);
        void Wake() => changed.Release();
        options.Limits.Changed += Wake;
        try
        {
            long sent = -1;
            while (true)
            {
                await changed.WaitAsync(context.CancellationToken).ConfigureAwait(false);
                var table = options.Limits.Table;
                if (table.Version != sent)
                {
                    sent = table.Version;
                    await responseStream.WriteAsync(Write(table, request.Tenant), context.CancellationToken).ConfigureAwait(false);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The caller has disconnected, or the service stops.
        }
        finally
        {
            options.Limits.Changed -= Wake;
        }
    }

    /// <summary>Sent instead of a <see cref="LeaseStatus"/> if the bucket no longer has a limit.</summary>
    private const int BucketGone = 2;

    private static Protocol.Contracts.Quotas.Limits Write(QuotaTable table, string tenant)
    {
        var limits = new Protocol.Contracts.Quotas.Limits { Version = table.Version };
        limits.Limits_.AddRange(table.Rules.Where(r => tenant.Length == 0 || r.Key.Entity.Tenant == tenant).Select(r => new Limit
        {
            Entity = EntityCodec.Write(r.Key.Entity), Dimension = (Dimension)(int)r.Key.Dimension, Rate = r.Rate, Burst = r.Burst,
        }));
        return limits;
    }

    private static QuotaEntity Read(Entity? entity) =>
        EntityCodec.Read(entity) ?? throw Invalid($"an entity needs a tenant, and names have at most {QuotaEntity.MaxNameChars} characters");

    private static QuotaDimension Read(Dimension dimension) =>
        Enum.IsDefined((QuotaDimension)(int)dimension) ? (QuotaDimension)(int)dimension : throw Invalid($"there is no dimension {(int)dimension}");

    /// <summary>Only limits per second can be used up. What exists at once, such as open connections, is counted by the gateways.</summary>
    private static QuotaDimension ReadRate(Dimension dimension)
    {
        var known = Read(dimension);
        return QuotaDimensions.IsRate(known) ? known : throw Invalid($"'{QuotaDimensions.NameOf(known)}' is not a limit per second, so requests cannot count against it");
    }

    /// <summary>Checks all uses before any of them is counted.</summary>
    private static List<(QuotaDimension Dimension, long Amount)> Read(IEnumerable<Use> uses) => [.. uses.Select(static use => (ReadRate(use.Dimension), Amount(use.Amount)))];

    private static long Amount(long amount) => amount is >= 0 and <= Quantity.Max * 8 ? amount : throw Invalid($"an amount is from 0 to {Quantity.Max}");

    /// <summary>Checks a sum since the bucket's beginning. It has no maximum, because a bucket may be in use for years.</summary>
    private static long Total(long amount) => amount >= 0 ? amount : throw Invalid("a total is a number from 0");

    private static double Number(double number) => double.IsFinite(number) && number >= 0 ? number : throw Invalid("a number is from 0");

    private static RpcException Invalid(string why) => new(new Status(StatusCode.InvalidArgument, why));

    private CheckResponse Reached(QuotaKey key, TimeSpan wait, bool allowed, long remaining = 0) => new()
    {
        Allowed = allowed,
        Reached = EntityCodec.Write(key.Entity),
        Dimension = (Dimension)(int)key.Dimension,
        Limit = (long)(options.Limits.Table.LimitOf(key)?.Rate ?? 0),
        RetryAfterMs = (long)Math.Ceiling(wait.TotalMilliseconds),
        Remaining = remaining,
    };
}
