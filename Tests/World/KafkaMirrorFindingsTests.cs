using System.Net;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Wire.Messages;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>What goes wrong with a mirror on Apache Kafka, and only an operator can repair.</summary>
[Collection(nameof(ApacheKafka))]
public sealed class KafkaMirrorFindingsTests(ApacheKafka kafka)
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);

    /// <summary>An old disk does this to the successor of a deleted topic.</summary>
    [Fact(Explicit = true)]
    public async Task Gateways_hide_another_topic_that_has_the_name_of_a_mirror()
    {
        kafka.Need();
        await using var regions = await StartAsync("renewed");
        await regions["eu"].KillAsync();
        using var direct = Admin(kafka.Bootstrap);
        await direct.DeleteTopicsAsync(["demo.renewed"]);
        await direct.CreateTopicsAsync([new TopicSpecification { Name = "demo.renewed", NumPartitions = 1, ReplicationFactor = 1 }]);
        await regions["eu"].StartAsync();
        await AwaitFindingAsync(regions, "Apache Kafka has another topic renewed");
        var gateway = IPEndPoint.Parse(regions.Gateway("eu"));

        // Answers before version 10 have no topic ids.
        foreach (var version in (short[])[1, 4, 9, 12])
        {
            Assert.Equal(ErrorCode.LeaderNotAvailable, await AskAsync(version, [new() { Name = "renewed" }]));
            Assert.Equal(ErrorCode.LeaderNotAvailable, await AskAsync(version, topics: null));
        }

        // A running consumer fetches without new metadata.
        Assert.Equal(ErrorCode.NotLeaderForPartition, await FetchByNameAsync());
        await direct.DeleteTopicsAsync(["demo.renewed"]);
        await Wait.UntilAsync(
            async () => await AskAsync(1, [new() { Name = "renewed" }]) == 0 && await FetchByNameAsync() == 0,
            Limit,
            () => $"no new mirror:\n{regions.Output}");

        async Task<ErrorCode> FetchByNameAsync()
        {
            var fetch = new FetchRequest { Topics = [new() { Topic = "renewed", Partitions = [new() { PartitionMaxBytes = 1000 }] }] };
            var answer = await Ask.OnceAsync<FetchRequest, FetchResponse>($"{gateway.Address}", gateway.Port, fetch, 12);
            return (ErrorCode)answer!.Responses[0].Partitions[0].ErrorCode;
        }

        async Task<ErrorCode> AskAsync(short version, List<MetadataRequest.MetadataRequestTopic>? topics)
        {
            var question = new MetadataRequest { Topics = topics };
            var answer = await Ask.OnceAsync<MetadataRequest, MetadataResponse>($"{gateway.Address}", gateway.Port, question, version);
            return (ErrorCode)answer!.Topics.Single(static topic => topic.Name == "renewed").ErrorCode;
        }
    }

    [Fact(Explicit = true)]
    public async Task A_member_that_keeps_the_commits_of_another_region_out_is_reported()
    {
        kafka.Need();
        await using var regions = await StartAsync("claimed");
        var config = new ConsumerConfig { BootstrapServers = regions.Gateway("eu"), GroupId = "claimers", EnableAutoCommit = false };
        using var member = new ConsumerBuilder<Null, string>(config).SetLogHandler(static (_, _) => { }).Build();
        member.Subscribe("claimed");
        await Wait.UntilClientSeesAsync(
            () => member.Consume(TimeSpan.FromMilliseconds(100)) is null && member.Assignment.Count > 0, Limit, static () => "no member");
        using var home = Admin(regions.Gateway("us"));
        await home.AlterConsumerGroupOffsetsAsync([new("claimers", [new("claimed", 0, 0)])]);
        await AwaitFindingAsync(regions, "the committed offsets of demo.claimers are not copied: the group has members");

        member.Close();
        using var mirror = Admin(regions.Gateway("eu"));
        await Wait.UntilAsync(
            async () => (await mirror.ListConsumerGroupOffsetsAsync([new("claimers", [new("claimed", 0)])]))[0].Partitions[0].Offset == 0,
            Limit,
            () => $"the commit has not arrived:\n{regions.Output}");
    }

    private static IAdminClient Admin(string servers) =>
        new AdminClientBuilder(new AdminClientConfig { BootstrapServers = servers }).SetLogHandler(static (_, _) => { }).Build();

    private static async Task AwaitFindingAsync(TestFederation regions, string evidence)
    {
        using var http = new HttpClient { Timeout = Limit };
        var status = "";
        await Wait.UntilAsync(
            async () => (status = await http.GetStringAsync($"{regions.Url("us")}/v1/status")).Contains(evidence, StringComparison.Ordinal),
            Limit,
            () => $"no finding says '{evidence}': {status}");
    }

    private async Task<TestFederation> StartAsync(string topic)
    {
        var regions = new TestFederation(RegionPlan.Single("us"), RegionPlan.On("eu", kafka.Bootstrap)) { HasTls = false };
        try
        {
            await regions.StartAsync();
            await regions.FedAsync("us", "topic", "create", topic, "--partitions", "1", "--home", "us", "--mirror", "eu");
            return regions;
        }
        catch
        {
            await regions.DisposeAsync();
            throw;
        }
    }
}
