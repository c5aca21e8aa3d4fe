using Confluent.Kafka;
using Xunit;

namespace Tests.World;

/// <summary>Regions as in production: three brokers and two gateways each, and a tenant that signs in over TLS.</summary>
public sealed class ProductionRegionsTests
{
    private const string Topic = "orders";

    [Fact(Explicit = true)]
    public async Task A_tenant_loses_no_record_while_one_broker_returns_with_an_old_disk_and_another_with_an_empty_one()
    {
        await using var federation = new TestFederation("eu", "us");
        await federation.StartAsync();
        var tenant = await federation.NewTenantAsync();
        await tenant.FedAsync("eu", "topic", "create", Topic, "--partitions", "1", "--home", "eu", "--mirror", "us");
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig(tenant.Client("us")) { EnableIdempotence = true })
            .SetLogHandler(static (_, _) => { }).SetErrorHandler(static (_, _) => { }).Build();
        List<string> written = [];
        async Task WriteAsync(string value) => written.Add((await producer.ProduceAsync(Topic, new() { Value = value })).Value);

        await WriteAsync("all brokers run");
        var (inHome, inMirror) = (federation["eu"][3], federation["us"][2]);
        await inHome.KillAsync();
        var old = inHome.SaveDisk();
        await inHome.StartAsync();
        await WriteAsync("the old disk lacks this");
        await Task.WhenAll(inHome.KillAsync(), inMirror.KillAsync());
        await WriteAsync("a machine of each region is down");
        inHome.RestoreDisk(old);
        inMirror.Wipe();
        await federation.StartAsync();
        await WriteAsync("both have returned");

        foreach (var region in federation.Regions)
        {
            using var consumer = new ConsumerBuilder<Ignore, string>(new ConsumerConfig(tenant.Client(region.Name)) { GroupId = "none", EnableAutoCommit = false }).Build();
            consumer.Assign(new TopicPartitionOffset(Topic, 0, Offset.Beginning));
            Assert.Equal(written, written.ConvertAll(_ => consumer.Consume(Wait.Limit)?.Message.Value ?? federation.Output));
        }
    }
}
