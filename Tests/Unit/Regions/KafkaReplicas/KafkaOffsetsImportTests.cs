using System.Net;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Mirror;
using Federation.Mirror.Groups;
using Hosting;
using Microsoft.Extensions.Time.Testing;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;
using Tests.Unit.Homes;
using Tests.Unit.Mirroring;

namespace Tests.Unit.KafkaReplicas;

/// <summary>The link of us stores a commit of eu in Apache Kafka, which has a mirror of orders and no committed offsets.</summary>
public sealed class KafkaOffsetsImportTests
{
    private const string Topic = "demo.orders";
    private static readonly Guid KafkaId = Guid.NewGuid();

    [Fact]
    public async Task A_member_that_keeps_a_commit_out_is_reported_and_the_commit_is_stored_when_it_has_left()
    {
        var (time, view, pending, error) = (new FakeTimeProvider(), new TestView(), new PendingCommits(), ErrorCode.UnknownMemberId);
        await using var kafka = new FakeBroker();
        kafka.Answer = received => new(Answer(kafka, received.Message, error));
        var ledger = new OrdersLedger();
        view.Swap(_ => ledger.Image.WithTopic(ledger.Orders with { KafkaReplicas = [new(OrdersLedger.Us, KafkaId, IsFilling: false)] }));
        var options = new MirrorOptions
        {
            Region = OrdersLedger.Us, Bootstrap = [new("127.0.0.1", kafka.EndPoint.Port)], LinkBind = new(IPAddress.Loopback, 0),
            LinkOf = static _ => null, View = view, Clock = new Clock(time),
        };
        await using var cluster = new ClusterClient(options.Cluster, "test");
        await using var import = new KafkaOffsetsImport(options, cluster, pending);
        pending.Add(new("demo.billing", Topic, 0, 5, -1, "", CommittedMs: 1000));

        await Wait.UntilAsync(async () =>
        {
            await import.ImportAsync(static _ => true);
            time.Advance(TimeSpan.FromSeconds(5));
            return options.OffsetProblems.Findings(options.Clock.Monotonic).Count > 0;
        });
        var finding = Assert.Single(options.OffsetProblems.Findings(options.Clock.Monotonic));
        Assert.Contains("offsets of demo.billing are not copied: the group has members", finding.Evidence, StringComparison.Ordinal);
        Assert.Equal(1, pending.Count);

        error = ErrorCode.None;
        await import.ImportAsync(static _ => true);
        var stored = (OffsetCommitRequest)kafka.RequestsOf(ApiKey.OffsetCommit).Last().Message;
        Assert.Equal((0, 5), (pending.Count, stored.Topics[0].Partitions[0].CommittedOffset));
    }

    private static IWireMessage Answer(FakeBroker kafka, IWireMessage request, ErrorCode commitError) => request switch
    {
        MetadataRequest asked => new MetadataResponse
        {
            Brokers = kafka.DefaultMetadata().Brokers,
            Topics = asked.Topics!.ConvertAll<MetadataResponse.MetadataResponseTopic>(static topic => topic.Name == Topic
                ? new() { Name = Topic, TopicId = KafkaId, Partitions = [new() { LeaderId = 1 }] }
                : new() { Name = topic.Name, ErrorCode = (short)ErrorCode.UnknownTopicOrPartition }),
        },
        ListGroupsRequest => new ListGroupsResponse(),
        ListOffsetsRequest => new ListOffsetsResponse { Topics = [new() { Name = Topic, Partitions = [new() { Offset = 10 }] }] },
        OffsetFetchRequest => new OffsetFetchResponse(),
        OffsetCommitRequest => new OffsetCommitResponse
        {
            Topics = [new() { Name = Topic, Partitions = [new() { ErrorCode = (short)commitError }] }],
        },
        _ => throw new IOException("unknown request"),
    };
}
