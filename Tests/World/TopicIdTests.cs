using System.Net;
using Confluent.Kafka;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Like franz-go, the test reads each topic's id once, and then uses only that.</summary>
public sealed class TopicIdTests
{
    [Fact(Explicit = true)]
    public async Task Topics_keep_their_ids_through_moves_to_and_from_Apache_Kafka()
    {
        await using var kafka = new KafkaBroker();
        await using var federation = new TestFederation(RegionPlan.Single("eu"), RegionPlan.Single("us")) { HasTls = false };
        await Task.WhenAll(kafka.StartAsync(), federation.StartAsync());
        Task FedAsync(string line) => federation.FedAsync("eu", line.Split(' '));
        using var admin = CheckedLoad.Admin(federation.Gateway("eu"));
        await admin.CreateTopicsAsync([new() { Name = "local", NumPartitions = 1 }, new() { Name = "adopted", NumPartitions = 1 }]);
        await FedAsync("topic create mirrored --home eu --mirror us --partitions 1");
        var ids = new Dictionary<string, Guid>();
        await CheckAsync("eu", "local", "adopted", "mirrored");

        await FedAsync($"cluster add kafka --region eu --bootstrap {kafka.Bootstrap}");
        await FedAsync("tenant move demo --to-cluster kafka --commit-wait 0s --max-pause 60s");
        await FedAsync("topic create adopted --adopt --home eu --mirror us");
        await CheckAsync("eu", "local", "adopted", "mirrored");
        await CheckAsync("us", "adopted", "mirrored");

        await FedAsync("topic move mirrored --to us");
        await CheckAsync("eu", "mirrored");
        await FedAsync("tenant move demo --to-cluster eu --commit-wait 0s --max-pause 60s");
        await CheckAsync("eu", "local", "adopted", "mirrored");

        Task CheckAsync(string region, params string[] topics) => Task.WhenAll(topics.Select(topic => Wait.UntilAsync(
            () => WorksAsync(region, topic), () => $"{region} does not serve {topic} by its id:\n{federation.Output}")));

        async Task<bool> WorksAsync(string region, string name)
        {
            var question = new MetadataRequest { Topics = [new() { Name = name }], AllowAutoTopicCreation = false };
            var metadata = await AskAsync<MetadataRequest, MetadataResponse>(region, question, 12);
            if (metadata?.Topics is not [{ ErrorCode: 0, TopicId: var id }])
            {
                return false;
            }

            lock (ids)
            {
                ids.TryAdd(name, id);
                Assert.Equal(ids[name], id);
            }

            // Brokers check the records only if they know the topic.
            var write = new ProduceRequest { Acks = -1, TimeoutMs = 1000, TopicData = [new() { TopicId = id, PartitionData = [new()] }] };
            write.TopicData[0].PartitionData[0].Records = WireRecords.Empty;
            var read = new FetchRequest { Topics = [new() { TopicId = id, Partitions = [new() { PartitionMaxBytes = 1000 }] }] };
            return await AskAsync<ProduceRequest, ProduceResponse>(region, write, 13) is { Responses: [var written] }
                && written.TopicId == id
                && (ErrorCode)written.PartitionResponses[0].ErrorCode is ErrorCode.InvalidRecord or ErrorCode.InvalidMsg
                && await AskAsync<FetchRequest, FetchResponse>(region, read, 13) is { Responses: [var fetched] }
                && (fetched.TopicId, fetched.Partitions[0].ErrorCode) == (id, 0);
        }

        Task<TResponse?> AskAsync<TRequest, TResponse>(string region, TRequest request, short version)
            where TRequest : IWireMessage<TRequest>, new()
            where TResponse : class, IWireMessage<TResponse>, new() =>
            Ask.OnceAsync<TRequest, TResponse>("127.0.0.1", IPEndPoint.Parse(federation.Gateway(region)).Port, request, version);
    }
}
