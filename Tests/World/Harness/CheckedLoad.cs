using System.Collections.Concurrent;
using System.Diagnostics;
using Confluent.Kafka;
using Xunit;
using Xunit.Sdk;

namespace Tests.World.Harness;

/// <summary>
/// Idempotent producers with acks=all write numbered records at a steady rate, and a consumer group commits what it has read. At the end, every acknowledged record
/// must be in the log once, at the acknowledged offset and in the order of sending. The records that the group has read must still be in the log, and the group may
/// not have skipped any. No committed offset and no high watermark may have gone back. <see cref="PartitionHistory"/> has the other rules.
/// </summary>
internal sealed class CheckedLoad : IAsyncDisposable
{
    private const int Producers = 2;
    private const int MemberLogLines = 60;

    // A value has the number of its producer, the number of the record, and zeros.
    private const int NumbersBytes = 2 * sizeof(int);
    private const int ValueBytes = NumbersBytes + 100;
    private readonly string _bootstrap;
    private readonly string _topic;
    private readonly string _group;
    private readonly int _partitions;
    private readonly int _perSecond;
    private readonly StopAtEnd _stop = new(TestContext.Current.CancellationToken);
    private readonly ConcurrentDictionary<(int Producer, int Number), AcknowledgedRecord> _acknowledged = [];
    private readonly ConcurrentQueue<AcknowledgedRecord> _acks = [];
    private readonly ConcurrentQueue<string> _failures = [];
    private readonly ConcurrentQueue<string> _consumerErrors = [];
    private readonly ConcurrentQueue<string> _memberLog = [];
    private readonly PositionLog? _positions;
    private readonly long[] _committed;

    // How many records each producer has sent. Complete when the producers have ended.
    private readonly int[] _sent = new int[Producers];

    // For each partition, what its leaders listed.
    private readonly List<ListedOffsets>[] _listed;

    // For each partition, the records that the group has read, and the high watermarks that it got. Only the consumer's thread uses these arrays until it has ended.
    private readonly List<(int Producer, int Number)>[] _read;
    private readonly List<long>[] _highWatermarks;
    private readonly Task[] _running;

    /// <param name="perSecond">Records per second of all producers together.</param>
    /// <param name="lingerMs">The producers' linger.ms.</param>
    /// <param name="positions">For tests with many elections in a row. It costs the consumer some processor time.</param>
    public CheckedLoad(string bootstrap, string topic, int partitions, int perSecond, int lingerMs = 1, PositionLog? positions = null)
    {
        _positions = positions;
        (_bootstrap, _topic, _group, _partitions, _perSecond, _committed) = (bootstrap, topic, $"readers-of-{topic}", partitions, perSecond, new long[partitions]);
        _read = [.. Enumerable.Range(0, partitions).Select(static _ => new List<(int, int)>())];
        _highWatermarks = [.. Enumerable.Range(0, partitions).Select(static _ => new List<long>())];
        _listed = [.. Enumerable.Range(0, partitions).Select(static _ => new List<ListedOffsets>())];
        _running =
        [
            .. Enumerable.Range(0, Producers).Select(i => Task.Factory.StartNew(() => Produce(i, lingerMs), TaskCreationOptions.LongRunning)),
            Task.Factory.StartNew(Consume, TaskCreationOptions.LongRunning),
        ];
    }

    public int Acknowledged => _acknowledged.Count;

    /// <summary>The errors that the group's member has got so far. It continued after each of them, so they do not fail <see cref="CheckAsync()"/>.</summary>
    public IReadOnlyCollection<string> ConsumerErrors => _consumerErrors;

    /// <summary>Waits until 50 more records are acknowledged.</summary>
    public Task ContinuesAsync(Func<string> otherwise)
    {
        var enough = Acknowledged + 50;
        return Wait.UntilAsync(() => Task.FromResult(Runs(otherwise) && Acknowledged >= enough), () => $"writing to {_topic} does not continue: {otherwise()}");
    }

