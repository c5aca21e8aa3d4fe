using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.TenantMoves;

/// <summary>
/// The procedure that finds topics on a cluster where the ledger knows nothing of their tenant: after the ledger was restored from a
/// backup that is older than a move, or after a take-over. It only reports them.
/// </summary>
internal sealed class StrayTopics
{
    private const short MetadataVersion = 12;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ShortestPause = TimeSpan.FromSeconds(3);

    private readonly RegionMachine _machine;
    private volatile ImmutableList<(TenantId Tenant, string Text)> _found = [];
    private volatile ImmutableList<(string Cluster, string Topic)> _forks = [];

    public StrayTopics(RegionMachine machine)
    {
        _machine = machine;
        machine.Repeat(Watch, Interval);
    }

    /// <summary>Thread-safe.</summary>
    public IEnumerable<(TenantId Tenant, string Text)> Found => _found;

    /// <summary>The topics that <see cref="CopyFork"/> has created. The ledger does not know them either. Thread-safe.</summary>
    public IEnumerable<(string Cluster, string Topic)> Forks => _forks;

    /// <summary>A fork moves with its tenant. Its copies on the target and on the old cluster need no decision of their own.</summary>
    internal static bool IsKeptFork(FederationImage image, FederatedCluster cluster, string name) =>
        CopyFork.IsName(name) && QualifiedName.Parse(name).Tenant is var tenant
        && image.OldCopyOn(cluster, tenant)?.Topics.ContainsKey(name) != true
        && !(image.MoveOf(cluster.Region, tenant) is { } move && move.To == cluster.Name && move.Topics.ContainsKey(name));

    private static bool IsStray(FederationImage image, FederatedCluster cluster, string tenant) =>
        image.Tenants.Find(tenant) is { State: not TenantState.Deleted } && image.PlacementOf(cluster.Region, tenant) != cluster.Name
        && image.MoveOf(cluster.Region, tenant)?.To != cluster.Name && image.OldCopyOn(cluster, tenant) is null;

    private IEnumerable<RegionCall> Watch()
    {
        // Other applications have topics on a cluster that is imported, or is about to be.
        var (before, found) = (_machine.Image, new List<(TenantId, string)>());
        var forks = new List<(string, string)>();
        var clusters = before.HasSeveralClusters(_machine.Region) ? before.ClustersOf(_machine.Region) : [];
        foreach (var cluster in clusters.Where(static one => one.TakesTenants || one is { Owner: null, Kind: ClusterKind.Federation }))
        {
            var list = new KafkaCall<MetadataRequest, MetadataResponse>(null, new() { Topics = null }, MetadataVersion)
            {
                Cluster = cluster.Name,
                MayFail = true,
            };
            yield return list;
            var names = list.Failure is null ? list.Answer.Topics.Select(static topic => topic.Name ?? "") : [];
            forks.AddRange(names.Where(name => IsKeptFork(_machine.Image, cluster, name)).Select(name => (cluster.Name, name)));
            names = names.Where(name =>
                !CopyFork.IsName(name) && (before.CopyOn(cluster.Name, name) ?? _machine.Image.CopyOn(cluster.Name, name)) is null);
            foreach (var topics in names.GroupBy(static name => QualifiedName.Parse(name).Tenant))
            {
                if (IsStray(before, cluster, topics.Key) && IsStray(_machine.Image, cluster, topics.Key))
                {
                    var (tenant, own) = (new TenantId(topics.Key), before.PlacementOf(cluster.Region, topics.Key));
                    found.Add((tenant, $"tenant {tenant} is on {own}, but {cluster.Name} has its topics {MovePlan.Named(topics)}. "
                        + $"{LastCopy.HowToTakeOver(tenant, cluster.Name)} continues with them, and with --dry-run compares both. "
                        + $"If they are not needed, delete them with a Kafka client at a broker of {cluster.Name}"));
                }
            }
        }

        (_found, _forks) = ([.. found], [.. forks]);
        yield return new Pause(ShortestPause);
        yield return new Pause(Interval)
        {
            Until = image => image.Placements != before.Placements || image.SharedCopies != before.SharedCopies,
        };
    }
}
