using System.Buffers;
using System.Net;
using Broker.Core.Groups;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Apis;
using Broker.Node.Bundles;
using Broker.Node.Groups;
using Broker.Node.Listening;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Broker.Node.Producing;
using Broker.Node.Transactions;
using Broker.Node.Waiting;
using Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;
using Tests.Unit.Metadata;

namespace Tests.Unit.Apis;

/// <summary>The cluster's APIs over a metadata store of their own, called as the transport calls them: by frames.</summary>
internal sealed class ClusterApis : IDisposable
{
    public const int NodeId = 1;
    public const string Cluster = "test-cluster";

    private readonly string _directory;
    private readonly ApiDispatcher _dispatcher;
    private readonly TimingWheel _wheel = new(Clock.System);
    private int _correlationId;

    private ClusterApis(MetadataStore metadata, string directory, byte[] secret)
    {
        Metadata = metadata;
        _directory = directory;
        var options = new BrokerOptions { DataDirectory = directory, Listeners = [], NodeId = NodeId, Rack = "eu" };
        Partitions = new PartitionTable(new PartitionTableOptions(directory, FlushMode.Batch, Clock.System, NullLogger.Instance));
        var brokers = new ClusterBrokers(metadata, options);
        var ids = new ProducerIds(metadata, 2);
        var groups = new GroupCoordinator(Partitions, metadata, _wheel, Clock.System, new GroupSettings(), NullLogger.Instance);
        var recorder = new CommitRecorder(options, metadata, new BundleHolds(() => metadata.Image), new CommitParts(Partitions, groups));
        ApiTable? table = null;
        table = new ApiTable(
        [
            new ApiVersionsApi(() => table!, metadata, NodeId),
            new MetadataApi(metadata, Partitions, brokers),
            new DescribeClusterApi(metadata, brokers, static () => true),
            new CreateTopicsApi(metadata),
            new DeleteTopicsApi(metadata),
            new CreatePartitionsApi(metadata),
            new DescribeConfigsApi(metadata),
            new AlterConfigsApi(metadata),
            new IncrementalAlterConfigsApi(metadata),
            new ListConfigResourcesApi(metadata),
            new DescribeTopicPartitionsApi(metadata, Partitions, brokers),
            new UpdateFeaturesApi(metadata),
            new InitProducerIdApi(
                metadata, ids, new TransactionCoordinator(options, Partitions, metadata, ids, _wheel, new MarkerWriter(Partitions, NoCoordinator.WriteMarkerAsync), recorder)),
            new SaslHandshakeApi(),
            new SaslAuthenticateApi(),
            new MirrorOpenApi(metadata, Partitions, () => secret),
            new AlterHomeApi(metadata, Partitions, secret: () => secret),
        ]);
        Connection = new ConnectionState("127.0.0.1", new Listener("PLAINTEXT", new IPEndPoint(IPAddress.Loopback, 0), "broker.example", 19092));
        _dispatcher = new ApiDispatcher(table, Connection, Metrics, Log);
    }

    public MetadataStore Metadata { get; }

    public PartitionTable Partitions { get; }

    public ConnectionState Connection { get; }

    public NodeMetrics Metrics { get; } = new();

    public CountingLogger Log { get; } = new();

    public static Task<ClusterApis> StartAsync(params (string Name, string Value)[] properties) => StartWithSecretAsync([], properties);

    /// <param name="secret">The federation's secret, which a link has to know too.</param>
    public static async Task<ClusterApis> StartWithSecretAsync(byte[] secret, params (string Name, string Value)[] properties)
    {
        var directory = Directory.CreateTempSubdirectory("apis-").FullName;
        var store = MetadataStore.Open(Path.Combine(directory, "metadata"), Ledgers.Configs(properties), Clock.System, NullLogger.Instance);
        await store.ExecuteAsync(new ClusterCommand.StartBroker(Cluster));
        return new ClusterApis(store, directory, secret);
    }

    public void Dispose()
    {
        _wheel.Dispose();
        Metadata.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    /// <summary>Makes a topic and waits for it.</summary>
    public async Task<TopicImage> MakeAsync(string name, int partitions = 1)
    {
        await Metadata.ExecuteAsync(new ClusterCommand.CreateTopics([Ledgers.Topic(name, partitions)], false, (ulong)++_correlationId));
        return Metadata.Image.Find(name)!;
    }

    /// <summary>Sends a request and reads its answer.</summary>
    public async Task<TResponse> CallAsync<TRequest, TResponse>(TRequest request, short version, short? answerVersion = null)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        using var writer = new FrameWriter();
        new RequestHeader((short)TRequest.Key!.Value, version, ++_correlationId, "test").Write(writer);
        request.Write(writer, version);
        var bytes = (await SendAsync(writer.ToArray()))!;
        return Read<TResponse>(TRequest.Key!.Value, bytes, answerVersion ?? version);
    }

    /// <summary>Sends a frame without its length. Null: the connection is closed.</summary>
    public async Task<byte[]?> SendAsync(byte[] frame)
    {
        var rented = ArrayPool<byte>.Shared.Rent(frame.Length);
        frame.CopyTo(rented, 0);
        var answer = await _dispatcher.HandleAsync(new ReceivedFrame(rented, frame.Length), CancellationToken.None);
        if (answer.Frame is null)
        {
            Assert.True(answer.CloseAfter);
            return null;
        }

        using var writer = answer.Frame;
        return writer.ToArray()[4..];
    }

    public static TResponse Read<TResponse>(ApiKey key, byte[] bytes, short version)
        where TResponse : IWireMessage<TResponse>, new()
    {
        var reader = new WireReader(bytes);
        ResponseHeader.ReadCorrelationId(ref reader, key, version);
        var response = new TResponse();
        response.Read(ref reader, version);
        Assert.Equal(0, reader.Remaining);
        return response;
    }
}

/// <summary>Counts log lines.</summary>
