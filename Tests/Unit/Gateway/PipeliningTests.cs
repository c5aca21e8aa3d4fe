using System.Net;
using Broker.Node;
using Broker.Node.Listening;
using Federation.Gateway;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Unit.Apis;
using Tests.Unit.Partitions;

namespace Tests.Unit.Gateway;

/// <summary>A client that pipelines requests sees the effects of its earlier requests in the later responses, at a broker and at a gateway in front of it.</summary>
public sealed class PipeliningTests : IAsyncLifetime
{
    private const int Rounds = 25;
    private readonly string _directory = Directory.CreateTempSubdirectory("pipelining-").FullName;
    private BrokerNode? _broker;
    private GatewayNode? _gateway;

    public async ValueTask InitializeAsync()
    {
        _broker = await BrokerNode.StartAsync(new BrokerOptions
        {
            DataDirectory = _directory,
            Listeners = [new Listener("PLAINTEXT", new IPEndPoint(IPAddress.Loopback, 0), "127.0.0.1", 0)],
            Flush = FlushMode.Batch,
        });
        _gateway = await GatewayNode.StartAsync(new GatewayOptions
        {
            Region = new RegionId("eu"),
            Bind = new IPEndPoint(IPAddress.Loopback, 0),
            Bootstrap = [new DnsEndPoint("127.0.0.1", _broker.EndPoints[0].Port)],
            Tenant = new TenantId("demo"),
            Secret = new byte[32],
            ClusterId = "virtual",
            NodeId = 1,
            IsFederated = _ => false,
            HomeOfCopy = _ => null,
            Logger = NullLogger.Instance,
        });
        await Wait.UntilAsync(() => _gateway.IsReady);
    }

