using System.Net;
using Federation.Core.Homes;
using Federation.Gateway;
using Federation.Gateway.Quotas;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;

namespace Tests.Unit.Gateway;

/// <summary>A gateway in front of fake brokers, and clients of it.</summary>
internal sealed class Door : IAsyncDisposable
{
    public const string ClusterId = "virtual-cluster";
    public const int NodeId = 42;
    public static readonly byte[] Secret = [.. Enumerable.Range(0, 32).Select(i => (byte)(i * 7))];

    private Door(GatewayNode node) => Node = node;

    public GatewayNode Node { get; }

    /// <summary>Starts a gateway and returns when it knows its brokers.</summary>
    /// <param name="brokers">The size of the cluster, if the test has not made one itself. See <see cref="FakeBroker.GrowTo"/>.</param>
    public static async Task<Door> OpenAsync(
        FakeBroker broker, string tenant = "demo", ILogger? logger = null, bool waitReady = true, Func<string, bool>? isFederated = null,
        Func<string, RegionId?>? homeOfCopy = null, TimeSpan? upstreamTimeout = null, TimeSpan? maxIdle = null, IQuotaGate? quotas = null,
        Func<FederationCommand, ValueTask<FederationReply>>? execute = null, IFederationView? directory = null, Clock? clock = null, ILogger? accessLogger = null,
        Func<RegionId, Uri?>? registryOf = null,
        Func<RegionId, IReadOnlyList<DnsEndPoint>>? clusterOf = null,
        int brokers = 3,
        Task? registryStarted = null,
        params IReadOnlyList<FakeBroker> others)
    {
        broker.GrowTo(brokers);
        var node = await GatewayNode.StartAsync(new GatewayOptions
        {
            Region = new RegionId("eu"),
            Bind = new IPEndPoint(IPAddress.Loopback, 0),
            Bootstrap = [.. others.Prepend(broker).Select(b => new DnsEndPoint("127.0.0.1", b.EndPoint.Port))],
            Tenant = new TenantId(tenant),
            Secret = Secret,
            ClusterId = ClusterId,
            NodeId = NodeId,
            IsFederated = isFederated ?? (_ => false),
            HomeOfCopy = homeOfCopy ?? (_ => null),
            ClusterOf = clusterOf ?? (_ => []),
            UpstreamTimeout = upstreamTimeout ?? TimeSpan.FromSeconds(5),
            Quotas = quotas,
            Execute = execute,
            Directory = directory,
            RegistryOf = registryOf ?? (_ => null),
            RegistryStarted = registryStarted ?? Task.CompletedTask,
            RefreshInterval = TimeSpan.FromMilliseconds(100),
            Drain = TimeSpan.Zero,
            MaxIdle = maxIdle ?? TimeSpan.FromMinutes(10),
            Clock = clock ?? Clock.System,
            Logger = logger ?? NullLogger.Instance,
            AccessLogger = accessLogger ?? NullLogger.Instance,
        });
        if (waitReady)
        {
            await Wait.UntilAsync(() => node.IsReady);
        }

        return new Door(node);
    }

    public Task<FrameClient> ConnectAsync(string clientId = "test") => FrameClient.ConnectAsync("127.0.0.1", Node.EndPoint.Port, clientId);

    /// <summary>Sends a request and gives the answer's body, with the header taken off. Throws <see cref="IOException"/> when the door closes.</summary>
    public static async Task<byte[]> CallAsync(FrameClient client, ApiKey key, short version, IWireMessage request)
    {
        var (frame, correlationId) = Frame(client, key, version, request);
        using var answer = await client.SendAsync(frame, correlationId).AsTask().WaitAsync(TimeSpan.FromSeconds(60));
        return Body(answer, key, version);
    }

    public static async Task<TResponse> CallAsync<TResponse>(FrameClient client, short version, IWireMessage request)
        where TResponse : IWireMessage<TResponse>, new()
    {
        var body = await CallAsync(client, TResponse.Key!.Value, version, request);
        return Read<TResponse>(body, version);
    }

    public static TResponse Read<TResponse>(ReadOnlyMemory<byte> body, short version)
        where TResponse : IWireMessage<TResponse>, new()
    {
        var reader = new WireReader(body);
        var response = new TResponse();
        response.Read(ref reader, version);
        return response;
    }

    public static (FrameWriter Frame, int CorrelationId) Frame(FrameClient client, ApiKey key, short version, IWireMessage request)
    {
        var correlationId = client.NextCorrelationId();
        var writer = new FrameWriter();
        writer.BeginFrame();
        new RequestHeader((short)key, version, correlationId, client.ClientId).Write(writer);
        request.Write(writer, version);
        writer.EndFrame();
        return (writer, correlationId);
    }

    public async ValueTask DisposeAsync() => await Node.DisposeAsync();

    private static byte[] Body(ReceivedFrame answer, ApiKey key, short version)
    {
        var reader = new WireReader(answer.Bytes);
        ResponseHeader.ReadCorrelationId(ref reader, key, version);
        return answer.Bytes[reader.Position..].ToArray();
    }
}
