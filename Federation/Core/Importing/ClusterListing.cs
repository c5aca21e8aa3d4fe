using System.Net;
using Federation.Core.ApacheKafka;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Importing;

/// <summary>The procedure that lists a cluster's brokers, and a tenant's topics and groups by their qualified names. Pure.</summary>
internal sealed class ClusterListing(TenantId tenant)
{
    public const short MetadataVersion = 12;

    public const string StreamsRemedy = "Run these applications with group.protocol=classic, or delete the groups.";

    private const short ListVersion = 5;

    public TenantId Tenant => tenant;

    public List<DnsEndPoint> Brokers { get; } = [];

    /// <summary>Kafka leaves out those that the user may not describe.</summary>
    public List<string> Topics { get; } = [];

    /// <summary>A user that may describe the cluster gets all groups.</summary>
    public List<(string Name, string Type, DnsEndPoint Coordinator)> Groups { get; } = [];

    /// <summary>The tenant's names of the groups with the protocol of KIP-1071, which gateways do not serve.</summary>
    public List<string> StreamsGroups() =>
    [
        .. Groups.Where(static group => group.Type.Equals("streams", StringComparison.OrdinalIgnoreCase))
            .Select(static group => QualifiedName.Parse(group.Name).Name),
    ];

    public IEnumerable<RegionCall> Read()
    {
        var all = MetadataLookUp.OfAll(QualifiedName.PrefixOf(tenant));
        var list = new KafkaCall<MetadataRequest, MetadataResponse>(null, all, MetadataVersion);
        yield return list;
        Brokers.AddRange(list.Answer.Brokers.Select(static broker => new DnsEndPoint(broker.Host, broker.Port)));
        Topics.AddRange(list.Answer.Topics.Select(static topic => topic.Name ?? "").Where(name => QualifiedName.IsOf(name, tenant)));
        yield return new All(Brokers.Select(ListGroups));
    }

    private IEnumerable<RegionCall> ListGroups(DnsEndPoint broker)
    {
        var list = new KafkaCall<ListGroupsRequest, ListGroupsResponse>(broker, new(), ListVersion);
        yield return list;
        if (list.Answer.ErrorCode != 0)
        {
            yield return new Fail($"{broker.Host}:{broker.Port} does not list its groups: {(ErrorCode)list.Answer.ErrorCode}");
        }

        Groups.AddRange(list.Answer.Groups.Where(group => QualifiedName.IsOf(group.GroupId, tenant))
            .Select(group => (group.GroupId, group.GroupType, broker)));
    }
}
