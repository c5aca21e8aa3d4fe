using System.Net.Sockets;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Network;

namespace Tests.Simulation.Federated.Clients;

/// <summary>A request has failed for good.</summary>
internal sealed class RequestFailedException(ApiKey? api, ErrorCode error) : Exception($"{api}: {error}")
{
    public ApiKey? Api => api;

    public ErrorCode Error => error;
}

/// <summary>A connection to a region's gateway, with one request at a time. It retries as Kafka's clients do.</summary>
internal class KafkaClient(World world, string region) : IDisposable
{
    public const int DefaultDeliveryTimeoutMs = 20_000;

    private const int RequestTimeoutMs = 10_000;

    private static readonly ErrorCode[] Retriable =
    [
        ErrorCode.NetworkException, ErrorCode.RequestTimedOut, ErrorCode.NotLeaderOrFollower, ErrorCode.LeaderNotAvailable,
        ErrorCode.UnknownTopicOrPartition, ErrorCode.NotEnoughReplicas, ErrorCode.NotEnoughReplicasAfterAppend, ErrorCode.KafkaStorageError,
        ErrorCode.NotCoordinator, ErrorCode.CoordinatorNotAvailable, ErrorCode.CoordinatorLoadInProgress, ErrorCode.ConcurrentTransactions,
        ErrorCode.UnstableOffsetCommit, ErrorCode.OffsetNotAvailable,
    ];

    private Stream? _stream;
    private FrameStream? _frames;

    public string Region => region;

    /// <summary>The operator can connect to a broker instead.</summary>
    public (Machine Machine, int Port) Server { get; init; } = (world.ControlOf(region), MachineConfig.GatewayPort);

    /// <summary>The library that it names to the gateway; null for none.</summary>
    public string? Software { get; init; }

    /// <summary>The zone in its client id; null for none. Audits have none, so they read from leaders.</summary>
    public string? Zone { get; init; }

    /// <summary>Its credential; null on the open listener.</summary>
    public BrokerAccess? Access { get; init; }

    /// <summary>For how long it repeats a request; negative for a single attempt.</summary>
    public int DeliveryTimeoutMs { get; init; } = DefaultDeliveryTimeoutMs;

    /// <summary>Whether the server has closed the connection since the last request.</summary>
    public bool IsClosed => _stream is TcpStream { Ended.IsCancellationRequested: true };

    protected World World { get; } = world;

    public static bool IsRetriable(ErrorCode error) => Retriable.Contains(error);

    /// <summary>Throws <see cref="RequestFailedException"/> unless an answer has no error.</summary>
    public async Task<TResponse> CallAsync<TRequest, TResponse>(
        TRequest request, short version, Func<TResponse, short> errorOf, Action? retries = null)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : class, IWireMessage<TResponse>, new()
    {
        var endMs = World.NowMs + DeliveryTimeoutMs;
        for (var pauseMs = 100; ; pauseMs = Math.Min(1_000, 2 * pauseMs))
        {
            var answer = await SendAsync<TRequest, TResponse>(request, version);
            var error = answer is null ? ErrorCode.NetworkException : (ErrorCode)errorOf(answer);
            if (error == ErrorCode.None)
            {
                return answer!;
            }

            Story.Detail($"{TRequest.Key} in {region}: {error}");
            OnError(TRequest.Key, error);
            if (!IsRetriable(error) || World.NowMs > endMs)
            {
                throw new RequestFailedException(TRequest.Key, error);
            }

            retries?.Invoke();
            await Task.Delay(pauseMs);
            if (error is ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownTopicOrPartition)
            {
                await SendAsync<MetadataRequest, MetadataResponse>(new() { Topics = null }, 12);
            }
        }
    }

    public virtual async Task<int> LeaderEpochAsync(string topic, int partition)
    {
        var describe = new MetadataRequest { Topics = [new() { Name = topic }], AllowAutoTopicCreation = false };
        var metadata = await CallAsync(describe, 12, static (MetadataResponse answer) => answer.Topics[0].ErrorCode);
        return metadata.Topics[0].Partitions.Single(one => one.PartitionIndex == partition).LeaderEpoch;
    }

    public virtual void Dispose()
    {
        _stream?.Dispose();
        (_stream, _frames) = (null, null);
    }

    /// <summary>One attempt. Returns null without an answer.</summary>
    public virtual async Task<TResponse?> SendAsync<TRequest, TResponse>(TRequest request, short version)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : class, IWireMessage<TResponse>, new()
    {
        using var timeout = new CancellationTokenSource(RequestTimeoutMs);
        try
        {
            if (_frames is null)
            {
                var id = Zone is null ? "simulated" : $"simulated,zone={Zone}";
                _frames = new(_stream = await TcpStream.ConnectAsync($"{Server.Machine.Address}", Server.Port, timeout.Token), id);
                var hello = new ApiVersionsRequest { ClientSoftwareName = Software ?? "", ClientSoftwareVersion = "1" };
                await (Software is null ? Task.CompletedTask
                    : _frames.CallAsync<ApiVersionsRequest, ApiVersionsResponse>(hello, 3, timeout.Token));
                await (Access?.SignInAsync(_frames, timeout.Token) ?? Task.CompletedTask);
            }

            return await _frames.CallAsync<TRequest, TResponse>(request, version, timeout.Token);
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            Dispose();
            return null;
        }
    }

    protected virtual void OnError(ApiKey? api, ErrorCode error)
    {
    }
}
