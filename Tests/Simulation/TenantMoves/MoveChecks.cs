using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Protocol.Wire;
using Tests.Simulation.Kafka;
using static Tests.Simulation.TenantMoves.MoveSimulation;

namespace Tests.Simulation.TenantMoves;

/// <summary>
/// The rules of <see cref="Homes.HomeChecks"/> for a tenant's move. N1: its transactional producer is never fenced. N2: its cluster has every stored record at its offset, and
/// the last commit; no record of a direct writer loses its last copy. N3: it has the same topics and settings, and accepts writes. N4: there is no switch while a client
/// bypasses the gateways. N5: leader epochs never go back. N6: nothing stays stuck or is left behind, and nothing else is deleted.
/// </summary>
internal sealed class MoveChecks(MoveSimulation world)
{
    private readonly List<(string Topic, int Partition, long Offset, long Value)> _stored = [];
    private readonly HashSet<long> _aborted = [];
    private readonly HashSet<long> _saved = [];
    private readonly SortedDictionary<string, (int Partitions, string Retention)> _topics = new(StringComparer.Ordinal);
    private readonly List<(MoveCluster Cluster, long Value, long SinceMs, long AtMs)> _direct = [];

    /// <summary>The group's last commit; -1 if there is none.</summary>
    public long Committed { get; set; } = -1;

    public int Records => _stored.Count;

    public int Switches { get; private set; }

    private bool IsAdministering { get; set; }

    public void Stored(string topic, int partition, long offset, long value, bool isAborted = false)
    {
        if (isAborted)
        {
            _aborted.Add(value);
            return;
        }

        _stored.Add((topic, partition, offset, value));
    }

    public void Bypassed(MoveCluster cluster, long value, long sinceMs) => _direct.Add((cluster, value, sinceMs, world.NowMs));

    /// <summary>An operator saves the records of an old copy that is in use.</summary>
    public void Save(MoveCluster cluster)
    {
        Invariant.Require("N6", _direct.Exists(write => write.Cluster == cluster), $"no client has bypassed the gateways, but the old copy on {cluster.Name} is in use");
        _direct.ForEach(write => _ = write.Cluster == cluster && _saved.Add(write.Value));
    }

    /// <summary>A client changes a topic on the tenant's cluster.</summary>
    public void Administer(MoveCluster cluster, string name, Action change)
    {
        IsAdministering = true;
        change();
        IsAdministering = false;
        if (cluster.Model.Topics.GetValueOrDefault(name) is { } topic)
        {
            _topics[name] = ShapeOf(cluster, topic);
            return;
        }

        _topics.Remove(name);
        _stored.RemoveAll(record => record.Topic == name);
    }

    public void Deleting(MoveCluster cluster, ModelTopic topic)
    {
        if (IsAdministering)
        {
            return;
        }

        var old = world.Image.OldCopyOn(world.Image.FindCluster(cluster.Name)!, Tenant);
        var isAllowed = old?.IsGivenUp ?? world.Image.MoveOf(Region, Tenant)?.To == cluster.Name;
        Invariant.Require("N6", isAllowed && cluster != world.Present && topic.Name.StartsWith(Tenant, StringComparison.Ordinal), $"{topic.Name} is deleted from {cluster.Name}");
        var kept = world.Present.Model.Find(Orders, 0)!.Entries.Select(static entry => entry.Value).Concat(_saved).ToHashSet();
        Invariant.Require("N2", topic.Name != Orders || _direct.TrueForAll(write => write.Cluster != cluster || kept.Contains(write.Value)), $"{cluster.Name} had the only copy of a record");
    }

    /// <summary>The ledger has given the tenant another cluster.</summary>
    public void Switched(FederationImage before, MoveCluster left)
    {
        Switches++;
        var heldSince = before.MoveOf(Region, Tenant)!.HeldSinceMs - (world.Now.WallMs - world.NowMs);
        Invariant.Require("N4", !_direct.Exists(write => write.Cluster == left && write.SinceMs < heldSince && write.AtMs >= world.NowMs - 100), $"a client still writes to {left.Name} directly");
        Invariant.Require("N5", ShownEpoch(world.Image, world.Present) > ShownEpoch(before, left), "clients see a leader epoch go back");
        CheckPresent();
    }

    public void CheckPresent()
    {
        var cluster = world.Present;
        var topics = cluster.Model.Topics.Values.Where(static topic => topic.Name.StartsWith(Tenant, StringComparison.Ordinal)).ToList();
        var shapes = topics.Select(topic => KeyValuePair.Create(topic.Name, ShapeOf(cluster, topic))).ToList();
        Invariant.Require("N3", shapes.SequenceEqual(_topics), $"{cluster.Name} has {string.Join(' ', shapes)}, not {string.Join(' ', _topics)}");
        var visible = topics.SelectMany(static topic => topic.Logs.SelectMany((log, i) => log.Visible.Select(entry => (topic.Name, i, entry.Offset, entry.Value)))).ToHashSet();
        Invariant.Require("N2", _stored.TrueForAll(visible.Contains), $"{cluster.Name} lacks {_stored.Find(record => !visible.Contains(record))}");
        Invariant.Require("N2", !visible.Any(record => _aborted.Contains(record.Value)), $"{cluster.Name} shows an aborted record");
        Invariant.Require("N2", Committed == (cluster.Offsets.TryGetValue(new(Orders, 0), out var offset) ? offset.Offset : -1), $"{cluster.Name} lacks the commit of offset {Committed}");
    }

    private static (int, string) ShapeOf(MoveCluster cluster, ModelTopic topic) => (topic.Logs.Count, topic.Configs.TryGetValue(MoveCluster.Retention, out var own) ? own : cluster.DefaultRetention);

    private static int ShownEpoch(FederationImage image, MoveCluster cluster)
    {
        var answer = cluster.Describe(MetadataLookUp.Of([Orders]));
        MovedEpochs.ToTenant(image.MovesOf(Region, Tenant)!.Arrival, answer);
        return answer.Topics[0].Partitions[0].LeaderEpoch;
    }
}
