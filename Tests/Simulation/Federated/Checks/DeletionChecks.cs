using Tests.Simulation.Federated.Clients;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Checks;

/// <summary>What the operator has deleted is gone everywhere: records, a deleted topic's offsets, and removed mirrors (N6).</summary>
internal sealed class DeletionChecks(World world, Round round)
{
    public async Task RequireAsync()
    {
        var orders = world.Plan["orders"];
        foreach (var region in world.Plan.Regions.Except(world.RegionsOf(orders)))
        {
            await World.EventuallyAsync("N6", () => Task.FromResult(world.BrokersOf(world.ClusterIn(region).Name)
                .Where(broker => Disks.RecordsOf(broker).Any(id => world.History.Writes[id].Topic == orders))
                .Select(static broker => $"{broker.Name} still has its removed mirror").FirstOrDefault()));
        }

        if (world.Plan.Has(Feature.Deletions))
        {
            await Task.WhenAll(world.Plan.Regions.Select(region => RequireGoneAsync(world.Plan[Plan.DeletedTopic], region)));
            world.History.Writes.ForEach(static write => write.MustBeDeleted = false);
            world.History.GroupsOfDeletedTopics.Clear();
        }
    }

    private Task RequireGoneAsync(TopicPlan topic, string region) => World.EventuallyAsync("N6", async () =>
    {
        var records = await world.ReadAsync(region, topic.Name, isCommitted: false);
        if (records.Find(record => world.History.Writes[record.Id].MustBeDeleted) is { } kept)
        {
            return $"{region} still has the deleted {kept}";
        }

        var ends = await Task.WhenAll(new[] { region, world.HomeOf(topic) }.Select(
            one => world.AskAsync(one, "list offsets", client => client.OffsetOfAsync(topic.Name, partition: 1, Reads.Latest))));
        if (ends[0] != ends[1])
        {
            return $"in {region}, the idle partition of {topic} ends at {ends[0]}, not at {ends[1]}";
        }

        // Apache Kafka stores commits without the topic's id.
        foreach (var group in world.Plan.Has(Feature.ApacheKafka) || round.Has(Fault.OldLedger) ? [] : world.History.GroupsOfDeletedTopics)
        {
            if (await world.AskAsync(region, "read offsets", client => client.CommittedAsync(group, topic)) >= 0)
            {
                return $"in {region}, {group} has the offset that it has committed for the deleted topic";
            }
        }

        return null;
    });
}
