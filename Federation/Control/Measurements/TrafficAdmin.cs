using Federation.Core.Health;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Measurements;

/// <summary>Answers requests about traffic, sizes and brokers with the measurements of all regions. It needs no control quorum, and has no state. Thread-safe.</summary>
internal sealed class TrafficAdmin(IFederationView ledger, ControlOptions options)
{
    public async Task<TrafficOverview> OverviewAsync(Audience audience, bool withSamples, CancellationToken cancel)
    {
        var regions = await RegionAnswers.AskAsync(options, audience, new MeasureCall.ReadRegion(audience, withSamples), cancel).ConfigureAwait(false);
        var links = regions.All(static answer => answer.Links).Concat(UnknownLinks(ledger.Image, audience, [.. regions.Unknown.Select(static region => region.Region)]));
        return new([.. regions.Each(static answer => answer.Region)], [.. links.DistinctBy(static link => (link.Source, link.Region))], regions.Unknown);
    }

    /// <summary>A link is measured by the region of its mirrors. These are the links of the ledger into regions without measurements.</summary>
    internal static IEnumerable<LinkTraffic> UnknownLinks(FederationImage image, Audience audience, IReadOnlyList<string> regions) => regions.SelectMany(region => image.Topics.Values
        .Where(topic => topic.Mirrors.Any(mirror => mirror.Name == region) && audience.Sees(topic.Tenant.Name)).GroupBy(static topic => topic.Home.Name)
        .Select(topics => new LinkTraffic(topics.Key, region, "unknown", topics.Sum(static topic => topic.Partitions), BytesPerSecond: null, LagMs: null, LagRecords: -1, Samples: null)));

    public async Task<TenantTrafficList> TenantsAsync(Audience audience, CancellationToken cancel)
    {
        var regions = await RegionAnswers.AskAsync(options, audience, new MeasureCall.ReadTenants(audience), cancel).ConfigureAwait(false);
        var tenants = regions.All(static answer => answer.Tenants).GroupBy(static tenant => tenant.Tenant).Select(static same => new TenantTraffic(
            same.Key, TrafficRate.Sum(same.Select(static tenant => tenant.Rate)), SumOf(same.Select(static tenant => tenant.StoredBytes)), same.Sum(static tenant => tenant.RemoteBytes)));
        return new(
            [.. tenants.OrderByDescending(static tenant => TrafficResources.WeightOf(tenant.Rate, tenant.StoredBytes)).ThenBy(static tenant => tenant.Tenant, StringComparer.Ordinal)],
            regions.Unknown);
    }

    /// <summary>The busiest topics, and then the largest. A topic may be among the busiest of one region only, so all regions are then asked for the same topics.</summary>
    public async Task<TopicTrafficList> BusiestAsync(Audience audience, int limit, CancellationToken cancel)
    {
        var regions = await RegionAnswers.AskAsync(options, audience, new MeasureCall.ReadBusiest(audience, limit), cancel).ConfigureAwait(false);
        var list = await TopicsAsync(audience, [.. regions.All(static answer => answer.Topics).Select(static topic => (topic.Tenant, topic.Name)).Distinct()], cancel).ConfigureAwait(false);
        var busiest = list.Topics.OrderByDescending(static topic => TrafficResources.WeightOf(topic.Rate, topic.SizeBytes))
            .ThenBy(static topic => QualifiedName.Of(topic.Tenant, topic.Name), StringComparer.Ordinal).Take(limit);
        return new([.. busiest], [.. regions.Unknown.UnionBy(list.Unknown, static region => region.Region)]);
    }

    /// <summary>Some topics, in their order. An active-active topic is the sum of its regional topics.</summary>
    /// <param name="only">The region whose measurements count; null for all.</param>
    public async Task<TopicTrafficList> TopicsAsync(
        Audience audience, IReadOnlyList<(string Tenant, string Name)> topics, CancellationToken cancel, string? only = null)
    {
        var wholes = ledger.Image.ActiveActive;
        IEnumerable<string> PartsOf((string Tenant, string Name) topic) =>
            (wholes.GetValueOrDefault(QualifiedName.Of(topic.Tenant, topic.Name))?.AllNames() ?? [topic.Name]).Select(name => QualifiedName.Of(topic.Tenant, name));

        var regions = await ReadAsync(audience, topics.SelectMany(PartsOf), cancel).ConfigureAwait(false);
        var known = regions.Answers.Where(one => one.Region == (only ?? one.Region)).SelectMany(static one => one.Answer.Topics)
            .ToLookup(static topic => QualifiedName.Of(topic.Tenant, topic.Name));
        return new(
            [
                .. topics.Select(topic => (Topic: topic, Parts: PartsOf(topic).Where(known.Contains).Select(part => known[part]).ToList())).Where(static one => one.Parts.Count > 0)
                    .Select(static one => new TopicTraffic(
                        one.Topic.Tenant, one.Topic.Name, TrafficRate.Sum(one.Parts.SelectMany(static part => part).Select(static region => region.Rate)),
                        SumOf(one.Parts.Select(static part => part.Max(static region => region.SizeBytes))), one.Parts.Sum(static part => part.Max(static region => region.RemoteBytes)))),
            ],
            regions.Unknown);
    }

    /// <summary>What each region has measured of some topics.</summary>
    public Task<RegionAnswers> ReadAsync(Audience audience, IEnumerable<string> clusterNames, CancellationToken cancel) =>
        RegionAnswers.AskAsync(options, audience, new MeasureCall.ReadTopics([.. clusterNames.Distinct()]), cancel);

    public async Task<TopicTrafficDetails> TopicAsync(string tenant, string name, Audience audience, CancellationToken cancel)
    {
        var regions = await RegionAnswers.AskAsync(options, audience, new MeasureCall.ReadTopic(tenant, name), cancel).ConfigureAwait(false);
        return new(tenant, name, [.. regions.Each(static answer => answer.Topic)], regions.Unknown);
    }

    public async Task<BrokerList> BrokersAsync(CancellationToken cancel)
    {
        var regions = await RegionAnswers.AskAsync(options, Audience.All, new MeasureCall.ReadBrokers(), cancel).ConfigureAwait(false);
        return new([.. regions.All(static answer => answer.Brokers)], regions.Unknown);
    }

    /// <summary>Null if no size is known.</summary>
    private static long? SumOf(IEnumerable<long?> sizes) => sizes.Aggregate((long?)null, static (sum, size) => size is null ? sum : (sum ?? 0) + size);
}
