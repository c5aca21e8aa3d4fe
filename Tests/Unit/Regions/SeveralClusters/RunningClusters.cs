using System.Net.Http.Json;
using Confluent.Kafka;
using Federation.Core.Homes;
using Federation.Standalone;
using Federation.Standalone.Parts;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Control;
using Tests.Unit.Cli;
using Up = Federation.Standalone.Up;

namespace Tests.Unit.SeveralClusters;

/// <summary>The regions eu and us with two clusters each, in this process, as `fed up --clusters 2` runs them.</summary>
public sealed class RunningClusters : IAsyncLifetime
{
    private readonly int _offset = Ports.Offset([.. new[] { 9092, 9093, 19092, 19102, 8080, 8081, 8082, 8083, 8084, 18080 }.SelectMany(static port => new[] { port, port + 100 })]);
    private FederationHost? _host;

    public string Folder { get; } = Directory.CreateTempSubdirectory("several-clusters-").FullName;

    public HttpClient Http { get; } = new();

    public string Url => $"http://127.0.0.1:{8080 + _offset}";

    /// <summary>The address of the broker of eu, eu-2, us or us-2.</summary>
    public string Broker(string cluster) => $"127.0.0.1:{19092 + _offset + (cluster.EndsWith("-2", StringComparison.Ordinal) ? 10 : 0) + (cluster.StartsWith('u') ? 100 : 0)}";

    public async ValueTask InitializeAsync()
    {
        var options = new Up.UpOptions
        {
            Regions = [new("eu"), new("us")], Clusters = 2, DataFolder = Folder, PortOffset = _offset,
            Properties = new Dictionary<string, string> { ["group.initial.rebalance.delay.ms"] = "0" },
        };
        _host = await FederationHost.StartAsync(new() { DataFolder = Folder, Regions = Up.UpRegions.Of(options) }, NullLoggerFactory.Instance, CancellationToken.None);
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await (_host?.DisposeAsync() ?? default);
        Directory.Delete(Folder, recursive: true);
    }

    /// <summary>Executes a command that `fed` does not have, and returns the reply's slot.</summary>
    internal async Task<int> ExecuteAsync(FederationCommand command)
    {
        var reply = await _host!.Regions[0].Find<GatewayPart>()!.Node.Options.Execute!(command);
        Assert.Null(reply.Message);
        return reply.Slot;
    }

    /// <summary>Runs a command line, whose words have no spaces.</summary>
    internal Task<FedRun> FedAsync(string line) => Fed.RunAsync([.. line.Split(' '), "--url", Url]);

    /// <summary>Runs a command line that has to succeed, and returns its output with spaces between cells.</summary>
    internal async Task<string> OutputAsync(string line)
    {
        var run = await FedAsync(line);
        Assert.True(run.Code == 0, $"fed {line}: {run}");
        return run.Output.Replace('\t', ' ');
    }

    /// <summary>Runs a command line that has to fail with a message.</summary>
    internal async Task RefusesAsync(string line, string message)
    {
        var run = await FedAsync(line);
        Assert.True(run.Code != 0 && run.Errors.Contains(message, StringComparison.Ordinal), $"fed {line}: {run}");
    }

    /// <summary>Creates a tenant on some clusters, and returns the configuration of its clients in a region.</summary>
    internal async Task<ClientConfig> NewTenantAsync(string name, string clusters, string region = "eu")
    {
        using var answer = await Http.PostAsJsonAsync($"{Url}/v1/onboardings", new { name, clusters = clusters.Split(',') });
        var credential = (await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync(OnboardingJson.Default.OnboardingResource))!.Credential!;
        return new()
        {
            BootstrapServers = credential.Bootstrap[region], SecurityProtocol = SecurityProtocol.SaslPlaintext, SaslMechanism = SaslMechanism.Plain,
            SaslUsername = credential.Username, SaslPassword = credential.Password,
        };
    }

    /// <summary>The topics that a cluster's broker has for a tenant.</summary>
    internal async Task<string[]> TopicsAsync(string cluster, string tenant)
    {
        var address = new Protocol.Transport.Clusters.ClusterAddress([Federation.Core.Clusters.BootstrapAddress.Parse(Broker(cluster))!]);
        await using var client = new Protocol.Transport.Clusters.ClusterClient(address, "tests");
        return [.. (await client.MetadataAsync(null, CancellationToken.None)).Topics.Select(static topic => topic.Name!).Where(name => name.StartsWith($"{tenant}.", StringComparison.Ordinal)).Order()];
    }
}
