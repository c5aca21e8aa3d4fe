using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using Broker.Node;
using Confluent.Kafka;
using Federation.Standalone;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Records;
using Tests.Unit.Cli;
using Up = Federation.Standalone.Up;

namespace Tests.Unit.Bridge;

/// <summary>The regions eu and us of `fed up`, in this process. The tests of the bridge share them, and use topics and tenants of their own.</summary>
public sealed class BridgeWorld : IAsyncLifetime
{
    public const string Origin = "http://app.example:3000";

    private readonly string _folder = Directory.CreateTempSubdirectory("bridge-").FullName;
    private readonly int _offset = Ports.Offset([.. new[] { 9092, 9093, 19092, 8080, 8081, 8082, 8083, 8084, 18080 }.SelectMany(static port => new[] { port, port + 100 })]);
    private readonly List<Caller> _callers = [];
    private FederationHost _federation = null!;
    private int _names;

    /// <summary>A client of eu without a credential.</summary>
    internal Caller Eu { get; private set; } = null!;

    internal Caller Us { get; private set; } = null!;

    /// <summary>A port of `fed up` for eu, as this federation has it.</summary>
    public int Port(int usual) => usual + _offset;

    public async ValueTask InitializeAsync()
    {
        var regions = Up.UpRegions.Of(new Up.UpOptions
        {
            Regions = [new("eu"), new("us")], DataFolder = _folder, PortOffset = _offset, Flush = FlushMode.Os, Origins = [Origin],
            Properties = new Dictionary<string, string> { ["offsets.topic.num.partitions"] = "1" },
        });
        _federation = await FederationHost.StartAsync(new() { DataFolder = _folder, Regions = regions }, NullLoggerFactory.Instance, CancellationToken.None);
        (Eu, Us) = (Connect(), Connect(region: 1));
    }

    public async ValueTask DisposeAsync()
    {
        _callers.ForEach(static caller => caller.Dispose());
        await _federation.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    /// <param name="region">0 for eu, 1 for us.</param>
    internal Caller Connect(string? authorization = null, int region = 0)
    {
        _callers.Add(new($"http://127.0.0.1:{Port(8080) + (100 * region)}", $"http://127.0.0.1:{Port(8084) + (100 * region)}", authorization));
        return _callers[^1];
    }

    internal string NewName(string kind) => $"{kind}{Interlocked.Increment(ref _names)}";

    /// <summary>Runs `fed`, which must succeed.</summary>
    internal async Task FedAsync(params string[] arguments)
    {
        var run = await Fed.RunAsync([.. arguments, "--url", $"http://127.0.0.1:{Port(8080)}"]);
        Assert.True(run.Code == 0, run.Errors);
    }

    /// <summary>Creates a topic whose home is eu.</summary>
    /// <param name="more">Options of `fed topic create`.</param>
    internal async Task<string> TopicAsync(int partitions = 1, params string[] more)
    {
        var name = NewName("topic");
        await FedAsync(["topic", "create", name, "--partitions", $"{partitions}", "--home", "eu", .. more]);
        return name;
    }

    internal async Task<string> TenantAsync()
    {
        var name = NewName("tenant");
        await Eu.ControlAsync("/v1/tenants", new { name });
        return name;
    }

    /// <summary>Creates a credential. Returns the header for it.</summary>
    internal async Task<string> CredentialAsync(string tenant, string name = "app")
    {
        var credential = await Eu.ControlAsync($"/v1/tenants/{tenant}/credentials", new { name });
        return Caller.Basic((string)credential["username"]!, (string)credential["password"]!);
    }

    /// <summary>The configuration of a Kafka client of the tenant demo in eu.</summary>
    internal ClientConfig Kafka() => new() { BootstrapServers = $"127.0.0.1:{Port(9092)}" };
}

/// <summary>The tests that share a <see cref="BridgeWorld"/>.</summary>
[CollectionDefinition(nameof(BridgeWorld))]
public sealed class BridgeWorldTests : ICollectionFixture<BridgeWorld>;

/// <summary>An HTTP answer.</summary>
internal sealed record Reply(int Status, string Text, HttpResponseHeaders Headers)
{
    public JsonNode Json => field ??= JsonNode.Parse(Text)!;

