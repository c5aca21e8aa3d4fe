using System.Net;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Partitions;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Apis;
using Tests.Unit.Storage;

namespace Tests.Unit.Sizing;

/// <summary>One tenant's reads never return. The other tenant's reads are cold too, but are served.</summary>
public sealed class StalledDiskTests : IAsyncLifetime
{
    private const int Batches = 4;
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);
    private static readonly byte[] Batch = DataNode.Batch(valueBytes: 40_000, timestampMs: DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());

    private readonly string _folder = Directory.CreateTempSubdirectory("stalled-").FullName;
    private readonly StallingStorage _disk = new();
    private readonly EventLoops _loop = new(1);
    private readonly List<FrameClient> _clients = [];
    private BrokerNode _node = null!;

    private Topic Slow => _node.Partitions.FindTopic("slow.t")!;

    private Topic Other => _node.Partitions.FindTopic("other.t")!;

    public async ValueTask InitializeAsync()
    {
        _node = await BrokerNode.StartAsync(new BrokerOptions
        {
            DataDirectory = _folder,
            Listeners = [new("PLAINTEXT", new IPEndPoint(IPAddress.Loopback, 0), "127.0.0.1", 0)],
            Flush = FlushMode.Os,
            Storage = _disk,
            Properties = new Dictionary<string, string> { ["offsets.topic.num.partitions"] = "1" },
        });
        NewTopic[] topics = [new("slow.t", 1, 1, [], []), new("other.t", 1, 1, [], [])];
        await _node.Metadata.ExecuteAsync(new ClusterCommand.CreateTopics([.. topics], ValidateOnly: false, 1));
        var client = await ConnectAsync();
        for (var i = 0; i < Batches; i++)
        {
            await ProduceAsync(client, Slow);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _disk.Resume();
        await Task.WhenAll(_clients.Select(static client => client.DisposeAsync().AsTask()));
        await _node.DisposeAsync();
        _loop.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task More_stalled_fetches_than_threads_delay_no_other_tenant(int offset)
    {
        MakeIdle();
        _disk.Stall();
        var fetches = new List<Task<FetchResponse>>();
        while (fetches.Count <= ThisProcess.Size.ReadThreads)
        {
            fetches.Add(FetchAsync(await ConnectAsync(), DataNode.Fetch(Slow, (0, offset))));
        }

        Assert.All(await ServeOtherDuringAsync(Task.WhenAll(fetches)), answer => Assert.Equal(Batches - offset, CountOf(answer, Slow)));
    }

    [Fact]
    public async Task A_search_by_time_delays_no_other_tenant()
    {
        _disk.Stall();
        var search = new ListOffsetsRequest { Topics = [new() { Name = Slow.Name, Partitions = [new() { Timestamp = 1 }] }] };
        var answer = await ServeOtherDuringAsync(CallAsync<ListOffsetsRequest, ListOffsetsResponse>(await ConnectAsync(), search));
        Assert.Equal(0, answer.Topics[0].Partitions[0].Offset);
    }

    [Fact]
    public async Task An_append_that_needs_the_index_of_an_idle_log_delays_no_other_tenant_and_keeps_its_order()
    {
        MakeIdle();
        _disk.Stall();
        var client = await ConnectAsync();
        var offsets = await ServeOtherDuringAsync(Task.WhenAll(ProduceAsync(client, Slow), ProduceAsync(client, Slow)));
        Assert.Equal([Batches, Batches + 1], offsets);
    }

    [Theory]
    [InlineData("earliest")]
    [InlineData("by_duration:PT1H")]
    public async Task A_share_fetch_delays_no_other_tenant(string start)
    {
        const string Member = "AAAAAAAAAAAAAAAAAAAAAg";
        var client = await ConnectAsync();
        await CallAsync<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>(client, new()
        {
            Resources =
                [new() { ResourceType = 32, ResourceName = "g", Configs = [new() { Name = "share.auto.offset.reset", Value = start }] }],
        });
        await CallAsync<FindCoordinatorRequest, FindCoordinatorResponse>(client, new() { CoordinatorKeys = ["g"] });
        var join = new ShareGroupHeartbeatRequest { GroupId = "g", MemberId = Member, SubscribedTopicNames = [Slow.Name] };
        await Wait.UntilAsync(async () =>
            (await CallAsync<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse>(client, join)).ErrorCode == 0);

        _disk.Stall();
        var answer = await ServeOtherDuringAsync(CallAsync<ShareFetchRequest, ShareFetchResponse>(client, new()
        {
            GroupId = "g", MemberId = Member, MaxWaitMs = 600_000, MinBytes = 1, MaxRecords = 100, BatchSize = 100,
            Topics = [new() { TopicId = Slow.Id, Partitions = [new()] }],
        }));
        Assert.Equal(Batches * Batch.Length, answer.Responses[0].Partitions[0].Records.LengthBytes);
    }

    [Fact]
    public async Task The_session_of_a_link_continues_with_the_other_tenants()
    {
        var link = await ConnectAsync("federation-link-us");
        await ProduceAsync(link, Other);
        _disk.Stall();
        var request = Session(Slow, Other);
        await FetchUntilAsync(Other, 1);
        await _disk.Reached.WaitAsync(Limit, TestContext.Current.CancellationToken);

        request.Topics = DataNode.Fetch(Other, (0, 1)).Topics;
        var waiting = FetchUntilAsync(Slow, Batches);
        _disk.Resume();
        await waiting;

        Task FetchUntilAsync(Topic topic, int batches) => Wait.UntilAsync(async () =>
        {
            var answer = await FetchAsync(link, request);
            (request.SessionId, request.SessionEpoch, request.Topics) = (answer.SessionId, request.SessionEpoch + 1, []);
            return CountOf(answer, topic) == batches;
        });
    }

    [Fact]
    public async Task The_next_request_of_a_session_ends_the_wait_for_the_disk_with_what_was_read()
    {
        var client = await ConnectAsync();
        await ProduceAsync(client, Other);
        var request = Session(Other, Slow);
        (request.SessionId, request.SessionEpoch) = ((await FetchAsync(client, request)).SessionId, 1);
        _disk.Stall();
        var first = FetchAsync(client, request);
        await _disk.Reached.WaitAsync(Limit, TestContext.Current.CancellationToken);

        request.SessionEpoch = 2;
        var second = FetchAsync(client, request);
        Assert.Equal((1, 0), (CountOf(await first, Other), CountOf(await first, Slow)));
        Assert.Equal(Batches, CountOf(await ServeOtherDuringAsync(second), Slow));
    }

    private static FetchRequest Session(params Topic[] topics) => new()
    {
        MaxWaitMs = 600_000, MinBytes = 1, SessionEpoch = 0, Topics = [.. topics.Select(topic => DataNode.Fetch(topic, (0, 0)).Topics[0])],
    };

    private static int CountOf(FetchResponse answer, Topic topic) =>
        answer.Responses.Where(one => one.TopicId == topic.Id).Sum(static one => one.Partitions[0].Records.LengthBytes) / Batch.Length;

    private static Task<FetchResponse> FetchAsync(FrameClient client, FetchRequest request) =>
        CallAsync<FetchRequest, FetchResponse>(client, request);

    private static async Task<long> ProduceAsync(FrameClient client, Topic topic) =>
        (await CallAsync<ProduceRequest, ProduceResponse>(client, DataNode.Produce(topic, -1, (0, Batch))))
        .Responses[0].PartitionResponses[0].BaseOffset;

    /// <summary>Of the answer's records, only the length stays valid.</summary>
    private static async Task<TResponse> CallAsync<TRequest, TResponse>(FrameClient client, TRequest request)
        where TRequest : class, IWireMessage<TRequest>, new()
        where TResponse : class, IWireMessage<TResponse>, new()
    {
        using var reply = await client.CallAsync<TRequest, TResponse>(request, TRequest.Versions.Max).AsTask().WaitAsync(Limit);
        return reply.Message;
    }

    private void MakeIdle()
    {
        var segment = Slow.Partitions[0].Log.Current!.Active;
        segment.Index.Store();
        segment.Unload();
        segment.File.Close();
    }

    private async Task<T> ServeOtherDuringAsync<T>(Task<T> stalled)
    {
        await _disk.Reached.WaitAsync(Limit);
        Assert.False(_disk.HasBlockedSharedThread);
        var client = await ConnectAsync();
        var offset = await ProduceAsync(client, Other);
        Assert.Equal(1, CountOf(await FetchAsync(client, DataNode.Fetch(Other, (0, offset))), Other));
        Assert.False(stalled.IsCompleted);
        _disk.Resume();
        return await stalled;
    }

    private async Task<FrameClient> ConnectAsync(string clientId = "test")
    {
        var options = new FrameClientOptions { ClientId = clientId, Loops = _loop };
        _clients.Add(await FrameClient.ConnectAsync("127.0.0.1", _node.EndPoints[0].Port, options));
        return _clients[^1];
    }
}
