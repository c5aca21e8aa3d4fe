using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// From `fed init` to a tenant's record over TLS, with three commands. The federation has one machine. With WITNESS=1, it has regions of four and three machines, and a witness.
/// </summary>
public sealed class InitTests : IAsyncDisposable
{
    private readonly InitFederation _federation = new();

    [Fact]
    public async Task Three_commands_lead_to_a_record_of_a_tenant_over_TLS()
    {
        var hasWitness = TestSettings.Number("WITNESS", 0) == 1;
        string[] machines = hasWitness ? ["eu", "eu-2", "eu-3", "eu-4", "us", "us-2", "us-3", "witness"] : ["eu"];
        var regions = hasWitness ? "--region eu=127.0.0.1,127.0.0.2,127.0.0.3,127.0.0.4 --region us=127.0.0.5,127.0.0.6,127.0.0.7 --witness 127.0.0.8" : "--region eu=localhost";
        await _federation.InitAsync(regions, machines);

        // A busy machine can make the command end with 8, and then it has to be repeated.
        var printed = await _federation.OperateAsync("until fed tenant create acme --topic orders:1; do [ $? = 8 ] || exit 1; done");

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
            using var answer = await http.GetAsync($"http://127.0.0.1:{8080 + _federation.PortOffset}/{path}");
            Assert.Equal(System.Net.HttpStatusCode.Unauthorized, answer.StatusCode);
        }
    }

    public ValueTask DisposeAsync() => _federation.DisposeAsync();
}
