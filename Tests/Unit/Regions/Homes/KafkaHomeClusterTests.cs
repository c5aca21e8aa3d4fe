using System.Collections.Immutable;
using Federation.Control.Moves;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Control;
using Tests.Unit.Gateway;
using Tests.Unit.Partitions;

namespace Tests.Unit.Homes;

public class KafkaHomeClusterTests
{
    private static readonly Guid TopicId = new("11111111-2222-3333-4444-555555555555");
    private static readonly HomeTask ReplicaOfUs = new(new RegionId("us"), 2, HomeStep.None, []);

    /// <summary>Brokers answer only for the partitions that they lead. A missing partition may have records that the home lacks.</summary>
    [Theory]
    [InlineData("answers")]
    [InlineData("has to wait")]
    [InlineData("is older")]
    public async Task A_cluster_answers_only_when_every_partition_has_a_leader(string atAlterHomes)
    {
        await using var broker = new FakeBroker();
        var led = new List<int> { 1 };
        List<AlterHomeResponse.PartitionEnds> Ends() =>
            led.ConvertAll(static i => new AlterHomeResponse.PartitionEnds { Index = i, LogEndOffset = 10 + i });
        broker.Answer = request => new((request.Message, atAlterHomes) switch
        {
            (MetadataRequest question, _) => Metadata(broker, question, led),
            (AlterHomesRequest, "answers") => new AlterHomesResponse { Topics = [new() { TopicId = TopicId, Partitions = Ends() }] },
            (AlterHomesRequest, "has to wait") => new AlterHomesResponse(),
            (AlterHomeRequest, not "answers") => new AlterHomeResponse { Partitions = Ends() },
            _ => throw new IOException("the broker closes the connection"),
        });
        var cluster = new KafkaHomeCluster([new("127.0.0.1", broker.EndPoint.Port)], Clock.System);
        var failure = await Assert.ThrowsAsync<IOException>(() => cluster.AlterHomeAsync(TopicId, ReplicaOfUs, [], TestContext.Current.CancellationToken));
        Assert.Contains("partition 0 has no leader", failure.Message, StringComparison.Ordinal);

        led.Add(0);
        Assert.Equal([10L, 11L], (await cluster.AlterHomeAsync(TopicId, ReplicaOfUs, [], TestContext.Current.CancellationToken)).Ends);

        // The metadata has only partitions 0 and 1: the broker does not know the newest ones yet.
        led.Add(3);
        failure = await Assert.ThrowsAsync<IOException>(() => cluster.AlterHomeAsync(TopicId, ReplicaOfUs, [], TestContext.Current.CancellationToken));
        Assert.Contains("partition 2 has no leader", failure.Message, StringComparison.Ordinal);
    }

    /// <summary>A region that was away for longer than a topic's retention can still return. The fork's log starts after the records, so that its readers skip them.</summary>
    [Fact]
    public async Task A_fork_is_kept_without_the_records_that_retention_has_deleted()
    {
        await using var broker = new FakeBroker();
        broker.Answer = request => new(request.Message switch
        {
            MirrorOpenRequest => new MirrorOpenResponse(),
            MetadataRequest question => Metadata(broker, question, [0, 1]),
            MirrorAppendRequest => new MirrorAppendResponse { Partitions = [new() { Index = 1 }] },
            FetchRequest => new FetchResponse { Responses = [new() { Topic = "demo.orders", Partitions = [new() { ErrorCode = (short)ErrorCode.OffsetOutOfRange }] }] },
            ListOffsetsRequest => new ListOffsetsResponse { Topics = [new() { Name = "demo.orders", Partitions = [new() { Offset = 15 }] }] },
            _ => null,
        });
        var cluster = new KafkaHomeCluster([new("127.0.0.1", broker.EndPoint.Port)], Clock.System);
        var topic = new FederatedTopic(new TenantId("demo"), "orders", 2, new("us"), [new RegionId("eu")], 2, ImmutableSortedDictionary<string, string>.Empty) { HomeId = TopicId };
        var fork = new TopicFork(new("eu"), 2, "orders.fork-2", [new(1, 10, 15)]);
        Assert.Null(await cluster.KeepAsync(topic, fork, TestContext.Current.CancellationToken));
        Assert.Equal(15, ((MirrorAppendRequest)broker.RequestsOf(ApiKey.MirrorAppend).Last().Message).Partitions[0].SourceLogStartOffset);
    }

