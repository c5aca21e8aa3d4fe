using Federation.Core.ApacheKafka;
using Federation.Core.ClusterCalls;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Tenancy;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Settings;

/// <summary>The procedure that reads <see cref="RegionSettings"/> from a region's clusters. Create one for each reading. Pure.</summary>
/// <param name="topics">If there are some, only their clusters are asked.</param>
internal sealed class SettingsReader(FederationImage image, RegionId region, IReadOnlyList<string> topics)
{
    /// <summary>A cluster that hangs must not hide the others from the region that asks.</summary>
    public static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(3);

    private const short DescribeVersion = 4;
    private const short MetadataVersion = 12;
    private const int PerRequest = 200;

    public RegionSettings Result { get; } = new([], [], [], []);

    /// <summary>Describes the settings of topics or groups, and leaves out topics that do not exist.</summary>
    public static IEnumerable<RegionCall> Describe(
        sbyte type, IEnumerable<string> names, Action<DescribeConfigsResponse.DescribeConfigsResult> result)
    {
        foreach (var some in names.Chunk(PerRequest))
        {
            var request = new DescribeConfigsRequest();
            foreach (var name in some)
            {
                request.Resources.Add(new() { ResourceType = type, ResourceName = name, ConfigurationKeys = null });
            }

            var describe = new KafkaCall<DescribeConfigsRequest, DescribeConfigsResponse>(null, request, DescribeVersion);
            yield return describe;
            foreach (var one in describe.Answer.Results.Where(static one => one.ErrorCode != (short)ErrorCode.UnknownTopicOrPartition))
            {
                if (one.ErrorCode != 0)
                {
                    yield return new Fail($"the settings of {one.ResourceName} cannot be read: {(ErrorCode)one.ErrorCode}");
                }

                result(one);
            }
        }
    }

    public All Read()
    {
        var asked = topics.ToLookup(ClusterOf);
        var clusters = image.ClustersOf(region).Select(static one => one.Name).Where(name => asked.Count == 0 || asked.Contains(name));
        return All.Calls(clusters.Select(name => All.One(Read(name, asked[name])) with { Cluster = name, MayFail = true }));
    }

    private static string TenantOf(string name) => QualifiedName.Parse(name).Tenant;

    private string ClusterOf(string name) => image.PlacementOf(region, TenantOf(name));

    private IEnumerable<RegionCall> ReadPosition(string cluster)
    {
        // The federation's user may lack the right on Apache Kafka, which promises nothing about lost disks anyway.
        var kind = new ReadKind();
        yield return kind;
        if (kind.Result == ClusterKind.ApacheKafka)
        {
            yield break;
        }

        var offsets = new KafkaCall<MetadataRequest, MetadataResponse>(null, MetadataLookUp.Of([TenantNames.OffsetsTopic]), MetadataVersion)
        {
            Limit = AnswerLimit / 3,
        };
        var controller = new KafkaCall<DescribeHomesRequest, DescribeHomesResponse>(null, new(), 0) { Limit = offsets.Limit };
        MetadataPosition? position = null;
        yield return All.Calls([MetadataLog.Read((epoch, end) => position = new(epoch, end)), offsets, controller]);
        if (position is not null)
        {
            Result.Positions[cluster] = position with
            {
                OffsetsId = offsets.Answer.Topics.FirstOrDefault()?.TopicId ?? default,
                ControllerIncarnationId = controller.Answer.ControllerIncarnationId,
            };
        }
    }

    private IEnumerable<RegionCall> Read(string cluster, IEnumerable<string> names)
    {
        var groups = new List<GroupSetting>();
        var described = Describe(ResourceTypes.Topic, names, one => Result.Topics[one.ResourceName] = new(HomeDefaults.Read(one)));
        yield return new All([GroupSettings.Read(groups), described]);
        yield return All.One(topics.Count == 0 ? ReadPosition(cluster) : []) with { MayFail = true };
        groups.RemoveAll(setting => !TenantId.IsLegal(TenantOf(setting.Group)) || ClusterOf(setting.Group) != cluster);
        var withSettings = groups.Select(static setting => setting.Group).ToHashSet(StringComparer.Ordinal);
        Result.Groups.AddRange(groups);
        Result.Clusters.Add(cluster);
        foreach (var tenant in names.Select(TenantOf).Intersect(withSettings.Select(TenantOf)))
        {
            var read = new TenantCall.ReadGroups(new(tenant));
            yield return read;
            Result.Readers.AddRange(read.Result.Where(group => withSettings.Contains(group.Name)).Select(static group =>
                new ReadingGroup(group.Name, group.Members.Count > 0, [.. group.Offsets.Keys.Select(static at => at.Topic).Distinct()])));
        }
    }
}
