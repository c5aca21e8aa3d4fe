using QuotaService.Core.Leases;
using QuotaService.Core.Quotas;

namespace QuotaService.Service.Store;

/// <summary>One bucket's request, with the region's part of its limit.</summary>
public readonly record struct StoreAsk(QuotaKey Key, BucketLimit Limit, LeaseAsk Ask);

/// <summary>Stores a region's buckets, for all its gateways and all instances of the service.</summary>
internal interface ILeaseStore : IAsyncDisposable
{
    /// <summary>
    /// Processes requests, each completely or not at all, and returns the answers in the same order. Throws <see cref="StoreException"/> if the store does not
    /// answer in time. The store may still have processed the requests; the holders learn that from their next answers.
    /// </summary>
    Task<IReadOnlyList<LeaseAnswer>> TakeAsync(IReadOnlyList<StoreAsk> asks);
}

/// <summary>The store cannot be reached, or did not answer in time.</summary>
internal sealed class StoreException(string message, Exception? inner = null) : Exception(message, inner);
