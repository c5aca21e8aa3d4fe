using System.Collections.Concurrent;
using System.Diagnostics;
using Confluent.Kafka;
using Xunit;

namespace Tests.World.Harness;

/// <summary>Reads topics through one gateway, from their first records until it is disposed. Each record of a partition must have the next offset.</summary>
internal sealed class TopicReader : IAsyncDisposable
{
    private readonly string _bootstrap;
    private readonly bool _isDisturbed;
    private readonly StopAtEnd _stop = new(TestContext.Current.CancellationToken);
    private readonly ConcurrentDictionary<TopicPartition, long> _next = [];
    private readonly ConcurrentQueue<(TopicPartition Partition, long At)> _reads = [];
    private readonly ConcurrentQueue<string> _failures = [];
    private readonly PositionLog _log = new();
    private readonly Task _running;

    /// <param name="isDisturbed">
    /// Whether the test kills regions or cuts them off. Otherwise, the client has default settings, and each error that it reports fails the test.
    /// </param>
    public TopicReader(string bootstrap, IReadOnlyList<string> topics, int partitions, bool isDisturbed = true)
    {
        (_bootstrap, _isDisturbed) = (bootstrap, isDisturbed);
        foreach (var topic in topics)
        {
            for (var partition = 0; partition < partitions; partition++)
            {
                _next[new(topic, partition)] = 0;
            }
        }

        _running = Task.Factory.StartNew(Read, TaskCreationOptions.LongRunning);
    }

    /// <summary>Waits for a record of the topic that was not read before this call.</summary>
    public Task ContinuesAsync(string topic, Func<string> otherwise) => ReachesAsync(topic, CountOf(topic) + 1, otherwise);

    /// <summary>Waits until it has read the given number of the topic's records.</summary>
    public Task ReachesAsync(string topic, long count, Func<string> otherwise) => Wait.UntilAsync(
        () =>
        {
            Check(otherwise);
            return Task.FromResult(CountOf(topic) >= count);
        },
        () => $"{_bootstrap} gives only {CountOf(topic)} of {count} records of {topic}: {otherwise()}");

    /// <summary>
    /// Waits until records of each of these partitions are read again after a fault. Returns the longest time since the fault for which no record of one of them was
    /// read. Each call must be for the same fault as the last one, or for a later one.
    /// </summary>
    public Task<TimeSpan> LongestGapAsync(string topic, IEnumerable<int> partitions, long since, Func<string> otherwise)
    {
        while (_reads.TryPeek(out var oldest) && oldest.At < since)
        {
            _reads.TryDequeue(out _);
        }

        return Gaps.LongestAsync(
            partitions,
            since,
            partition =>
            {
                Check(otherwise);
                var wanted = new TopicPartition(topic, partition);
                return [.. _reads.Where(read => read.At >= since && read.Partition == wanted).Select(static read => read.At)];
            },
            partition => $"no record of {topic}-{partition} is read through {_bootstrap}: {otherwise()}");
    }

    /// <summary>Fails the test if a record did not have the next offset, or after an error that it does not allow.</summary>
    /// <param name="otherwise">The servers' logs. They say whether a log was truncated.</param>
    public void Check(Func<string>? otherwise = null)
    {
        Assert.Null(_running.Exception);
        if (!_failures.IsEmpty)
        {
            Assert.Fail($"{string.Join('\n', _failures)}\n{otherwise?.Invoke()}");
        }
    }

    public ValueTask DisposeAsync() => _stop.AbandonAsync(_running);

    private long CountOf(string topic) => _next.Where(partition => partition.Key.Topic == topic).Sum(partition => partition.Value);

    private void Read()
    {
        var client = _isDisturbed ? CheckedLoad.Client(_bootstrap) : new ClientConfig { BootstrapServers = _bootstrap };
        var debug = _isDisturbed ? PositionLog.Debug : null;
        var config = new ConsumerConfig(client) { GroupId = "reader", EnableAutoCommit = false, Debug = debug };
        var epochs = new Dictionary<TopicPartition, int?>();
        using var consumer = new ConsumerBuilder<Ignore, Ignore>(config)
            .SetLogHandler((_, line) => _log.Add(line)).SetErrorHandler((_, error) => OnError(error)).Build();
        consumer.Assign(_next.Keys.Select(partition => new TopicPartitionOffset(partition, Offset.Beginning)));
        while (!_stop.IsCancellationRequested && _failures.IsEmpty)
        {
            try
            {
                if (consumer.Consume(TimeSpan.FromMilliseconds(100)) is not { } record)
                {
                    continue;
                }

                if (record.Offset.Value != _next[record.TopicPartition] && _log.HasRacedTo(record.TopicPartitionOffset))
                {
                    // The next fetch has the position and its epoch again, so a broker that has really lost these records refuses it.
                    var partition = record.TopicPartition;
                    consumer.Seek(new TopicPartitionOffset(partition, _next[partition], epochs.GetValueOrDefault(partition)));
                    continue;
                }

                if (record.Offset.Value != _next[record.TopicPartition])
                {
                    _failures.Enqueue(DescribeJump(record, epochs.GetValueOrDefault(record.TopicPartition)));
                }

                epochs[record.TopicPartition] = record.LeaderEpoch;
                _next[record.TopicPartition] = record.Offset.Value + 1;
                _reads.Enqueue((record.TopicPartition, Stopwatch.GetTimestamp()));
            }
            catch (KafkaException e)
            {
                // The region does not serve the partition at present. The consumer asks again.
                OnError(e.Error);
            }
        }
    }

    /// <summary>"Failures of the tests with containers" in docs/internals/tests.md explains how to read this.</summary>
    private string DescribeJump(ConsumeResult<Ignore, Ignore> record, int? lastEpoch)
    {
        var (name, next) = ($"{record.Topic} {record.Partition}", _next[record.TopicPartition]);
        return $"{DateTime.UtcNow:HH:mm:ss.fff} {_bootstrap} {(record.Offset.Value < next ? "repeated" : "skipped")} records of {name}: "
            + $"after offset {next - 1} (leader epoch {lastEpoch}) came {record.Offset} (leader epoch {record.LeaderEpoch})\n"
            + _log.Describe(record.TopicPartition);
    }

    private void OnError(Error error)
    {
        if (!_isDisturbed)
        {
            _failures.Enqueue($"reading through {_bootstrap}: {error}");
        }
    }
}
