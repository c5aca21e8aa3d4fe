using System.Text.Json.Nodes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Wire.Records;
using Tests.Unit.Bridge;
using AckType = Protocol.Contracts.Records.Acknowledgement.Types.Type;

namespace Tests.Unit.GroupOperations;

/// <summary>A share group with default settings, whose member releases a record until it reaches the delivery limit.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class DeliveryLimitTests(BridgeWorld world)
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_record_waits_until_the_group_gets_a_dead_letter_topic_or_chooses_to_drop_it(bool parks)
    {
        var topic = await world.TopicAsync();
        using var consumer = await GrpcConsumer.JoinAsync(world.Eu, new() { Topic = topic, Group = topic });
        await world.Eu.WriteAsync(topic, "bad");
        for (var delivery = 1; delivery <= 5; delivery++)
        {
            Assert.Equal($"bad{delivery}", await consumer.TakeAsync(1));
            Assert.Equal("ok", await consumer.AckAsync((0, AckType.Release)));
        }

        await world.Eu.WriteAsync(topic, "good");
        await consumer.AcceptAsync(1);
        Assert.Equal(0, await StartOffsetAsync());
        var evidence = $"cannot park records of demo.{topic}";
        await Wait.UntilAsync(async () => (await ReadAsync("status")).Contains(evidence, StringComparison.Ordinal));

        await world.FedAsync("topic", "create", $"dlq.{topic}", "--home", "eu", "--config", $"{DeadLetter.EnableSetting}=true");
        using var admin = new AdminClientBuilder(world.Kafka()).Build();
        var name = parks ? $"dlq.{topic}" : "";
        await admin.IncrementalAlterConfigsAsync(new()
        {
            [new() { Type = ResourceType.Group, Name = topic }] =
                [new() { Name = DeadLetter.TopicSetting, Value = name, IncrementalOperation = AlterConfigOpType.Set }],
        });
        await Wait.UntilAsync(async () => await StartOffsetAsync() == 2);
        Assert.Equal(parks ? 1 : 0, JsonNode.Parse(await ReadAsync($"dead-letters/dlq.{topic}"))!["deadLetters"]!.AsArray().Count);

        async Task<long?> StartOffsetAsync()
        {
            var group = JsonNode.Parse(await ReadAsync($"groups/{topic}"))!;
            return (long?)group["groups"]![0]!["regions"]![0]!["positions"]![0]!["offset"];
        }
    }

    private async Task<string> ReadAsync(string path)
    {
        using var http = new HttpClient();
        return await http.GetStringAsync($"http://127.0.0.1:{world.Port(8080)}/v1/{path}");
    }
}
