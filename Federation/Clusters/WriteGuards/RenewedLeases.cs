using System.Collections.Concurrent;
using Federation.Core.WriteGuards;
using Hosting;
using Kernel.Machines;

namespace Federation.Clusters.WriteGuards;

/// <summary>The leases that this process has renewed for its region's clusters of Apache Kafka. Gateways fetch them. Thread-safe.</summary>
internal sealed class RenewedLeases(Clock clock)
{
    private readonly ConcurrentDictionary<string, (Instant Until, IReadOnlySet<HomeTerm> Terms)> _byCluster = new(StringComparer.Ordinal);

    public void Grant(string cluster, Instant until, IReadOnlySet<HomeTerm> terms) => _byCluster[cluster] = (until, terms);

    /// <summary>Those that have not ended.</summary>
    public IEnumerable<RemainingLease> Read() => _byCluster.Values
        .Select(lease => new RemainingLease(lease.Until - clock.Monotonic, lease.Terms)).Where(static lease => lease.Time > TimeSpan.Zero);
}
