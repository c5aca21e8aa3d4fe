using Federation.Core.Homes;
using Federation.Core.Links;
using Federation.Core.Regions;
using Federation.Core.WriteGuards;
using Hosting;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Clusters.WriteGuards;

/// <summary>
/// This process's copies of one region's leases. While it writes there, it fetches them from each process that renews them. A copy counts
/// from the time of the request, so a slow network or a frozen process makes it shorter, never longer. Thread-safe.
/// </summary>
internal sealed class HeldLeases(RegionId region, IFederationView ledger, IHomeLinks links, Clock clock)
{
    private static readonly TimeSpan FetchEvery = HomeLease.RenewEvery / 2;
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private object? _nodes;
    private List<Source> _sources = [];

    /// <summary>Whether a process of the region has answered its last request, or has not been asked for some time.</summary>
    public bool MayAnswer
    {
        get
        {
            lock (_gate)
            {
                return _sources.Exists(source => source.FailedAt is not { } at || clock.Monotonic - at > HomeLease.Writes);
            }
        }
    }

    /// <summary>Whether a write may be sent or acknowledged now. It also keeps the copies up to date.</summary>
    public bool Covers(HomeTerm term)
    {
        lock (_gate)
        {
            FollowLedger();
            var isCovered = IsCovered(term);
            foreach (var source in _sources)
            {
                var isDue = source.AskedAt is not { } at || clock.Monotonic - at >= (isCovered ? FetchEvery : RetryAfter);
                source.Fetching = isDue && source.Fetching.IsCompleted ? Task.Run(() => FetchAsync(source)) : source.Fetching;
            }

            return isCovered;
        }
    }

    /// <summary>As <see cref="Covers"/>, but waits for the region's answers if the copies do not suffice.</summary>
    public async Task<bool> CoversAsync(HomeTerm term)
    {
        if (Covers(term))
        {
            return true;
        }

        List<Task> fetches;
        lock (_gate)
        {
            fetches = _sources.ConvertAll(static source => source.Fetching);
        }

        while (fetches.Count > 0 && !IsCovered(term))
        {
            fetches.Remove(await Task.WhenAny(fetches).ConfigureAwait(false));
        }

        return IsCovered(term);
    }

    private bool IsCovered(HomeTerm term)
    {
        lock (_gate)
        {
            var now = clock.Monotonic;
            return _sources.Exists(source => source.Leases.Exists(lease => now < lease.Until && lease.Terms.Contains(term)));
        }
    }

    private void FollowLedger()
    {
        if (ledger.Image is var image && !ReferenceEquals(image.Nodes, _nodes))
        {
            var addresses = ActiveRoles.CandidatesOf(image, region.Name, ActiveRoles.Control)
                .Select(node => LinkRules.AddressOf(image, region.Name, node.Name)).DefaultIfEmpty(links.LinkOf(region)).OfType<Uri>();
            _sources = [.. addresses.Distinct().Select(address => _sources.Find(known => known.Address == address) ?? new(address))];
            _nodes = image.Nodes;
        }
    }

    private async Task FetchAsync(Source source)
    {
        var began = clock.Monotonic;
        try
        {
            var leases = await links.ReadLeasesAsync(source.Address).ConfigureAwait(false);
            lock (_gate)
            {
                (source.AskedAt, source.FailedAt) = (began, null);
                source.Leases = [.. leases.Select(lease => (began + lease.Time, lease.Terms))];
            }
        }
        catch (IOException)
        {
            lock (_gate)
            {
                (source.AskedAt, source.FailedAt) = (began, clock.Monotonic);
            }
        }
    }

    private sealed class Source(Uri address)
    {
        public Uri Address => address;

        public List<(Instant Until, IReadOnlySet<HomeTerm> Terms)> Leases { get; set; } = [];

        public Task Fetching { get; set; } = Task.CompletedTask;

        public Instant? AskedAt { get; set; }

        public Instant? FailedAt { get; set; }
    }
}
