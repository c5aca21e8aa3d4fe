using Federation.Clusters;
using Federation.Control.Clusters;
using Federation.Core.ApacheKafka;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Hosting;

namespace Federation.Control.Topics;

/// <summary>
/// Like <see cref="CleanableEnds"/>, for the copies of shared topics in the region: they must get every tombstone too. Thread-safe.
/// </summary>
/// <param name="ledger">With all tenants.</param>
internal sealed class SharedCopyEnds(MemberClusters clusters, IFederationView ledger, Clock clock)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, (long Version, long[] Ends, Task Asking)> _known = new(StringComparer.Ordinal);

    /// <summary>The offset below which all copies have a partition's records; long.MaxValue if it has no copy.</summary>
    public long Of(string name, int partition, CancellationToken cancel)
    {
        var (image, end) = (ledger.Image, long.MaxValue);
        foreach (var cluster in image.SharedCopies.IsEmpty ? [] : clusters.All)
        {
            if (image.CopyOn(cluster.Name, name) is { } copy && image.TopicOf(copy) is not null)
            {
                var ends = image.IsCurrent(copy, clusters.Region) ? EndsOf(cluster, copy, cancel) : [];
                end = Math.Clamp(ends.ElementAtOrDefault(partition), 0, end);
            }
        }

        return end;
    }

    private static IEnumerable<RegionCall> Read(SharedCopy copy, Action<long[]> result)
    {
        var topic = new KafkaTopic(copy.Topic);
        yield return topic.Find();
        yield return topic.ReadOffsets(LogPlace.Committed, out var ends);
        result(topic.Id == copy.Id ? ends : []);
    }

    /// <summary>Answers from memory, and asks the cluster for the cleaner's next round.</summary>
    private long[] EndsOf(MemberCluster cluster, SharedCopy copy, CancellationToken cancel)
    {
        lock (_lock)
        {
            if (!_known.TryGetValue(copy.Key, out var known) || known.Version != copy.Version)
            {
                _known.Keys.Except(ledger.Image.SharedCopies.Keys).ToList().ForEach(deleted => _known.Remove(deleted));
                _known[copy.Key] = known = (copy.Version, [], Task.CompletedTask);
            }

            if (known.Asking.IsCompleted)
            {
                _known[copy.Key] = known with { Asking = Task.Run(() => AskAsync(cluster, copy, cancel), cancel) };
            }

            return known.Ends;
        }
    }

    private async Task AskAsync(MemberCluster cluster, SharedCopy copy, CancellationToken cancel)
    {
        long[] ends = [];
        await using var client = ControlClients.For(cluster.Address, clock).Open();
        try
        {
            ends = await client.RunAsync<long[]>((_, result) => Read(copy, result), cancel).ConfigureAwait(false);
        }
        catch (IOException)
        {
            // The topic waits. The cluster's problem is reported elsewhere.
        }

        lock (_lock)
        {
            if (_known.TryGetValue(copy.Key, out var known) && known.Version == copy.Version)
            {
                _known[copy.Key] = known with { Ends = ends };
            }
        }
    }
}
