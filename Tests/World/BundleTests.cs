using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>An operator creates a bundle in a federation of real processes, moves it, and loses its home.</summary>
public sealed class BundleTests
{
    private const int Conflict = 5;

    [Fact(Explicit = true)]
    public async Task A_bundle_adopts_the_topics_of_its_application_and_moves_as_one_unit()
    {
        await using var regions = TestFederation.OfSingleMachines("eu", "us", "ap");
        await regions.StartAsync();
        await regions.UntilAllVoteAsync();
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = regions.Gateway("eu") }).Build();
        await CreateAsync(admin, "orders");
        await WriteAsync(regions, "eu", "orders");
        await regions.FedAsync("us", "bundle", "create", "billing", "--prefix", "billing-", "--topic", "orders", "--home", "eu", "--mirror", "us,ap");
        Assert.Single(Replicas.ReadAll(regions.Gateway("us"), "orders", partitions: 1, atLeast: 1));

        // As Kafka Streams and its reset tool do.
        await CreateAsync(admin, "billing-changelog");
        await WriteAsync(regions, "eu", "billing-changelog");
        await UntilReadyAsync(regions, members: 3);
        await admin.DeleteTopicsAsync(["billing-changelog"], new() { OperationTimeout = TimeSpan.FromSeconds(30) });
        await CreateAsync(admin, "billing-changelog");
        await WriteAsync(regions, "eu", "billing-changelog");
        var refusal = await Assert.ThrowsAsync<DeleteTopicsException>(() => admin.DeleteTopicsAsync(["orders"]));
        Assert.Equal(ErrorCode.PolicyViolation, refusal.Results[0].Error.Code);
        Assert.DoesNotContain(admin.GetMetadata(Wait.Limit).Topics, static topic => topic.Topic.StartsWith("__", StringComparison.Ordinal));
        await UntilReadyAsync(regions, members: 3);
        await ExportAndApplyAsync(regions);

        var alone = await Run.AsyncToEnd("dotnet", [Run.Fed, "topic", "move", "orders", "--to", "us", "--url", regions.Url("eu")], Run.Limit);
        Assert.Equal(Conflict, alone.ExitCode);
        Assert.Contains("`fed bundle move billing --to us`", alone.Errors, StringComparison.Ordinal);
        var shortened = await Run.AsyncToEnd("dotnet", [Run.Fed, "topic", "alter", "__bundle_commits.billing-", "--config", "retention.ms=1", "--url", regions.Url("eu")], Run.Limit);
        Assert.Contains("is the commit log of a bundle", shortened.Errors, StringComparison.Ordinal);
        await regions.FedAsync("eu", "bundle", "move", "billing", "--to", "us");
        await WriteAsync(regions, "us", "billing-changelog");
        Assert.Equal(2, Replicas.ReadAll(regions.Gateway("ap"), "billing-changelog", partitions: 1, atLeast: 2).Count);

        await regions["us"].KillAsync();
        await regions.FedAsync("eu", "failover", "--no-clients", "--region", "us", "--to", "eu", "--accept-loss");
        var topics = JsonSerializer.Deserialize<TopicList>(await regions.FedAsync("eu", "topic", "list", "--federated", "-o", "json"), JsonSerializerOptions.Web)!.Topics;
        Assert.Equal(["eu", "eu", "eu"], topics.Where(static topic => topic.Name != "_schemas").Select(static topic => topic.Home));
        var log = await regions.FedAsync("eu", "topic", "describe", "__bundle_commits.billing-");
        Assert.Contains("\t1\teu\t", log, StringComparison.Ordinal);
        await WriteAsync(regions, "eu", "billing-changelog");
        Assert.Equal(3, Replicas.ReadAll(regions.Gateway("eu"), "billing-changelog", partitions: 1, atLeast: 3).Count);
    }

    /// <summary>A topic of the file gets the home and the mirrors of its bundle, and the commit log gets its limit on loss.</summary>
    private static async Task ExportAndApplyAsync(TestFederation regions)
    {
        var file = Path.Combine(regions["eu"][1].DataFolder, "demo.yaml");
        var exported = await regions.FedAsync("eu", "export", "--tenant", "demo");
        Assert.Contains("topics: [orders]", exported, StringComparison.Ordinal);
        await File.WriteAllTextAsync(
            file,
            exported.Replace("topics: [orders]", "topics: [orders, refunds]", StringComparison.Ordinal)
                .Replace("\ntopics:\n", "\ntopics:\n  refunds: { configs: { rpo.max: 30s } }\n", StringComparison.Ordinal),
            TestContext.Current.CancellationToken);
        await regions.FedAsync("us", "apply", "--file", file);
        await UntilReadyAsync(regions, members: 4);
        await Wait.UntilAsync(
            async () => (await regions.FedAsync("eu", "topic", "describe", "__bundle_commits.billing-", "-o", "json")).Contains("30s", StringComparison.Ordinal), () => regions.Output);
    }

    private static Task CreateAsync(IAdminClient admin, string topic) => admin.CreateTopicsAsync([new() { Name = topic, NumPartitions = 1, ReplicationFactor = -1 }]);

    private static async Task WriteAsync(TestFederation regions, string region, string topic)
    {
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = regions.Gateway(region), EnableIdempotence = true }).Build();
        await producer.ProduceAsync(topic, new() { Value = region }, TestContext.Current.CancellationToken);
    }

    private static async Task<BundleResource> DescribeAsync(TestFederation regions) =>
        JsonSerializer.Deserialize<BundleResource>(await regions.FedAsync("eu", "bundle", "describe", "billing", "-o", "json"), JsonSerializerOptions.Web)!;

    private static Task UntilReadyAsync(TestFederation regions, int members) =>
        Wait.UntilAsync(async () => await DescribeAsync(regions) is { State: "ready" } bundle && bundle.Members.Length == members, () => regions.Output);
}
