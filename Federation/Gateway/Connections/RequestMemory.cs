using Kernel;
using Protocol.Transport;

namespace Federation.Gateway.Connections;

/// <summary>Limits the memory and the processor time that the large requests of a tenant use.</summary>
internal static class RequestMemory
{
    private static readonly TimeSpan MemoryPause = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// Counts memory that the request needs beside its frame, until the request is disposed. Waits while the tenant's other requests use too much. Returns false if
    /// that takes too long, or if the tenant may never use so much.
    /// </summary>
    public static async ValueTask<bool> ReserveAsync(this GatewayRequest r, long bytes)
    {
        var memory = r.Tenant.Requests;
        if (!memory.CanEverTake(bytes))
        {
            return false;
        }

        var clock = r.Connection.Clock;
        var end = clock.Monotonic + TimeSpan.FromMilliseconds(Limits.MaxMemoryWaitMs);
        while (!memory.TryTake(bytes))
        {
            if (clock.Monotonic > end)
            {
                return false;
            }

            await Task.Delay(MemoryPause, clock.Provider).ConfigureAwait(false);
        }

        r.ReservedBytes += bytes;
        return true;
    }

    /// <summary>Checks a large record batch, one at a time for each tenant. Throws <see cref="OperationCanceledException"/> if the client closes the connection before.</summary>
    public static Task CheckLargeBatchAsync(this GatewayRequest r, Action check) => LongWork.RunAsync(r.Connection.TenantName, check, r.Closed);
}