    /// <summary>
    /// Waits until each of these partitions acknowledges records again after a fault. Returns the longest time since the fault for which one of them acknowledged
    /// nothing. Each call must be for the same fault as the last one, or for a later one.
    /// </summary>
    public Task<TimeSpan> LongestGapAsync(IEnumerable<int> partitions, long since, Func<string> otherwise)
    {
        while (_acks.TryPeek(out var oldest) && oldest.At < since)
        {
            _acks.TryDequeue(out _);
        }

        return Gaps.LongestAsync(
            partitions,
            since,
            partition => Runs(otherwise) ? [.. _acks.Where(a => a.Partition == partition && a.At >= since).Select(static a => a.At)] : [],
            partition => $"partition {partition} acknowledges nothing: {otherwise()}");
    }

    /// <summary>Waits until each of these partitions has acknowledged 200 new records. Returns the 99th percentile of the time from sending to the acknowledgement.</summary>
    public async Task<TimeSpan> LatencyAsync(IReadOnlyCollection<int> partitions, Func<string> otherwise)
    {
        const int enough = 200;
        var since = Stopwatch.GetTimestamp();
        List<AcknowledgedRecord> acks = [];
        await Wait.UntilAsync(
            () =>
            {
                acks = [.. _acks.Where(a => a.SentAt >= since && partitions.Contains(a.Partition))];
                return Task.FromResult(Runs(otherwise) && partitions.All(p => acks.Count(a => a.Partition == p) >= enough));
            },
            () => $"a partition acknowledges too few records: {otherwise()}");
        return acks.Select(static a => Stopwatch.GetElapsedTime(a.SentAt, a.At)).Order().ElementAt(acks.Count * 99 / 100);
    }

    /// <summary>Waits until the group commits new offsets. Then it has a coordinator, and its member has partitions.</summary>
    public Task GroupCommitsAsync(Func<string> otherwise)
    {
        long Sum() => Enumerable.Range(0, _partitions).Sum(p => Volatile.Read(ref _committed[p]));

        var before = Sum();
        return Wait.UntilAsync(() => Task.FromResult(Runs(otherwise) && Sum() > before), () => $"the group commits nothing. {DescribeMember()}\n{otherwise()}");
    }

    /// <summary>
    /// Asks the leaders where their logs start and end, for the check at the end. All brokers must know the leaders: one that was cut off or paused may still answer
    /// as a leader, with an old end.
    /// </summary>
    public Task ListOffsetsAsync(Func<string> otherwise) => ListOffsetsAsync(_bootstrap, otherwise);

    /// <summary>Ends the load and checks everything.</summary>
    public Task CheckAsync() => CheckAsync([_bootstrap]);

    /// <summary>Ends the load and checks everything. Describes the cluster if a check fails.</summary>
    public async Task CheckAsync(Func<string> otherwise)
    {
        try
        {
            await CheckAsync();
        }
        catch (XunitException failure)
        {
            throw new XunitException($"{failure.Message}\n{otherwise()}");
        }
    }

