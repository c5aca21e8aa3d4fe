using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// The home of a topic moves back and forth between two of three regions while applications write and read. They must not notice: there is no error, and no record is lost,
/// duplicated or reordered. MOVES sets how often the home moves in each direction (default 1). The other file has the tests with consumer groups that move.
/// </summary>
public sealed partial class MovesTests(ThreeRegions world) : IClassFixture<ThreeRegions>
{
    private const int Partitions = 3;
    private static readonly int Moves = 2 * TestSettings.Number("MOVES", 1);
    private static readonly string Europe = RegionTrio.Names[0];
    private static readonly string America = RegionTrio.Names[1];
    private static readonly string Asia = RegionTrio.Names[2];

    [Fact]
    public async Task Producers_in_both_regions_do_not_notice_that_the_home_moves()
    {
        var regions = world.ForTest();
        const string topic = "moving";
        await CreateAsync(regions, topic);
        using var stop = new StopAtEnd(TestContext.Current.CancellationToken);
        string[] both = [Europe, America];
        var writers = both.Select(region => Task.Run(() => Write(regions.Gateway(region), topic, region, stop.Token))).ToList();
        var took = new List<TimeSpan>();
        for (var i = 0; i < Moves; i++)
        {
            await WrittenAsync(regions.Gateway(Europe), topic, 1 + i);
            took.Add(await MoveAsync(regions, topic, i % 2 == 0 ? America : Europe));
        }

        await stop.CancelAsync();
        var written = await Task.WhenAll(writers);
        TestContext.Current.TestOutputHelper?.WriteLine($"moves took {Durations.Describe(took)}; {written.Sum()} records");
        Assert.All(written, count => Assert.True(count > 0));
        var records = Replicas.ReadAll(regions.Gateway(Europe), topic, Partitions, written.Sum());
        Assert.Equal(records, Replicas.ReadAll(regions.Gateway(America), topic, Partitions, written.Sum()));

        // Each writer's records of a partition are there once, in their order.
        foreach (var (region, count) in both.Zip(written))
        {
            var own = records.Where(r => r.Value.StartsWith(region, StringComparison.Ordinal)).GroupBy(r => r.Partition, r => SteadyWriter.NumberOf(r.Value));
            Assert.Equal(count, own.Sum(partition => partition.Count()));
            Assert.All(own, partition => Assert.Equal(partition.Order().Distinct(), partition));
        }
    }

    /// <summary>
    /// A consumer in each region reads the records meanwhile. Prints how long applications wait for a move: the longest time for which one of the partitions acknowledges
    /// nothing.
    /// </summary>
    [Fact]
    public async Task Applications_of_three_languages_wait_for_moves_and_see_no_error()
    {
        var regions = world.ForTest();
        const string topic = "waited";
        await CreateAsync(regions, topic);
        await using var java = WriterProcess.Java(regions.Gateway(Europe), topic, Partitions, id: 1);
        await using var kafkajs = WriterProcess.Kafkajs(regions.Gateway(America), topic, Partitions, id: 2);
        await using var inEurope = new DotNetWriter($"Confluent.Kafka in {Europe}", regions.Gateway(Europe), topic, Partitions, id: 3);
        await using var inAmerica = new DotNetWriter($"Confluent.Kafka in {America}", regions.Gateway(America), topic, Partitions, id: 4);
        SteadyWriter[] writers = [java, kafkajs, inEurope, inAmerica];
        foreach (var writer in writers)
        {
            await writer.LongestWaitAsync(Stopwatch.GetTimestamp(), regions.Logs);
        }

        TopicReader Reader(string region) => new(regions.Gateway(region), [topic], Partitions, isDisturbed: false);
        await using var readerInEurope = Reader(Europe);
        await using var readerInAmerica = Reader(America);
        await using var readerInAsia = Reader(Asia);
        TopicReader[] readers = [readerInEurope, readerInAmerica, readerInAsia];

        var took = new List<TimeSpan>();
        var waits = new List<(string Name, TimeSpan Wait)>();
        for (var i = 0; i < Moves; i++)
        {
            var (from, to) = i % 2 == 0 ? (Europe, America) : (America, Europe);
            await Replicas.FollowAsync(regions.Gateway(from), regions.Gateway(to), topic, Partitions, regions.Logs);
            var since = Stopwatch.GetTimestamp();
            took.Add(await MoveAsync(regions, topic, to));
            foreach (var writer in writers)
            {
                waits.Add((writer.Name, await writer.LongestWaitAsync(since, regions.Logs)));
            }

            foreach (var reader in readers)
            {
                await reader.ContinuesAsync(topic, regions.Logs);
            }
        }

        foreach (var writer in writers)
        {
            await writer.StopAsync();
        }

        var output = TestContext.Current.TestOutputHelper;
        output?.WriteLine($"moves took {Durations.Describe(took)}");
        output?.WriteLine($"producers waited {Durations.Describe(waits.Select(static wait => wait.Wait))}");
        foreach (var client in waits.GroupBy(static wait => wait.Name, static wait => wait.Wait))
        {
            output?.WriteLine($"{client.Key} waited {Durations.Describe(client)}");
        }

        var written = writers.Sum(static writer => writer.Written.Count);
        foreach (var reader in readers)
        {
            await reader.ReachesAsync(topic, written, regions.Logs);
        }

        var records = Replicas.ReadAll(regions.Gateway(Europe), topic, Partitions, written);
        SteadyWriter.Check(writers, records);
        foreach (var mirror in (string[])[America, Asia])
        {
            Assert.Equal(records, Replicas.ReadAll(regions.Gateway(mirror), topic, Partitions, written));
        }
    }

