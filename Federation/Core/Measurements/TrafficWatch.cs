using Federation.Core.Connections;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel;

namespace Federation.Core.Measurements;

/// <summary>Producers that have lately written to a topic without idempotence.</summary>
/// <param name="Topic">The topic's name on the clusters.</param>
/// <param name="IdleSeconds">The time since their last write.</param>
public sealed record WatchedProducer(string Topic, CountedProducer Counted, double IdleSeconds);

/// <summary>
/// Keeps the last hour of a region's traffic by tenant and topic, from the reports of its gateways. Times are in milliseconds since the Unix epoch. Not thread-safe.
/// </summary>
public sealed class TrafficWatch(long startedMs)
{
    internal const int StepSeconds = 10;

    /// <summary>Present rates are the average of so many steps.</summary>
    internal const int RecentSteps = 3;

    /// <summary>A producer is forgotten after this time without a write.</summary>
    private const long ProducerMs = 15 * 60 * 1000;

    /// <summary>If the clock is set back by more than this, the samples begin again.</summary>
    private const long MaxSetBackMs = 60 * 1000;

    /// <summary>While the cluster cannot be sampled, traffic of new topics waits for its name. Beyond this, it counts only for the tenants.</summary>
    private const int MaxWaiting = 100_000;

    private readonly Dictionary<string, TrafficSeries> _tenants = new(StringComparer.Ordinal);
    private readonly Dictionary<string, TopicWatch> _topics = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _producerCounts = new(StringComparer.Ordinal);
    private readonly List<(TrafficReport Report, long AtMs)> _waiting = [];
    private Dictionary<string, Guid> _ids = [];
    private Dictionary<Guid, string> _names = [];
    private TenantDirectory? _observed;
    private long _lastMs = startedMs;

    /// <summary>When the samples begin.</summary>
    public long SinceMs { get; private set; } = startedMs;

    /// <summary>The topics that have had traffic, by their names on the clusters.</summary>
    public IReadOnlyDictionary<string, TopicWatch> Topics => _topics;

    /// <summary>The tenants that have had traffic.</summary>
    public IEnumerable<string> Tenants => _tenants.Keys;

    /// <summary>Adds a report that has just arrived.</summary>
    public void Add(TrafficReport report, long nowMs)
    {
        if (nowMs < _lastMs - MaxSetBackMs)
        {
            _tenants.Clear();
            _topics.Clear();
            _waiting.Clear();
            SinceMs = nowMs;
        }

        _lastMs = nowMs;
        foreach (var counted in report.Partitions)
        {
            var tenant = counted.Topic.Tenant;
            (_tenants.GetValueOrDefault(tenant) ?? (_tenants[tenant] = NewHour())).Add(counted.Traffic, nowMs - report.DurationMs, nowMs);
        }

        if (AddToTopics(report, nowMs) is { Partitions.Count: > 0 } unknown && _waiting.Sum(static waiting => waiting.Report.Partitions.Count) < MaxWaiting)
        {
            _waiting.Add((unknown, nowMs));
        }
    }

    /// <summary>Learns which topics exist, and forgets the others. Gateways also forward writes to federated topics that the region's cluster does not have.</summary>
    /// <param name="beganMs">When the cluster was asked. Topics that were unknown before that, and still are, have been deleted.</param>
    public void Observe(ClusterSample cluster, FederationImage image, long beganMs)
    {
        var before = _ids;
        (_ids, _names) = (new(StringComparer.Ordinal), []);
        foreach (var (name, id) in image.Topics.Select(static topic => (topic.Key, topic.Value.HomeId ?? default))
            .Concat(cluster.Topics.Values.Select(static topic => (topic.Name, topic.Id))))
        {
            (_ids[name], _names[id]) = (id, name);
        }

        // A topic with another id is a new one. Dictionaries allow removals while they are enumerated.
        foreach (var name in _topics.Keys.Where(name => !_ids.TryGetValue(name, out var id) || (before[name] != id && before[name] != Guid.Empty)))
        {
            _topics.Remove(name);
        }

        foreach (var tenant in _tenants.Keys.Where(tenant => IsGone(image.Tenants.Find(tenant))))
        {
            _tenants.Remove(tenant);
        }

        _observed = image.Tenants;
        ForgetProducers(beganMs);
        var waiting = _waiting.ConvertAll(one => (Report: AddToTopics(one.Report, one.AtMs), one.AtMs));
        _waiting.Clear();
        _waiting.AddRange(waiting.Where(one => one.AtMs >= beganMs && one.Report.Partitions.Count > 0));
    }

