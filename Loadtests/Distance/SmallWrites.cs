using System.Collections.Concurrent;
using System.Diagnostics;
using Confluent.Kafka;
using Loadtests.Load;
using Loadtests.Measure;
using Loadtests.Scenarios;

namespace Loadtests.Distance;

/// <summary>
/// Writes small records to a topic's only partition at a fixed rate, and reads them from its mirror. Unlike <see cref="OpenLoop"/>, it runs
/// until it is stopped, and the measured times are chosen afterwards. Latencies count from when a record was due.
/// </summary>
internal sealed class SmallWrites(string topic, Stopwatch clock)
{
    // An idempotent producer has five requests in flight, which is enough for this rate up to a round trip of 250 ms.
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromMinutes(1);

    private readonly ConcurrentQueue<(TimeSpan Due, TimeSpan At)> _acknowledged = new();
    private readonly ConcurrentQueue<(TimeSpan Due, TimeSpan At)> _read = new();

    /// <summary>Whether enough records have arrived for the connections to be open, and the code to be compiled.</summary>
    public bool IsWarm => _read.Count >= 60;

    public LatencyRecorder Acknowledgements((TimeSpan From, TimeSpan To) time) => Within(_acknowledged, time);

    public LatencyRecorder Lag((TimeSpan From, TimeSpan To) time) => Within(_read, time);

    /// <summary>Ends when all records have arrived after the stop. Throws <see cref="LoadException"/> if some do not.</summary>
    public async Task RunAsync(Listener home, Listener mirror, CancellationToken stop)
    {
        await TopicLeaders.WaitAsync(mirror.Clients, topic, partitions: 1, stop).ConfigureAwait(false);
        var writing = Task.Factory.StartNew(() => Write(home, stop), TaskCreationOptions.LongRunning);
        await Task.Factory.StartNew(() => Read(mirror, writing), TaskCreationOptions.LongRunning).ConfigureAwait(false);
        var sent = await writing.ConfigureAwait(false);
        if (_acknowledged.Count != sent || _read.Count != sent)
        {
            throw new LoadException($"of {sent} records of {topic}, {_acknowledged.Count} were acknowledged, and {_read.Count} mirrored");
        }
    }

    private static LatencyRecorder Within(IEnumerable<(TimeSpan Due, TimeSpan At)> records, (TimeSpan From, TimeSpan To) time)
    {
        var latencies = new LatencyRecorder();
        foreach (var (due, at) in records.Where(record => record.Due > time.From - Interval && record.Due <= time.To))
        {
            latencies.Record(at - due);
        }

        return latencies;
    }

    private int Write(Listener home, CancellationToken stop)
    {
        using var producer = new ProducerBuilder<Null, long>(ClientSettings.Producer(home.Clients, lingerMs: 0)).Build();
        var sent = 0;
        for (var due = clock.Elapsed; !stop.IsCancellationRequested; due += Interval, sent++)
        {
            Thread.Sleep((int)Math.Max(0, Math.Ceiling((due - clock.Elapsed).TotalMilliseconds)));
            producer.Produce(topic, new() { Value = due.Ticks }, report =>
            {
                if (!report.Error.IsError)
                {
                    _acknowledged.Enqueue((new(report.Message.Value), clock.Elapsed));
                }
            });
        }

        producer.Flush(DrainTimeout);
        return sent;
    }

    private void Read(Listener mirror, Task writing)
    {
        using var consumer = new ConsumerBuilder<Ignore, long>(ClientSettings.Consumer(mirror.Clients)).Build();
        consumer.Assign(new TopicPartitionOffset(topic, 0, Offset.Beginning));
        TimeSpan? ended = null;
        while (!writing.IsCompleted || (_read.Count < _acknowledged.Count && clock.Elapsed - (ended ??= clock.Elapsed) < DrainTimeout))
        {
            if (consumer.Consume(Interval) is { IsPartitionEOF: false } record)
            {
                _read.Enqueue((new(record.Message.Value), clock.Elapsed));
            }
        }
    }
}
