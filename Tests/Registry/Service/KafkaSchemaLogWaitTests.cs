using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using SchemaRegistry.Service.Log;
using Tests.Unit.Gateway;
using Xunit;

namespace Tests.Registry.Service;

/// <summary>The schema log on brokers that hang or throttle.</summary>
public sealed class KafkaSchemaLogWaitTests : IAsyncDisposable
{
    private const string Topic = "demo._schemas";
    private readonly FakeBroker _broker = new();

    public KafkaSchemaLogWaitTests()
    {
        _broker.Answer = received => new(Respond(received.Message));
    }

    public async ValueTask DisposeAsync() => await _broker.DisposeAsync();

    [Fact]
    public async Task A_hung_broker_is_passed_over_for_the_next()
    {
        await using var hung = new FakeBroker { Answer = _ => new(new TaskCompletionSource<IWireMessage?>().Task) };
        await using var log = new KafkaSchemaLog(new() { Bootstrap = [AddressOf(hung), AddressOf(_broker)], Topic = Topic, TimeoutMs = 1000 });
        Assert.Equal(3, (await log.OpenAsync(default)).End);

        // The second call starts with the broker that answered the first one.
        Assert.Equal(3, (await log.OpenAsync(default)).End);
        Assert.Single(hung.Requests);
    }

    /// <summary>
    /// KIP-219: a throttled fetch response has no partitions, and the broker reads no more requests from the connection until the throttle time is over.
    /// </summary>
    [Fact]
    public async Task A_throttled_read_is_repeated_when_the_broker_reads_again()
    {
        var unmuted = new TaskCompletionSource();
        var fetches = 0;
        _broker.Answer = async received =>
        {
            if (received.Message is not FetchRequest)
            {
                return Respond(received.Message);
            }

            if (received.ClientId == "silent")
            {
                return null;
            }

            if (Interlocked.Increment(ref fetches) == 1)
            {
                return new FetchResponse { ThrottleTimeMs = 50_000 };
            }

            await unmuted.Task;
            return Respond(received.Message);
        };
        var options = new KafkaSchemaLogOptions { Bootstrap = [AddressOf(_broker)], Topic = Topic, TimeoutMs = 1000, PollMs = 1, MaxPollMs = 1 };
        await using var log = new KafkaSchemaLog(options);
        await using var other = new KafkaSchemaLog(options with { ClientId = "silent" });
        await log.OpenAsync(default);
        await other.OpenAsync(default);
        var page = await log.ReadAsync(3, default);
        Assert.Equal((0, 3L), (page.Records.Count, page.Next));
        var again = log.ReadAsync(3, default);

        // Meanwhile, a request on a connection that is not throttled times out.
        await Assert.ThrowsAsync<IOException>(() => other.ReadAsync(3, default));
        Assert.False(again.IsCompleted);
        unmuted.SetResult();
        Assert.Equal(3, (await again).End);
    }

    private static string AddressOf(FakeBroker broker) => $"127.0.0.1:{broker.EndPoint.Port}";

    private IWireMessage? Respond(IWireMessage request)
    {
        switch (request)
        {
            case MetadataRequest:
                var metadata = _broker.DefaultMetadata();
                metadata.Topics = [new() { Name = Topic, TopicId = Guid.AllBitsSet, Partitions = [new() { LeaderId = 1 }] }];
                return metadata;
            case ListOffsetsRequest list:
                var offset = list.Topics[0].Partitions[0].Timestamp == -2 ? 0 : 3;
                return new ListOffsetsResponse { Topics = [new() { Name = Topic, Partitions = [new() { Offset = offset }] }] };
            case FetchRequest:
                return new FetchResponse { Responses = [new() { Topic = Topic, Partitions = [new() { HighWatermark = 3, LastStableOffset = 3, LogStartOffset = 0 }] }] };
            default:
                return null;
        }
    }
}
