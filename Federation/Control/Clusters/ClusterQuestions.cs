using Federation.Control.Importing;
using Federation.Control.Measurements;
using Federation.Control.Regions;

namespace Federation.Control.Clusters;

/// <summary>A region's side of `fed cluster`: only its own processes have to reach its brokers.</summary>
internal static class ClusterQuestions
{
    public static async Task<MeasureAnswer> AnswerAsync(LocalClusters clusters, MeasureCall.OfClusters question, CancellationToken cancel) => question switch
    {
        MeasureCall.CheckCluster check => new() { Clusters = [await CheckAsync(clusters, check, cancel).ConfigureAwait(false)] },
        MeasureCall.Administer(var name, var call) =>
            new() { Admin = await new AdminSteps(clusters.Named(name)).RunAsync(call, cancel).ConfigureAwait(false) },
        MeasureCall.ReadTenant(var tenant) =>
            new() { Tenant = await Clients.TenantQuestions.ReadAsync(clusters.Of(new(tenant)), tenant, cancel).ConfigureAwait(false) },
        MeasureCall.ReadContents { Cluster: var cluster } read => new()
        {
            Contents = await ContentsReader.ReadAsync(
                clusters.Members.AddressOf(cluster) with { Excluded = cluster.Excluded }, cluster.Kind, new(read.Tenant),
                clusters.Clock, cancel).ConfigureAwait(false),
        },
        MeasureCall.ReadClusters { Name: { } name, IsPing: true } =>
            new() { Clusters = [new(name, await clusters.Named(name).Ping.WhySilentAsync(cancel).ConfigureAwait(false))] },
        MeasureCall.ReadClusters { Name: { } name } => new() { Clusters = [await clusters.Named(name).Probe.ReadAsync(cancel).ConfigureAwait(false)] },
        _ => new() { Clusters = await Task.WhenAll(clusters.All.Select(cluster => cluster.Probe.ReadAsync(cancel))).ConfigureAwait(false) },
    };

    private static async Task<ClusterFacts> CheckAsync(LocalClusters clusters, MeasureCall.CheckCluster check, CancellationToken cancel)
    {
        try
        {
            return await new ClusterCheck(check.Cluster.Name, clusters.Members.AddressOf(check.Cluster), clusters.Members.Default.Address, clusters.Clock)
                .RunAsync(cancel).ConfigureAwait(false);
        }
        catch (InvalidDataException e)
        {
            return new(check.Cluster.Name, e.Message);
        }
    }
}
