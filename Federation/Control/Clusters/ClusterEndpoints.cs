using Federation.Control.Access;
using Federation.Control.Grants;
using Federation.Control.Http;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Clusters;

/// <summary>`/v1/cluster`: the brokers of one of the region's clusters, the state of their partitions, and moves of replicas between them.</summary>
internal static class ClusterEndpoints
{
    private static readonly string DevelopmentTenant = TenantId.Development.Name;

    public static void Map(WebApplication app, RegionHttpOptions options)
    {
        if (options.Cluster is not { } configured)
        {
            return;
        }

        // A topic without a tenant is one of the development tenant. The request may name only a topic, so a failure has to name the cluster.
        async Task<IResult> OnAsync(string? cluster, string? topic, string? tenant, Func<ClusterInspector, Task<IResult>> work)
        {
            var chosen = options.Clusters?.Choose(options, cluster, topic is null ? null : tenant ?? DevelopmentTenant);
            try
            {
                var isConfigured = chosen is null or { IsDefault: true, Address.Names: null };
                return await work(isConfigured ? configured : new(chosen!.Address, options.Clock)).ConfigureAwait(false);
            }
            catch (IOException e) when (chosen is not null)
            {
                throw new IOException(options.Control.Tenants.Ledger.Image.About(options.Region, chosen.Name, e.Message), e);
            }
        }

        app.MapMethods("/v1/cluster", Reads.Methods, (string? cluster, string? topic, string? tenant, CancellationToken cancel) =>
            OnAsync(cluster, topic, tenant, chosen => DescribeAsync(chosen, cancel)))
            .Produces<ClusterResource>().For(Scope.Federation);
        app.MapMethods("/v1/topics/{name}/partitions", Reads.Methods, async (
            string name, string? tenant, string? region, CancellationToken cancel) =>
        {
            var (control, whose) = (options.Control, tenant ?? DevelopmentTenant);
            var place = new RegionId(Parameters.RegionOf(region, control.Tenants.Ledger.Image) ?? options.Region.Name);
            var image = control.Tenants.Ledger.Image;
            var call = new AdminCall.ReadPartitions(Aliases.Resolve(image, whose, control.ActiveActive.NameIn(place, whose, name)));
            IResult Show(PartitionList? list) => list is not null && !Aliases.IsAbsent(image, whose, name, place)
                ? Results.Json(list, ClusterJson.Default.PartitionList)
                : Problems.Result(StatusCodes.Status404NotFound, $"tenant {whose} has no topic {name} in {place}");
            return place != options.Region
                ? Show((await control.Admin.AskAsync(place, whose, call, cancel).ConfigureAwait(false)).Partitions)
                : await OnAsync(null, name, tenant, async own => Show(await own.PartitionsAsync(call.Topic, cancel).ConfigureAwait(false)))
                    .ConfigureAwait(false);
        }).Produces<PartitionList>().For(Scope.Tenant);
        app.MapPost("/v1/cluster/moves", (MoveReplicasBody body, string? cluster, int? atMost, CancellationToken cancel) => OnAsync(cluster, body.Topic, body.Tenant, async chosen =>
            Answer(await new ReplicaMover(chosen).MoveAsync(body, NameOf(options, body.Topic, body.Tenant), cancel, atMost).ConfigureAwait(false))))
            .Produces<ReplicaMoveList>().For(Scope.Federation);
        app.MapDelete("/v1/cluster/moves", (string? cluster, string? topic, string? tenant, CancellationToken cancel) => OnAsync(cluster, topic, tenant, async chosen =>
            Answer(await new ReplicaMover(chosen).CancelAsync(NameOf(options, topic, tenant), cancel).ConfigureAwait(false))))
            .Produces<ReplicaMoveList>().For(Scope.Federation);
        app.MapPost("/v1/cluster/leaders", (string? cluster, string? topic, string? tenant, CancellationToken cancel) => OnAsync(cluster, topic, tenant, async chosen =>
        {
            await new ReplicaMover(chosen).ElectAsync(NameOf(options, topic, tenant), cancel).ConfigureAwait(false);
            return await DescribeAsync(chosen, cancel).ConfigureAwait(false);
        })).Produces<ClusterResource>().For(Scope.Federation);
        app.MapPost("/v1/cluster/min-insync-replicas", (int value, string? cluster, CancellationToken cancel) => OnAsync(cluster, null, null, async chosen =>
            await new ReplicaMover(chosen).RequireInSyncAsync(value, cancel).ConfigureAwait(false) is { } refusal
                ? Answer(refusal)
                : await DescribeAsync(chosen, cancel).ConfigureAwait(false))).Produces<ClusterResource>().For(Scope.Federation);
    }

    private static async Task<IResult> DescribeAsync(ClusterInspector cluster, CancellationToken cancel) =>
        Results.Json(await cluster.DescribeAsync(cancel).ConfigureAwait(false), ClusterJson.Default.ClusterResource);

    /// <summary>The topic's name on the region's cluster; null if no topic is named.</summary>
    private static string? NameOf(RegionHttpOptions options, string? topic, string? tenant)
    {
        var whose = tenant ?? DevelopmentTenant;
        Aliases.CheckOwn(options.Control.Tenants.Ledger.Image, whose, topic ?? "");
        return topic is null ? null : $"{whose}.{options.Control.ActiveActive.NameIn(options.Region, whose, topic)}";
    }

    private static IResult Answer(MoveOutcome outcome) => outcome.Error == FederationError.None
        ? Results.Json(
            new ReplicaMoveList(outcome.Moves) { Begun = outcome.Begun, Brokers = outcome.Brokers }, ClusterJson.Default.ReplicaMoveList)
        : Problems.Result(outcome.Error, outcome.Message);
}
