using System.Net;
using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>A region with three clusters: its default one, a second one of Federation's brokers, and Apache Kafka.</summary>
[Collection(nameof(ApacheKafka))]
public sealed class SeveralClustersTests(ApacheKafka kafka)
{
    [Fact]
    public async Task The_same_gateway_serves_all_clusters_and_the_loss_of_one_affects_only_its_tenant()
    {
        kafka.Need();
        await using var federation = new TestFederation(RegionPlan.Single("eu").WithCluster("eu-ours")) { HasTls = false };
        await federation.StartAsync();
        Assert.Contains("kafka", await federation.AddClusterAsync("eu", "eu-kafka", kafka.Bootstrap, "--drain"), StringComparison.Ordinal);
        await federation.FedAsync("eu", "cluster", "drain", "eu-kafka", "--cancel");
        var tenants = new List<TestTenant>();
        foreach (var cluster in (string[])["eu", "eu-ours", "eu-kafka"])
        {
            tenants.Add(await federation.NewTenantAsync(cluster));
            await tenants[^1].FedAsync("eu", "topic", "create", "orders", "--home", "eu", "--partitions", "1");
        }

        var producers = tenants.ConvertAll(static tenant => new ProducerBuilder<Null, string>(new ProducerConfig(tenant.Client("eu")) { EnableIdempotence = true })
            .SetLogHandler(static (_, _) => { }).Build());
        try
        {
            async Task<long> WriteAsync(int tenant) => (await producers[tenant].ProduceAsync("orders", new() { Value = tenants[tenant].Name })).Offset;
            Assert.Equal((long[])[0, 0, 0], await Task.WhenAll(WriteAsync(0), WriteAsync(1), WriteAsync(2)));
            Assert.Single(await kafka.LeadersAsync($"{tenants[2].Name}.orders"));

            // First the second cluster hangs, then it is gone.
            var lost = Assert.Single(federation["eu"].Of("eu-ours"));
            lost.Freeze();
            var waiting = WriteAsync(1);
            await tenants[2].FedAsync("eu", "topic", "create", "more", "--home", "eu", "--partitions", "1");
            Assert.Equal((long[])[1, 1], await Task.WhenAll(WriteAsync(0), WriteAsync(2)));
            await lost.KillAsync();
            using var http = new HttpClient();
            await Wait.UntilAsync(
                async () => (await http.GetStringAsync($"{federation.Url("eu")}/metrics")).Contains("cluster=\"eu-ours\"} 0", StringComparison.Ordinal), () => federation.Output);
            Assert.Contains("cluster eu-ours: ", await http.GetStringAsync($"{federation.Url("eu")}/v1/status"), StringComparison.Ordinal);

            // A gateway that starts meanwhile does not wait for it either.
            await federation["eu"][1].KillAsync();
            await federation["eu"][1].StartAsync();
            using var ready = await http.GetAsync($"{federation.Url("eu")}/health/ready");
            Assert.Equal(HttpStatusCode.OK, ready.StatusCode);
            Assert.Equal((long[])[2, 2], await Task.WhenAll(WriteAsync(0), WriteAsync(2)));
            Assert.False(waiting.IsCompleted);

            await lost.StartAsync();
            Assert.Equal(1, await waiting);
        }
        finally
        {
            producers.ForEach(static producer => producer.Dispose());
        }
    }
}
