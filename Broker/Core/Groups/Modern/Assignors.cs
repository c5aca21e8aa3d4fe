namespace Broker.Core.Groups.Modern;

/// <summary>A member as an assignor sees it.</summary>
/// <param name="Topics">The ids of the existing topics that it subscribes to.</param>
/// <param name="Previous">Its last target. That may have partitions which are gone, or which other members have too.</param>
internal sealed record Assignee(IReadOnlyCollection<Guid> Topics, IReadOnlySet<PartitionId> Previous);

/// <summary>Divides the partitions of topics among the members that subscribe to them. Equal inputs give equal results. Stateless.</summary>
internal static class Assignors
{
    /// <summary>The assignor of share groups.</summary>
    public const string Simple = "simple";

    /// <summary>
    /// In a share group with at most this many pairs of a member and a partition, every member reads all its partitions. So a member that is slow, or has died, holds none up. In a larger
    /// group, each record would wake too many fetches.
    /// </summary>
    public const int MaxSharedByAll = 1000;

    /// <summary>The assignors of consumer groups.</summary>
    public static readonly string[] OfConsumers = ["uniform", "range"];

    /// <summary>Returns the partitions of each member, in the order of the members.</summary>
    /// <param name="counts">The number of partitions of each topic.</param>
    public static List<PartitionId>[] Assign(string assignor, IReadOnlyList<Assignee> members, IReadOnlyDictionary<Guid, int> counts)
    {
        if (assignor == Simple && members.Sum(member => member.Topics.Sum(topic => (long)counts[topic])) <= MaxSharedByAll)
        {
            return [.. members.Select(member => member.Topics.SelectMany(topic => PartitionsOf(topic, counts)).ToList())];
        }

        var subscribers = new SortedDictionary<Guid, List<int>>();
        for (var i = 0; i < members.Count; i++)
        {
            foreach (var topic in members[i].Topics)
            {
                (subscribers.GetValueOrDefault(topic) ?? (subscribers[topic] = [])).Add(i);
            }
        }

        var result = assignor == "range" ? Range(members.Count, subscribers, counts) : Uniform(members, subscribers, counts);
        if (assignor == Simple)
        {
            Share(members, counts, result);
        }

        return result;
    }

    private static IEnumerable<PartitionId> PartitionsOf(Guid topic, IReadOnlyDictionary<Guid, int> counts) => Enumerable.Range(0, counts[topic]).Select(index => new PartitionId(topic, index));

    /// <summary>Each member gets consecutive partitions of each topic. So topics with the same partitions and subscribers are divided alike, which joins need.</summary>
    private static List<PartitionId>[] Range(int memberCount, SortedDictionary<Guid, List<int>> subscribers, IReadOnlyDictionary<Guid, int> counts)
    {
        List<PartitionId>[] result = [.. Enumerable.Range(0, memberCount).Select(static _ => new List<PartitionId>())];
        foreach (var (topic, members) in subscribers)
        {
            var (each, extra) = Math.DivRem(counts[topic], members.Count);
            for (var i = 0; i < members.Count; i++)
            {
                result[members[i]].AddRange(Enumerable.Range((i * each) + Math.Min(i, extra), each + (i < extra ? 1 : 0)).Select(index => new PartitionId(topic, index)));
            }
        }

        return result;
    }

