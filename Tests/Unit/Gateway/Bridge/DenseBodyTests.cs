namespace Tests.Unit.Bridge;

[Collection(nameof(BridgeWorld))]
public sealed class DenseBodyTests(BridgeWorld world)
{
    /// <summary>The parser's index of the whole body would not fit.</summary>
    [Fact]
    public async Task A_body_with_millions_of_values_fits_into_the_smallest_memory_of_a_tenant()
    {
        var topic = await world.TopicAsync();
        await using var own = await OwnBridge.StartAsync(world.Port(19092), static options => options with { TenantBytes = 128 << 20 });
        var record = $$"""{"value":[{{string.Join(',', Enumerable.Repeat("[1]", 245_000))}}]}""";
        var reply = await own.Client.V2Async(topic, "json", $$"""{"records":[{{string.Join(',', Enumerable.Repeat(record, 8))}}]}""");
        Assert.Equal(Enumerable.Range(0, 8), reply.Ok()["offsets"]!.AsArray().Select(static one => (int)one!["offset"]!));
    }
}
