using Federation.Control.Access;
using Federation.Core.Homes;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Http;

/// <summary>`GET /v1/topics`: federated topics and, if the request asks for them, local ones and the topics' groups. Only those of the page are described.</summary>
internal static class TopicListEndpoint
{
    public static void Map(WebApplication app, ControlNode control) => app.MapMethods("/v1/topics", Reads.Methods, async (
        Caller caller, int? limit, int? offset, string? search, string? tenant, string? region, bool? local, bool? groups, bool? schemaLogs, CancellationToken cancel) =>
    {
        region = Parameters.RegionOf(region, control.Tenants.Ledger.Image);
        var reading = groups == true ? control.Groups.Recent.GetAsync(cancel) : null;
        var others = local != true ? new([])
            : limit is null ? await control.LocalTopics.ListAsync(tenant, cancel).ConfigureAwait(false)
            : (await control.LocalTopics.Recent.GetAsync(cancel).ConfigureAwait(false)).Value;
        var (rows, page) = new ListQuery(limit, offset, search).Take(
            RowsOf(control.Tenants.Ledger.Image, others.Local ?? []).Where(row => caller.Lists(row.Tenant, tenant) && row.Region == (region ?? row.Region))
                .Where(row => schemaLogs != false || row.Name != FederatedTopic.SchemaLogName)
                .OrderBy(static row => row.ClusterName, StringComparer.Ordinal),
            static row => row.ClusterName);
        var list = new TopicList(await control.DescribeAsync([.. rows.Select(static row => row.Federated).OfType<FederatedTopic>()], cancel).ConfigureAwait(false))
        {
            Local = local == true ? [.. rows.Select(static row => row.Local).OfType<LocalTopicResource>()] : null,
            Unreachable = others.Unreachable,
            Page = page,
        };
        if (reading is not null)
        {
            var (index, _) = await reading.ConfigureAwait(false);
            list = list with { Groups = [.. rows.DistinctBy(static row => row.ClusterName).Select(row => index.Describe(row.Tenant, row.Name)).OfType<TopicGroups>()] };
        }

        return Results.Json(list, ControlJson.Default.TopicList);
    }).Produces<TopicList>().For(Scope.Filtered);

    /// <summary>A local topic may have been adopted since it was listed.</summary>
    private static IEnumerable<Row> RowsOf(FederationImage image, LocalTopicResource[] local) =>
    [
        .. image.Topics.Select(static topic => new Row(topic.Key, topic.Value.Tenant.Name, topic.Value.Name, topic.Value.Home.Name, topic.Value, Local: null)),
        .. local.Select(static topic => new Row(QualifiedName.Of(topic.Tenant, topic.Name), topic.Tenant, topic.Name, topic.Region, Federated: null, topic))
            .Where(row => image.Topics.GetValueOrDefault(row.ClusterName)?.IsIn(new(row.Region)) != true),
    ];

    /// <param name="Region">The home of a federated topic, or the region that has a local one.</param>
    private sealed record Row(string ClusterName, string Tenant, string Name, string Region, FederatedTopic? Federated, LocalTopicResource? Local);
}
