using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Importing;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Homes;

namespace Tests.Unit.Importing;

/// <summary>What a move from Apache Kafka must not lose. The cluster has the topic demo.orders, and an ACL for demo.secret*.</summary>
public sealed class LeftBehindTests
{
    private readonly MachineDriver _driver = new(OrdersLedger.Us);
    private string? _onDisk = "demo.orders";
    private string _groupType = "classic";
    private byte[] _batch = [];

    [Theory]
    [InlineData("demo.orders", "classic", null)]
    [InlineData("demo.secret-1", "classic", "AlterConfigs on topic demo.secret-1]")]
    [InlineData(null, "classic", "AlterConfigs on topic demo.secret*]")]
    [InlineData("demo.orders", "streams", "streams groups: billing")]
    public void Hidden_topics_and_streams_groups_refuse_a_move(string? onDisk, string groupType, string? expected)
    {
        (_onDisk, _groupType, var refusal) = (onDisk, groupType, "accepted");
        Run([LeftBehind.Find(FederationImage.Empty, new("demo"), "old", ClusterKind.ApacheKafka, why => refusal = why)]);
        Assert.Contains(expected ?? "accepted", refusal, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, 1, 0)]
    [InlineData(1, 1, 0)]
    [InlineData(2, 0, 0)]
    [InlineData(null, 0, 1)]
    public void Old_formats_are_found_and_an_unread_log_does_not_pass(int? magic, int found, int unread)
    {
        _batch = magic is null ? [] : [.. new byte[16], (byte)magic];
        var search = new OldFormatSearch(_driver.Machine);
        Run(search.Run(["demo.orders"]));
        Assert.Equal((found, unread), (search.Found.Count, search.Unread.Count));
    }

    [Fact]
    public void A_topic_is_tiered_again_unless_it_was_replaced_or_changed()
    {
        var topic = new SampledTopic("demo.orders", Guid.NewGuid(), 1, []);
        var move = new TenantMove(1, "old", "us", ClusterKind.ApacheKafka, ClusterKind.Federation, new());
        move = move with { Topics = move.Topics.Add(topic.Name, new(topic.Name, topic.Id, topic.Id, 1, false) { IsTiered = true }) };
        var known = CarriedSettings.After(new(new("demo"), OrdersLedger.Us), move);
        Assert.Equal(new(TieredTopics.Setting, "true"), Assert.Single(CarriedSettings.Of(known, topic)));
        Assert.Empty(CarriedSettings.Of(known, topic with { Id = Guid.NewGuid() }));
        Assert.Empty(CarriedSettings.Of(known, topic with { Settings = topic.Settings.Add(TieredTopics.Setting, "false") }));
        Assert.Empty(CarriedSettings.Of(known, topic with { Settings = topic.Settings.Add("cleanup.policy", "compact") }));
    }

    private static MetadataResponse.MetadataResponseTopic Describe(string? name) => name == "demo.orders"
        ? new() { Name = name, Partitions = [new() { LeaderId = 1 }] }
        : new() { Name = name, ErrorCode = (short)ErrorCode.TopicAuthorizationFailed };

    private void Run(IEnumerable<RegionCall> procedure)
    {
        _driver.Machine.Start(procedure);
        _driver.Run(new(), seconds: 0, Answer);
        Assert.Null(_driver.Machine.Failure);
    }

    private object Answer(RegionCall call) => call switch
    {
        KafkaCall<MetadataRequest, MetadataResponse> ask => new MetadataResponse
        {
            Brokers = [new() { NodeId = 1, Host = "kafka", Port = 9092 }],
            Topics = ask.Request.Topics?.ConvertAll(static topic => Describe(topic.Name)) ?? [Describe("demo.orders")],
        },
        KafkaCall<ApiVersionsRequest, ApiVersionsResponse> =>
            new ApiVersionsResponse { ApiKeys = [new() { ApiKey = (short)ApiKey.DescribeAcls }] },
        KafkaCall<DescribeAclsRequest, DescribeAclsResponse> =>
            new DescribeAclsResponse { Resources = [new() { ResourceType = 2, ResourceName = "demo.secret", PatternType = 4 }] },
        KafkaCall<DescribeLogDirsRequest, DescribeLogDirsResponse> when _onDisk is not null =>
            new DescribeLogDirsResponse { Results = [new() { Topics = [new() { Name = "demo.orders" }, new() { Name = _onDisk }] }] },
        KafkaCall<ListGroupsRequest, ListGroupsResponse> =>
            new ListGroupsResponse { Groups = [new() { GroupId = "demo.billing", GroupType = _groupType }] },
        KafkaCall<DescribeGroupsRequest, DescribeGroupsResponse> => new DescribeGroupsResponse(),
        KafkaCall<ListOffsetsRequest, ListOffsetsResponse> ask => new ListOffsetsResponse
        {
            Topics = [new() { Name = "demo.orders", Partitions = [new() { Offset = 2 + ask.Request.Topics[0].Partitions[0].Timestamp }] }],
        },
        KafkaCall<FetchRequest, FetchResponse> =>
            new FetchResponse { Responses = [new() { Partitions = [new() { Records = new(_batch) }] }] },
        _ => new RegionFailure("not served"),
    };
}