    /// <summary>Ends the load and checks everything. Every region must have the same records at the same offsets.</summary>
    /// <param name="regions">The gateway of the topic's home, then the gateways of the regions with a mirror.</param>
    public async Task CheckAsync(IReadOnlyList<string> regions)
    {
        await _stop.StopAsync(_running);
        Assert.Empty(_failures);
        await ListOffsetsAsync(regions[0], static () => "the load has ended");
        var seen = new HashSet<(int, int)>();
        for (var partition = 0; partition < _partitions; partition++)
        {
            var last = Enumerable.Repeat(-1, Producers).ToArray();
            var records = Read(regions[0], partition, atLeast: 0);
            foreach (var mirror in regions.Skip(1))
            {
                Assert.Equal(records.Select(PlaceOf), Read(mirror, partition, records.Count).Select(PlaceOf));
            }

            var acknowledged = _acknowledged.Values.Where(record => record.Partition == partition).ToList();
            Assert.Empty(new PartitionHistory(_sent, acknowledged, records, _listed[partition]) { HighWatermarks = _highWatermarks[partition] }.Findings());
            Assert.True(
                _read[partition].SequenceEqual(records.Take(_read[partition].Count).Select(static r => (r.Producer, r.Number))),
                $"partition {partition} no longer has the records that the group has read");
            foreach (var (offset, producer, number) in records.Select(PlaceOf))
            {
                Assert.True(seen.Add((producer, number)), $"record {producer}-{number} is there twice");
                Assert.True(number > last[producer], $"record {producer}-{number} comes after {last[producer]}");
                last[producer] = number;
                if (_acknowledged.TryGetValue((producer, number), out var place))
                {
                    // librdkafka does not know the offset of a batch whose response was lost, if the next batch was acknowledged.
                    Assert.Equal((partition, place.Offset == Offset.Unset ? place.Offset : offset), (place.Partition, place.Offset));
                }
            }
        }

        var lost = _acknowledged.Keys.Where(key => !seen.Contains(key)).ToList();
        Assert.True(lost.Count == 0, $"{lost.Count} of {_acknowledged.Count} acknowledged records are gone, such as {lost.FirstOrDefault()}");
        await CheckGroupAsync();
    }

    public ValueTask DisposeAsync() => _stop.AbandonAsync(_running);

    /// <summary>Settings of clients that connect again soon after a fault.</summary>
    internal static ClientConfig Client(string bootstrap) => new()
    {
        BootstrapServers = bootstrap, ReconnectBackoffMs = 20, ReconnectBackoffMaxMs = 100, SocketTimeoutMs = 10_000, TopicMetadataRefreshFastIntervalMs = 50,
        RetryBackoffMs = 20,
    };

    /// <summary>An admin client repeats no request, so it waits longer than <see cref="Client"/>.</summary>
    internal static IAdminClient Admin(string bootstrap) =>
        new AdminClientBuilder(new AdminClientConfig(Client(bootstrap)) { SocketTimeoutMs = 300_000 })
            .SetLogHandler(static (_, _) => { }).Build();

    private void Produce(int producerId, int lingerMs)
    {
        var config = new ProducerConfig(Client(_bootstrap))
        {
            EnableIdempotence = true, LingerMs = lingerMs, MessageTimeoutMs = 300_000, RetryBackoffMaxMs = 100, QueueBufferingMaxMessages = 1_000_000,
        };
        using var producer = new ProducerBuilder<Null, byte[]>(config).SetLogHandler((_, _) => { }).SetErrorHandler((_, error) =>
        {
            if (error.IsFatal)
            {
                _failures.Enqueue($"producer {producerId}: {error}");
            }
        }).Build();
        var started = Stopwatch.GetTimestamp();
        for (var n = 0; !_stop.IsCancellationRequested && _failures.IsEmpty; n++)
        {
            var number = n;
            var behind = TimeSpan.FromSeconds((double)n * Producers / _perSecond) - Stopwatch.GetElapsedTime(started);
            if (behind > TimeSpan.FromMilliseconds(5))
            {
                _stop.Token.WaitHandle.WaitOne(behind);
            }

            byte[] value = [.. BitConverter.GetBytes(producerId), .. BitConverter.GetBytes(number), .. new byte[ValueBytes - NumbersBytes]];
            var sentAt = Stopwatch.GetTimestamp();
            producer.Produce(new TopicPartition(_topic, n % _partitions), new Message<Null, byte[]> { Value = value }, report =>
            {
                if (report.Error.IsError)
                {
                    _failures.Enqueue($"record {producerId}-{number}: {report.Error}");
                    return;
                }

                var acknowledged = new AcknowledgedRecord(report.Partition.Value, report.Offset.Value, sentAt, Stopwatch.GetTimestamp());
                _acks.Enqueue(acknowledged);
                _acknowledged[(producerId, number)] = acknowledged;
            });
            _sent[producerId] = number + 1;
        }

        var left = producer.Flush(Wait.Limit);
        if (left > 0)
        {
            _failures.Enqueue($"{left} records of producer {producerId} were neither acknowledged nor refused");
        }
    }