    [Fact]
    public async Task A_producer_without_idempotence_does_not_notice_that_the_home_moves()
    {
        var client = KafkaClients.Find("python");
        var regions = world.ForTest();
        const string topic = "moving-python";
        await CreateAsync(regions, topic);
        KeyedRecord[] records = [.. Enumerable.Range(0, 50_000).Select(i => new KeyedRecord($"{i % 10}", $"{i}"))];
        var writing = client.ProduceAsync(regions.Gateway(Europe), topic, records);
        var moves = 0;
        try
        {
            await WrittenAsync(regions.Gateway(Europe), topic, 1);
            while (!writing.IsCompleted)
            {
                await MoveAsync(regions, topic, moves++ % 2 == 0 ? America : Europe);
            }
        }
        finally
        {
            // Wait for the client after a failure, too. Otherwise it would still write during other tests.
            await writing;
        }

        Assert.True(moves > 0, "everything was written before the first move");
        TestContext.Current.TestOutputHelper?.WriteLine($"{moves} moves");
        var there = Replicas.ReadAll(regions.Gateway(America), topic, Partitions, records.Length);
        Assert.Equal(there, Replicas.ReadAll(regions.Gateway(Europe), topic, Partitions, records.Length));
        Assert.Equal(records.Length, there.Count);

        // Every record is there once. Such a producer may reorder batches when it retries one, as with any cluster.
        Assert.Equal(records.Length, there.Select(static record => record.Value).Distinct().Count());
    }

    /// <summary>Creates a topic with its home in Europe and a mirror in both other regions.</summary>
    private static Task CreateAsync(RegionTrio regions, string topic) =>
        regions.FedAsync(Europe, "topic", "create", topic, "--partitions", $"{Partitions}", "--home", Europe, "--mirror", $"{America},{Asia}");

    /// <summary>Moves the home of a topic. Returns how long the move took, until the new home accepted writes.</summary>
    private static async Task<TimeSpan> MoveAsync(RegionTrio regions, string topic, string to)
    {
        using var answer = JsonDocument.Parse(await regions.FedAsync(Europe, "topic", "move", topic, "--to", to, "-o", "json"));
        var move = answer.RootElement.GetProperty("moves")[0];
        Assert.Equal("done", move.GetProperty("state").GetString());
        return TimeSpan.FromMilliseconds(move.GetProperty("tookMs").GetInt64());
    }

    /// <summary>Writes numbered records until it is stopped, and returns their number. Any error of a record or of the producer fails the test.</summary>
    private static int Write(string bootstrap, string topic, string name, CancellationToken stop)
    {
        var errors = new ConcurrentQueue<string>();
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = bootstrap, EnableIdempotence = true, LingerMs = 1 })
            .SetErrorHandler((_, error) => errors.Enqueue(error.Reason)).Build();
        using var slots = new SemaphoreSlim(200);
        var sent = 0;
        for (; !stop.IsCancellationRequested; sent++)
        {
            slots.Wait(CancellationToken.None);
            producer.Produce(new TopicPartition(topic, sent % Partitions), new Message<Null, string> { Value = $"{name}.{sent}" }, report =>
            {
                if (report.Error.IsError)
                {
                    errors.Enqueue($"{report.Value}: {report.Error.Reason}");
                }

                slots.Release();
            });
        }

        Assert.Equal(0, producer.Flush(Wait.Limit));
        Assert.Empty(errors);
        return sent;
    }

    /// <summary>Waits until the partitions hold 500 records more for each move, so that the home moves under load.</summary>
    private static async Task WrittenAsync(string bootstrap, string topic, int times)
    {
        using var consumer = NewConsumer(bootstrap, "watch");
        await Wait.UntilClientSeesAsync(
            () => Enumerable.Range(0, Partitions).Sum(p => consumer.QueryWatermarkOffsets(new(topic, p), TimeSpan.FromSeconds(30)).High.Value) >= 500 * times,
            () => $"less than {500 * times} records were written");
    }

    private static IConsumer<Ignore, string> NewConsumer(string bootstrap, string group) => new ConsumerBuilder<Ignore, string>(
        new ConsumerConfig { BootstrapServers = bootstrap, GroupId = group, EnableAutoCommit = false, AutoOffsetReset = AutoOffsetReset.Earliest }).Build();
}
