using Tests.Simulation.Federated.Clients;

namespace Tests.Simulation.Federated.Checks;

/// <summary>What consumers get from the homes of all topics at one time.</summary>
internal sealed class TopicLogs
{
    private readonly ILookup<int, Stored> _byId;
    private readonly ILookup<(TopicPlan, int, int), long> _byKey;

    private TopicLogs(History history, Dictionary<TopicPlan, List<Stored>> records)
    {
        Records = records;
        var all = records.Values.SelectMany(static log => log).ToList();
        _byId = all.ToLookup(static record => record.Id);
        _byKey = all.ToLookup(record => KeyOf(history.Writes[record.Id]), static record => record.Offset);
    }

    public Dictionary<TopicPlan, List<Stored>> Records { get; }

    public IEnumerable<Stored> this[Write write] => _byId[write.Id];

    public static async Task<TopicLogs> ReadAsync(World world, bool isCommitted)
    {
        var logs = await Task.WhenAll(world.Plan.Topics.Select(topic => world.ReadAsync(world.HomeOf(topic), topic.Name, isCommitted)));
        return new(world.History, world.Plan.Topics.Zip(logs).ToDictionary());
    }

    public bool Has(Write write) => _byId.Contains(write.Id);

    /// <summary>Whether compaction may have removed a record.</summary>
    public bool Replaces(Write write) => write.Topic.IsCompacted && _byKey[KeyOf(write)].Any(offset => offset > write.Offset);

    public static (TopicPlan, int, int) KeyOf(Write write) => (write.Topic, write.Partition, write.Key);
}
