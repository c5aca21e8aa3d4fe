using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Confluent.Kafka;
using Xunit;

namespace Tests.World.Harness;

/// <summary>An acknowledged record.</summary>
/// <param name="At">When the application got the acknowledgement, as a timestamp of <see cref="Stopwatch"/>.</param>
/// <param name="Offset">Negative if the application does not know it.</param>
internal readonly record struct WrittenRecord(int Partition, string Value, long At, long Offset);

/// <summary>
/// An application that writes about 100 records a second to each partition of a topic, until it is stopped. Each value is the number of the application, a dot, and the
/// number of the record, counted from 0. An error fails the test.
/// </summary>
internal abstract class SteadyWriter(string name, int partitions) : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly List<WrittenRecord> _written = [];
    private readonly ConcurrentQueue<string> _errors = [];

    /// <summary>The application's name in the test's output.</summary>
    public string Name => name;

    /// <summary>All acknowledged records.</summary>
    public IReadOnlyList<WrittenRecord> Written
    {
        get
        {
            lock (_gate)
            {
                return [.. _written];
            }
        }
    }

    /// <summary>
    /// Checks that a topic has every acknowledged record of the applications that write to it once, and nothing else, and that each application's records of a partition
    /// are in their order.
    /// </summary>
    public static void Check(IReadOnlyList<SteadyWriter> writers, IReadOnlyList<(int Partition, long Offset, string Value)> records)
    {
        var written = writers.SelectMany(static writer => writer.Written).Select(static record => (record.Partition, record.Value));
        Assert.Equal(written.Order(), records.Select(static record => (record.Partition, record.Value)).Order());
        foreach (var numbers in records.GroupBy(static record => (record.Partition, Writer: record.Value.Split('.')[0]), static record => NumberOf(record.Value)))
        {
            Assert.Equal(numbers.Order(), numbers);
        }
    }

    /// <summary>The number of a record, from its value.</summary>
    public static int NumberOf(string value) => int.Parse(value.Split('.')[1], CultureInfo.InvariantCulture);

    /// <summary>Waits until <paramref name="count"/> more records are acknowledged.</summary>
    public Task ContinuesAsync(int count, Func<string> otherwise)
    {
        int Count()
        {
            lock (_gate)
            {
                return _written.Count;
            }
        }

        var enough = Count() + count;
        return Wait.UntilAsync(() => Task.FromResult(Count() >= enough), () => $"{name} does not continue: {otherwise()}");
    }

    /// <summary>
    /// Waits until every partition acknowledges new records. Returns the longest time for which one of the partitions acknowledged nothing, since a given time.
    /// </summary>
    /// <param name="since">A timestamp of <see cref="Stopwatch"/>.</param>
    public async Task<TimeSpan> LongestWaitAsync(long since, Func<string> otherwise)
    {
        var called = Stopwatch.GetTimestamp();
        List<WrittenRecord> records = [];
        await Wait.UntilAsync(
            () =>
            {
                Assert.Empty(_errors);
                records = Since(since);
                return Task.FromResult(records.Where(record => record.At > called).DistinctBy(static record => record.Partition).Count() == partitions);
            },
            () => $"{name} does not continue: {otherwise()}");
        return records.GroupBy(static record => record.Partition, static record => record.At).Max(partition => Gaps.Longest(since, partition));
    }

    /// <summary>Stops writing. Returns when everything written is acknowledged.</summary>
    public async Task StopAsync()
    {
        await EndAsync();
        Assert.Empty(_errors);
    }

    public abstract ValueTask DisposeAsync();

    protected abstract Task EndAsync();

    protected void OnWritten(int partition, string value, long offset = -1)
    {
        lock (_gate)
        {
            _written.Add(new(partition, value, Stopwatch.GetTimestamp(), offset));
        }
    }

    protected void OnError(string error) => _errors.Enqueue($"{name}: {error}");

    private List<WrittenRecord> Since(long time)
    {
        lock (_gate)
        {
            var first = _written.Count;
            while (first > 0 && _written[first - 1].At >= time)
            {
                first--;
            }

            return _written[first..];
        }
    }
}

/// <summary>Confluent.Kafka, in this process.</summary>
internal sealed class DotNetWriter : SteadyWriter
{
    private readonly StopAtEnd _stop = new(TestContext.Current.CancellationToken);
    private readonly Task _running;

    /// <param name="id">The number of the application, with which the values begin.</param>
    /// <param name="isDisturbed">Whether the test kills regions. The producer may then lose connections, and only its fatal errors fail the test.</param>
    /// <param name="isLight">
    /// Whether it writes five records a second to each partition, each after the last one is acknowledged. With a backlog, librdkafka uses a whole processor.
    /// </param>
    public DotNetWriter(string name, string bootstrap, string topic, int partitions, int id, bool isDisturbed = false, bool isLight = false)
        : base(name, partitions) =>
        _running = Task.Factory.StartNew(() => Write(bootstrap, topic, partitions, id, isDisturbed, isLight), TaskCreationOptions.LongRunning);

