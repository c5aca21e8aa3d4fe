using System.Collections;
using Federation.Control.Http;
using Federation.Standalone;
using Federation.Standalone.Run;
using Microsoft.Extensions.Logging.Abstractions;
using Tests.Unit.Bridge;

namespace Tests.Unit.Access;

/// <summary>A region of `fed run` in this process, with operators whose tokens are their names. `root` is its admin.</summary>
internal sealed class GuardedRegion : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("guarded-").FullName;
    private readonly List<Caller> _callers = [];
    private FederationHost? _host;

    public int Http { get; } = Ports.Free();

    public int Api { get; } = Ports.Free();

    public int Metrics { get; } = Ports.Free();

    public int Registry { get; } = Ports.Free();

    public int Kafka { get; } = Ports.Free();

    public Caller Root => As("root");

    /// <param name="listeners">Further listeners of the gateway.</param>
    /// <param name="settings">Further lines of the configuration.</param>
    public async Task StartAsync(string listeners = "", string settings = "")
    {
        SetOperators();
        var text = $$"""
            region: eu
            data: {{_folder}}/data
            metrics: 127.0.0.1:{{Metrics}}
            broker:
              flush: os
              listeners: {internal: {{Bind()}} }
              properties: {offsets.topic.num.partitions: 1, transaction.state.log.num.partitions: 1}
            link: {listeners: {link: {{Bind()}} } }
            control: {operators: {{_folder}}/operators, listeners: {api: {{Bind(Api)}}, peers: {{Bind()}} } }
            http: {listeners: {http: {{Bind(Http)}} } }
            registry: {listeners: {registry: {{Bind(Registry)}} } }
            quota: {listeners: {quota: {{Bind()}} } }
            gateway: {listeners: {tenants: {bind: '127.0.0.1:{{Kafka}}', security: sasl-plaintext}, {{listeners}} } }
            {{settings}}
            """;
        var (options, mistakes) = RegionFile.Read(ConfigFile.Parse("region.yaml", text, new Hashtable()));
        Assert.Empty(mistakes);
        _host = await FederationHost.StartAsync(options!, NullLoggerFactory.Instance, default);

        static string Bind(int? port = null) => $"{{bind: '127.0.0.1:{port ?? Ports.Free()}'}}";
    }

    /// <summary>Replaces all operators but root. A line is as in the file, with the token in place of its hash.</summary>
    public void SetOperators(params string[] lines) => File.WriteAllLines(
        Path.Combine(_folder, "operators"),
        lines.Append("root admin root").Select(static line => line.Split(' '))
            .Select(static words => $"{words[0]} {words[1]} {Operators.HashOf(words[2])} {words.ElementAtOrDefault(3)}"));

    public Caller As(string token) => With($"Bearer {token}");

    public Caller With(string? authorization, int? port = null)
    {
        _callers.Add(new($"http://127.0.0.1:{port ?? Http}", $"http://127.0.0.1:{Http}", authorization));
        return _callers[^1];
    }

    /// <summary>A client with a new pass for the tenant acme.</summary>
    public async Task<Caller> PassAsync(string token) =>
        With((string)(await As(token).ControlAsync("/v1/tenants/acme/passes", new { reason = "test" }))["authorization"]!);

    /// <summary>Creates the tenant acme with the topic orders. Returns the password of its credential app.</summary>
    public async Task<string> CreateAcmeAsync()
    {
        await Root.ControlAsync("/v1/tenants", new { name = "acme" });
        await Root.ControlAsync("/v1/topics", new { tenant = "acme", name = "orders", home = "eu" });
        return (string)(await Root.ControlAsync("/v1/tenants/acme/credentials", new { name = "app" }))["password"]!;
    }

    /// <summary>Deletes acme, and creates it again.</summary>
    public async Task<string> ReplaceAcmeAsync()
    {
        Assert.Equal(200, (await Root.JsonAsync("DELETE", "/v1/tenants/acme?topics=delete")).Status);
        return await CreateAcmeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _callers.ForEach(static caller => caller.Dispose());
        await (_host?.DisposeAsync() ?? default);
        Directory.Delete(_folder, recursive: true);
    }
}
