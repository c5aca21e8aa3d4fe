using Federation.Core.Homes;
using Federation.Core.WriteGuards;
using Kernel.Ids;

namespace Federation.Clusters.WriteGuards;

/// <summary>What is left of the lease of one cluster of Apache Kafka, and the homes that it is for.</summary>
internal sealed record RemainingLease(TimeSpan Time, IReadOnlySet<HomeTerm> Terms);

/// <summary>Calls the link processes of the homes' regions. Each call has a timeout, and fails with <see cref="IOException"/>.</summary>
internal interface IHomeLinks
{
    /// <summary>The address of a region's active link process; null while it is not known.</summary>
    Uri? LinkOf(RegionId region);

    /// <summary>Returns when rpo.max allows the acknowledgements, or after a short time.</summary>
    /// <param name="ends">By partition: the offset after the last record that was written.</param>
    Task<WriteVerdict> AwaitCopiesAsync(Uri process, FederatedTopic topic, IReadOnlyDictionary<int, long> ends);

    /// <summary>The leases that a process has renewed.</summary>
    Task<IReadOnlyList<RemainingLease>> ReadLeasesAsync(Uri process);
}
