namespace Federation.Core.Routing;

/// <summary>
/// Divides the partitions of one request among the brokers that lead them. Order is kept within every part, so that of a partition named
/// twice the later entry stays the later one. Pure.
/// </summary>
public static class LeaderSplit
{
    /// <summary>The parts, in the order in which their brokers first occur.</summary>
    /// <param name="topics">The request's topics.</param>
    /// <param name="partitions">A topic's partitions.</param>
    /// <param name="leader">Which broker leads a partition.</param>
    /// <param name="with">The topic with other partitions.</param>
    public static List<(int NodeId, List<TTopic> Topics)> ByLeader<TTopic, TPartition>(
        IReadOnlyList<TTopic> topics, Func<TTopic, List<TPartition>> partitions, Func<TTopic, TPartition, int> leader, Func<TTopic, List<TPartition>, TTopic> with)
    {
        var parts = new List<(int NodeId, List<TTopic> Topics)>();
        var byLeader = new List<(int NodeId, List<TPartition> Partitions)>();
        foreach (var topic in topics)
        {
            byLeader.Clear();
            foreach (var partition in partitions(topic))
            {
                var nodeId = leader(topic, partition);
                var at = byLeader.FindIndex(p => p.NodeId == nodeId);
                if (at < 0)
                {
                    at = byLeader.Count;
                    byLeader.Add((nodeId, []));
                }

                byLeader[at].Partitions.Add(partition);
            }

            foreach (var (nodeId, mine) in byLeader)
            {
                var at = parts.FindIndex(p => p.NodeId == nodeId);
                if (at < 0)
                {
                    at = parts.Count;
                    parts.Add((nodeId, []));
                }

                parts[at].Topics.Add(with(topic, mine));
            }
        }

        return parts;
    }

    /// <summary>Joins the entries of each topic in the answers of several brokers, at the place of the first. Some clients read only one entry for a topic.</summary>
    /// <param name="key">A topic's name and id.</param>
    /// <param name="add">Adds the partitions of the second entry to the first.</param>
    public static void Join<TTopic>(List<TTopic> topics, Func<TTopic, (string Name, Guid Id)> key, Action<TTopic, TTopic> add)
    {
        var first = new Dictionary<(string, Guid), TTopic>(topics.Count);
        var kept = 0;
        for (var i = 0; i < topics.Count; i++)
        {
            var topic = topics[i];
            if (first.TryAdd(key(topic), topic))
            {
                topics[kept++] = topic;
            }
            else
            {
                add(first[key(topic)], topic);
            }
        }

        topics.RemoveRange(kept, topics.Count - kept);
    }
}
