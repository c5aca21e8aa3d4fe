using System.Net.Http.Json;
using Broker.Node;
using Federation.Control.Http;
using Federation.Standalone;
using Federation.Standalone.Parts;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Control;
using Tests.Unit.Bridge;
using Tests.Unit.SignOn;
using Up = Federation.Standalone.Up;

namespace Tests.Unit.Access;

/// <summary>The test classes that share <see cref="OperatorWorld"/>.</summary>
[CollectionDefinition(nameof(OperatorWorld))]
public sealed class OperatorWorldUsers : ICollectionFixture<OperatorWorld>;

/// <summary>
/// The regions eu and us in this process, with operators whose tokens are their names. The tenants acme and globex have things of all kinds with the same names, and globex
/// has more, whose names begin with "hidden".
/// </summary>
public sealed class OperatorWorld : IAsyncLifetime
{
    private static readonly string[] People = ["root admin", "auditor viewer", "alice admin acme", "vera viewer acme", "gina admin globex", "carl admin acme,initech", "ian admin initech"];

    private readonly string _folder = Directory.CreateTempSubdirectory("operators-").FullName;
    private readonly int _offset = Ports.Offset([.. new[] { 9092, 9093, 19092, 8080, 8081, 8082, 8083, 8084, 18080 }.SelectMany(static port => new[] { port, port + 100 })]);
    private readonly List<Caller> _callers = [];
    private FederationHost? _host;
    private FakeProvider? _provider;

    internal IEnumerable<RouteEndpoint> Routes => _host!.Regions[0].Find<ControlPart>()!.Routes!.Endpoints.Cast<RouteEndpoint>();

    internal string OperatorsFile => Path.Combine(_folder, "operators");

    /// <summary>A port of `fed up` for eu, as this federation has it.</summary>
    public int Port(int usual) => usual + _offset;

    public async ValueTask InitializeAsync()
    {
        var file = OperatorsFile;
        File.WriteAllLines(file, People.Select(static line => line.Split(' ')).Select(static parts => $"{parts[0]} {parts[1]} {Operators.HashOf(parts[0])} {parts.ElementAtOrDefault(2)}"));
        var regions = Up.UpRegions.Of(new Up.UpOptions
        {
            Regions = [new("eu"), new("us")], DataFolder = _folder, PortOffset = _offset, Flush = FlushMode.Os,
            Properties = new Dictionary<string, string> { ["offsets.topic.num.partitions"] = "1" },
        });
        _provider = await FakeProvider.StartAsync();
        var options = new FederationOptions { DataFolder = _folder, Regions = regions, OperatorsFile = file, SignOn = _provider.Options };
        _host = await FederationHost.StartAsync(options, NullLoggerFactory.Instance, CancellationToken.None);
        var root = As("root");
        await Task.WhenAll(((string[])["acme", "globex"]).Select(async tenant =>
        {
            await root.ControlAsync("/v1/tenants", new { name = tenant });
            await root.ControlAsync("/v1/quotas", new { tenant, limits = new { partitions = "100" } });
            await FillAsync(root, tenant, "orders");
        }));
        await FillAsync(root, "globex", "hidden");
    }

    public async ValueTask DisposeAsync()
    {
        _callers.ForEach(static caller => caller.Dispose());
        await (_host?.DisposeAsync() ?? default);
        await (_provider?.DisposeAsync() ?? default);
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>A client with an operator's token.</summary>
    internal Caller As(string name) => With($"Bearer {name}");

    /// <summary>A client with a pipeline's token, and with a rule for each role. A role without a tenant is for the federation.</summary>
    internal async Task<Caller> PipelineAsync(string name, params (string Role, string? Tenant)[] roles)
    {
        var rules = roles.Select(one => new SignInRuleResource(
            $"{name}-{one.Role}", "ci", [$"sub={name}"], one.Role, one.Tenant is null ? [] : [one.Tenant], one.Tenant is null));
        await As("root").ControlAsync("/v1/sign-in-rules", new { rules });
        return As(_provider!.Token($"'aud':'control','sub':'{name}'"));
    }

    /// <param name="region">0 for eu, 1 for us.</param>
    internal Caller With(string? authorization, int region = 0)
    {
        lock (_callers)
        {
            _callers.Add(new($"http://127.0.0.1:{Port(8080) + (100 * region)}", $"http://127.0.0.1:{Port(8084) + (100 * region)}", authorization));
            return _callers[^1];
        }
    }

    /// <summary>The header of a new pass.</summary>
    internal async Task<string> PassAsync(string name, string tenant, string? reason = null) =>
        (string)(await As(name).ControlAsync($"/v1/tenants/{tenant}/passes", new { reason }))["authorization"]!;

    private async Task FillAsync(Caller root, string tenant, string name)
    {
        string[] mirrors = ["us"];
        await root.ControlAsync("/v1/topics", new { tenant, name, home = "eu", mirrors });
        await root.ControlAsync("/v1/topics", new { tenant, name = $"dlq.{name}", home = "eu" });
        await root.ControlAsync($"/v1/bundles?tenant={tenant}", new { name, prefix = $"{name}-app-", home = "eu", mirrors });
        await root.ControlAsync($"/v1/tenants/{tenant}/credentials", new { name });
        await With(await PassAsync("root", tenant, "test data")).WriteAsync(name, $"{name} of {tenant}", "second");
        await root.ControlAsync($"/v1/groups/{name}/reset?tenant={tenant}", new { to = "earliest", create = true, topics = new[] { new { name } } });
        await root.ControlAsync($"/v1/groups/{name}/park?tenant={tenant}", new { topic = name, partition = 0, offset = 0, region = "eu" });
    }
}

/// <summary>Requests with JSON.</summary>
internal static class JsonRequests
{
    public static Task<Reply> JsonAsync(this Caller caller, string method, string path, object? body = null) =>
        caller.SendAsync(new(method), path, body is null ? null : JsonContent.Create(body));

    /// <summary>A member of each item in a list of an answer, separated by spaces.</summary>
    public static string Each(this Reply reply, string list, string member) => string.Join(' ', reply.Ok()[list]!.AsArray().Select(item => $"{item![member]}"));

    public static void IsRefused(this Reply reply, int status, string text) =>
        Assert.True(reply.Status == status && $"{reply.Json["detail"] ?? reply.Json["message"]}".Contains(text, StringComparison.Ordinal), $"{reply.Status} {reply.Text}");
}
