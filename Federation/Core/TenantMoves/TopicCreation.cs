using System.Globalization;
using Federation.Core.ApacheKafka;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.Importing;
using Federation.Core.RegionControl;
using Federation.Core.Tenancy;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Core.TenantMoves;

/// <summary>How a cluster creates topics. Gateways apply this for a tenant that has left it for one with other settings.</summary>
/// <param name="IsAutomatic">Its auto.create.topics.enable.</param>
/// <param name="Partitions">Its num.partitions.</param>
public sealed record TopicCreation(string Cluster, bool IsAutomatic, int Partitions)
{
    private const string AutomaticSetting = "auto.create.topics.enable";
    private const string PartitionsSetting = "num.partitions";

    /// <summary>Those of its <see cref="HomeDefaults"/> that the tenant's later clusters do not have; null for none.</summary>
    public IReadOnlyDictionary<string, string>? Settings { get; init; }

    /// <summary>What a region's gateways apply for a tenant; null if the settings of its cluster count.</summary>
    internal static TopicCreation? Of(FederationImage image, RegionId region, string tenant) =>
        image.MovesOf(region, tenant)?.NewTopics is { } kept && kept.Cluster != image.PlacementOf(region, tenant) ? kept : null;

    /// <summary>The call that asks a cluster. It has no result if the brokers do not show these settings.</summary>
    internal static RegionCall Read(string cluster, Action<TopicCreation> result) =>
        RegionCall.All.One(Ask(cluster, result)) with { Cluster = cluster };

    /// <summary>The note for the plan of a move.</summary>
    internal string Describe() => $"gateways keep {AutomaticSetting}={(IsAutomatic ? "true" : "false")} and "
        + $"{PartitionsSetting}={Partitions} of {Cluster} for the tenant, unless you move it with --target-defaults"
        + (Settings is null ? "" : $". Topics that clients create get {string.Join(", ", Settings.Select(TextOf))}");

    /// <summary>Adds the defaults that one cluster has, and the next one does not.</summary>
    internal TopicCreation WithDefaults(TopicTrial source, TopicTrial target)
    {
        var differing = DefaultsIn(source).Except(DefaultsIn(target));
        var all = (Settings?.AsEnumerable() ?? []).UnionBy(differing, static setting => setting.Key).ToDictionary();
        return this with { Settings = all.Count == 0 ? null : all };
    }

    /// <summary>With log.retention.hours=-1, Apache Kafka answers with -3600000 milliseconds, which no cluster accepts.</summary>
    private static IEnumerable<KeyValuePair<string, string>> DefaultsIn(TopicTrial trial) => trial.Settings
        .Where(static setting => HomeDefaults.Standard.ContainsKey(setting.Key))
        .Select(static setting => setting is ("retention.ms", ['-', ..]) ? new(setting.Key, "-1") : setting);

    private static string TextOf(KeyValuePair<string, string> setting) => $"{setting.Key}={setting.Value}";

    private static IEnumerable<RegionCall> Ask(string cluster, Action<TopicCreation> result)
    {
        var list = new KafkaCall<MetadataRequest, MetadataResponse>(null, MetadataLookUp.Of([]), ClusterListing.MetadataVersion);
        yield return list;
        var broker = list.Answer.Brokers.FirstOrDefault() ?? throw new IOException($"{cluster} has no brokers");
        var request = new DescribeConfigsRequest();
        request.Resources.Add(new()
        {
            ResourceType = ResourceTypes.Broker,
            ResourceName = $"{broker.NodeId}",
            ConfigurationKeys = [AutomaticSetting, PartitionsSetting],
        });
        var describe = new KafkaCall<DescribeConfigsRequest, DescribeConfigsResponse>(new(broker.Host, broker.Port), request, 4);
        yield return describe;
        string? ValueOf(string name) =>
            describe.Answer.Results.SelectMany(static found => found.Configs).FirstOrDefault(setting => setting.Name == name)?.Value;

        if (bool.TryParse(ValueOf(AutomaticSetting), out var isAutomatic)
            && int.TryParse(ValueOf(PartitionsSetting), CultureInfo.InvariantCulture, out var partitions) && partitions > 0)
        {
            result(new(cluster, isAutomatic, partitions));
        }
    }
}
