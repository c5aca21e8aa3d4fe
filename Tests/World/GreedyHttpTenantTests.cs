using System.Collections.Concurrent;
using System.IO.Compression;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Confluent.Kafka;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kernel;
using Protocol.Contracts.Records;
using Xunit;

namespace Tests.World;

/// <summary>Tenants use HTTP and gRPC at a process with all roles, and with the heap of a container with 1 GiB.</summary>
public sealed class GreedyHttpTenantTests(GreedyHttpTenantTests.SmallProcess process, ITestOutputHelper output)
    : IClassFixture<GreedyHttpTenantTests.SmallProcess>
{
    private const string V2 = "application/vnd.kafka.json.v2+json";
    private const string Json = "application/json";

    private static readonly string Dense = $"[{Repeat("[1]", 245_000)}]";
    private static readonly byte[] DenseBody = ListOf("records", 8, $$"""{"value":{{Dense}}}""");
    private static readonly ProduceRequest Large = RequestOf(8, new() { Value = ByteString.CopyFrom(new byte[990_000]) });

    [Fact(Explicit = true)]
    public async Task Bodies_with_millions_of_values_are_stored()
    {
        using var client = await process.ConnectAsync();
        var answers = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => client.PostAsync("topics/t", V2, DenseBody)));

        // On a slow machine, the last ones wait too long for their memory, and are told to try again.
        Assert.Equal([HttpStatusCode.OK], answers.Except([HttpStatusCode.ServiceUnavailable]));
    }

    /// <summary>Only a limit on the heap shows records that no budget counts.</summary>
    [Fact]
    public async Task Idle_streams_do_not_keep_their_records()
    {
        using var client = await process.ConnectAsync();
        var streams = Enumerable.Range(0, 100).Select(_ => client.Grpc.ProduceStream()).ToList();
        foreach (var stream in streams)
        {
            await stream.RequestStream.WriteAsync(Large);
            Assert.True(await stream.ResponseStream.MoveNext());
            Assert.Null(stream.ResponseStream.Current.Error);
        }

        streams.ForEach(static stream => stream.Dispose());
    }

    [Fact(Explicit = true)]
    public async Task A_tenant_at_all_limits_causes_no_error_for_another_one()
    {
        using Client greedy = await process.ConnectAsync(), modest = await process.ConnectAsync();
        using var end = new CancellationTokenSource();
        var (outcomes, loads) = (new ConcurrentQueue<string>(), await LoadsAsync(greedy));

        // Each kind of request is served if it is alone. Then all of them compete.
        foreach (var (name, load) in loads)
        {
            using var alone = new CancellationTokenSource();
            Assert.Matches(": (OK|MultiStatus)$", $"{name}: {await load(alone.Token)}");
            await alone.CancelAsync();
            await UntilFreeAsync();
        }

        var flood = Task.Run(async () =>
        {
            foreach (var count in (int[])[2, 40])
            {
                await Task.WhenAll(Enumerable.Range(0, count).SelectMany(_ => loads).Select(load => RunAsync(load.Key, load.Value)));
            }
        });
        for (var n = 0; !flood.IsCompleted; n += 2)
        {
            Assert.Equal(HttpStatusCode.OK, await modest.PostAsync("topics/t/records", Json, new byte[100_000]));
            Assert.Equal(n + 1, (await modest.Grpc.ProduceAsync(RequestOf(1, new()))).Results[0].Offset);
            Assert.Equal(2, JsonNode.Parse(await modest.Http.GetStringAsync($"topics/t/records?from={n}"))!["records"]!.AsArray().Count);
        }

        await flood;
        Assert.Equal(HttpStatusCode.OK, await modest.PostAsync("topics/t", V2, DenseBody));
        await end.CancelAsync();
        output.WriteLine(string.Join('\n', outcomes.Order().CountBy(static outcome => outcome)));
        Assert.DoesNotContain("OutOfMemory", process.Machine.Output, StringComparison.Ordinal);
        Assert.All(outcomes.Distinct(), static outcome => Assert.Matches(": (OK|MultiStatus|(Service)?Unavailable|Closed)$", outcome));
        await UntilFreeAsync();

        Task UntilFreeAsync() => Wait.UntilAsync(
            async () => Regex.IsMatch(await modest.Http.GetStringAsync("/metrics"), @"bridge_memory_bytes\S* 0\n"),
            static () => "the memory is not given back");

        async Task RunAsync(string name, Func<CancellationToken, Task<object>> load)
        {
            try
            {
                outcomes.Enqueue($"{name}: {await load(end.Token).WaitAsync(TimeSpan.FromSeconds(90))}");
            }
            catch (TimeoutException)
            {
                outcomes.Enqueue($"{name}: no answer");
            }
            catch (RpcException e) when (e.Status.DebugException is null)
            {
                outcomes.Enqueue($"{name}: {e.StatusCode}");
            }
            catch (Exception e) when (e is RpcException or HttpRequestException)
            {
                // The server closes the connection of a refused request whose body takes long to arrive.
                outcomes.Enqueue($"{name} ({e.GetBaseException().Message}): Closed");
            }
        }
    }

    [Fact]
    public async Task ACLs_see_the_client_behind_a_load_balancer()
    {
        using var client = await process.ConnectAsync();
        var acl = """{"resourceType":"topic","name":"t","principal":"*","host":"192.0.2.7","operation":"all"}"""u8.ToArray();
        Assert.InRange((int)await client.PostAsync($"/v1/tenants/{client.Tenant.Name}/acls?confirm=true", Json, acl), 200, 201);
        client.Http.DefaultRequestHeaders.Add("X-Forwarded-For", "192.0.2.7");
        Assert.Equal(HttpStatusCode.OK, await client.PostAsync("topics/t/records", Json, []));
        await client.Grpc.ProduceAsync(RequestOf(1, new()));

        // The client has claimed the first address, and the load balancer adds the real one.
        client.Http.DefaultRequestHeaders.Add("X-Forwarded-For", "192.0.2.8");
        Assert.Equal(HttpStatusCode.Forbidden, await client.PostAsync("topics/t/records", Json, []));
        var refusal = await Assert.ThrowsAsync<RpcException>(async () => await client.Grpc.ProduceAsync(RequestOf(1, new())));
        Assert.Equal(StatusCode.PermissionDenied, refusal.StatusCode);
    }

    /// <summary>Requests at the limits. Streams stay open and unread until the token is cancelled.</summary>
    private static async Task<Dictionary<string, Func<CancellationToken, Task<object>>>> LoadsAsync(Client client)
    {
        await client.Tenant.FedAsync("eu", "topic", "create", "huge");
        await client.Tenant.FedAsync("eu", "topic", "create", "wide", "--partitions", $"{Limits.MaxCursorPartitions}");
        var config =
            new ProducerConfig(client.Tenant.Client("eu")) { CompressionType = CompressionType.Zstd, MessageMaxBytes = 20_000_000 };
        using (var producer = new ProducerBuilder<Null, byte[]>(config).Build())
        {
            await producer.ProduceAsync("huge", new() { Value = new byte[Limits.MaxBridgeRecordBytes - 1000] });
        }

        Assert.Equal(HttpStatusCode.OK, await client.PostAsync("topics/t", V2, DenseBody));
        var v3 = $"v3/clusters/{JsonNode.Parse(await client.Http.GetStringAsync("v3/clusters"))!["data"]![0]!["cluster_id"]}/topics/t";
        var value = $$"""  "value":{"type":"JSON","data":{{Dense}}}  """;
        var batch = ListOf("entries", 1, string.Join(',', Enumerable.Range(0, 8).Select(n => $$"""{"id":"{{n}}",{{value}}}""")));
        var stream = Encoding.UTF8.GetBytes(string.Concat(Enumerable.Repeat($"{{{value}}}", 8)));
        var events =
            Encoding.UTF8.GetBytes($"[{Repeat($$"""{"specversion":"1.0","id":"1","source":"s","type":"t","data":{{Dense}}}""", 8)}]");
        var headers = ListOf("records", Limits.MaxBridgeRecords, $$"""{"headers":[{{Repeat("""{"key":"k"}""", 10)}}]}""");
        var many =
            RequestOf(Limits.MaxBridgeRecords, new() { Headers = { Enumerable.Repeat(new Protocol.Contracts.Records.Header(), 10) } });
        var schema = $$"""{"type":"record","name":"R","fields":[{"name":"f","type":"string","default":"{{new string('x', 100_000)}}"}]}""";
        var defaults = Encoding.UTF8.GetBytes(
            $$"""{"value_schema":{{JsonValue.Create(schema).ToJsonString()}},"records":[{{Repeat("""{"value":{}}""", 160)}}]}""");
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest))
        {
            gzip.Write(DenseBody);
        }

        var (grpc, compressed) = (client.Grpc, new Grpc.Core.Metadata { { "grpc-internal-encoding-request", "gzip" } });
        return new()
        {
            ["v2"] = async _ => await client.PostAsync("topics/t", V2, DenseBody),
            ["v2 with gzip"] = async _ => await client.PostAsync("topics/t", V2, packed.ToArray(), ("Content-Encoding", "gzip")),
            ["v2 with headers"] = async _ =>
                await client.PostAsync("topics/t", V2, headers, ("Idempotency-Key", $"{Guid.NewGuid()}".PadRight(255, 'k'))),
            ["v2 with defaults"] = async _ => await client.PostAsync("topics/t", "application/vnd.kafka.avro.v2+json", defaults),
            ["v3 batch"] = async _ => await client.PostAsync($"{v3}/records:batch", Json, batch),
            ["v3 stream"] = async _ => await client.PostAsync($"{v3}/records", Json, stream),
            ["CloudEvents"] = async _ => await client.PostAsync("topics/t/records", "application/cloudevents-batch+json", events),
            ["page"] = end => OpenAsync($"t/records?format=json&limit=10000&max_bytes={Limits.MaxBridgeBodyBytes}", Json, end),
            ["huge record"] = end => OpenAsync("huge/records", Json, end),
            ["events"] = end => OpenAsync("wide/records", "text/event-stream", end),
            ["Produce"] = end => EndedAsync(grpc.ProduceAsync(many, cancellationToken: end).ResponseAsync),
            ["Produce with gzip"] = end => EndedAsync(grpc.ProduceAsync(Large, compressed, cancellationToken: end).ResponseAsync),
            ["ProduceStream"] = StreamAsync,
            ["Read"] = end => EndedAsync(grpc.Read(new() { Topic = "huge" }, cancellationToken: end).ResponseStream.MoveNext(end)),
            ["Consume"] = end => EndedAsync(grpc.Consume(cancellationToken: end).RequestStream.WriteAsync(
                new() { Subscription = new() { Topic = "huge", Group = $"{Guid.NewGuid()}", FromEarliest = true } }, end)),
        };

        async Task<object> OpenAsync(string path, string type, CancellationToken end)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"topics/{path}") { Headers = { { "Accept", type } } };
            var answer = await client.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, end);
            end.Register(answer.Dispose);
            return answer.StatusCode;
        }

        async Task<object> StreamAsync(CancellationToken end)
        {
            // A refusal interrupts the write. The answers have its status.
            var call = grpc.ProduceStream(cancellationToken: end);
            _ = call.RequestStream.WriteAsync(Large, end);
            Assert.True(await call.ResponseStream.MoveNext(end));
            return call.ResponseStream.Current.Error switch
            {
                null => "OK",
                { Reason: "unavailable" } => "Unavailable",
                var error => error.Message,
            };
        }

        static async Task<object> EndedAsync(Task call)
        {
            await call;
            return StatusCode.OK;
        }
    }

    private static string Repeat(string item, int count) => string.Join(',', Enumerable.Repeat(item, count));

    private static byte[] ListOf(string name, int count, string item) => Encoding.UTF8.GetBytes($"{{\"{name}\":[{Repeat(item, count)}]}}");

    private static ProduceRequest RequestOf(int count, NewRecord one) => new() { Topic = "t", Records = { Enumerable.Repeat(one, count) } };

    /// <summary>The process. Its listeners trust load balancers on loopback.</summary>
    public sealed class SmallProcess : IAsyncLifetime
    {
        private readonly TestFederation _federation = TestFederation.OfSingleMachines("eu");
        private readonly string _grpc = $"127.0.0.1:{Ports.Free()}";

        internal Machine Machine => _federation["eu"][1];

        public async ValueTask InitializeAsync()
        {
            // 768 MiB, in hexadecimal.
            Machine.Variables["DOTNET_GCHeapHardLimit"] = "30000000";
            Machine.Settings["http.listeners.grpc"] =
                new JsonObject { ["bind"] = _grpc, ["proxy-networks"] = new JsonArray("127.0.0.0/8") };
            Machine.Settings["http.listeners.http.proxy-networks"] = new JsonArray("127.0.0.0/8");
            await _federation.StartAsync();
        }

        public ValueTask DisposeAsync() => _federation.DisposeAsync();

        /// <summary>The client of a new tenant that has the topic t.</summary>
        internal async Task<Client> ConnectAsync()
        {
            var tenant = await _federation.NewTenantAsync();
            await tenant.FedAsync("eu", "topic", "create", "t");
            return new(tenant, Machine.Url, $"http://{_grpc}");
        }
    }

    internal sealed class Client : IDisposable
    {
        private readonly GrpcChannel _channel;

        public Client(TestTenant tenant, string http, string grpc)
        {
            var user = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{tenant.Credential.Username}:{tenant.Credential.Password}"));
            (Tenant, Http.BaseAddress, Http.DefaultRequestHeaders.Authorization) = (tenant, new($"{http}/kafka/"), new("Basic", user));
            _channel = GrpcChannel.ForAddress(grpc, new() { HttpClient = Http, DisposeHttpClient = true });
        }

        public TestTenant Tenant { get; }

        public HttpClient Http { get; } =
            new(new SocketsHttpHandler { UseProxy = false, EnableMultipleHttp2Connections = true }) { Timeout = TimeSpan.FromMinutes(5) };

        public RecordService.RecordServiceClient Grpc => new(_channel);

        public async Task<HttpStatusCode> PostAsync(string path, string type, byte[] body, params (string Name, string Value)[] headers)
        {
            using var content = new ByteArrayContent(body) { Headers = { ContentType = new(type) } };
            Array.ForEach(headers, header => content.Headers.Add(header.Name, header.Value));
            using var answer = await Http.PostAsync(path, content);
            return answer.StatusCode;
        }

        public void Dispose() => _channel.Dispose();
    }
}
