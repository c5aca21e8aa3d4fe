using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Clients;

namespace Tests.Simulation.Federated.Checks;

/// <summary>In each region, a member of a bundle's group gets its partitions by the topic id that Metadata has there (N8).</summary>
internal static class AssignmentChecks
{
    public static async Task RequireKnownIdsAsync(World world)
    {
        var topic = world.Plan["app-input"];
        foreach (var region in world.RegionsOf(topic))
        {
            await World.EventuallyAsync("N8", () => world.AskAsync(region, "join a bundle's group", client => JoinAsync(client, topic)));
        }
    }

    /// <summary>Returns what is wrong with the first assignment; null if nothing is.</summary>
    private static async Task<string?> JoinAsync(KafkaClient client, TopicPlan topic)
    {
        var join = new ConsumerGroupHeartbeatRequest
        {
            GroupId = $"{Plan.BundlePrefix}in-{client.Region}",
            MemberId = "member",
            RebalanceTimeoutMs = 10_000,
            SubscribedTopicNames = [topic.Name],
            TopicPartitions = [],
        };
        var joined = await client.CallAsync(join, 1, static (ConsumerGroupHeartbeatResponse answer) => answer.ErrorCode);
        var describe = new MetadataRequest { Topics = [new() { Name = topic.Name }], AllowAutoTopicCreation = false };
        var id = (await client.CallAsync(describe, 12, static (MetadataResponse answer) => answer.Topics[0].ErrorCode)).Topics[0].TopicId;
        var assigned = joined.Assignment?.TopicPartitions.FirstOrDefault()?.TopicId;
        return assigned == id ? null : $"{topic} has the id {id} in {client.Region}, but a member there is assigned {assigned}";
    }
}
