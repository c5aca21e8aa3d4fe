using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Federation.Core.WriteGuards;
using Federation.Gateway.Connections;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Apis;

/// <summary>Shows clients the settings that the ledger stores for Apache Kafka: see <see cref="KafkaRpo"/>.</summary>
internal static class RpoSettings
{
    // Kafka's numbers for the source and the types of settings.
    private const sbyte OfTopic = 1;
    private const sbyte StringType = 2;
    private const sbyte IntType = 3;

    /// <summary>Adds them to a cluster's answer. The request and the answer have the cluster's names.</summary>
    public static void AddTo(GatewayRequest r, DescribeConfigsRequest request, DescribeConfigsResponse response)
    {
        var asked = request.Resources.ToLookup(static one => (one.ResourceType, one.ResourceName), static one => one.ConfigurationKeys);
        foreach (var result in response.Results.Where(static result => result is { ErrorCode: 0, ResourceType: ResourceTypes.Topic }))
        {
            if (r.Connection.Image?.Topics.GetValueOrDefault(result.ResourceName) is not { } topic
                || !topic.IsOnKafka(r.Tenant.View.Region))
            {
                continue;
            }

            var keys = asked[(result.ResourceType, result.ResourceName)].FirstOrDefault();
            foreach (var name in KafkaRpo.Names.Where(topic.Configs.ContainsKey).Where(name => keys is null or [] || keys.Contains(name)))
            {
                var type = name == RpoRules.MaxConfig ? StringType : IntType;
                result.Configs.Add(new() { Name = name, Value = topic.Configs[name], ConfigSource = OfTopic, ConfigType = type });
            }
        }
    }
}
