namespace Tests.Unit.Bridge;

/// <summary>The bridge in a region whose cluster is Apache Kafka.</summary>
public sealed class BridgeOnKafkaTests
{
    private static int Port => int.Parse(RealParts.KafkaCluster().Split(',')[0].Split(':')[^1]);

    /// <summary>Run it alone on a new cluster too: that has no coordinator yet.</summary>
    [Fact(Explicit = true)]
    public async Task A_share_group_of_Kafka_takes_each_kind_of_acknowledgement()
    {
        await using var bridge = await OwnBridge.StartAsync(Port, static options => options);
        await GrpcConsumeTests.AcknowledgeInEachWayAsync(bridge.Client, $"bridge-{Guid.NewGuid():N}");
    }

    [Fact]
    public async Task Keys_and_cursors_hold_at_another_gateway()
    {
        var (port, topic) = (Port, $"bridge-{Guid.NewGuid():N}");
        await using var first = await OwnBridge.StartAsync(port, static options => options);
        await using var second = await OwnBridge.StartAsync(port, static options => options);
        await Wait.UntilAsync(async () => (await WriteAsync(first, "a", "1")).Status == 200);
        Assert.Equal(1, (int)(await WriteAsync(first, "b", "2")).Ok()["offset"]!);
        var page = await first.Client.ReadAsync(topic, "limit=1");

        Assert.Equal(0, (int)(await WriteAsync(second, "a", "1")).Ok()["offset"]!);
        Assert.Equal("422 422 key_reused", (await WriteAsync(second, "c", "2")).Error);
        await second.Client.WriteAsync(topic, "d");
        Assert.Equal(["a", "b", "d"], page.Values.Concat((await second.Client.ReadAsync(topic, $"from={page.Cursor}")).Values));

        Task<Reply> WriteAsync(OwnBridge bridge, string value, string key) => bridge.Client.PostAsync($"topics/{topic}/records?partition=0", value, ("Idempotency-Key", key));
    }
}