    public override ValueTask DisposeAsync() => _stop.AbandonAsync(_running);

    protected override Task EndAsync() => _stop.StopAsync(_running);

    private void Write(string bootstrap, string topic, int partitions, int id, bool isDisturbed, bool isLight)
    {
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = bootstrap, EnableIdempotence = true })
            .SetLogHandler(static (_, _) => { })
            .SetErrorHandler((_, error) =>
            {
                if (!isDisturbed || error.IsFatal)
                {
                    OnError(error.ToString());
                }
            }).Build();
        for (var n = 0; !_stop.IsCancellationRequested; n++)
        {
            producer.Produce(new TopicPartition(topic, n % partitions), new Message<Null, string> { Value = $"{id}.{n}" }, report =>
            {
                if (report.Error.IsError)
                {
                    OnError($"{report.Value}: {report.Error}");
                }
                else
                {
                    OnWritten(report.Partition.Value, report.Value, report.Offset.Value);
                }
            });
            if (n % partitions == partitions - 1)
            {
                _stop.Token.WaitHandle.WaitOne(TimeSpan.FromMilliseconds(isLight ? 200 : 10));
                while (isLight && producer.Flush(TimeSpan.Zero) > 0 && !_stop.Token.WaitHandle.WaitOne(TimeSpan.FromMilliseconds(50)))
                {
                    // The last records are not acknowledged yet.
                }
            }
        }

        if (producer.Flush(Wait.Limit) is > 0 and var left)
        {
            OnError($"{left} records were neither acknowledged nor refused");
        }
    }
}

/// <summary>A program that prints a line for each record, in the form of Apache Kafka's kafka-verifiable-producer.sh.</summary>
internal sealed class WriterProcess : SteadyWriter
{
    private readonly Process _process;
    private readonly ConcurrentQueue<string> _log = [];
    private volatile bool _isStopping;

    private WriterProcess(string name, int partitions, string program, params string[] arguments)
        : base(name, partitions)
    {
        _process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        _process.EnableRaisingEvents = true;
        _process.Exited += (_, _) =>
        {
            if (!_isStopping)
            {
                OnError($"ended by itself:\n{string.Join('\n', _log.TakeLast(20))}");
            }
        };
        _process.OutputDataReceived += (_, line) => Read(line.Data);
        _process.ErrorDataReceived += (_, line) => _log.Enqueue(line.Data ?? "");
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>Java's producer. Skips or fails the test if this machine does not have it.</summary>
    public static WriterProcess Java(string bootstrap, string topic, int partitions, int id)
    {
        RealParts.Program("java");
        return new(
            "Java", partitions, RealParts.SharedFile("peers/kafka/bin/kafka-verifiable-producer.sh"),
            "--bootstrap-server", bootstrap, "--topic", topic, "--value-prefix", $"{id}", "--repeating-keys", "100", "--throughput", $"{100 * partitions}",
            "--command-config", Path.Combine(ScriptClient.Folder, "java_writer.properties"));
    }

    /// <summary>kafkajs. Skips or fails the test if this machine does not have it.</summary>
    public static WriterProcess Kafkajs(string bootstrap, string topic, int partitions, int id) => new(
        "kafkajs", partitions, KafkaClients.NodeWithKafkajs(), Path.Combine(ScriptClient.Folder, "kafkajs_writer.mjs"), bootstrap, topic, $"{id}", $"{partitions}");

    public override async ValueTask DisposeAsync()
    {
        _isStopping = true;
        if (!_process.HasExited)
        {
            _process.Kill();
            await _process.WaitForExitAsync();
        }

        _process.Dispose();
    }

    protected override async Task EndAsync()
    {
        _isStopping = true;
        if (!_process.HasExited)
        {
            Signal.End(_process);
        }

        await _process.WaitForExitAsync().WaitAsync(Wait.Limit);
    }

    private void Read(string? line)
    {
        // The last line of a killed process may be incomplete.
        if (line is not ['{', .., '}'])
        {
            return;
        }

        using var document = JsonDocument.Parse(line);
        var entry = document.RootElement;
        switch (entry.GetProperty("name").GetString())
        {
            case "producer_send_success":
                OnWritten(entry.GetProperty("partition").GetInt32(), entry.GetProperty("value").GetString()!);
                break;

            // Java's program still tries to send for a moment after it has closed its producer.
            case "producer_send_error" when !_isStopping:
                OnError(line);
                break;
        }
    }
}
