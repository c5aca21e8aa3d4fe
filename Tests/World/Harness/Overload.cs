using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Confluent.Kafka;
using Protocol.Transport;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;
using Protocol.Wire.Messages;
using Xunit;

namespace Tests.World.Harness;

/// <summary>
/// A tenant that tries to use up the memory and the processor time of one gateway, in several ways at once. It begins when it is created. Dispose closes its
/// connections.
/// </summary>
internal sealed class Overload : IAsyncDisposable
{
    private const int LargestFrame = 100 * 1024 * 1024;
    private const int Requests = 10;
    private const int Batches = 5;

    // Many systems allow a process 20,000 open files, or fewer. So each connection joins the group for several members.
    private const int MembersPerConnection = 20;

    private readonly ClientConfig _tenant;
    private readonly OverloadPlan _plan;
    private readonly StopAtEnd _end = new(TestContext.Current.CancellationToken);
    private readonly ConcurrentQueue<TcpClient> _sockets = [];
    private readonly List<FrameClient> _members = [];
    private readonly Task<List<byte[]>> _answered;
    private readonly Task<List<ErrorCode>> _written;
    private readonly Task<string> _group;
    private readonly List<(string Kind, int Count, Task<List<Task>> Opened)> _connections;

    /// <param name="tenant">The configuration of the tenant's clients. The tenant has the topic "t".</param>
    /// <param name="tlsPort">The port of the same gateway for clients with TLS.</param>
    public Overload(ClientConfig tenant, int tlsPort, OverloadPlan plan)
    {
        _tenant = tenant;
        _plan = plan;
        var connections = plan.Connections;
        var port = SignedInClient.PortOf(tenant);
        _answered = TimesAsync(Requests, AskForNamesAsync);
        _written = TimesAsync(Batches, WriteBatchAsync);
        _group = FormGroupAsync(connections);
        _connections =
        [
            ("idle connections", connections, OpenAsync(connections, port, SignInAsync)),
            ("connections without a sign-in", connections / 4, OpenAsync(connections / 4, port, BeginFrameAsync)),
            ("slow TLS handshakes", connections / 4, OpenAsync(connections / 4, tlsPort, BeginHandshakeAsync)),
            ("unfinished frames of 100 MB", plan.Frames, SendFramesAsync(port)),
        ];
        Task[] all = [_answered, _written, _group, .. _connections.Select(static kind => kind.Opened)];
        Attempts = Task.WhenAll(all);
    }

    /// <summary>Completes when the tenant has tried everything. Its connections stay open, unless the gateway closes them.</summary>
    public Task Attempts { get; }

    /// <summary>A client of a flood, which would come from another machine than the other clients. Only Linux has more than one loopback address by default.</summary>
    public static TcpClient NewClient()
    {
        var client = new TcpClient(AddressFamily.InterNetwork);
        if (OperatingSystem.IsLinux())
        {
            // IP_BIND_ADDRESS_NO_PORT: the kernel chooses the port when the socket connects, as it does without an address.
            client.Client.SetRawSocketOption(optionLevel: 0, optionName: 24, BitConverter.GetBytes(1));
            client.Client.Bind(new IPEndPoint(IPAddress.Parse("127.0.0.2"), 0));
        }

        return client;
    }

    /// <summary>How much the gateway allowed, and which connections are open at present. Call this after <see cref="Attempts"/>.</summary>
    public async Task<List<string>> ResultsAsync()
    {
        var results = new List<string>();
        foreach (var (kind, count, opened) in _connections)
        {
            var connections = await opened;
            results.Add($"{kind}: {connections.Count} of {count}; {connections.Count(static closed => !closed.IsCompleted)} are still open");
        }

        Assert.All(await _answered, answer => Assert.Equal(_plan.Names, CountTopics(answer)));

        // If the gateway refused the batch because it is malformed, the overload would lack a part.
        Assert.Contains(ErrorCode.NoError, await _written);
        results.Add($"answered metadata requests for {_plan.Names:N0} topics: {(await _answered).Count} of {Requests}");
        results.Add($"written batches that expand to {_plan.MegabytesPerBatch} MB: {(await _written).Count(static error => error == ErrorCode.NoError)} of {Batches}");
        results.Add($"members of one group: {await _group}; {_members.Count(static client => client.IsOpen)} of their {_members.Count} connections are still open");
        return results;
    }

    public async ValueTask DisposeAsync()
    {
        // The test has awaited the attempts, or has failed for another reason.
        await _end.AbandonAsync(Attempts);
        foreach (var socket in _sockets)
        {
            socket.Dispose();
        }

        await Task.WhenAll(_members.Select(static client => client.DisposeAsync().AsTask()));
    }

    /// <summary>Does something many times at once. Returns the results of the attempts that succeeded: the gateway may refuse some.</summary>
    private static async Task<List<T>> TimesAsync<T>(int count, Func<Task<T>> act)
    {
        var results = new ConcurrentQueue<T>();
        await Parallel.ForEachAsync(Enumerable.Range(0, count), new ParallelOptions { MaxDegreeOfParallelism = Math.Max(1, count) }, async (_, _) =>
        {
            try
            {
                results.Enqueue(await act());
            }
            catch (Exception e) when (e is IOException or SocketException or OperationCanceledException or WireFormatException or KafkaException)
            {
                // The gateway refused the request or closed the connection, or the test is over.
            }
        });
        return [.. results];
    }

