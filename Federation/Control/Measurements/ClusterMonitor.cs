using Federation.Clusters;
using Federation.Control.Groups;
using Federation.Control.Regions;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Measurements;
using Federation.Core.Usage;
using Hosting;
using Kernel.Machines;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Measurements;

/// <summary>
/// Keeps the measurements of one cluster and its tenants: it samples the cluster and its groups, and gets the gateways' counts for these tenants. Thread-safe.
/// </summary>
internal sealed class ClusterMonitor : IAsyncDisposable
{
    /// <summary>Each read of keys fetches up to a megabyte. The other hot partitions have their turn in the next periods.</summary>
    private const int MaxKeyReads = 10;

    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxPause = TimeSpan.FromMinutes(1);

    /// <summary>Large clusters are sampled less often, so that it takes about the same share of a processor.</summary>
    private static readonly TimeSpan PausePerPartition = TimeSpan.FromMilliseconds(1);

    /// <summary>An older sample is not shown, because it would hide that a disk fills.</summary>
    private static readonly TimeSpan MaxAge = 3 * MaxPause;

    private readonly LocalRegion _region;
    private readonly IFederationView _ledger;
    private readonly Clock _clock;
    private readonly ClusterSampler _sampler;
    private readonly BackgroundLoop _clusterLoop;
    private readonly TaskCompletionSource _firstSample = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Only the cluster's loop uses these.
    private readonly DiskWatch _disks = new();
    private readonly SkewWatch _skew = new();
    private readonly UsageCounter _stored;
    private bool _hasWaited;

    // For the fields below.
    private readonly Lock _gate = new();
    private readonly TrafficWatch _traffic;
    private DoctorFacts _sampled;
    private string? _problem = "it has not sampled its cluster yet";

    /// <summary>Starts to measure. Disposing it stops that.</summary>
    public ClusterMonitor(LocalRegion region, MemberCluster cluster, Clock clock, ILogger groupsLogger, ILogger logger)
    {
        GroupSampler Sampler() => region.Clusters.Named(cluster.Name).Groups;
        (_region, _ledger, _clock, Groups) = (region, cluster.View, clock, new(region.Region, Sampler, cluster.View, clock, groupsLogger));
        (_sampler, _stored, _traffic) = (new(() => Sampler().Open(), clock), new(region.Region, Guid.NewGuid()), new(clock.WallMs));
        _sampled = NoFacts(clock.Monotonic);
        _clusterLoop = new("measuring the cluster", MaxPause, clock, logger);
        _clusterLoop.Start(SampleClusterAsync);
    }

    public GroupMonitor Groups { get; }

    /// <summary>The brokers' disks at the last sample.</summary>
    public IReadOnlyList<DiskForecast> Disks => Volatile.Read(ref _sampled).Disks;

    private bool IsRecent => _clock.Monotonic - _sampled.Cluster.At <= MaxAge;

