using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;
using Protocol.Wire.Messages;

namespace Tests.Unit.Gateway;

/// <summary>A broker that answers as a test says. Without a word from the test it answers ApiVersions, and Metadata with its cluster's brokers.</summary>
internal sealed class FakeBroker : IAsyncDisposable
{
    /// <summary>The partitions of a topic that a gateway looks up at a broker with twins, if the test has not described it.</summary>
    private const int InventedPartitions = 12;

    private readonly List<(FrameServer Server, IPEndPoint EndPoint)> _servers = [];
    private readonly List<FakeBroker> _cluster;

    public FakeBroker(int nodeId = 1, List<FakeBroker>? cluster = null, int port = 0)
    {
        NodeId = nodeId;
        _cluster = cluster ?? [];
        _cluster.Add(this);
        EndPoint = Listen(port);
    }

    /// <summary>What came, in order.</summary>
    public sealed record Received(ApiKey Key, short Version, string? ClientId, IWireMessage Message, int Connection);

    public int NodeId { get; }

    public IPEndPoint EndPoint { get; }

    public ConcurrentQueue<Received> Requests { get; } = new();

    /// <summary>The tenant that the gateway has named for each connection.</summary>
    public ConcurrentDictionary<int, string?> Tenants { get; } = new();

    /// <summary>The requests whose answers the kernel has taken.</summary>
    public ConcurrentQueue<ApiKey> Answered { get; } = new();

    /// <summary>Answers a request; null: silence. An exception closes the connection.</summary>
    public Func<Received, ValueTask<IWireMessage?>> Answer { get; set; } = _ => throw new InvalidOperationException("the test did not say what to answer");

    /// <summary>The broker answers no request before this task completes. Like a hung broker, it still accepts connections.</summary>
    public Task Awake { get; set; } = Task.CompletedTask;

    /// <summary>Topics of the default Metadata answer.</summary>
    public List<MetadataResponse.MetadataResponseTopic> Topics { get; set; } = [];

    /// <summary>What ApiVersions is answered with; null: everything that the wire protocol knows.</summary>
    public List<ApiVersionsResponse.ApiVersion>? Versions { get; set; }

    /// <summary>The finalized level of transaction.version in the answer to ApiVersions; null: none.</summary>
    public short? TransactionVersion { get; set; }

    /// <summary>The controller in the default Metadata response. Null means the first broker.</summary>
    public int? ControllerId { get; set; }

    /// <summary>The default Metadata response of the cluster's brokers leaves this one out.</summary>
    public bool IsFenced { get; set; }

    /// <summary>The default Metadata response has only the topics of the request: by id if it has any id, else by name.</summary>
    public bool AnswersOnlyAsked { get; set; }

    private int _connections;
    private bool _hasSize;

    public int ConnectionCount => _servers.Sum(s => s.Server.ConnectionCount);

    public IEnumerable<Received> RequestsOf(ApiKey key) => Requests.Where(r => r.Key == key);

    /// <summary>
    /// Gives a single broker twins with the next ids, until the cluster has so many brokers. They share its requests, answers and faults. They answer a gateway's
    /// look-ups of leaders and coordinators themselves, and spread partitions and groups over the cluster. Only the first call counts.
    /// </summary>
    /// <param name="reservePort">Twins that are revived need reserved ports, or another test's server may take theirs meanwhile.</param>
    public void GrowTo(int brokers, Func<int>? reservePort = null)
    {
        while (!_hasSize && _cluster.Count == 1 && _servers.Count < brokers)
        {
            Listen(reservePort?.Invoke() ?? 0);
        }

        _hasSize = true;
    }

    /// <summary>Closes the port and all connections, as a process that is killed.</summary>
    public async Task DieAsync() => await Task.WhenAll(_servers.Select(async s => await s.Server.StopAsync(TimeSpan.Zero)));

    /// <summary>Opens the port again.</summary>
    public void Revive()
    {
        for (var i = 0; i < _servers.Count; i++)
        {
            _servers[i] = (Start(_servers[i].EndPoint), _servers[i].EndPoint);
        }
    }

    public MetadataResponse DefaultMetadata() => new()
    {
        Brokers = [.. _cluster.Where(b => !b.IsFenced).SelectMany(
            b => b._servers.ToArray().Select((s, i) => new MetadataResponse.MetadataResponseBroker { NodeId = b.NodeId + i, Host = "127.0.0.1", Port = s.EndPoint.Port }))],
        ClusterId = "real-cluster",
        ControllerId = ControllerId ?? _cluster[0].NodeId,
        Topics = Topics,
    };

    public async ValueTask DisposeAsync() => await Task.WhenAll(_servers.Select(async s => await s.Server.DisposeAsync()));

    private IPEndPoint Listen(int port)
    {
        var server = Start(new IPEndPoint(IPAddress.Loopback, port));
        _servers.Add((server, server.EndPoint));
        return server.EndPoint;
    }

