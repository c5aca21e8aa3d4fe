using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.Settings;
using Federation.Core.Verification;
using Hosting;
using Kernel.Ids;

namespace Federation.Control.Verification;

/// <summary>Sends the requests of a <see cref="LogComparison"/> to a topic's home and to the region of one of its mirrors. Thread-safe.</summary>
internal sealed class ComparisonRunner(IFederationView ledger, Func<RegionId, IRegionPeer?> peerOf, Clock clock)
{
    /// <summary>Runs the comparison until it ends, or until it may pause and the budget is used up.</summary>
    public async Task RunAsync(LogComparison comparison, FederatedTopic topic, RegionId mirror, ReadBudget budget, CancellationToken cancel)
    {
        while (WhyNot(topic, mirror) is null && comparison.Request is { } request && !(comparison.MayPause && budget.IsUsedUp))
        {
            var region = comparison.AsksHome ? topic.Home : mirror;
            try
            {
                var peer = peerOf(region) ?? throw new IOException("no process of the region is known");
                var digest = await peer.DigestAsync(request, cancel).ConfigureAwait(false);
                budget.Use(digest.ReadBytes);
                comparison.MaxRangeBytes = budget.RangeBytes;
                comparison.Take(digest);
                if (comparison.LaterMirrorStart is { } start && topic.IsOnKafka(mirror))
                {
                    var (before, _) = await peer.ReadForkAsync(request.Topic, request.Partition, start - 1, cancel).ConfigureAwait(false);
                    if (Retention.Keeps(topic, MirroredConfigs.Of(topic), before, clock.WallMs))
                    {
                        comparison.LacksStart();
                    }
                }
            }
            catch (IOException e)
            {
                comparison.Fail($"{region}: {e.Message}");
            }
        }

        // A failover truncates logs, so what was read before it proves nothing.
        if (WhyNot(topic, mirror) is { } why)
        {
            comparison.Fail(why);
        }
    }

    private string? WhyNot(FederatedTopic topic, RegionId mirror) =>
        ledger.Image.Topics.GetValueOrDefault(topic.ClusterName) is { } now && VerifySchedule.IsSame(topic, now)
            ? VerifySchedule.WhyNotNow(now, mirror)
            : "the topic was moved or deleted during the comparison";
}

/// <summary>How much comparisons may still read. Each of them finishes the range that it has begun. Thread-safe.</summary>
/// <param name="comparisons">How many run at once.</param>
internal sealed class ReadBudget(long bytes, int comparisons = 1)
{
    private long _left = bytes;

    public bool IsUsedUp => Volatile.Read(ref _left) <= 0;

    /// <summary>The longest range that each comparison can still read in both regions.</summary>
    public long RangeBytes => Volatile.Read(ref _left) / 2 / comparisons;

    public void Use(long read) => Interlocked.Add(ref _left, -read);
}