    private static IConsumer<Ignore, byte[]> NewConsumer(
        string bootstrap, string group, Action<string>? log = null, PositionLog? positions = null) =>
        new ConsumerBuilder<Ignore, byte[]>(new ConsumerConfig(Client(bootstrap))
        {
            GroupId = group, EnableAutoCommit = false, AutoOffsetReset = AutoOffsetReset.Earliest, SessionTimeoutMs = 10_000, EnablePartitionEof = true,
            Debug = positions is not null ? $"consumer,{PositionLog.Debug}" : log is null ? null : "consumer",
        }).SetLogHandler((_, line) =>
        {
            positions?.Add(line);
            (line.Facility is "FETCH" or "FETCHDEC" or "FETCHADD" or "CONSUME" ? null : log)?.Invoke(line.Message);
        }).SetErrorHandler((_, error) => log?.Invoke(error.Reason)).Build();

    /// <summary>Returns true, or fails the test. A failure ends the load, so a wait for its progress would only time out, and hide the cause.</summary>
    private bool Runs(Func<string> otherwise) =>
        _failures.IsEmpty ? true : throw new XunitException($"{string.Join("; ", _failures.Take(3))}. {DescribeMember()}\n{otherwise()}");

    /// <summary>The brokers' logs do not show why a member neither reads nor commits.</summary>
    private string DescribeMember() =>
        $"Its member is {_running[^1].Status} {_running[^1].Exception?.InnerException}and has read {string.Join(", ", _read.Select(static records => records.Count))} " +
        $"of {Acknowledged} records. Its last error: {_consumerErrors.LastOrDefault() ?? "none"}. Its log:\n{string.Join('\n', _memberLog)}";

    private void LogForMember(string line)
    {
        _memberLog.Enqueue($"{DateTime.UtcNow:O} {line}");
        if (_memberLog.Count > MemberLogLines)
        {
            _memberLog.TryDequeue(out _);
        }
    }

