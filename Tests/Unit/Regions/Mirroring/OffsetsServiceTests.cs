using System.Collections.Immutable;
using System.Net;
using Broker.Core.Groups;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Mirror;
using Grpc.Net.Client;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Time.Testing;
using Protocol.Contracts.Groups;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Mirroring;

public class OffsetsServiceTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task The_cluster_is_asked_for_leaders_again_only_after_a_pause()
    {
        var time = new ObservedTime();
        await using var broker = new FakeBroker(port: Ports.Free());
        broker.Answer = received => new(received.Message is MetadataRequest ? OffsetsLogTests.Described(broker, -1) : null);
        await using var eu = await StartAsync(broker, new TestView(), new Clock(time));
        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{eu.LinkEndPoint.Port}");
        using var call = new GroupOffsets.GroupOffsetsClient(channel).Follow(new() { SourceRegion = "eu", DestinationRegion = "us" });
        Assert.True(await call.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(Patience));
        var next = call.ResponseStream.MoveNext(CancellationToken.None);
        Assert.Same(time.Paused.Task, await Task.WhenAny(time.Paused.Task, next).WaitAsync(Patience));
        Assert.Single(broker.RequestsOf(ApiKey.Metadata));
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.True(await next.WaitAsync(Patience));
    }

    [Fact]
    public async Task The_offsets_that_are_stored_for_a_new_topic_are_sent_and_those_of_deleted_groups_are_not()
    {
        var records = OffsetsBatch.Of(
            9, OffsetsBatch.Commit("kept", "demo.t", 1), OffsetsBatch.Commit("deleted", "demo.t", 2), new GroupRecord.OffsetRemoved("deleted", "demo.t", 0),
            OffsetsBatch.Commit("other", "demo.u", 3));
        await using var broker = new FakeBroker(port: Ports.Free());
        broker.Answer = received => new(received.Message switch
        {
            MetadataRequest => OffsetsLogTests.Described(broker, 1),
            FetchRequest => new FetchResponse { Responses = [new() { TopicId = Guid.AllBitsSet, Partitions = [new() { HighWatermark = 4, Records = records }] }] },
            MirrorAppendRequest => new MirrorAppendResponse(),
            _ => null,
        });
        var view = new TestView();
        foreach (var name in new[] { "t", "u" })
        {
            var topic = new FederatedTopic(new TenantId("demo"), name, 1, new("eu"), [new RegionId("us")], 1, ImmutableSortedDictionary<string, string>.Empty);
            view.Swap(image => image with { Topics = image.Topics.SetItem(topic.ClusterName, topic) });
        }

        await using var eu = await StartAsync(broker, view, Clock.System);
        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{eu.LinkEndPoint.Port}");
        var request = new FollowOffsets { SourceRegion = "eu", DestinationRegion = "us", Positions = { new Position { Offset = 4 } }, NewTopics = { "demo.t" } };
        using var call = new GroupOffsets.GroupOffsetsClient(channel).Follow(request);
        var groups = new List<string>();
        do
        {
            Assert.True(await call.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(Patience));
            groups.AddRange(call.ResponseStream.Current.Commits_.Select(commit => commit.Group));
        }
        while (!call.ResponseStream.Current.NewTopicsSent);

        Assert.Equal("kept", Assert.Single(groups));
        Assert.Equal(4, Assert.Single(call.ResponseStream.Current.Positions).Offset);
    }

    /// <summary>The link was down while a group committed, and while its topic was deleted and created again.</summary>
    [Fact]
    public async Task The_offsets_of_a_deleted_topic_are_not_sent_for_a_new_one_with_its_name()
    {
        var (deleted, created) = (Guid.NewGuid(), Guid.NewGuid());
        var records = OffsetsBatch.Of(
            9, OffsetsBatch.Commit("old", "demo.t", 1, deleted), OffsetsBatch.Commit("without-id", "demo.t", 2), new GroupRecord.OffsetRemoved("without-id", "demo.t", 0),
            OffsetsBatch.Commit("new", "demo.t", 3, created));
        await using var broker = new FakeBroker(port: Ports.Free());
        broker.Answer = received => new(received.Message switch
        {
            MetadataRequest => OffsetsLogTests.Described(broker, 1),
            FetchRequest => new FetchResponse { Responses = [new() { TopicId = Guid.AllBitsSet, Partitions = [new() { HighWatermark = 4, Records = records }] }] },
            _ => null,
        });
        var view = new TestView();
        var topic = new FederatedTopic(new TenantId("demo"), "t", 1, new("eu"), [new RegionId("us")], 1, ImmutableSortedDictionary<string, string>.Empty) { HomeId = created };
        view.Swap(image => image with { Topics = image.Topics.SetItem(topic.ClusterName, topic) });

        await using var eu = await StartAsync(broker, view, Clock.System);
        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{eu.LinkEndPoint.Port}");
        using var call = new GroupOffsets.GroupOffsetsClient(channel).Follow(new() { SourceRegion = "eu", DestinationRegion = "us" });
        var sent = new List<(string Group, string TopicId)>();
        do
        {
            Assert.True(await call.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(Patience));
            sent.AddRange(call.ResponseStream.Current.Commits_.Select(commit => (commit.Group, commit.TopicId)));
        }
        while (call.ResponseStream.Current.Positions.Count == 0);

        Assert.Equal(("new", $"{created}"), Assert.Single(sent));
    }

    /// <summary>Kafka's clock is behind that of the region whose commit it has stored, and the link process has restarted since.</summary>
    [Fact]
    public async Task After_a_restart_a_commit_on_Apache_Kafka_is_still_later_than_the_copied_one_that_it_replaces()
    {
        var mark = ImportedCommits.MetadataOf(new("g", "demo.t", 0, 5, -1, "", CommittedMs: 900));
        var copied = new GroupRecord.OffsetStored("g", "demo.t", 0, new CommittedOffset(5, -1, mark, 40, -1, Guid.Empty));
        var records = OffsetsBatch.Of(50, copied, OffsetsBatch.Commit("g", "demo.t", committedMs: 50));
        await using var kafka = new FakeBroker(port: Ports.Free());
        kafka.Answer = received => new(received.Message switch
        {
            MetadataRequest => OffsetsLogTests.Described(kafka, 1),
            FetchRequest => new FetchResponse
            {
                Responses = [new() { TopicId = Guid.AllBitsSet, Partitions = [new() { HighWatermark = 2, Records = records }] }],
            },
            _ => throw new IOException("unknown request"),
        });
        var view = new TestView();
        var topic = new FederatedTopic(new("demo"), "t", 1, new("eu"), [new("us")], 1, ImmutableSortedDictionary<string, string>.Empty);
        view.Swap(image => image with { Topics = image.Topics.SetItem(topic.ClusterName, topic) });

        await using var eu = await StartAsync(kafka, view, Clock.System);
        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{eu.LinkEndPoint.Port}");
        var request = new FollowOffsets { SourceRegion = "eu", DestinationRegion = "us", Positions = { new Position { Offset = 1 } } };
        using var call = new GroupOffsets.GroupOffsetsClient(channel).Follow(request);
        do
        {
            Assert.True(await call.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(Patience));
        }
        while (call.ResponseStream.Current.Commits_.Count == 0);

        Assert.Equal(901, Assert.Single(call.ResponseStream.Current.Commits_).CommittedMs);
    }

    private static Task<MirrorNode> StartAsync(FakeBroker broker, TestView view, Clock clock) => MirrorNode.StartAsync(new MirrorOptions
    {
        Region = new("eu"),
        Bootstrap = [new("127.0.0.1", broker.EndPoint.Port)],
        LinkBind = new IPEndPoint(IPAddress.Loopback, Ports.Free()),
        LinkOf = _ => null,
        View = view,
        Clock = clock,
    });

    /// <summary>A clock that reports when its first timer of a second or more is created. Shorter timers end by themselves.</summary>
    private sealed class ObservedTime : FakeTimeProvider
    {
        public TaskCompletionSource Paused { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            if (dueTime < TimeSpan.FromSeconds(1))
            {
                return TimeProvider.System.CreateTimer(callback, state, dueTime, period);
            }

            var timer = base.CreateTimer(callback, state, dueTime, period);
            Paused.TrySetResult();
            return timer;
        }
    }
}