    /// <summary>The producer has sent its last batch again after the failover.</summary>
    [Fact]
    public async Task A_fork_is_reconciled_without_the_records_that_the_topic_has_already()
    {
        var lost = PartitionWorld.Batch(2, producerId: 7, sequence: 10, baseOffset: 10);
        var sentAgain = PartitionWorld.Batch(3, producerId: 7, sequence: 12, baseOffset: 12);
        var log = PartitionWorld.Batch(3, producerId: 7, sequence: 12, baseOffset: 10);
        var appended = new List<byte[]>();
        await using var broker = new FakeBroker();
        broker.Answer = request =>
        {
            if (request.Message is MirrorAppendRequest append)
            {
                appended.Add(append.Partitions[0].Records.Memory.ToArray());
            }

            return new(request.Message switch
            {
                MetadataRequest question => Metadata(broker, question, [0, 1]),
                MirrorAppendRequest => new MirrorAppendResponse { Partitions = [new() { Index = 1, LogEndOffset = 13 }] },
                FetchRequest => new FetchResponse
                {
                    Responses = [new() { Topic = "demo.orders", Partitions = [new() { PartitionIndex = 1, HighWatermark = 13, LastStableOffset = 13, Records = new(log) }] }],
                },
                _ => null,
            });
        };
        var cluster = new KafkaHomeCluster([new("127.0.0.1", broker.EndPoint.Port)], Clock.System);
        var topic = new FederatedTopic(new TenantId("demo"), "orders", 2, new("us"), [new RegionId("eu")], 2, ImmutableSortedDictionary<string, string>.Empty) { HomeId = TopicId };
        var range = new OffsetRange(1, 10, 15);
        var keeper = new FakeRegion("eu") { Fork = [.. lost, .. sentAgain] };
        var result = await cluster.ReconcileAsync(topic, new TopicFork(new("eu"), 2, "orders.fork-2", [range]), range, keeper, TestContext.Current.CancellationToken);
        Assert.Equal(new ReconciledRange(1, Appended: 2, Present: 3), result);
        Assert.Equal(lost, appended[^1]);
        Assert.Equal(2, appended.Count);
    }

    [Fact]
    public async Task A_fork_is_discarded_although_the_first_broker_does_not_answer()
    {
        await using var first = new FakeBroker();
        await using var second = new FakeBroker { Answer = static _ => new(new DeleteTopicsResponse { Responses = [new()] }) };
        var cluster = new KafkaHomeCluster([new("127.0.0.1", first.EndPoint.Port), new("127.0.0.1", second.EndPoint.Port)], Clock.System);
        var topic = new FederatedTopic(new TenantId("demo"), "orders", 1, new("us"), [new RegionId("eu")], 2, ImmutableSortedDictionary<string, string>.Empty) { HomeId = TopicId };
        var fork = new TopicFork(new("eu"), 2, "orders.fork-2", [new(0, 10, 15)]);
        Assert.Null(await cluster.DiscardAsync(topic, fork, TestContext.Current.CancellationToken));
        Assert.Single(second.RequestsOf(ApiKey.DeleteTopics));
    }

    [Fact]
    public async Task A_brokers_lease_begins_before_the_region_renews_its_own()
    {
        await using var broker = new FakeBroker();
        var (start, clock) = (Guid.NewGuid(), 1000L);
        broker.Answer = request => new(request.Message is MetadataRequest question ? Metadata(broker, question, []) : new GrantLeaseResponse { Incarnation = start, Clock = clock });
        var brokers = new LeasedBrokers([new("127.0.0.1", broker.EndPoint.Port)], new Clock(new HeldTimers()), Door.Secret);
        await brokers.GrantAsync(
            () =>
            {
                clock = 5000;
                return Task.FromResult<IReadOnlyList<Guid>>([TopicId]);
            },
            TimeSpan.FromTicks(300),
            TestContext.Current.CancellationToken);
        var grants = broker.RequestsOf(ApiKey.GrantLease).Select(request => (GrantLeaseRequest)request.Message).ToList();
        Assert.Equal([(Guid.Empty, 0L), (start, 1300L)], grants.Select(grant => (grant.Incarnation, grant.ValidUntil)));
        Assert.Equal([TopicId], grants[1].Topics);
        Assert.True(LinkProof.IsValid(Door.Secret, ApiKey.GrantLease, grants[1].Proof.Span));
    }

    private static IWireMessage Metadata(FakeBroker broker, MetadataRequest question, List<int> led)
    {
        var metadata = broker.DefaultMetadata();
        metadata.Topics = [.. question.Topics!.Select(topic => new MetadataResponse.MetadataResponseTopic
        {
            Name = topic.Name,
            TopicId = TopicId,
            Partitions = [.. new[] { 0, 1 }.Select(i => new MetadataResponse.MetadataResponseTopic.MetadataResponsePartition { PartitionIndex = i, LeaderId = led.Contains(i) ? 1 : -1 })],
        })];
        return metadata;
    }
}
