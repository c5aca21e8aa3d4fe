using System.Text.Json;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated;

/// <summary>Writes the configuration file of a machine.</summary>
internal static class MachineConfig
{
    public const string Token = "the-token-of-the-simulated-operator";
    public const int GatewayPort = 9092;
    public const int SignInPort = 9093;
    public const int HttpPort = 8080;
    public const int ApiPort = 8082;
    public const int LinkPort = 18080;
    public const int BrokerPort = 19092;

    /// <summary>JSON is YAML.</summary>
    public static string Of(Machine machine, World world)
    {
        var file = new Dictionary<string, object>
        {
            ["region"] = machine.Region,
            ["node"] = machine.Name,
            ["data"] = machine.Folder,
            ["bind"] = $"{machine.Address}",
            ["host"] = $"{machine.Address}",
            ["roles"] = machine.Cluster is null ? machine.Roles : [.. machine.Roles, "broker"],
            ["control-nodes"] = world.Plan.Regions.ToDictionary(static name => name, name => $"{world.ControlOf(name).Address}:18082"),
        };
        var open = new { security = "open" };
        file["link"] = new { listeners = new { link = open } };
        file["control"] = new { listeners = new { peers = open, api = open } };
        file["http"] = new { listeners = new { http = open } };
        file["registry"] = new { listeners = new { registry = open } };
        file["gateway"] = new { listeners = new { clients = open } };
        file["quota"] = new { listeners = new { quota = open } };
        if (machine.Zone is { } zone)
        {
            file["zone"] = zone;
        }

        var brokers = world.BrokersOf(machine.Cluster?.Name ?? machine.Region);
        if (machine.Cluster is { } cluster)
        {
            file["broker"] = BrokerSection(machine, cluster, world);
        }

        if ((world.Plan.Has(Feature.Followers) || world.Plan.Has(Feature.SharedTopics)) && machine.Roles.Contains("gateway"))
        {
            var tenants = new { bind = $"{machine.Address}:{SignInPort}", security = "sasl-plaintext" };
            var number = world.GatewaysOf(machine.Region).IndexOf(machine);
            file["gateway"] = new { number, listeners = new { clients = new { security = "open" }, tenants } };
        }

        file["cluster"] = new { bootstrap = brokers.Select(static broker => broker.BrokerAddress) };
        if (brokers[0].Cluster!.IsKafka)
        {
            (file["kafka"], file["cluster"]) = (file["cluster"], "kafka");
        }

        return JsonSerializer.Serialize(file);
    }

    /// <summary>Background work that takes minutes by default has to happen within a run.</summary>
    public static Dictionary<string, string> PropertiesOf(ClusterPlan cluster)
    {
        var properties = new Dictionary<string, string>
        {
            ["offsets.topic.num.partitions"] = "2",
            ["transaction.state.log.num.partitions"] = "2",
            ["group.initial.rebalance.delay.ms"] = "0",
            ["log.retention.check.interval.ms"] = "2000",
            ["log.cleaner.backoff.ms"] = "2000",
            ["default.replication.factor"] = $"{cluster.Replicas}",
            ["min.insync.replicas"] = $"{(cluster.Brokers / 2) + 1}",
        };
        if (cluster.HasOtherDefaults)
        {
            (properties["log.retention.ms"], properties["message.max.bytes"]) = ("-1", ClusterPlan.OtherMaxBatchBytes);
        }

        return properties;
    }

    private static Dictionary<string, object> BrokerSection(Machine machine, ClusterPlan cluster, World world)
    {
        var section = new Dictionary<string, object>
        {
            ["id"] = machine.BrokerId,
            ["cluster"] = cluster.Name,
            ["cluster-id"] = cluster.Name,
            ["listeners"] = new { @internal = new { security = "open" } },
            ["properties"] = PropertiesOf(cluster),
        };
        if (cluster.Brokers > 1)
        {
            section["controllers"] = world.BrokersOf(cluster.Name).Select(static broker => $"{broker.BrokerId}@{broker.BrokerAddress}");
        }

        if (world.Plan.Has(Feature.Tiering))
        {
            section["tiering"] = new { folder = world.BucketOf(cluster.Name) };
        }

        return section;
    }
}