    /// <summary>Opens connections, and does something on each. Returns a task for each one where that succeeded. It completes when the gateway closes the connection.</summary>
    private Task<List<Task>> OpenAsync(int count, int port, Func<NetworkStream, Task> begin) => TimesAsync<Task>(count, async () =>
    {
        var client = NewClient();
        _sockets.Enqueue(client);
        await client.ConnectAsync("127.0.0.1", port, _end.Token);
        var stream = client.GetStream();
        await begin(stream);
        return stream.ReadAsync(new byte[1], _end.Token).AsTask();
    });

    private Task<Stream> SignInAsync(NetworkStream stream) => SignedInClient.AccessOf(_tenant).OpenAsync(stream, "127.0.0.1", "test", _end.Token);

    /// <summary>Sends the length of a frame that never comes.</summary>
    private Task BeginFrameAsync(NetworkStream stream) => stream.WriteAsync((byte[])[0, 0, 1, 0], _end.Token).AsTask();

    /// <summary>Sends the beginning of a ClientHello, one byte per second. The other bytes never come.</summary>
    private async Task BeginHandshakeAsync(NetworkStream stream)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromSeconds(1));
        foreach (var part in (byte[])[22, 3, 1, 2, 0, 1])
        {
            await stream.WriteAsync((byte[])[part], _end.Token);
            await pace.WaitForNextTickAsync(_end.Token);
        }
    }

    /// <summary>Sends 90 of the 100 MB of each frame.</summary>
    private async Task<List<Task>> SendFramesAsync(int port)
    {
        // One such frame uses all memory that the gateway has for a tenant's long requests. So the requests with many names come first.
        await _answered;
        return await OpenAsync(_plan.Frames, port, async stream =>
        {
            await SignInAsync(stream);
            await stream.WriteAsync((byte[])[LargestFrame >> 24, (LargestFrame >> 16) & 0xff, (LargestFrame >> 8) & 0xff, LargestFrame & 0xff], _end.Token);
            var part = new byte[1024 * 1024];
            for (var i = 0; i < 90; i++)
            {
                await stream.WriteAsync(part, _end.Token);
            }
        });
    }

    /// <summary>Asks for many topics in one request. Returns the answer's bytes: decoding them now would take a processor from the servers.</summary>
    private async Task<byte[]> AskForNamesAsync()
    {
        await using var client = await SignedInClient.ConnectAsync(_tenant, _end.Token);
        var request = new FrameWriter(_plan.MetadataFrame.Length);
        request.WriteRaw(_plan.MetadataFrame);
        using var answer = await client.SendAsync(request, OverloadPlan.CorrelationId).AsTask().WaitAsync(_end.Token);
        return answer.Bytes.ToArray();
    }

    private static int CountTopics(byte[] answer)
    {
        var reader = new WireReader(answer);
        ResponseHeader.ReadCorrelationId(ref reader, Protocol.Wire.ApiKey.Metadata, OverloadPlan.MetadataVersion);
        var response = new MetadataResponse();
        response.Read(ref reader, OverloadPlan.MetadataVersion);
        return response.Topics.Count;
    }

    /// <summary>Writes one batch that is small only because it is compressed. Returns the error of the answer.</summary>
    private async Task<ErrorCode> WriteBatchAsync()
    {
        await using var client = await SignedInClient.ConnectAsync(_tenant, _end.Token);
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 60_000,
            TopicData = [new() { Name = "t", PartitionData = [new() { Index = 0, Records = new WireRecords(_plan.Batch) }] }],
        };
        using var answer = await client.CallAsync<ProduceRequest, ProduceResponse>(request, 9, _end.Token);
        return (ErrorCode)answer.Message.Responses[0].PartitionResponses[0].ErrorCode;
    }

    /// <summary>Lets all members join a group at the same time, so that they are in its first generation. Returns how many it has, and how the joins were answered.</summary>
    private async Task<string> FormGroupAsync(int members)
    {
        _members.AddRange(await TimesAsync(members / MembersPerConnection, () => SignedInClient.ConnectAsync(_tenant, _end.Token)));
        var answers = await Task.WhenAll(_members.SelectMany(static client => Enumerable.Repeat(client, MembersPerConnection)).Select(JoinAsync));
        var results = answers.CountBy(static answer => answer.Error).Select(static result => $"{result.Value} × {result.Key}");
        return $"{answers.Select(static answer => answer.Members).DefaultIfEmpty().Max()} of {members} (answers: {string.Join(", ", results)})";
    }

    /// <summary>Joins the group as a new member. Returns the error, and how many members the answer lists. Only the leader gets a list.</summary>
    private async Task<(ErrorCode Error, int Members)> JoinAsync(FrameClient client)
    {
        // The members send no heartbeats, so their sessions have to be longer than the test.
        var request = new JoinGroupRequest
        {
            GroupId = $"crowd-{_plan.Connections}",
            SessionTimeoutMs = 600_000,
            RebalanceTimeoutMs = 300_000,
            ProtocolType = "crowd",
            Protocols = [new() { Name = "any", Metadata = new byte[1000] }],
        };
        try
        {
            using var answer = await client.CallAsync<JoinGroupRequest, JoinGroupResponse>(request, 3, _end.Token);
            return ((ErrorCode)answer.Message.ErrorCode, answer.Message.Members.Count);
        }
        catch (IOException)
        {
            return (ErrorCode.Local_Transport, 0);
        }
    }
}
