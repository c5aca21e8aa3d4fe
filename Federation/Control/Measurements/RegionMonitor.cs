using Federation.Clusters;
using Federation.Control.Regions;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Importing;
using Federation.Core.Measurements;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Control;

namespace Federation.Control.Measurements;

/// <summary>
/// Keeps a region's measurements: it samples the links, and has a <see cref="ClusterMonitor"/> for each cluster. Requests are answered from memory. Only the region's active
/// control node runs it, so the samples begin again when another one takes over. Thread-safe.
/// </summary>
public sealed class RegionMonitor : IAsyncDisposable
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMinutes(1);
    private readonly LocalRegion _region;
    private readonly IFederationView _ledger;
    private readonly Clock _clock;
    private readonly ClusterWorkers<ClusterMonitor> _clusters;
    private readonly BackgroundLoop _linkLoop;
    private readonly LinkWatch _links = new();
    private readonly GatewayClients _passed;
    private readonly Lock _gate = new();

    /// <summary>Starts to measure, and to answer the region's requests. Disposing it stops that.</summary>
    /// <param name="loggerOf">Returns the logger for a part of the work on a cluster.</param>
    public RegionMonitor(LocalRegion region, IFederationView ledger, Clock clock, Func<MemberCluster, string, ILogger> loggerOf)
    {
        (_region, _ledger, _clock, _passed) = (region, ledger, clock, new(clock.Monotonic));
        _clusters = new(region.Clusters.Members, cluster => new(region, cluster, clock, loggerOf(cluster, "groups"), loggerOf(cluster, "measurements")));
        _linkLoop = new("measuring the links", RetryAfter, clock, loggerOf(region.Clusters.Members.Default, "measurements"));
        _linkLoop.Start(_ => Task.FromResult(SampleLinks()));
        region.Monitor = this;
    }

    /// <summary>The disks of the default cluster's brokers at the last sample.</summary>
    internal IReadOnlyList<DiskForecast> Disks => _clusters.All[0].Worker.Disks;

    /// <summary>The groups that are in crash loops.</summary>
    public IReadOnlyList<Finding> Findings() => [.. _clusters.All.SelectMany(static one => one.Worker.Groups.Findings())];

    /// <summary>Writes metrics in Prometheus' text format. Those of further clusters have the label `cluster`.</summary>
    public void WriteMetrics(TextWriter writer, string labels)
    {
        foreach (var (cluster, monitor) in _clusters.All)
        {
            monitor.WriteMetrics(writer, cluster.IsDefault ? labels : $"{labels},cluster=\"{cluster.Name}\"");
        }
    }

    public async ValueTask DisposeAsync()
    {
        _region.Monitor = null;
        await _linkLoop.DisposeAsync().ConfigureAwait(false);
        await _clusters.DisposeAsync().ConfigureAwait(false);
    }

    internal async Task<MeasureAnswer> AnswerAsync(MeasureCall call, CancellationToken cancel)
    {
        var (image, clusters) = (_ledger.Image, _clusters.All);
        lock (_gate)
        {
            if (call is MeasureCall.ReadPassedClients asked)
            {
                return new() { Passed = _passed.Of(asked.Tenant, _clock.Monotonic) };
            }

            if (call is MeasureCall.NoteTraffic note)
            {
                _passed.Add(note.Report, image.Clusters.Values.Select(static cluster => cluster.Owner).ToHashSet(), _clock.Monotonic);
            }
        }

        var answer = clusters is [var only] ? await only.Worker.AnswerAsync(call, cancel).ConfigureAwait(false)
            : Join(await Task.WhenAll(clusters
                .Select(one => (one.Cluster, one.Worker, Call: PartOf(call, tenant => image.PlacementOf(_region.Region, tenant) == one.Cluster.Name))).Where(static one => one.Call is not null)
                .Select(async one => Named(image, one.Cluster.Name, await one.Worker.AnswerAsync(one.Call!, cancel).ConfigureAwait(false)))).ConfigureAwait(false));
        if (call is not MeasureCall.ReadRegion read)
        {
            return answer;
        }

        var (mirrors, figures) = (_region.Link.Mirrors(), _region.Link.Figures());
        lock (_gate)
        {
            var links = TrafficResources.Links(_region.Region, mirrors, _links, read.Audience, read.WithSamples);
            return answer with { Links = links.ConvertAll(link => TrafficResources.With(link, figures, read.Audience)) };
        }
    }

    /// <summary>What a call asks of one cluster; null for nothing.</summary>
    /// <param name="holds">Whether a tenant lives on the cluster.</param>
    private static MeasureCall? PartOf(MeasureCall call, Func<string, bool> holds)
    {
        MeasureCall? For(Audience audience) => audience.Tenants?.Any(holds) != false ? call : null;
        return call switch
        {
            MeasureCall.NoteTraffic { Report: var report } => new MeasureCall.NoteTraffic(report with
            {
                Partitions = [.. report.Partitions.Where(counted => holds(counted.Topic.Tenant))],
                Producers = [.. report.Producers.Where(counted => holds(counted.Topic.Tenant))],
            }),
            MeasureCall.ReadTopics read => read.ClusterNames.Where(name => holds(QualifiedName.Parse(name).Tenant)).ToList() is { Count: > 0 } names ? new MeasureCall.ReadTopics(names) : null,
            MeasureCall.ReadTopic read => holds(read.Tenant) ? call : null,
            MeasureCall.ReadRegion read => For(read.Audience),
            MeasureCall.ReadTenants read => For(read.Audience),
            MeasureCall.ReadBusiest read => For(read.Audience),
            MeasureCall.Examine examine => For(examine.Audience),
            _ => call,
        };
    }

    private static MeasureAnswer Join(MeasureAnswer[] answers) => new()
    {
        Problem = string.Join("; ", answers.Select(static answer => answer.Problem).OfType<string>()) is { Length: > 0 } problems ? problems : null,
        Region = answers.Select(static answer => answer.Region).OfType<RegionTraffic>().ToList() is [var first, ..] parts
            ? new(
                first.Region, TrafficRate.Sum(parts.Select(static part => part.Rate)), parts.Exists(static part => part.StoredBytes is not null) ? parts.Sum(static part => part.StoredBytes) : null,
                parts.Sum(static part => part.RemoteBytes), Sum([.. parts.Select(static part => part.Samples).OfType<TrafficSamples>()]))
            : null,
        Tenants = [.. answers.SelectMany(static answer => answer.Tenants)],
        Topics = [.. answers.SelectMany(static answer => answer.Topics)],
        Topic = answers.Select(static answer => answer.Topic).OfType<TopicInRegion>().FirstOrDefault(),
        Brokers = [.. answers.SelectMany(static answer => answer.Brokers)],
        Findings = [.. answers.SelectMany(static answer => answer.Findings)],
        Readings = [.. answers.SelectMany(static answer => answer.Readings)],
    };

    /// <summary>The samples of a cluster begin when it was added.</summary>
    private static TrafficSamples? Sum(List<TrafficSamples> parts)
    {
        if (parts.MinBy(static part => part.StartMs) is not { } oldest)
        {
            return null;
        }

        double[] Add(Func<TrafficSamples, double[]> of) =>
        [
            .. of(oldest).Select((_, step) => Math.Round(parts.Sum(part => of(part).ElementAtOrDefault(step - (int)((part.StartMs - oldest.StartMs) / 1000 / oldest.StepSeconds))), 2)),
        ];
        return oldest with { BytesIn = Add(static part => part.BytesIn), RecordsIn = Add(static part => part.RecordsIn), BytesOut = Add(static part => part.BytesOut) };
    }

    private MeasureAnswer Named(FederationImage image, string cluster, MeasureAnswer answer) => answer with
    {
        Problem = answer.Problem is { } problem ? image.About(_region.Region, cluster, problem) : null,
        Brokers = [.. answer.Brokers.Select(broker => broker with { Cluster = cluster, State = answer.Problem is null ? broker.State : "unknown" })],
        Findings = [.. ClusterFindings.On(image, _region.Region, cluster, answer.Findings)],
    };

    private TimeSpan SampleLinks()
    {
        var (mirrors, bytes) = (_region.Link.Mirrors(), _region.Link.MirroredBytes());
        lock (_gate)
        {
            _links.Observe(mirrors, bytes, _clock.Now);
        }

        return LinkWatch.Interval;
    }
}
