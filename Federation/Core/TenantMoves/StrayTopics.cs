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
/// backup that is older than a move, or after a take-over. It also finds local topics that a disk from the middle of a move has left
/// without writes. It only reports them.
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

    /// <summary>Whether a topic's tenant has moved and is on this cluster, and no move or take-over is under way.</summary>
    private static bool IsSettled(FederationImage image, FederatedCluster cluster, string name) =>
        QualifiedName.Parse(name).Tenant is var tenant && image.MovesOf(cluster.Region, tenant) is { Move: null }
        && image.PlacementOf(cluster.Region, tenant) == cluster.Name && image.OldCopyOn(cluster, tenant) is null
        && !CopyFork.IsName(name) && image.CopyOn(cluster.Name, name) is null;

    private string DescribeFenced(FederationImage image, IGrouping<TenantId, string> topics)
    {
        var (tenant, own) = (topics.Key, image.PlacementOf(_machine.Region, topics.Key.Name));
        return $"{own} refuses writes to {MovePlan.Named(topics)}, because it has a disk from the middle of a move of tenant {tenant}. "
            + $"{LastCopy.HowToTakeOver(tenant, own)} continues with the records that it has. "
            + "If another finding names a cluster with more records, take that one over instead";
    }

    private IEnumerable<RegionCall> Watch()
    {
        // Other applications have topics on a cluster that is imported, or is about to be.
        var (before, found) = (_machine.Image, new List<(TenantId, string)>());
        var forks = new List<(string, string)>();
        var (fenced, hasAllAnswers) = (new Dictionary<string, ReplicaState>(), true);
        var hasMoves = before.MovedTenants.Values.Any(known => known.Region == _machine.Region);
        var clusters = hasMoves || before.HasSeveralClusters(_machine.Region) ? before.ClustersOf(_machine.Region) : [];
        foreach (var cluster in clusters.Where(static one => one.TakesTenants || one is { Owner: null, Kind: ClusterKind.Federation }))
        {
            var list = new KafkaCall<MetadataRequest, MetadataResponse>(null, new() { Topics = null }, MetadataVersion)
            {
                Cluster = cluster.Name,
                MayFail = true,
            };
            yield return list;
            var names = list.Failure is null ? list.Answer.Topics.Select(static topic => topic.Name ?? "") : [];
            hasAllAnswers &= list.Failure is null;
            var settled = list.Failure is not null || cluster.Kind == ClusterKind.ApacheKafka ? []
                : list.Answer.Topics.Where(topic => topic.ErrorCode == 0 && IsSettled(before, cluster, topic.Name!));
            var ids = settled.ToDictionary(static topic => topic.Name!, static topic => topic.TopicId);
            yield return All.One(TakeOver.FindFenced(_machine, ids, fenced)) with { Cluster = cluster.Name, MayFail = true };
            forks.AddRange(names.Where(name => IsKeptFork(_machine.Image, cluster, name)).Select(name => (cluster.Name, name)));
            names = names.Where(name =>
                !CopyFork.IsName(name) && (before.CopyOn(cluster.Name, name) ?? _machine.Image.CopyOn(cluster.Name, name)) is null);
            foreach (var topics in names.GroupBy(static name => QualifiedName.Parse(name).Tenant))
            {
                if (IsStray(before, cluster, topics.Key) && IsStray(_machine.Image, cluster, topics.Key))
                {
                    var (tenant, own) = (new TenantId(topics.Key), before.PlacementOf(cluster.Region, topics.Key));
                    found.Add((tenant, $"tenant {tenant} is on {own}, but {cluster.Name} has its topics {MovePlan.Named(topics)}. "
                        + $"{LastCopy.HowToTakeOver(tenant, cluster.Name)} continues with them, unless {own} has all their records. "
                        + $"With --dry-run, it only compares. If they are not needed, delete them "
                        + $"with a Kafka client at a broker of {cluster.Name}"));
                }
            }
        }

        // If the ledger is older than a move, the fenced topics are the old ones, and another cluster has to be taken over.
        var tenants = fenced.Keys.GroupBy(static name => new TenantId(QualifiedName.Parse(name).Tenant))
            .Where(topics => hasAllAnswers && !found.Exists(stray => stray.Item1 == topics.Key)
                && before.MovesOf(_machine.Region, topics.Key.Name) == _machine.Image.MovesOf(_machine.Region, topics.Key.Name));
        (_found, _forks) = ([.. found, .. tenants.Select(topics => (topics.Key, DescribeFenced(before, topics)))], [.. forks]);
        yield return new Pause(ShortestPause);
        yield return new Pause(Interval)
        {
            Until = image => image.Placements != before.Placements || image.SharedCopies != before.SharedCopies
                || image.MovedTenants != before.MovedTenants,
        };
    }
}