    /// <summary>The answer of twins to a request that has the form of a gateway's look-up; else null.</summary>
    private IWireMessage? LookUp(Received received)
    {
        switch (_servers.Count > 1 ? (received.Message, received.Version) : default)
        {
            case (FindCoordinatorRequest find, 4):
                return new FindCoordinatorResponse
                {
                    Coordinators = find.CoordinatorKeys.ConvertAll(key => new FindCoordinatorResponse.Coordinator { Key = key, NodeId = Spread(key.Sum(c => c)) }),
                };
            case (MetadataRequest { AllowAutoTopicCreation: false, Topics: [{ Name: not null }, ..] asked }, 12):
                var metadata = DefaultMetadata();
                metadata.Topics = asked.ConvertAll(topic => Topics.Find(known => known.Name == topic.Name) ?? new()
                {
                    Name = topic.Name,
                    Partitions = [.. Enumerable.Range(0, InventedPartitions).Select(
                        p => new MetadataResponse.MetadataResponseTopic.MetadataResponsePartition { PartitionIndex = p, LeaderId = Spread(p) })],
                });
                return metadata;
            default:
                return null;
        }

        int Spread(int number) => NodeId + (number % _servers.Count);
    }

    private FrameServer Start(IPEndPoint bind) => FrameServer.Start(new FrameServerOptions
    {
        Bind = bind,
        Accept = _ => new Handler(this, Interlocked.Increment(ref _connections)),
        Logger = NullLogger.Instance,
    });

    private sealed class Handler(FakeBroker broker, int connection) : IConnectionHandler
    {
        // As in Kafka, the next request of a connection is looked at when the one before has been answered.
        private Task _before = Task.CompletedTask;

        public ValueTask<Answer> HandleAsync(ReceivedFrame frame, CancellationToken closed)
        {
            var answer = AnswerAsync(_before, frame);
            _before = answer.ContinueWith(_ => { }, TaskScheduler.Default);
            return new(answer);
        }

        public void OnAnswerSent(ApiKey key, long queueTicks, long sendTicks) => broker.Answered.Enqueue(key);

        public void OnClosed()
        {
        }

        private async Task<Answer> AnswerAsync(Task before, ReceivedFrame frame)
        {
            var reader = new WireReader(frame.Bytes.ToArray());
            frame.Dispose();
            var header = RequestHeader.Read(ref reader);
            var key = (ApiKey)header.ApiKey;
            var request = WireTypes.NewRequest(key);
            request.Read(ref reader, header.ApiVersion);
            var received = new Received(key, header.ApiVersion, header.ClientId, request, connection);
            var lookedUp = broker.LookUp(received);
            if (key != ApiKey.ApiVersions && lookedUp is null)
            {
                broker.Requests.Enqueue(received);
            }

            if (request is ApiVersionsRequest { ClientSoftwareName: LoopTenants.GatewaySoftware })
            {
                broker.Tenants[connection] = header.ClientId;
            }

            await before;
            await broker.Awake;
            var response = lookedUp ?? await ResponseAsync(received);
            if (response is null)
            {
                return Protocol.Transport.Answer.None;
            }

            var writer = new FrameWriter();
            writer.BeginFrame();
            ResponseHeader.Write(writer, key, header.ApiVersion, header.CorrelationId);
            response.Write(writer, header.ApiVersion);
            writer.EndFrame();
            return new Answer(writer);
        }

        private async ValueTask<IWireMessage?> ResponseAsync(Received received)
        {
            if (received.Key == ApiKey.ApiVersions)
            {
                return new ApiVersionsResponse
                {
                    ApiKeys = broker.Versions ?? [.. MessageCatalog.All.Select(a => new ApiVersionsResponse.ApiVersion { ApiKey = (short)a.Key, MinVersion = a.Versions.Min, MaxVersion = a.Versions.Max })],
                    FinalizedFeaturesEpoch = broker.TransactionVersion is null ? -1 : 1234,
                    FinalizedFeatures = broker.TransactionVersion is { } level ? [new() { Name = "transaction.version", MinVersionLevel = level, MaxVersionLevel = level }] : [],
                };
            }

            // The gateway's own question, and the clients' where the test does not care.
            if (received.Message is MetadataRequest request && received.ClientId is "federation-gateway" or "default-metadata")
            {
                var metadata = broker.DefaultMetadata();
                if (broker.AnswersOnlyAsked && request.Topics is { } asked)
                {
                    var isById = asked.Exists(topic => topic.TopicId != Guid.Empty);
                    metadata.Topics = metadata.Topics.FindAll(known => asked.Exists(topic => isById ? topic.TopicId == known.TopicId : topic.Name == known.Name));
                }

                return metadata;
            }

            return await broker.Answer(received);
        }
    }
}