    /// <summary>The status, the error code and the reason.</summary>
    public string Error => $"{Status} {Json["error_code"]} {Json["reason"]}";

    public string Message => (string)Json["message"]!;

    public string Cursor => (string)Json["cursor"]!;

    /// <summary>The values of the records that were read, as texts.</summary>
    public List<string?> Values => [.. Ok()["records"]!.AsArray().Select(static record => (string?)record!["value"])];

    public JsonNode Ok()
    {
        Assert.True(Status is >= 200 and < 300, $"{Status} {Text}");
        return Json;
    }
}

/// <summary>A client of one gateway, for HTTP and gRPC.</summary>
internal sealed class Caller : IDisposable
{
    private readonly GrpcChannel _channel;

    /// <param name="handler">For TLS; null for none.</param>
    public Caller(string http, string grpc, string? authorization = null, Func<HttpMessageHandler>? handler = null)
    {
        (Http, var rpc) = (Client(), Client());
        Http.BaseAddress = new(http);
        _channel = GrpcChannel.ForAddress(grpc, new() { HttpClient = rpc, DisposeHttpClient = true, MaxReceiveMessageSize = null });

        HttpClient Client()
        {
            var client = new HttpClient(handler?.Invoke() ?? new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromMinutes(2) };
            Assert.True(authorization is null || client.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", authorization));
            return client;
        }
    }

    public HttpClient Http { get; }

    public GrpcChannel Channel => _channel;

    public RecordService.RecordServiceClient Grpc => new(_channel);

    public static string Basic(string user, string password) => $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}"))}";

    /// <param name="path">Below /kafka, unless it begins with a slash.</param>
    public async Task<Reply> SendAsync(HttpMethod method, string path, HttpContent? body, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(method, path.StartsWith('/') ? path : $"/kafka/{path}") { Content = body };
        foreach (var (name, value) in headers)
        {
            Assert.True(request.Headers.TryAddWithoutValidation(name, value) || body!.Headers.TryAddWithoutValidation(name, value));
        }

        using var answer = await Http.SendAsync(request);
        return new((int)answer.StatusCode, await answer.Content.ReadAsStringAsync(), answer.Headers);
    }

    public Task<Reply> GetAsync(string path, params (string Name, string Value)[] headers) => SendAsync(HttpMethod.Get, path, null, headers);

    public Task<Reply> PostAsync(string path, string body, params (string Name, string Value)[] headers) => PostAsync(path, Encoding.UTF8.GetBytes(body), headers);

    public Task<Reply> PostAsync(string path, byte[] body, params (string Name, string Value)[] headers) => SendAsync(HttpMethod.Post, path, new ByteArrayContent(body), headers);

    /// <summary>Produces with the API v2.</summary>
    public Task<Reply> V2Async(string topic, string format, string body, params (string Name, string Value)[] headers) =>
        PostAsync($"topics/{topic}", body, [("Content-Type", $"application/vnd.kafka.{format}.v2+json"), .. headers]);

    /// <summary>Writes each value with a request of its own.</summary>
    public async Task WriteAsync(string topic, params string[] values)
    {
        foreach (var value in values)
        {
            (await PostAsync($"topics/{topic}/records", value)).Ok();
        }
    }

    public Task<Reply> ReadAsync(string topic, string query = "") => GetAsync($"topics/{topic}/records?{query}");

    /// <summary>The id of the tenant's cluster, for the API v3.</summary>
    public async Task<string> ClusterAsync() => (string)(await GetAsync("v3/clusters")).Ok()["data"]![0]!["cluster_id"]!;

    /// <summary>Produces with a gRPC stream that has one request.</summary>
    public async Task<ProduceResponse> StreamAsync(ProduceRequest request)
    {
        using var call = Grpc.ProduceStream(deadline: DateTime.UtcNow.AddMinutes(1));
        await call.RequestStream.WriteAsync(request);
        await call.RequestStream.CompleteAsync();
        return await call.ResponseStream.ReadAllAsync().SingleAsync();
    }

    public async Task<JsonNode> ControlAsync(string path, object body) => (await SendAsync(HttpMethod.Post, path, JsonContent.Create(body))).Ok();

    public void Dispose()
    {
        Http.Dispose();
        _channel.Dispose();
    }
}