    private void Consume()
    {
        using var consumer = NewConsumer(_bootstrap, _group, LogForMember, _positions);
        consumer.Subscribe(_topic);
        var read = 0;
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                if (consumer.Consume(TimeSpan.FromMilliseconds(100)) is not { IsPartitionEOF: false } result)
                {
                    continue;
                }

                var next = _read[result.Partition.Value].Count;
                if (result.Offset.Value > next && _positions?.HasRacedTo(result.TopicPartitionOffset) == true)
                {
                    // librdkafka has dropped the records that it had fetched before its seek.
                    consumer.Seek(new(result.TopicPartition, next));
                    continue;
                }

                NoteRecord(result);
                NoteHighWatermark(result.Partition.Value, consumer.GetWatermarkOffsets(result.TopicPartition).High.Value);
                if (++read % 100 == 0)
                {
                    foreach (var position in consumer.Commit())
                    {
                        _committed[position.Partition.Value] = Math.Max(_committed[position.Partition.Value], position.Offset.Value);
                    }
                }
            }
            catch (KafkaException e)
            {
                // The group has no coordinator at present, or another member has the partition. The consumer continues at the committed offset.
                _consumerErrors.Enqueue(e.Message);

                // librdkafka does not ask another broker for the committed offsets (its issue 5586). Only gateways hide this error from it.
                if (e is ConsumeException { Error.Code: ErrorCode.NotCoordinatorForGroup })
                {
                    consumer.Assign(consumer.Assignment);
                }
            }
        }

        consumer.Close();
    }

    private void NoteRecord(ConsumeResult<Ignore, byte[]> result)
    {
        var (partition, offset) = (result.Partition.Value, result.Offset.Value);
        var (known, record) = (_read[partition], RecordOf(result));
        if (offset == known.Count)
        {
            known.Add(record);
        }
        else if (offset > known.Count)
        {
            _failures.Enqueue($"the group was given offset {offset} of partition {partition} after {known.Count - 1}"
                + (_failures.IsEmpty ? $" (leader epoch {result.LeaderEpoch})\n{_positions?.Describe(result.TopicPartition)}" : ""));
        }
        else if (known[(int)offset] != record)
        {
            _failures.Enqueue($"offset {offset} of partition {partition} had record {known[(int)offset]}, and has {record} now");
        }
    }

    /// <param name="highWatermark">From the last fetch; negative if it is not known.</param>
    private void NoteHighWatermark(int partition, long highWatermark)
    {
        if (highWatermark >= 0 && highWatermark != _highWatermarks[partition].LastOrDefault())
        {
            _highWatermarks[partition].Add(highWatermark);
        }
    }

    /// <summary>The record with this value. The producer is -1 if no producer writes such a value.</summary>
    private static (int Producer, int Number) RecordOf(ConsumeResult<Ignore, byte[]> result) =>
        result.Message.Value is { Length: ValueBytes } value && value.AsSpan(NumbersBytes).IndexOfAnyExcept((byte)0) < 0
            ? (BitConverter.ToInt32(value), BitConverter.ToInt32(value, sizeof(int)))
            : (-1, -1);

    /// <summary>What all regions have in common.</summary>
    private static (long Offset, int Producer, int Number) PlaceOf(StoredRecord record) => (record.Offset, record.Producer, record.Number);

    private async Task ListOffsetsAsync(string bootstrap, Func<string> otherwise)
    {
        using var consumer = NewConsumer(bootstrap, "checker");
        for (var i = 0; i < _partitions; i++)
        {
            var partition = new TopicPartition(_topic, i);
            ListedOffsets listed = default;
            await Wait.UntilClientSeesAsync(
                () =>
                {
                    var askedAt = Stopwatch.GetTimestamp();
                    var offsets = consumer.QueryWatermarkOffsets(partition, TimeSpan.FromSeconds(30));
                    listed = new(askedAt, offsets.Low.Value, offsets.High.Value);
                    return true;
                },
                () => $"{bootstrap} does not list the offsets of {partition}: {otherwise()}");
            _listed[i].Add(listed);
        }
    }

    private async Task CheckGroupAsync()
    {
        using var consumer = NewConsumer(_bootstrap, _group);
        List<TopicPartitionOffset> positions = [];
        await Wait.UntilClientSeesAsync(
            () => (positions = consumer.Committed(Enumerable.Range(0, _partitions).Select(p => new TopicPartition(_topic, p)), TimeSpan.FromSeconds(30))).Count > 0,
            () => $"the committed offsets of {_group} cannot be read");
        Assert.All(positions, position => Assert.True(
            _committed[position.Partition.Value] == 0 || position.Offset.Value >= _committed[position.Partition.Value],
            $"{position} is behind {_committed[position.Partition.Value]}, which was acknowledged"));
    }

    /// <summary>Reads a partition to its end. Waits for a mirror that has fewer records than <paramref name="atLeast"/>.</summary>
    private List<StoredRecord> Read(string bootstrap, int partition, int atLeast)
    {
        using var consumer = NewConsumer(bootstrap, "checker");
        consumer.Assign(new TopicPartitionOffset(_topic, partition, 0));
        var records = new List<StoredRecord>();
        using var late = new CancellationTokenSource(Wait.Limit);
        while (true)
        {
            Assert.False(late.IsCancellationRequested, $"{bootstrap} returned {records.Count} records of {_topic}-{partition}, but not all");
            var result = consumer.Consume(TimeSpan.FromSeconds(1));
            if (result is { IsPartitionEOF: true } && records.Count >= atLeast)
            {
                return records;
            }

            if (result is { IsPartitionEOF: false })
            {
                var (producer, number) = RecordOf(result);
                records.Add(new(result.Offset.Value, result.LeaderEpoch ?? -1, producer, number));
            }
        }
    }
}
