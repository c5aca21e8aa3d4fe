using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.WriteGuards;
using Hosting;
using Kernel.Ids;

namespace Federation.Mirror.WriteGuards;

/// <summary>
/// Lets gateways wait for the mirrors of the partitions that this process sends from Apache Kafka. <see cref="CopyWatch"/> decides.
/// Thread-safe.
/// </summary>
internal sealed class CopyWaits(IFederationView ledger, Clock clock)
{
    /// <summary>After this time, the gateway asks again, perhaps another process.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, (HomeTerm Term, Dictionary<int, Watched> Partitions)> _topics = new(StringComparer.Ordinal);
    private FederationImage _seen = FederationImage.Empty;

    /// <summary>A mirror has confirmed its end offsets.</summary>
    public void Copied(SourceEffect.ConfirmCopies copies, RegionId mirror)
    {
        lock (_gate)
        {
            if (Find(copies.Topic, copies.Term) is not { } topic)
            {
                return;
            }

            foreach (var end in copies.Ends)
            {
                var watched = WatchOf(topic, end.Partition);
                watched.Watch.Copied(topic, mirror, end.End, clock.Monotonic);
                watched.Changed?.SetResult();
                watched.Changed = null;
            }
        }
    }

    /// <summary>Null if this process does not know the topic with this home and with rpo.max.</summary>
    public async Task<WriteVerdict?> AwaitAsync(string name, HomeTerm term, IReadOnlyDictionary<int, long> ends)
    {
        for (var deadline = clock.Monotonic + LongestWait; ;)
        {
            Task changed;
            lock (_gate)
            {
                if (Find(name, term) is not { } topic)
                {
                    return null;
                }

                var now = clock.Monotonic;
                var verdict = WriteVerdict.Join(
                    [.. ends.Select(end => WatchOf(topic, end.Key).Watch.Judge(topic, end.Key, end.Value, now))]);

                // Timers round down to milliseconds.
                if (verdict.Waiting is not [.., var last] || (deadline - now).TotalMilliseconds < 1)
                {
                    return verdict;
                }

                var next = WatchOf(topic, last).Changed ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
                changed = next.Task.WaitAsync(deadline - now, clock.Provider);
            }

            await changed.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>One for each topic whose producers wait longer than usual.</summary>
    public List<Finding> Findings()
    {
        lock (_gate)
        {
            FollowLedger();
            return
            [
                .. _topics.SelectMany(topic => topic.Value.Partitions.Values
                    .Select(watched => watched.Watch.Problem(_seen.Topics[topic.Key], clock.Monotonic)).OfType<string>().Take(1)
                    .Select(why => FindingKind.RpoWaiting.About(FindingSubject.Topic(topic.Key), $"producers to {topic.Key} wait: {why}"))),
            ];
        }
    }

    public void WriteMetrics(MetricWriter metrics) => metrics.Write(
        "federation_rpo_waiting_topics", "gauge", "Topics on Apache Kafka whose producers wait longer than usual for mirrors.",
        Findings().Count);

    private FederatedTopic? Find(string name, HomeTerm term)
    {
        FollowLedger();
        return term.TopicIn(_seen, name) is { } topic && RpoRules.Applies(topic.Configs) ? topic : null;
    }

    private void FollowLedger()
    {
        var image = ledger.Image;
        if (_topics.Count > 0 && !ReferenceEquals(image.Topics, _seen.Topics))
        {
            foreach (var (name, _, _) in image.TopicsChangedSince(_seen))
            {
                if (_topics.GetValueOrDefault(name).Term.TopicIn(image, name) is not { } topic || !RpoRules.Applies(topic.Configs))
                {
                    _topics.Remove(name);
                }
            }
        }

        _seen = image;
    }

    private Watched WatchOf(FederatedTopic topic, int partition)
    {
        if (!_topics.TryGetValue(topic.ClusterName, out var known))
        {
            _topics[topic.ClusterName] = known = (HomeTerm.Of(topic), []);
        }

        return known.Partitions.GetValueOrDefault(partition) ?? (known.Partitions[partition] = new());
    }

    private sealed class Watched
    {
        public CopyWatch Watch { get; } = new();

        /// <summary>Completes at the next report of a mirror; null if no gateway waits.</summary>
        public TaskCompletionSource? Changed { get; set; }
    }
}
