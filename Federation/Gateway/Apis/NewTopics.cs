using Federation.Core.TenantMoves;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Apis;

/// <summary>Creates the topics of a tenant that has moved as its former cluster did. See <see cref="TopicCreation"/>.</summary>
internal static class NewTopics
{
    private const short CreateVersion = 7;
    private const int TimeoutMs = 5_000;

    // Brokers refuse a whole request with too many partitions. The client asks again for the other topics.
    private const int MaxTopicsAtOnce = 20;

    /// <summary>Null if the cluster's own settings apply.</summary>
    public static TopicCreation? RulesOf(GatewayRequest r) =>
        r.Connection.Image is { } image ? TopicCreation.Of(image, r.Tenant.View.Region, r.Tenant.Names.Tenant.Name) : null;

    /// <summary>Sets the number of partitions where the client leaves it to the cluster.</summary>
    public static void SetPartitions(GatewayRequest r, CreateTopicsRequest request)
    {
        foreach (var topic in request.Topics.Where(static topic => topic is { NumPartitions: -1, Assignments.Count: 0 }))
        {
            topic.NumPartitions = RulesOf(r)?.Partitions ?? -1;
        }
    }

    /// <summary>Adds the former cluster's defaults where neither the client nor a policy has set a value.</summary>
    public static void SetDefaults(GatewayRequest r, CreateTopicsRequest request)
    {
        foreach (var (name, value) in RulesOf(r)?.Settings?.AsEnumerable() ?? [])
        {
            foreach (var topic in request.Topics.Where(topic => !topic.Configs.Exists(setting => setting.Name == name)))
            {
                topic.Configs.Add(new() { Name = name, Value = value });
            }
        }
    }

    /// <summary>Creates the topics that the cluster's answer lacks. As in Kafka, the client finds them when it asks again.</summary>
    public static async ValueTask CreateAsync(GatewayRequest r, UpstreamBroker? controller, MetadataResponse answer, int partitions)
    {
        var request = new CreateTopicsRequest { TimeoutMs = TimeoutMs };
        var missing = answer.Topics.Where(static topic => topic is { ErrorCode: (short)ErrorCode.UnknownTopicOrPartition, Name: not null });
        foreach (var topic in missing.Where(topic => r.Tenant.Names.Owns(topic.Name!)).Take(MaxTopicsAtOnce))
        {
            request.Topics.Add(new() { Name = topic.Name!, NumPartitions = partitions, ReplicationFactor = -1 });
        }

        SetDefaults(r, request);
        if (controller is not null && request.Topics.Count > 0)
        {
            (await r.AskFirstAsync<CreateTopicsResponse>(controller, request, CreateVersion).ConfigureAwait(false))?.Dispose();
        }
    }
}
