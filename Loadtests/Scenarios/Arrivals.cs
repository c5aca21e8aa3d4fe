using System.Collections.Concurrent;
using System.Diagnostics;
using Confluent.Kafka;
using Loadtests.Load;

namespace Loadtests.Scenarios;

/// <summary>Consumes all partitions of a topic in one region, and records when each record arrives.</summary>
internal sealed class Arrivals : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ReconnectDelay = TimeSpan.FromMilliseconds(100);
    private readonly ConcurrentDictionary<long, TaskCompletionSource<long>> _expected = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _reading;

    /// <summary>Reads with a Kafka consumer, from the beginning of the topic, which was created for this run.</summary>
    public Arrivals(ClientConfig clients, string topic, int partitions)
    {
        var config = ClientSettings.Consumer(clients);
        config.EnablePartitionEof = false;
        var consumer = new ConsumerBuilder<Ignore, byte[]>(config).SetLogHandler(static (_, _) => { }).Build();
        consumer.Assign(Enumerable.Range(0, partitions).Select(p => new TopicPartitionOffset(topic, p, Offset.Beginning)));
        _reading = Task.Factory.StartNew(() => Read(consumer), TaskCreationOptions.LongRunning);
    }

    /// <summary>Reads over HTTP or gRPC. If the stream ends, a new one continues at its cursor.</summary>
    public Arrivals(IRecordClient client) => _reading = Task.Run(async () =>
    {
        while (!_stop.IsCancellationRequested)
        {
            await client.FollowAsync(Arrive, _stop.Token).ConfigureAwait(false);
            await Task.Delay(ReconnectDelay, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    });

    /// <summary>Call it before writing a record. The task returns the time at which the record was read, as a <see cref="Stopwatch"/> timestamp.</summary>
    public Task<long> Expect(long number) =>
        _expected.GetOrAdd(number, static _ => new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously)).Task.WaitAsync(Patience, _stop.Token);

    /// <summary>Measures the time until a record is read. If it is not read in time, the step has failed.</summary>
    /// <param name="arrival">What <see cref="Expect"/> returned.</param>
    /// <param name="from">The start, as a <see cref="Stopwatch"/> timestamp.</param>
    public static async Task<StepResult> MeasureAsync(string step, Task<long> arrival, long from, long bytes)
    {
        try
        {
            return new StepResult(step, Math.Max(0, Stopwatch.GetElapsedTime(from, await arrival.ConfigureAwait(false)).TotalMilliseconds), bytes);
        }
        catch (TimeoutException)
        {
            return new StepResult(step, 0, 0, "not read in time");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _reading.ConfigureAwait(false);
        _stop.Dispose();
    }

    private void Arrive(ReadOnlySpan<byte> value)
    {
        if (_expected.TryRemove(BitConverter.ToInt64(value), out var expected))
        {
            expected.TrySetResult(Stopwatch.GetTimestamp());
        }
    }

    private void Read(IConsumer<Ignore, byte[]> consumer)
    {
        using var owned = consumer;
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                Arrive(consumer.Consume(_stop.Token).Message.Value);
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (ConsumeException)
            {
                // The client retries. If a record never arrives, its iteration fails.
            }
        }
    }
}
