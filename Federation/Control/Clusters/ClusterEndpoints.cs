using Federation.Control.Access;
using Federation.Control.Http;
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

        // A topic without a tenant is one of the development tenant.
        ClusterInspector Of(string? cluster, string? topic = null, string? tenant = null) =>
            options.Clusters?.Choose(options, cluster, topic is null ? null : tenant ?? DevelopmentTenant) is { IsDefault: false } further ? new(further.Address, options.Clock) : configured;

        app.MapMethods("/v1/cluster", Reads.Methods, (string? cluster, string? topic, string? tenant, CancellationToken cancel) => DescribeAsync(Of(cluster, topic, tenant), cancel))
            .Produces<ClusterResource>().For(Scope.Federation);
        app.MapMethods("/v1/topics/{name}/partitions", Reads.Methods, async (string name, string? tenant, CancellationToken cancel) =>
            await Of(null, name, tenant).PartitionsAsync(NameOf(options, name, tenant)!, cancel).ConfigureAwait(false) is { } partitions
                ? Results.Json(partitions, ClusterJson.Default.PartitionList)
                : Problems.Result(StatusCodes.Status404NotFound, $"the cluster of {options.Region} has no topic {name} of tenant {tenant ?? DevelopmentTenant}"))
            .Produces<PartitionList>().For(Scope.Tenant);
        app.MapPost("/v1/cluster/moves", async (MoveReplicasBody body, string? cluster, int? atMost, CancellationToken cancel) =>
            Answer(await new ReplicaMover(Of(cluster, body.Topic, body.Tenant)).MoveAsync(body, NameOf(options, body.Topic, body.Tenant), cancel, atMost).ConfigureAwait(false)))
            .Produces<ReplicaMoveList>().For(Scope.Federation);
        app.MapDelete("/v1/cluster/moves", async (string? cluster, string? topic, string? tenant, CancellationToken cancel) =>
            Answer(await new ReplicaMover(Of(cluster, topic, tenant)).CancelAsync(NameOf(options, topic, tenant), cancel).ConfigureAwait(false)))
            .Produces<ReplicaMoveList>().For(Scope.Federation);
        app.MapPost("/v1/cluster/leaders", async (string? cluster, string? topic, string? tenant, CancellationToken cancel) =>
        {
            var chosen = Of(cluster, topic, tenant);
            await new ReplicaMover(chosen).ElectAsync(NameOf(options, topic, tenant), cancel).ConfigureAwait(false);
            return await DescribeAsync(chosen, cancel).ConfigureAwait(false);
        }).Produces<ClusterResource>().For(Scope.Federation);
        app.MapPost("/v1/cluster/min-insync-replicas", async (int value, string? cluster, CancellationToken cancel) =>
            await new ReplicaMover(Of(cluster)).RequireInSyncAsync(value, cancel).ConfigureAwait(false) is { } refusal
                ? Answer(refusal)
                : await DescribeAsync(Of(cluster), cancel).ConfigureAwait(false)).Produces<ClusterResource>().For(Scope.Federation);
    }

    private static async Task<IResult> DescribeAsync(ClusterInspector cluster, CancellationToken cancel) =>
        Results.Json(await cluster.DescribeAsync(cancel).ConfigureAwait(false), ClusterJson.Default.ClusterResource);

    /// <summary>The topic's name on the region's cluster; null if no topic is named.</summary>
    private static string? NameOf(RegionHttpOptions options, string? topic, string? tenant)
    {
        var whose = tenant ?? DevelopmentTenant;
        return topic is null ? null : $"{whose}.{options.Control.ActiveActive.NameIn(options.Region, whose, topic)}";
    }

    private static IResult Answer(MoveOutcome outcome) => outcome.Error == FederationError.None
        ? Results.Json(new ReplicaMoveList(outcome.Moves) { Begun = outcome.Begun }, ClusterJson.Default.ReplicaMoveList)
        : Problems.Result(outcome.Error, outcome.Message);
}
