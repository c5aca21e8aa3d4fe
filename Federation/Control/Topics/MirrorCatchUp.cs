using Federation.Control.Regions;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Topics;

/// <summary>
/// Waits until the new mirrors of an existing topic have what the topic had before: its records, and the offsets that groups have committed for it. A group that starts
/// in a mirror's region before that reads records again, because a region stores no offset beyond the end of its mirror, and none for a group that has members there.
/// What is written and committed meanwhile is not waited for. For one request.
/// </summary>
internal sealed class MirrorCatchUp(FederatedTopic topic, Func<RegionId, IRegionPeer?> peerOf, Clock clock)
{
    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The bundle that already had the topic; null for none. Its groups are not waited for: they read their offsets from the home, and
    /// those of transactions are not copied.
    /// </summary>
    public FederatedBundle? Bundle { get; init; }

    /// <summary>What is still missing, for the operator; null if nothing is.</summary>
    public string? Missing { get; private set; }

    /// <summary>Returns when all mirrors have caught up. Throws <see cref="IOException"/> when a region does not report its mirrors.</summary>
    public async Task WaitAsync(CancellationToken cancel)
    {
        foreach (var region in topic.Mirrors)
        {
            var ends = await RecordsAsync(region, cancel).ConfigureAwait(false);
            if (ends.Values.Any(static end => end > 0))
            {
                await OffsetsAsync(region, ends, cancel).ConfigureAwait(false);
            }
        }

        Missing = null;
    }

    /// <summary>Waits for the records up to the ends of the home's partitions that the region reports first, and returns these ends.</summary>
    public async Task<Dictionary<int, long>> RecordsAsync(RegionId region, CancellationToken cancel)
    {
        var ends = new Dictionary<int, long>();
        Missing = $"{region} has not reported how many records it has to mirror";
        while (true)
        {
            var mirrors = (await PeerOf(region).ReportAsync(cancel).ConfigureAwait(false)).Mirrors
                .Where(mirror => mirror.Topic == topic.ClusterName && mirror.LagRecords >= 0).ToList();
            mirrors.ForEach(mirror => ends.TryAdd(mirror.Partition, mirror.SourceLogEnd));
            if (mirrors.Count >= topic.Partitions)
            {
                var left = mirrors.Sum(mirror => Math.Max(0, ends[mirror.Partition] - mirror.CopyLogEnd));
                if (left == 0)
                {
                    return ends;
                }

                Missing = $"{region} still has to mirror {left} records";
            }

            await Task.Delay(LookAgainAfter, clock.Provider, cancel).ConfigureAwait(false);
        }
    }

    private async Task OffsetsAsync(RegionId region, Dictionary<int, long> ends, CancellationToken cancel)
    {
        Missing = $"the committed offsets of {topic.Home} and {region} are not compared yet";
        var wanted = (await ReadAsync(topic.Home, cancel).ConfigureAwait(false)).Where(group => Bundle?.HasId(group.Key) != true)
            .SelectMany(group => PositionsOf(group.Value).Select(at => (Group: group.Key, at.Partition, Offset: Math.Min(at.Offset, ends.GetValueOrDefault(at.Partition))))).ToList();
        while (wanted.Count > 0)
        {
            var here = await ReadAsync(region, cancel).ConfigureAwait(false);

            // A group with members in the region keeps its own offsets there.
            wanted.RemoveAll(commit => here.TryGetValue(commit.Group, out var group)
                && (group.Members > 0 || PositionsOf(group).Any(at => at.Partition == commit.Partition && at.Offset >= commit.Offset)));
            if (wanted is [var first, ..])
            {
                Missing = $"{region} does not have the committed offsets of group {first.Group} yet";
                await Task.Delay(LookAgainAfter, clock.Provider, cancel).ConfigureAwait(false);
            }
        }
    }

    private IEnumerable<GroupPosition> PositionsOf(GroupInRegion group) => group.Positions.Where(position => position.Topic == topic.Name && position.Offset >= 0);

    /// <summary>A cluster lists no groups while it creates or loads its coordinators, as it does for its first mirror. So this asks again.</summary>
    private async Task<Dictionary<string, GroupInRegion>> ReadAsync(RegionId region, CancellationToken cancel)
    {
        var peer = PeerOf(region);
        while (true)
        {
            try
            {
                return (await peer.ReadGroupsAsync(topic.Tenant.Name, null, cancel).ConfigureAwait(false)).Groups
                    .DistinctBy(static group => group.Name).ToDictionary(static group => group.Name, static group => group.Regions[0]);
            }
            catch (IOException e)
            {
                Missing = $"the committed offsets of {region} cannot be read: {e.Message}";
            }

            await Task.Delay(AskAgainAfter, clock.Provider, cancel).ConfigureAwait(false);
        }
    }

    private IRegionPeer PeerOf(RegionId region) => peerOf(region) ?? throw new IOException(TopicStates.NotHere(region));
}