    /// <summary>Writes metrics in Prometheus' text format.</summary>
    public void WriteMetrics(TextWriter writer, string labels)
    {
        Groups.WriteMetrics(writer, labels);
        var metrics = new MetricWriter(writer, labels);
        lock (_gate)
        {
            metrics.Write(
                "federation_cluster_sample_age_seconds", "gauge", "Time since the sizes and disks of the region's cluster were measured.",
                Math.Round((_clock.Monotonic - _sampled.Cluster.At).TotalSeconds, 1));
            TrafficMetrics.Write(metrics, Facts(), _traffic);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _clusterLoop.DisposeAsync().ConfigureAwait(false);
        await _sampler.DisposeAsync().ConfigureAwait(false);
        await Groups.DisposeAsync().ConfigureAwait(false);
    }

    public async Task<MeasureAnswer> AnswerAsync(MeasureCall call, CancellationToken cancel)
    {
        if (call is MeasureCall.NoteTraffic note)
        {
            lock (_gate)
            {
                _traffic.Add(note.Report, _clock.WallMs);
            }

            return new();
        }

        await _firstSample.Task.WaitAsync(MinPause, _clock.Provider, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            var view = new TrafficResources(Facts(), _traffic, _clock.WallMs);
            var answer = call switch
            {
                MeasureCall.ReadRegion read => new() { Region = view.Region(read.Audience, read.WithSamples) },
                MeasureCall.ReadTenants read => new() { Tenants = view.Tenants(read.Audience) },
                MeasureCall.ReadBusiest read => new() { Topics = view.Busiest(read.Audience, read.Limit) },
                MeasureCall.ReadTopics read => new() { Topics = view.Topics(read.ClusterNames) },
                MeasureCall.ReadTopic read => new() { Topic = view.Topic(read.Tenant, read.Name) },
                MeasureCall.ReadBrokers => new() { Brokers = view.Brokers() },
                MeasureCall.Examine examine => Examine(examine.Audience),
                _ => throw new IOException($"{call.GetType().Name} is no request about measurements"),
            };
            return answer with { Problem = _problem ?? (IsRecent ? answer.Problem : "its cluster has not been sampled lately; its log has the reason") };
        }
    }

    private MeasureAnswer Examine(Audience audience)
    {
        var groups = Groups.All;
        var facts = Facts() with { Producers = _traffic.Producers(_clock.WallMs), Groups = groups ?? [] };
        return new()
        {
            Findings = Doctor.Examine(facts, audience),
            Readings = ReadingChecks.In(facts, audience),
            Problem = groups is null ? "the lag of its groups has not been measured lately" : null,
        };
    }

    private DoctorFacts Facts() => IsRecent ? _sampled with { Image = _ledger.Image } : NoFacts(_sampled.Cluster.At);

    private DoctorFacts NoFacts(Instant at) => new(_region.Region, _ledger.Image, new(at, Controller: -1, [], new Dictionary<string, TopicSample>()));

    private async Task<TimeSpan> SampleClusterAsync(CancellationToken cancel)
    {
        // The first sample must not delay the start of the process.
        if (!_hasWaited)
        {
            _hasWaited = true;
            return FirstPause;
        }

        try
        {
            var beganMs = _clock.WallMs;
            var cluster = await _sampler.SampleAsync(cancel).ConfigureAwait(false);
            var facts = new DoctorFacts(_region.Region, _ledger.Image, cluster) { Disks = _disks.Observe(cluster) };
            var limited = cluster.Topics.Keys.Where(name => facts.IsHomeOf(name) && PolicyChecks.MaxRetentionOf(name, facts.Image) > 0);
            var retentions = await _sampler.RetentionsAsync(limited, cancel).ConfigureAwait(false);
            facts = facts with { Retentions = retentions ?? _sampled.Retentions };
            if (_skew.Observe(cluster, name => facts.IsHomeOf(name) && Doctor.IsApplications(name, facts.Image)))
            {
                await SampleKeysAsync(cluster, cancel).ConfigureAwait(false);
            }

            lock (_gate)
            {
                _traffic.Observe(cluster, facts.Image, beganMs);
                (_sampled, _problem) = (facts with { Hot = _skew.Hot }, cluster.Problem);
            }

            CountStored(cluster, facts.Image);
            var pause = MinPause + (PausePerPartition * cluster.Topics.Values.Sum(static topic => topic.Partitions.Count));
            return pause < MaxPause ? pause : MaxPause;
        }
        catch (IOException e)
        {
            // The health checks report a cluster that does not answer.
            lock (_gate)
            {
                _problem = $"its cluster cannot be sampled: {e.Message}";
            }

            return FirstPause;
        }
        finally
        {
            _firstSample.TrySetResult();
        }
    }

    private async Task SampleKeysAsync(ClusterSample cluster, CancellationToken cancel)
    {
        foreach (var partition in _skew.Hot.OrderBy(static hot => (hot.Keys is not null, Random.Shared.Next())).Take(MaxKeyReads).Select(static hot => hot.Partition))
        {
            if (cluster.Topics[partition.Topic].Partitions.First(one => one.Index == partition.Partition).Log is { } log
                && await _sampler.KeysAsync(partition, log, cancel).ConfigureAwait(false) is { } keys)
            {
                _skew.NoteKeys(partition, keys);
            }
        }
    }

    /// <summary>On Apache Kafka, topics that are no tenant's may have a dot in their names too.</summary>
    private void CountStored(ClusterSample cluster, FederationImage image)
    {
        var used = cluster.Stored.Where(tenant => image.Tenants.Find(tenant.Key) is not null)
            .Select(tenant =>
                (UsageNames.KeyOf(image.Tenants, tenant.Key), new TenantUsage(0, 0, 0, tenant.Value.Bytes ?? 0, tenant.Value.RemoteBytes)));
        if (_stored.Add(used, _clock.WallMs) is { } sheet)
        {
            _region.Usage?.Put(sheet);
        }
    }
}
