using Federation.Core.Consumers;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Measurements;
using Federation.Core.Mirroring;
using Federation.Core.Tenancy;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Measurements;

/// <summary>Describes one region's measurements for the control API. Create one for each request. Pure.</summary>
internal sealed class TrafficResources(DoctorFacts facts, TrafficWatch traffic, long nowMs)
{
    private ClusterSample Cluster => facts.Cluster;

    /// <summary>Whether a tenant without topics is known to store nothing.</summary>
    private bool HasSizes => Cluster is { Brokers.Count: > 0, Problem: null };

    /// <summary>The order of lists of topics and tenants.</summary>
    public static (double Traffic, long Size) WeightOf(TrafficRate rate, long? sizeBytes) => (rate.BytesIn + rate.BytesOut, sizeBytes ?? 0);

    public RegionTraffic Region(Audience audience, bool withSamples)
    {
        var tenants = Tenants(audience);
        return new(
            facts.Region.Name, TrafficRate.Sum(tenants.Select(static tenant => tenant.Rate)), HasSizes ? tenants.Sum(static tenant => tenant.StoredBytes) : null,
            tenants.Sum(static tenant => tenant.RemoteBytes), withSamples ? Describe(traffic.SamplesOf(tenants.Select(static tenant => tenant.Tenant), nowMs)) : null);
    }

    /// <summary>The bytes and the history of a link are those of all tenants, so only operators of the whole federation get them.</summary>
    public static List<LinkTraffic> Links(RegionId region, IEnumerable<PartitionMirrorStatus> mirrors, LinkWatch links, Audience audience, bool withSamples) =>
    [
        .. LinkState.Of(audience.Tenants is null ? mirrors : mirrors.Where(mirror => audience.Sees(QualifiedName.Parse(mirror.Topic).Tenant)))
            .OrderBy(static link => link.Source, StringComparer.Ordinal).Select(link => new LinkTraffic(
                link.Source, region.Name, link.State == MirrorState.CatchingUp ? "catching-up" : link.State.ToString().ToLowerInvariant(), link.Partitions,
                audience.Tenants is null ? Round(links.BytesPerSecondOf(link.Source)) : null, link.LagMs, link.LagRecords,
                audience.Tenants is null && withSamples
                    ? [.. links.PointsOf(link.Source).Select(static point => new LinkSample(point.TimeMs, Round(point.BytesPerSecond), point.LagMs, point.LagRecords))]
                    : null)),
    ];

    /// <summary>Adds a link's round trip. Its saving is that of all tenants, like its bytes.</summary>
    public static LinkTraffic With(LinkTraffic link, IReadOnlyDictionary<RegionId, Core.Links.LinkFigures> figures, Audience audience)
    {
        var (measured, seesAll) = (figures.GetValueOrDefault(new(link.Source)), audience.Tenants is null);
        return link with
        {
            RoundTripMs = measured.RoundTripMs is { } roundTrip ? Round(roundTrip) : null,
            Saving = seesAll && measured.Saving is { } saving ? Round(saving) : null,
        };
    }

    public List<TenantTraffic> Tenants(Audience audience) =>
    [
        .. Cluster.Stored.Keys.Union(traffic.Tenants).Where(tenant => IsShown(tenant, audience)).Select(tenant => new TenantTraffic(
            tenant, Describe(traffic.RatesOf(tenant, nowMs)), Cluster.Stored.GetValueOrDefault(tenant).Bytes ?? (HasSizes ? 0 : null), Cluster.Stored.GetValueOrDefault(tenant).RemoteBytes)),
    ];

    public List<TopicTraffic> Busiest(Audience audience, int limit) =>
    [
        .. Topics(Cluster.Topics.Keys.Union(traffic.Topics.Keys).Where(topic => QualifiedName.Parse(topic) is var (tenant, name) && IsShown(tenant, audience) && !TenantNames.IsInternalTopic(name)))
            .OrderByDescending(static topic => WeightOf(topic.Rate, topic.SizeBytes)).Take(limit),
    ];

    public List<TopicTraffic> Topics(IEnumerable<string> clusterNames) => [.. clusterNames.Select(Summarize).OfType<TopicTraffic>()];

    /// <summary>Null if the region neither has the topic, nor has forwarded writes to it.</summary>
    public TopicInRegion? Topic(string tenant, string name)
    {
        var clusterName = QualifiedName.Of(tenant, ActiveActiveTopic.NameIn(facts.Region, facts.Image, new(tenant), name) ?? name);
        if (Summarize(clusterName) is not { } summary)
        {
            return null;
        }

        var watch = traffic.Topics.GetValueOrDefault(clusterName) ?? new();
        var sampled = (Cluster.Topics.GetValueOrDefault(clusterName)?.Partitions ?? []).ToDictionary(static partition => partition.Index);
        return new(facts.Region.Name, summary.Rate, Describe(watch.SamplesAt(traffic.SinceMs, nowMs)), [.. sampled.Keys.Union(watch.Partitions).Order().Select(index =>
        {
            var at = sampled.GetValueOrDefault(index);
            return new PartitionTraffic(
                index, Describe(watch.RatesOf(index, nowMs)), at?.SizeBytes, at?.RemoteBytes ?? 0, at?.Log?.Start, at?.Log?.End, at?.Leader >= 0 ? at.Leader : null,
                [.. at?.Replicas ?? []], [.. at?.InSync ?? []]);
        })]);
    }

    public List<BrokerResource> Brokers() =>
    [
        .. Cluster.Brokers.Select(broker => new BrokerResource(
            facts.Region.Name, broker.Id, broker.Address, broker.Rack, broker.State.ToString().ToLowerInvariant(), broker.Id == Cluster.Controller, broker.Leads, broker.Replicas,
            [
                .. facts.Disks.Where(one => one.Broker == broker.Id).Select(static one =>
                    new DiskResource(one.Disk.Directory, one.Disk.TotalBytes, one.Disk.FreeBytes, one.Disk.LogBytes, one.FullInSeconds is { } seconds ? Math.Floor(seconds) : null)),
            ])),
    ];

    private static double Round(double rate) => Math.Round(rate, 2);

    private static TrafficRate Describe(Rates rates) => new(Round(rates.BytesIn), Round(rates.RecordsIn), Round(rates.BytesOut));

    private static TrafficSamples Describe(RateSamples samples) => new(
        samples.StartMs, samples.StepSeconds, Array.ConvertAll(samples.Steps, static step => Round(step.BytesIn)),
        Array.ConvertAll(samples.Steps, static step => Round(step.RecordsIn)), Array.ConvertAll(samples.Steps, static step => Round(step.BytesOut)));

    private bool IsShown(string tenant, Audience audience) => audience.Sees(tenant) && facts.Image.Tenants.Find(tenant) is not null;

    private TopicTraffic? Summarize(string clusterName)
    {
        var (sampled, watch, (tenant, name)) = (Cluster.Topics.GetValueOrDefault(clusterName), traffic.Topics.GetValueOrDefault(clusterName), QualifiedName.Parse(clusterName));
        return sampled is null && watch is null ? null : new(tenant, name, Describe(watch?.RatesAt(nowMs) ?? default), sampled?.SizeBytes, sampled?.RemoteBytes ?? 0);
    }
}
