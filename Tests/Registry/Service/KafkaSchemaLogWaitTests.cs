using Microsoft.Extensions.Time.Testing;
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
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(1);
    private readonly FakeBroker _broker = new();
    private readonly CountedTimers _time = new();

    public KafkaSchemaLogWaitTests()
    {
        _broker.Answer = received => new(Respond(received.Message));
    }

    public async ValueTask DisposeAsync() => await _broker.DisposeAsync();

    [Fact]
    public async Task A_hung_broker_is_passed_over_for_the_next()
    {
        await using var hung = new FakeBroker { Answer = _ => new(new TaskCompletionSource<IWireMessage?>().Task) };
        await using var log = new KafkaSchemaLog(Options(hung, _broker));
        var opening = log.OpenAsync(default);
        await UntilAsync(() => !hung.Requests.IsEmpty);
        _time.Advance(Limit);
        Assert.Equal(3, (await opening).End);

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
        var (fetches, timersAtThrottle) = (0, int.MaxValue);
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
                Volatile.Write(ref timersAtThrottle, _time.Count);
                return new FetchResponse { ThrottleTimeMs = 50_000 };
            }

            await unmuted.Task;
            return Respond(received.Message);
        };
        var options = Options(_broker) with { PollMs = 1, MaxPollMs = 1 };
        await using var log = new KafkaSchemaLog(options);
        await using var other = new KafkaSchemaLog(options with { ClientId = "silent" });
        await log.OpenAsync(default);
        await other.OpenAsync(default);
        var reading = log.ReadAsync(3, default);

        // The next timer is that of the pause after the answer.
        await UntilAsync(() => _time.Count > Volatile.Read(ref timersAtThrottle));
        _time.Advance(Limit);
        var page = await reading;
        Assert.Equal((0, 3L), (page.Records.Count, page.Next));
        var again = log.ReadAsync(3, default);

        // Meanwhile, a request on a connection that is not throttled times out.
        var unanswered = other.ReadAsync(3, default);
        await UntilAsync(() => _broker.RequestsOf(ApiKey.Fetch).Count() == 3);
        _time.Advance(2 * Limit);
        await Assert.ThrowsAsync<IOException>(() => unanswered);
        Assert.False(again.IsCompleted);
        unmuted.SetResult();
        Assert.Equal(3, (await again).End);
    }

    private static Task<bool> UntilAsync(Func<bool> condition) => Patience.UntilAsync(() => Task.FromResult(condition()), static holds => holds);

    private KafkaSchemaLogOptions Options(params FakeBroker[] brokers) => new()
    {
        Bootstrap = [.. brokers.Select(static broker => $"127.0.0.1:{broker.EndPoint.Port}")], Topic = Topic, TimeoutMs = (int)Limit.TotalMilliseconds, Clock = new(_time),
    };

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

    private sealed class CountedTimers : FakeTimeProvider
    {
        private int _count;

        public int Count => Volatile.Read(ref _count);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            Interlocked.Increment(ref _count);
            return timer;
        }
    }
}
