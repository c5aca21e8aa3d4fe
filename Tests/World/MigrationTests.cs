using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>A cluster of Apache Kafka is imported, mirrored to another region, moved to Federation's brokers and moved back, while applications in Java and with librdkafka run.</summary>
public sealed class MigrationTests : IAsyncDisposable
{
    private readonly KafkaBroker _kafka = new();
    private readonly MigrationLoad _load = new();

    private ClientConfig Direct => new() { BootstrapServers = _kafka.Bootstrap };

    [Fact]
    public async Task Offsets_stay_the_same_no_record_is_lost_and_no_group_reads_one_again()
    {
        await using var federation = TestFederation.OfSingleMachines("eu", "us");
        await Task.WhenAll(_kafka.StartAsync(), federation.StartAsync(), _load.CompileAsync());
        await _load.FillAsync(Direct);
        await _load.ReadDuringAsync(Direct, async () =>
        {
            await federation.AddClusterAsync("eu", "old", Direct.BootstrapServers);
            string[] import = ["tenant", "import", "legacy", "--region", "eu", "--cluster", "old"];
            await federation.FedAsync("eu", [.. import, "--credentials", _load.Credentials]);
            await federation.FedAsync("eu", "topic", "create", "*", "--tenant", "legacy", "--adopt", "--mirror", "us");
        });

        var tenant = _load.TenantOf(federation, "admin");
        await _load.StartAsync(tenant);
        await _load.MoveAsync(federation, "eu");
        await _load.MoveAsync(federation, "old");
        await _load.StopAsync();
        await _load.AssertStoredAsync(Direct);
        await _load.AssertStoredAsync(tenant.Client("us"));

        using (var stray = new ProducerBuilder<Null, string>(Direct).Build())
        {
            await federation.FedAsync("eu", "tenant", "move", "legacy", "--to-cluster", "eu", "--watch", "0s");
            await stray.ProduceAsync("plain", new() { Value = "after the switch" });
        }

        var refused = await Run.AsyncToEnd("dotnet", [Run.Fed, "tenant", "clean-up", "legacy", "--cluster", "old", "--url", federation.Url("eu")], Wait.Limit, null, null);
        Assert.Contains("a client has written 1 record(s) to plain on old", refused.Errors, StringComparison.Ordinal);
        await federation.FedAsync("eu", "tenant", "clean-up", "legacy", "--cluster", "old", "--accept-loss");
    }

    public async ValueTask DisposeAsync()
    {
        await _load.DisposeAsync();
        await _kafka.DisposeAsync();
    }
}