    /// <summary>Members keep their partitions, unless another subscriber of the topic has at least two fewer.</summary>
    private static List<PartitionId>[] Uniform(IReadOnlyList<Assignee> members, SortedDictionary<Guid, List<int>> subscribers, IReadOnlyDictionary<Guid, int> counts)
    {
        var (loads, owners) = (new int[members.Count], new Dictionary<PartitionId, int>());
        for (var i = 0; i < members.Count; i++)
        {
            var topics = members[i].Topics.ToHashSet();
            loads[i] = members[i].Previous.Count(p => topics.Contains(p.TopicId) && p.Index < counts[p.TopicId] && owners.TryAdd(p, i));
        }

        // Usually all topics have the same subscribers, so there is one pool. Topics with few subscribers come first, because they leave less choice.
        List<Pool> pools = [.. subscribers.GroupBy(static topic => string.Join(',', topic.Value)).OrderBy(static same => same.First().Value.Count)
            .Select(same => new Pool(same.First().Value, same.SelectMany(topic => PartitionsOf(topic.Key, counts)), owners))];
        pools.ForEach(pool => pool.Fill(loads));
        while (pools.Count(pool => pool.Balance(loads)) > 0)
        {
            // Each move lowers the sum of the squared loads, so this ends.
        }

        List<PartitionId>[] result = [.. members.Select(static _ => new List<PartitionId>())];
        foreach (var (member, partitions) in pools.SelectMany(static pool => pool.Held))
        {
            result[member].AddRange(partitions);
        }

        return result;
    }

    /// <summary>A member of a share group that has got no partition shares one, which has the fewest members. It keeps its last one if it can.</summary>
    private static void Share(IReadOnlyList<Assignee> members, IReadOnlyDictionary<Guid, int> counts, List<PartitionId>[] result)
    {
        var sharers = new Dictionary<PartitionId, int>();
        for (var i = 0; i < result.Length; i++)
        {
            if (result[i].Count == 0 && members[i] is { Topics.Count: > 0 } member)
            {
                var partition = member.Topics.Order().SelectMany(topic => PartitionsOf(topic, counts)).MinBy(p => (sharers.GetValueOrDefault(p), !member.Previous.Contains(p)));
                sharers[partition] = sharers.GetValueOrDefault(partition) + 1;
                result[i].Add(partition);
            }
        }
    }

    /// <summary>The partitions of topics that have the same subscribers.</summary>
    private sealed class Pool
    {
        private readonly List<PartitionId> _free = [];

        public Pool(List<int> members, IEnumerable<PartitionId> partitions, Dictionary<PartitionId, int> owners)
        {
            Held = members.ToDictionary(static member => member, static _ => new List<PartitionId>());
            foreach (var partition in partitions)
            {
                (owners.TryGetValue(partition, out var owner) ? Held[owner] : _free).Add(partition);
            }

            // Members give away their last partitions. In this order, those are of all their topics, of which some may be much busier than others.
            foreach (var held in Held.Values)
            {
                held.Sort(static (a, b) => (a.Index, a.TopicId).CompareTo((b.Index, b.TopicId)));
            }
        }

        public Dictionary<int, List<PartitionId>> Held { get; }

        /// <summary>Gives each partition without an owner to the member with the fewest.</summary>
        public void Fill(int[] loads)
        {
            var members = new PriorityQueue<int, (int, int)>(Held.Keys.Select(member => (member, (loads[member], member))));
            foreach (var partition in _free)
            {
                var member = members.Dequeue();
                Held[member].Add(partition);
                members.Enqueue(member, (++loads[member], member));
            }
        }

        /// <summary>Moves partitions from the members with the most to those with the fewest. Returns whether any has moved.</summary>
        public bool Balance(int[] loads)
        {
            var takers = new SortedSet<(int Load, int Member)>(Held.Keys.Select(member => (loads[member], member)));
            var givers = new SortedSet<(int Load, int Member)>(takers.Where(taker => Held[taker.Member].Count > 0));
            var hasMoved = false;
            while (givers.Count > 0 && (givers.Max, takers.Min) is var (giver, taker) && giver.Load >= taker.Load + 2)
            {
                Held[taker.Member].Add(Held[giver.Member][^1]);
                Held[giver.Member].RemoveAt(Held[giver.Member].Count - 1);
                Change(giver.Member, -1);
                Change(taker.Member, 1);
                hasMoved = true;
            }

            return hasMoved;

            void Change(int member, int by)
            {
                takers.Remove((loads[member], member));
                givers.Remove((loads[member], member));
                loads[member] += by;
                takers.Add((loads[member], member));
                if (Held[member].Count > 0)
                {
                    givers.Add((loads[member], member));
                }
            }
        }
    }
}
