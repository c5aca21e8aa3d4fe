using static Federation.Core.Clusters.ReplicaLayout;

namespace Federation.Core.Clusters;

/// <summary>A broker that may have replicas.</summary>
public sealed record ReplicaHost(int NodeId, string? Rack);

/// <summary>A partition and the brokers that have its replicas, the preferred leader first.</summary>
public sealed record PartitionReplicas(string Topic, int Partition, IReadOnlyList<int> Brokers)
{
    /// <summary>The size of one replica on its disk.</summary>
    public long Bytes { get; init; }
}

/// <summary>
/// Decides which replicas to move. Afterwards each partition is in as many racks as possible, and the brokers have about equally many
/// bytes. Preferred leaders and nearly empty partitions are spread by their number, of each topic and in total. A second plan is empty.
/// </summary>
public sealed class ReplicaPlan
{
    private readonly ReplicaLayout _layout;

    private ReplicaPlan(ReplicaLayout layout) => _layout = layout;

    /// <summary>The partitions whose replicas change, with their new replicas.</summary>
    /// <param name="hosts">The brokers that may have replicas, at least as many as a partition has.</param>
    /// <param name="partitions">All partitions of the cluster.</param>
    /// <param name="topic">Only replicas of this topic move, and sizes do not count; null: those of all topics.</param>
    /// <param name="factor">The new number of replicas; null: each partition keeps its number.</param>
    public static IReadOnlyList<PartitionReplicas> Make(
        IEnumerable<ReplicaHost> hosts, IEnumerable<PartitionReplicas> partitions, string? topic = null, int? factor = null)
    {
        var layout = new ReplicaLayout(hosts, [.. partitions.Select(one => topic is null ? one : one with { Bytes = 0 })]);
        var (plan, entries) = (new ReplicaPlan(layout), layout.Entries.FindAll(entry => topic is null || entry.Topic == topic));

        // Small partitions fill the gaps that the large ones leave.
        foreach (var entry in entries.OrderByDescending(static entry => entry.Bytes))
        {
            layout.Set(entry, plan.Fit(entry, factor ?? entry.Brokers.Count));
        }

        var scopes = entries.GroupBy(static entry => entry.Topic, StringComparer.Ordinal)
            .Select(static ofTopic => new Scope(ofTopic.Key, [.. ofTopic])).ToList();
        if (topic is null)
        {
            plan.LevelBytes(scopes);
            scopes.Add(new(AllTopics, entries));
        }

        plan.LevelNumbers(scopes);
        return
        [
            .. entries.Where(static entry => !entry.Brokers.SequenceEqual(entry.Before.Brokers))
                .Select(static entry => entry.Before with { Brokers = entry.Brokers }),
        ];
    }

    /// <summary>Keeps the replicas that can stay, those in different racks first, and adds the missing ones.</summary>
    private List<int> Fit(Entry entry, int factor)
    {
        var racks = _layout.Racks;
        var present = entry.Brokers.Where(racks.ContainsKey).ToList();
        var byLoad = present.OrderBy(BytesOn).ToList();
        var apart = byLoad.DistinctBy(broker => racks[broker]).ToList();
        var missingRacks = Math.Max(0, racks.Values.Distinct().Take(factor).Count() - apart.Count);
        var kept = apart.Concat(byLoad.Except(apart)).Take(factor - missingRacks).ToHashSet();
        var brokers = present.FindAll(kept.Contains);
        while (brokers.Count < factor)
        {
            brokers.Add(racks.Keys.Except(brokers).MinBy(broker => (
                _layout.ReplicasInRackOf(brokers, broker),
                BytesOn(broker),
                _layout.Replicas.Of(entry.Topic, broker),
                _layout.Replicas.Of(AllTopics, broker),
                broker)));
        }

        return brokers;

        long BytesOn(int broker) => entry.Bytes == 0 ? 0 : _layout.BytesOn(broker);
    }

    private void LevelBytes(List<Scope> topics)
    {
        var bytes = new ByteBalance(_layout);
        if (!bytes.IsNeeded())
        {
            return;
        }

        // First the moves that also spread a topic, so that a new broker gets its share of each topic's traffic.
        foreach (var topic in topics.OrderByDescending(static topic => topic.Entries.Max(static entry => entry.Bytes)))
        {
            Level(topic.Only(static entry => entry.Bytes > 0), _layout.Replicas, bytes.Fits, bytes.Move);
        }

        bytes.Level();
    }

    /// <summary>Moves empty replicas and the first places. One move can make another possible, so this repeats until none is.</summary>
    private void LevelNumbers(List<Scope> scopes)
    {
        for (var hasChanged = true; hasChanged;)
        {
            hasChanged = false;
            foreach (var scope in scopes)
            {
                hasChanged |= Level(scope.Only(static entry => entry.Bytes == 0), _layout.Replicas, _layout.CanMove, _layout.Move);
                hasChanged |= Level(
                    scope,
                    _layout.Leaders,
                    static (entry, from, to) => entry.Brokers[0] == from && entry.Brokers.Contains(to),
                    (entry, _, to) => _layout.Set(entry, [to, .. entry.Brokers.Where(broker => broker != to)]));
            }
        }
    }

    /// <summary>Makes moves from one broker to another while the first has two more. Returns whether it has made any.</summary>
    private bool Level(Scope scope, Tally tally, Func<Entry, int, int, bool> isPossible, Action<Entry, int, int> move)
    {
        var (name, entries) = scope;
        var onBroker = entries.SelectMany(static entry => entry.Brokers, static (entry, broker) => (entry, broker))
            .GroupBy(static replica => replica.broker, static replica => replica.entry)
            .Where(replicas => tally.Of(name, replicas.Key) > 1)
            .ToDictionary(static replicas => replicas.Key, static replicas => replicas.ToList());

        // Each search continues where the last one for these brokers has ended, so that large clusters do not take quadratic time.
        var searched = new Dictionary<(int From, int To), int>();
        var hasChanged = false;
        while (onBroker.Count > 0 && TryMove())
        {
            hasChanged = true;
        }

        return hasChanged;

        bool TryMove()
        {
            var byLoad = _layout.Racks.Keys.Select(broker => (Count: tally.Of(name, broker), All: tally.Of(AllTopics, broker), Id: broker))
                .Order().ToList();
            foreach (var (most, _, from) in Enumerable.Reverse(byLoad).Where(broker => onBroker.ContainsKey(broker.Id)))
            {
                foreach (var (_, _, to) in byLoad.TakeWhile(broker => most - broker.Count > 1))
                {
                    // A topic stays evenly spread when the total is levelled.
                    var at = onBroker[from].FindIndex(
                        searched.GetValueOrDefault((from, to)),
                        entry => isPossible(entry, from, to) && tally.Of(entry.Topic, from) > tally.Of(entry.Topic, to));
                    searched[(from, to)] = at < 0 ? onBroker[from].Count : at + 1;
                    if (at >= 0)
                    {
                        move(onBroker[from][at], from, to);
                        return true;
                    }
                }
            }

            return false;
        }
    }

    /// <param name="Name">The topic whose replicas count, or <see cref="AllTopics"/>.</param>
    /// <param name="Entries">The partitions that may change.</param>
    private sealed record Scope(string Name, List<Entry> Entries)
    {
        public Scope Only(Predicate<Entry> match) => this with { Entries = Entries.FindAll(match) };
    }
}
