using Confluent.Kafka;
using Xunit;

namespace Tests.World;

/// <summary>
/// From `fed init` to a tenant's record over TLS, with three commands. The federation has one machine. With WITNESS=1, it has regions of four and three machines, and a witness.
/// </summary>
public sealed class InitTests : IAsyncDisposable
{
    private const int MetricsPort = 9464;
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("init-");
    private readonly List<ServerProcess> _servers = [];

    [Fact]
    public async Task Three_commands_lead_to_a_record_of_a_tenant_over_TLS()
    {
        var hasWitness = TestSettings.Number("WITNESS", 0) == 1;
        string[] machines = hasWitness ? ["eu", "eu-2", "eu-3", "eu-4", "us", "us-2", "us-3", "witness"] : ["eu"];
        var regions = hasWitness ? "--region eu=127.0.0.1,127.0.0.2,127.0.0.3,127.0.0.4 --region us=127.0.0.5,127.0.0.6,127.0.0.7 --witness 127.0.0.8" : "--region eu=localhost";
        var offset = Ports.Offset([8080, 8081, 8082, 8083, 8084, 8443, 9093, MetricsPort, 18080, 18082, 19092]);

        await ShellAsync($"fed init {regions} --port-offset {offset}");
        _servers.AddRange(machines.Select(machine => new ServerProcess(
            "Federation.Standalone.dll", ["run"], within: ["env", "-C", Path.Combine(_folder.FullName, "machines", machine)])));
        await Task.WhenAll(_servers.Select((server, i) => server.UntilReadyAsync($"http://127.0.0.{i + 1}:{MetricsPort + offset}")));

        // A busy machine can make the command end with 8, and then it has to be repeated.
        var printed = await ShellAsync(". machines/operator.env; until fed tenant create acme --topic orders:1; do [ $? = 8 ] || exit 1; done");

        var config = printed.Split('\n').Where(static line => line is [not '#', ..]).Select(static line => line.Split('=', 2)).ToDictionary(static pair => pair[0], static pair => pair[1]);
        Assert.Equal("SASL_SSL", config["security.protocol"]);
        using var producer = new ProducerBuilder<Null, string>(config).Build();
        var written = await producer.ProduceAsync("orders", new() { Value = "first" });
        using var consumer = new ConsumerBuilder<Ignore, string>(new ConsumerConfig(new Dictionary<string, string>(config)) { GroupId = "readers", EnableAutoCommit = false }).Build();
        consumer.Assign(written.TopicPartitionOffset);
        Assert.Equal("first", consumer.Consume(Wait.Limit)?.Message.Value);

        // Nothing is open to clients without a credential.
        using var http = new HttpClient();
        foreach (var path in (string[])["v1/tenants", "registry/subjects"])
        {
            using var answer = await http.GetAsync($"http://127.0.0.1:{8080 + offset}/{path}");
            Assert.Equal(System.Net.HttpStatusCode.Unauthorized, answer.StatusCode);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_servers.Select(static server => server.DisposeAsync().AsTask()));
        _folder.Delete(recursive: true);
    }

    private Task<string> ShellAsync(string script) =>
        Run.AsyncOk("sh", ["-c", $$"""cli=$1; fed() { dotnet "$cli" "$@"; }; cd "$2"; {{script}}""", "sh", Run.Fed, _folder.FullName]);
}
