using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Protocol.Contracts.Records;
using Xunit;

namespace Tests.World;

/// <summary>Tenants use HTTP and gRPC at a process with all roles, and with the heap of a container with 1 GiB.</summary>
public sealed class GreedyHttpTenantTests(GreedyHttpTenantTests.SmallProcess process)
    : IClassFixture<GreedyHttpTenantTests.SmallProcess>
{
    private const string V2 = "application/vnd.kafka.json.v2+json";
    private const string Json = "application/json";

    private static readonly string Dense = $"[{Repeat("[1]", 245_000)}]";
    private static readonly byte[] DenseBody = ListOf("records", 8, $$"""{"value":{{Dense}}}""");
    private static readonly ProduceRequest Large = RequestOf(8, new() { Value = ByteString.CopyFrom(new byte[990_000]) });

    [Fact]
    public async Task Bodies_with_millions_of_values_are_stored()
    {
        using var client = await process.ConnectAsync();
        var answers = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => client.PostAsync("topics/t", V2, DenseBody)));

        // On a slow machine, the last ones wait too long for their memory, and are told to try again.
        Assert.Equal([HttpStatusCode.OK], answers.Except([HttpStatusCode.ServiceUnavailable]));
    }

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

    [Fact]
    public async Task ACLs_see_the_client_behind_a_load_balancer()
    {
        using var client = await process.ConnectAsync();
        var acl = """{"resourceType":"topic","name":"t","principal":"*","host":"192.0.2.7","operation":"all"}"""u8.ToArray();
        Assert.InRange((int)await client.PostAsync($"/v1/tenants/{client.Tenant.Name}/acls", Json, acl), 200, 201);
        client.Http.DefaultRequestHeaders.Add("X-Forwarded-For", "192.0.2.7");
        Assert.Equal(HttpStatusCode.OK, await client.PostAsync("topics/t/records", Json, []));
        await client.Grpc.ProduceAsync(RequestOf(1, new()));

        // The client has claimed the first address, and the load balancer adds the real one.
        client.Http.DefaultRequestHeaders.Add("X-Forwarded-For", "192.0.2.8");
        Assert.Equal(HttpStatusCode.Forbidden, await client.PostAsync("topics/t/records", Json, []));
        var refusal = await Assert.ThrowsAsync<RpcException>(async () => await client.Grpc.ProduceAsync(RequestOf(1, new())));
        Assert.Equal(StatusCode.PermissionDenied, refusal.StatusCode);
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