    public async ValueTask DisposeAsync()
    {
        await _gateway!.DisposeAsync();
        await _broker!.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Theory]
    [InlineData(false, -1)]
    [InlineData(false, 0)]
    [InlineData(true, -1)]
    [InlineData(true, 0)]
    public async Task The_latest_offset_is_behind_what_was_produced_before(bool isGateway, short acks)
    {
        await using var client = await ConnectAsync(isGateway);
        (await CreateAsync(client, "t")).Dispose();
        var latest = new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = "t", Partitions = [new() { CurrentLeaderEpoch = -1, Timestamp = -1 }] }] };
        for (var i = 1; i <= Rounds; i++)
        {
            var produce = new ProduceRequest
            {
                Acks = acks,
                TimeoutMs = 30_000,
                TopicData = [new() { Name = "t", PartitionData = [new() { Records = new(PartitionWorld.Batch()) }] }],
            };
            if (acks == 0)
            {
                client.SendOneWay(Gateway.Door.Frame(client, ApiKey.Produce, 12, produce).Frame);
                Assert.Equal(i, (await Ask<ListOffsetsRequest, ListOffsetsResponse>(client, latest, 9)).Topics[0].Partitions[0].Offset);
                continue;
            }

            var produced = Ask<ProduceRequest, ProduceResponse>(client, produce, 12);
            Assert.Equal(i, (await Ask<ListOffsetsRequest, ListOffsetsResponse>(client, latest, 9)).Topics[0].Partitions[0].Offset);
            Assert.Equal(0, (await produced).Responses[0].PartitionResponses[0].ErrorCode);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Metadata_and_settings_are_those_after_the_changes_before(bool isGateway)
    {
        await using var client = await ConnectAsync(isGateway);
        for (var i = 0; i < Rounds; i++)
        {
            var name = $"t{i}";
            var created = CreateAsync(client, name);
            Assert.Equal(1, await PartitionsAsync(client, name));
            (await created).Dispose();

            var grown = Ask<CreatePartitionsRequest, CreatePartitionsResponse>(client, new() { Topics = [new() { Name = name, Count = 3, Assignments = null }], TimeoutMs = 1000 }, 3);
            Assert.Equal(3, await PartitionsAsync(client, name));
            Assert.Equal(0, (await grown).Results[0].ErrorCode);

            var altered = Ask<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>(
                client, new() { Resources = [new() { ResourceType = 2, ResourceName = name, Configs = [new() { Name = "retention.ms", Value = $"{i + 1}" }] }] }, 1);
            var described = await Ask<DescribeConfigsRequest, DescribeConfigsResponse>(
                client, new() { Resources = [new() { ResourceType = 2, ResourceName = name, ConfigurationKeys = ["retention.ms"] }] }, 4);
            Assert.Equal($"{i + 1}", described.Results[0].Configs[0].Value);
            Assert.Equal(0, (await altered).Responses[0].ErrorCode);

            var deleted = Ask<DeleteTopicsRequest, DeleteTopicsResponse>(client, new() { TopicNames = [name], TimeoutMs = 1000 }, 5);
            Assert.Equal(0, await PartitionsAsync(client, name));
            Assert.Equal(0, (await deleted).Responses[0].ErrorCode);
        }
    }

    /// <summary>The broker checks the large batches on another thread.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_small_batch_does_not_overtake_one_that_decompresses_to_many_bytes(bool isGateway)
    {
        await using var client = await ConnectAsync(isGateway);
        (await CreateAsync(client, "t")).Dispose();
        var large = DataNode.Batch(valueBytes: 8_000_000, compression: CompressionType.Zstd);
        var produced = Enumerable.Range(0, Rounds).Select(i => Ask<ProduceRequest, ProduceResponse>(
            client,
            new() { Acks = -1, TimeoutMs = 30_000, TopicData = [new() { Name = "t", PartitionData = [new() { Records = new(i % 2 == 0 ? large : PartitionWorld.Batch()) }] }] },
            12));
        var answers = await Task.WhenAll(produced);
        Assert.Equal(Enumerable.Range(0, Rounds), answers.Select(static answer => (int)answer.Responses[0].PartitionResponses[0].BaseOffset));
    }

    /// <summary>The gateway sends the first answers from the broker's file, and copies the last one, which is short.</summary>
    [Theory]
    [InlineData(false, 4)]
    [InlineData(true, 4)]
    [InlineData(true, 12)]
    public async Task Fetches_have_the_records_that_were_produced_before(bool isGateway, short version)
    {
        await using var client = await ConnectAsync(isGateway);
        (await CreateAsync(client, "t")).Dispose();
        int[] sizes = [900_000, 40_000, 500_000, 10];
        var batches = sizes.Select(static (bytes, i) => PartitionWorld.Batch(valueBytes: bytes, seed: i)).ToList();
        var produced = batches.ConvertAll(batch => Ask<ProduceRequest, ProduceResponse>(
            client, new() { Acks = -1, TimeoutMs = 30_000, TopicData = [new() { Name = "t", PartitionData = [new() { Records = new(batch) }] }] }, 12));
        var fetched = Enumerable.Range(0, sizes.Length).Select(FetchAsync).ToList();

        await Task.WhenAll(produced);
        foreach (var (batch, records) in batches.Zip(await Task.WhenAll(fetched)))
        {
            Assert.True(batch.AsSpan(RecordBatchHeader.SizeBytes).SequenceEqual(records.AsSpan(RecordBatchHeader.SizeBytes)));
        }

        async Task<byte[]> FetchAsync(int offset)
        {
            using var reply = await client.CallAsync<FetchRequest, FetchResponse>(
                new() { MaxBytes = 1, Topics = [new() { Topic = "t", Partitions = [new() { FetchOffset = offset, PartitionMaxBytes = 1 }] }] }, version);
            return reply.Message.Responses[0].Partitions[0].Records.Memory.ToArray();
        }
    }

    private Task<FrameClient> ConnectAsync(bool isGateway) =>
        FrameClient.ConnectAsync("127.0.0.1", isGateway ? _gateway!.EndPoint.Port : _broker!.EndPoints[0].Port, "test");

    private static async Task<int> PartitionsAsync(FrameClient client, string topic)
    {
        var metadata = await Ask<MetadataRequest, MetadataResponse>(client, new() { Topics = [new() { Name = topic }], AllowAutoTopicCreation = false }, 12);
        return metadata.Topics[0].Partitions.Count;
    }

    private static async Task<IDisposable> CreateAsync(FrameClient client, string topic)
    {
        var reply = await client.CallAsync<CreateTopicsRequest, CreateTopicsResponse>(
            new() { Topics = [new() { Name = topic, NumPartitions = 1, ReplicationFactor = 1 }], TimeoutMs = 1000 }, 7);
        Assert.Equal(0, reply.Message.Topics[0].ErrorCode);
        return reply;
    }

    /// <summary>The request is queued on the connection when this method returns its task.</summary>
    private static async Task<TResponse> Ask<TRequest, TResponse>(FrameClient client, TRequest request, short version)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        using var reply = await client.CallAsync<TRequest, TResponse>(request, version);
        return reply.Message;
    }
}
