using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Protocol.Contracts.RateLimits;
using QuotaService.Core.Quotas;

namespace QuotaService.Service.Api;

/// <summary>
/// Envoy's rate limit protocol for the tenants' quotas. A descriptor counts against a quota if it has the entry `tenant` and, optionally, `application`,
/// `client` and `dimension` (a limit per second; default: `requests`). Requests without a quota are allowed, as in Envoy's own service.
/// </summary>
internal sealed class RateLimitApi(QuotaNodeOptions options, LocalLeases leases) : RateLimitService.RateLimitServiceBase
{
    private const int MaxDescriptors = 100;

    public override async Task<RateLimitResponse> ShouldRateLimit(RateLimitRequest request, ServerCallContext context)
    {
        if (request.Descriptors.Count is 0 or > MaxDescriptors)
        {
            throw new RpcException(new Status(StatusCode.InvalidArgument, $"a request has 1 to {MaxDescriptors} descriptors"));
        }

        // Envoy sends a descriptor for each of its own limits, for example one for the tenant and one for the client id. Here, the second one also counts
        // against the tenant's limits.
        var uses = request.Descriptors.Select(descriptor => Read(descriptor, request.HitsAddend)).ToList();
        var lacking = await leases.TryTakeAsync([.. uses.OfType<QuotaUse>()], LeaseWait.Of(context, options.Clock, LeaseWait.EnvoyTimeout)).ConfigureAwait(false);
        var response = new RateLimitResponse { OverallCode = lacking.Count == 0 ? RateLimitResponse.Types.Code.Ok : RateLimitResponse.Types.Code.OverLimit };
        var longest = TimeSpan.Zero;
        foreach (var use in uses)
        {
            var status = new RateLimitResponse.Types.DescriptorStatus { Code = RateLimitResponse.Types.Code.Ok };
            response.Statuses.Add(status);
            if (use is not var (who, dimension, amount))
            {
                continue;
            }

            var reached = leases.Find(who, dimension).FirstOrDefault(lacking.Contains);
            if ((reached ?? leases.Scarcest(who, dimension)) is { } limit)
            {
                status.CurrentLimit = new()
                {
                    Name = limit.Key.ToString(), RequestsPerUnit = (uint)Math.Min(uint.MaxValue, limit.Limit.Rate), Unit = RateLimitResponse.Types.RateLimit.Types.Unit.Second,
                };
                status.LimitRemaining = (uint)Math.Min(uint.MaxValue, limit.Remaining(options.Clock.Monotonic));
            }

            if (reached is not null)
            {
                var wait = reached.WaitFor(reached.Balance - Math.Max(1, amount), options.Clock.Monotonic);
                status.Code = RateLimitResponse.Types.Code.OverLimit;
                status.DurationUntilReset = Duration.FromTimeSpan(wait);
                if (wait >= longest)
                {
                    longest = wait;
                    response.ResponseHeadersToAdd.Clear();
                    response.ResponseHeadersToAdd.AddRange(RateLimitHeaders.Of(reached.Key, reached.Limit.Rate, wait).Select(static h => new HeaderValue { Key = h.Name, Value = h.Value }));
                }
            }
        }

        return response;
    }

    /// <summary>What a descriptor counts; null if no quota applies to it.</summary>
    private QuotaUse? Read(RateLimitDescriptor descriptor, uint hitsOfRequest)
    {
        string tenant = "", application = "", client = "";
        var dimension = QuotaDimension.Requests;
        foreach (var entry in descriptor.Entries)
        {
            switch (entry.Key)
            {
                case "tenant":
                    tenant = entry.Value;
                    break;
                case "application":
                    application = entry.Value;
                    break;
                case "client":
                    client = entry.Value;
                    break;
                case "dimension" when QuotaDimensions.TryParse(entry.Value, out var named) && QuotaDimensions.IsRate(named):
                    dimension = named;
                    break;
                default:
                    // The descriptor has an entry that these quotas do not know, or names a limit that requests cannot use up, so it does not belong to them.
                    return null;
            }
        }

        var amount = (long)Math.Min(descriptor.HitsAddend ?? Math.Max(1, hitsOfRequest), Quantity.Max);
        return tenant.Length > 0 && options.Limits.Table.Limits(tenant)
            ? new QuotaUse(new QuotaEntity(tenant, QuotaEntity.Shorten(application), QuotaEntity.Shorten(client)), dimension, amount) : null;
    }
}