    /// <summary>A tenant's rates in the last 30 seconds.</summary>
    public Rates RatesOf(string tenant, long nowMs) => _tenants.GetValueOrDefault(tenant)?.Average(RecentSteps, nowMs) ?? default;

    /// <summary>The last hour of some tenants together.</summary>
    public RateSamples SamplesOf(IEnumerable<string> tenants, long nowMs)
    {
        var samples = NewHour().NewSamples(SinceMs, nowMs);
        foreach (var tenant in tenants)
        {
            _tenants.GetValueOrDefault(tenant)?.AddTo(samples);
        }

        return samples;
    }

    /// <summary>The producers that have written without idempotence in the last 15 minutes.</summary>
    public IReadOnlyList<WatchedProducer> Producers(long nowMs) =>
    [
        .. _topics.SelectMany(topic => topic.Value.Producers.Values.Where(known => nowMs - known.LastMs < ProducerMs)
            .Select(known => new WatchedProducer(topic.Key, known.Producer, Math.Max(0, nowMs - known.LastMs) / 1000.0))),
    ];

    private static TrafficSeries NewHour() => new(StepSeconds, steps: 360);

    /// <summary>Whether the traffic under a tenant's name is that of a deleted one. The name may have a new tenant already.</summary>
    private bool IsGone(TenantAccount? account) => account is not { State: not TenantState.Deleted }
        || _observed?.Find(account.Id.Name)?.Incarnation < account.Incarnation;

    /// <summary>Returns what is left, because its topics are unknown.</summary>
    private TrafficReport AddToTopics(TrafficReport report, long atMs)
    {
        var (partitions, producers) = (new List<CountedPartition>(), new List<CountedProducer>());
        foreach (var counted in report.Partitions)
        {
            if (Find(counted.Topic) is { } topic)
            {
                topic.Add(counted.Partition, counted.Traffic, atMs - report.DurationMs, atMs);
            }
            else
            {
                partitions.Add(counted);
            }
        }

        foreach (var counted in report.Producers)
        {
            if (Find(counted.Topic) is { } topic)
            {
                AddProducer(topic, counted, atMs);
            }
            else
            {
                producers.Add(counted);
            }
        }

        return report with { Partitions = partitions, Producers = producers };
    }

    private TopicWatch? Find(RequestedTopic topic) => (topic.Id == Guid.Empty ? topic.Name : _names.GetValueOrDefault(topic.Id)) is { } name && _ids.ContainsKey(name)
        ? _topics.GetValueOrDefault(name) ?? (_topics[name] = new())
        : null;

    private void AddProducer(TopicWatch topic, CountedProducer counted, long atMs)
    {
        var (key, tenant) = ((counted.Principal, ClientLibrary.Of(counted.Software, counted.ClientId), counted.Acks), counted.Topic.Tenant);
        if (topic.Producers.TryGetValue(key, out var known))
        {
            topic.Producers[key] = (counted with { Records = known.Producer.Records + counted.Records }, Math.Max(atMs, known.LastMs));
        }
        else if (_producerCounts.GetValueOrDefault(tenant) is < Limits.MaxWatchedProducersPerTenant and var count)
        {
            (topic.Producers[key], _producerCounts[tenant]) = ((counted, atMs), count + 1);
        }
    }

    private void ForgetProducers(long nowMs)
    {
        _producerCounts.Clear();
        foreach (var producers in _topics.Values.Select(static topic => topic.Producers))
        {
            foreach (var (key, (producer, lastMs)) in producers)
            {
                if (nowMs - lastMs >= ProducerMs)
                {
                    producers.Remove(key);
                }
                else
                {
                    _producerCounts[producer.Topic.Tenant] = _producerCounts.GetValueOrDefault(producer.Topic.Tenant) + 1;
                }
            }
        }
    }
}
