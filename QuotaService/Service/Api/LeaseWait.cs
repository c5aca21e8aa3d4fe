using Grpc.Core;
using Hosting;

namespace QuotaService.Service.Api;

/// <summary>How long a decision may wait for a lease. An answer after the caller's deadline is worse than a refusal: Envoy then lets the request pass.</summary>
internal static class LeaseWait
{
    /// <summary>Envoy's default timeout. Some proxies do not tell their deadline.</summary>
    public static readonly TimeSpan EnvoyTimeout = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan Longest = TimeSpan.FromMilliseconds(50);

    /// <summary>Half of the time that the caller has left, so that the answer has the other half to arrive.</summary>
    /// <param name="assumed">The timeout of a caller without a deadline; null: it has none.</param>
    public static TimeSpan Of(ServerCallContext? call, Clock clock, TimeSpan? assumed = null)
    {
        var left = call?.Deadline is { } deadline && deadline != DateTime.MaxValue ? deadline - clock.Provider.GetUtcNow().UtcDateTime : assumed ?? TimeSpan.MaxValue;
        return TimeSpan.FromTicks(Math.Clamp(left.Ticks / 2, 0, Longest.Ticks));
    }
}
