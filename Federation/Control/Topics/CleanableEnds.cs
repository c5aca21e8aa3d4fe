using System.Collections.Immutable;
using Federation.Control.Ledger;
using Federation.Control.Moves;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Hosting;
using Kernel.Ids;

namespace Federation.Control.Topics;

/// <summary>
/// Tells the log cleaners of a process's brokers up to which offsets they may compact: see <see cref="CleaningRules"/>. It answers from memory, and then asks the regions
/// in the background, for the cleaner's next round. So it causes no requests if no compacted topic has mirrors. Thread-safe.
/// </summary>
/// <param name="cluster">The region's cluster.</param>
/// <param name="peerOf">Returns another region; null if no process of it is known.</param>
public sealed class CleanableEnds(RegionId region, IControlLedger ledger, IHomeCluster cluster, Func<RegionId, IRegionPeer?> peerOf, Clock clock) : IAsyncDisposable
{
    // In this time, a round of the cleaner has named all its topics.
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly Dictionary<string, (FederatedTopic Topic, ImmutableArray<long> Ends)> _known = new(StringComparer.Ordinal);
    private readonly Dictionary<string, FederatedTopic> _wanted = new(StringComparer.Ordinal);
    private Task _asking = Task.CompletedTask;

    /// <summary>Null if the copies of shared topics do not count.</summary>
    internal SharedCopyEnds? Copies { get; init; }

    /// <summary>The offset below which a partition may be compacted; long.MaxValue if no other region has the topic.</summary>
    /// <param name="name">The topic's name on the clusters.</param>
    public long Of(Guid topicId, string name, int partition) =>
        Math.Min(OfRegions(topicId, name, partition), Copies?.Of(name, partition, _stop.Token) ?? long.MaxValue);

    private long OfRegions(Guid topicId, string name, int partition)
    {
        // The copy of a tenant that moves must get every deletion marker, like a mirror.
        if (ledger.Image.MoveOf(region, QualifiedName.Parse(name).Tenant) is not null)
        {
            return 0;
        }

        var topic = ledger.Image.Topics.GetValueOrDefault(name);
        if (CleaningRules.FixedEnd(topicId, topic) is { } end)
        {
            return end;
        }

        lock (_lock)
        {
            _wanted[name] = topic!;
            if (_asking.IsCompleted && !_stop.IsCancellationRequested)
            {
                _asking = AskAsync();
            }

            return _known.TryGetValue(name, out var known) && CleaningRules.IsSame(known.Topic, topic!) && partition < known.Ends.Length ? known.Ends[partition] : 0;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        Task asking;
        lock (_lock)
        {
            asking = _asking;
        }

        await asking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task AskAsync()
    {
        await Task.Delay(Pause, clock.Provider, _stop.Token).ConfigureAwait(false);
        List<FederatedTopic> topics;
        lock (_lock)
        {
            topics = [.. _wanted.Values];
            _wanted.Clear();
        }

        using var late = new CancellationTokenSource(Timeout, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, _stop.Token);
        var image = ledger.Image;
        (RegionId Region, string Cluster) PlaceOf(FederatedTopic topic, RegionId other) => (other, image.PlacementOf(other, topic.Tenant.Name));
        var questions = topics.SelectMany(topic => CleaningRules.RegionsOf(topic).Select(other => (Place: PlaceOf(topic, other), Id: topic.HomeId!.Value)))
            .GroupBy(static replica => replica.Place, static replica => replica.Id)
            .Select(ids => (Place: ids.Key, Answer: ReadAsync(ids.Key.Region, [.. ids], both.Token))).ToList();
        var answers = new Dictionary<(RegionId Region, string Cluster), IReadOnlyDictionary<Guid, ReplicaState>?>();
        foreach (var (other, answer) in questions)
        {
            // A cluster that does not answer is left out, so its topics wait. Its problem is reported elsewhere.
            await ((Task)answer).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (answer.IsCompletedSuccessfully)
            {
                answers[other] = (await answer.ConfigureAwait(false))?.ToDictionary(static replica => replica.TopicId);
            }
        }

        lock (_lock)
        {
            var present = ledger.Image.Topics;
            foreach (var deleted in _known.Keys.Where(name => !present.ContainsKey(name)).ToList())
            {
                _known.Remove(deleted);
            }

            topics.ForEach(topic => _known[topic.ClusterName] = (topic, CleaningRules.CommonEnds(
                topic, answers.Where(answer => answer.Key == PlaceOf(topic, answer.Key.Region)).ToDictionary(static answer => answer.Key.Region, static answer => answer.Value))));
        }
    }

    private async Task<IReadOnlyList<ReplicaState>?> ReadAsync(RegionId other, IReadOnlyList<Guid> topics, CancellationToken cancel) => other == region
        ? await cluster.ReadReplicasAsync(topics, cancel).ConfigureAwait(false)
        : await (peerOf(other) ?? throw new IOException($"{other} does not run")).ReadReplicasAsync(topics, cancel).ConfigureAwait(false);
}
