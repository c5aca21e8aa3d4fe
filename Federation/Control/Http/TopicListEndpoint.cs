using Federation.Control.Access;
using Federation.Control.Grants;
using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Http;

/// <summary>`GET /v1/topics`: federated topics and, if the request asks for them, local ones and the topics' groups. Only those of the page are described.</summary>
internal static class TopicListEndpoint
{
    public static void Map(WebApplication app, ControlNode control) => app.MapMethods("/v1/topics", Reads.Methods, async (
        Caller caller, int? limit, int? offset, string? search, string? tenant, string? region, bool? local, bool? groups,
        bool? schemaLogs, bool? commitLogs, bool? shared, string? sort, CancellationToken cancel) =>
    {
        region = Parameters.RegionOf(region, control.Tenants.Ledger.Image);
        var isBySize = Parameters.OneOf(nameof(sort), sort, "name", "size") == "size";
        var reading = groups == true ? control.Groups.Recent.GetAsync(cancel) : null;
        var others = local != true ? new([])
            : limit is null ? await control.LocalTopics.ListAsync(tenant, cancel).ConfigureAwait(false)
            : (await control.LocalTopics.Recent.GetAsync(cancel).ConfigureAwait(false)).Value;

        // Scripts may expect the commit logs of bundles in the plain list.
        var hasLogs = commitLogs ?? (local is null && limit is null);
        var all = RowsOf(control.Tenants.Ledger.Image, others.Local ?? [])
            .Concat(shared == true ? SharedRowsOf(control.Tenants.Ledger.Image) : [])
            .Where(row => caller.Lists(row.Tenant, tenant) && row.Region == (region ?? row.Region))
            .Where(row => schemaLogs != false || row.Name != FederatedTopic.SchemaLogName)
            .Where(row => hasLogs || !TenantNames.IsInternalTopic(row.Name))
            .OrderBy(static row => row.ClusterName, StringComparer.Ordinal).ToList();
        var (sorted, unmeasured) = isBySize ? await BySizeAsync(control, caller, all, cancel).ConfigureAwait(false) : (all, []);
        var (rows, page) = new ListQuery(limit, offset, search).Take(sorted, static row => row.ClusterName);
        var own = await control.DescribeAsync([.. rows.Select(static row => row.Federated).OfType<FederatedTopic>()], cancel)
            .ConfigureAwait(false);
        var list = new TopicList([.. own, .. rows.Select(static row => row.Shared).OfType<TopicResource>()])
        {
            Local = local == true ? [.. rows.Select(static row => row.Local).OfType<LocalTopicResource>()] : null,
            Unreachable = unmeasured is [] ? others.Unreachable : [.. (others.Unreachable ?? []).UnionBy(unmeasured, one => one.Region)],
            Sizes = isBySize ? [.. rows.Select(static row => new TopicSize(row.Tenant, row.Name, row.Region, row.Bytes))] : null,
            Page = page,
        };
        if (reading is not null)
        {
            var (index, _) = await reading.ConfigureAwait(false);
            list = list with { Groups = [.. rows.DistinctBy(static row => row.ClusterName).Select(row => index.Describe(row.Tenant, row.Name)).OfType<TopicGroups>()] };
        }

        return Results.Json(list, ControlJson.Default.TopicList);
    }).Produces<TopicList>().For(Scope.Filtered);

    /// <summary>The largest first. A federated topic has the size of its largest replica.</summary>
    private static async Task<(List<Row>, UnreachableRegion[])> BySizeAsync(
        ControlNode control, Caller caller, List<Row> rows, CancellationToken cancel)
    {
        var regions = await control.Traffic.ReadAsync(new(caller.Operator.Tenants), rows.Select(static row => row.ClusterName), cancel)
            .ConfigureAwait(false);
        var sizes = regions.Answers.SelectMany(static one => one.Answer.Topics.Select(topic => (one.Region, Topic: topic)))
            .ToLookup(static one => (one.Topic.Tenant, one.Topic.Name));
        long? SizeOf(Row row) => sizes[(row.Tenant, row.Name)]
            .Where(one => row.Federated?.IsIn(new(one.Region)) ?? one.Region == row.Region)
            .Max(static one => one.Topic.RemoteBytes > one.Topic.SizeBytes ? one.Topic.RemoteBytes : one.Topic.SizeBytes);
        return (
            [.. rows.Select(row => row with { Bytes = SizeOf(row) }).OrderByDescending(static row => row.Bytes)],
            [.. regions.Unknown.Select(static one => new UnreachableRegion(one.Region, one.Reason))]);
    }

    /// <summary>A local topic may have been adopted since it was listed.</summary>
    private static IEnumerable<Row> RowsOf(FederationImage image, LocalTopicResource[] local) =>
    [
        .. image.Topics.Select(static topic => new Row(topic.Key, topic.Value.Tenant.Name, topic.Value.Name, topic.Value.Home.Name, topic.Value, Local: null)),
        .. local.Select(static topic => new Row(QualifiedName.Of(topic.Tenant, topic.Name), topic.Tenant, topic.Name, topic.Region, Federated: null, topic))
            .Where(row => image.Topics.GetValueOrDefault(row.ClusterName)?.IsIn(new(row.Region)) != true),
    ];

    private static IEnumerable<Row> SharedRowsOf(FederationImage image) =>
        from grant in GrantResources.All(image)
        where grant.Alias is not null
        let topic = GrantResources.AsTopic(image, grant)
        select new Row(QualifiedName.Of(topic.Tenant, topic.Name), topic.Tenant, topic.Name, topic.Home, null, null) { Shared = topic };

    /// <param name="Region">The home of a federated topic, or the region that has a local one.</param>
    private sealed record Row(
        string ClusterName, string Tenant, string Name, string Region, FederatedTopic? Federated, LocalTopicResource? Local)
    {
        public long? Bytes { get; init; }

        public TopicResource? Shared { get; init; }
    }
}
