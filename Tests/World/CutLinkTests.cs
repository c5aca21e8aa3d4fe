using System.Collections;
using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// Two regions write to an active-active topic while the link between them is cut. A group in each region reads every record once. RECORDS sets how many records each
/// region writes (default 20,000), CUT_SECONDS how long the link is cut (default 5). Confluent.Kafka, Java and kafkajs write equal parts of the records.
/// </summary>
public sealed class CutLinkTests(ThreeRegions world, ITestOutputHelper output) : IClassFixture<ThreeRegions>
{
    private const int Partitions = 3;
    private const string Topic = "sales";
    private static readonly string[] Both = [.. RegionTrio.Names.Take(2)];
    private static readonly int Records = TestSettings.Number("RECORDS", 20_000);
    private static readonly int CutSeconds = TestSettings.Number("CUT_SECONDS", 5);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    [Fact]
    public async Task Groups_in_both_regions_read_every_record_once_although_the_link_was_cut()
    {
        var clients = KafkaClients.FindPresent();
        var regions = world.ForTest();
        await regions.FedAsync(Both[0], "topic", "create", Topic, "--partitions", $"{Partitions}", "--active-active", string.Join(',', Both));
        await FollowAsync(regions);

        using var stop = new StopAtEnd(TestContext.Current.CancellationToken);
        var reading = Array.ConvertAll(
            Both, region => Task.Factory.StartNew(() => Read(regions.Gateway(region), $"readers-in-{region}", stop.Token), TaskCreationOptions.LongRunning));
        Task WriteAsync(int from, int to) => Task.WhenAll(Both.SelectMany(region => clients.Select((client, i) => Task.Run(() =>
        {
            var numbers = Enumerable.Range(from, to - from).Where(number => number % clients.Count == i);
            return client.ProduceAsync(regions.Gateway(region), Topic, [.. numbers.Select(number => new KeyedRecord($"{number}", $"{region} {number}"))]);
        }))));
        await WriteAsync(0, Records / 10);

        // The other region may not have the last of these records yet.
        await regions.CutOffAsync(Both[0]);
        await Task.WhenAll(WriteAsync(Records / 10, Records), Task.Delay(TimeSpan.FromSeconds(CutSeconds)));
        await regions.JoinAsync(Both[0]);
        var joined = Stopwatch.GetTimestamp();
        var read = await Task.WhenAll(reading);
        var took = Stopwatch.GetElapsedTime(joined);
        output.WriteLine($"{Records} records of each region, {CutSeconds} s without a link: both groups had read everything {took.TotalSeconds:F1} s later");
        Assert.Equal(read[0], read[1]);

        // Neither region has more than the groups have read, such as a copy of the last record.
        await FollowAsync(regions);
        foreach (var topic in Both.Select(static region => $"{Topic}.{region}"))
        {
            List<long> ends = [.. read[0].Where(partition => partition.Topic == topic).Select(static partition => partition.End)];
            foreach (var region in Both)
            {
                Assert.Equal(ends, await Replicas.EndsAsync(regions.Gateway(region), topic, Partitions, regions.Logs));
            }
        }
    }

    /// <summary>Waits until each region has the records that the other one has written.</summary>
    private static async Task FollowAsync(RegionTrio regions)
    {
        foreach (var (home, mirror) in new[] { (Both[0], Both[1]), (Both[1], Both[0]) })
        {
            await Replicas.FollowAsync(regions.Gateway(home), regions.Gateway(mirror), $"{Topic}.{home}", Partitions, regions.Logs);
        }
    }

    /// <summary>Reads the records of both regions as the only member of a group. Returns what each partition has, in order.</summary>
    private static List<ReadPartition> Read(string bootstrap, string group, CancellationToken stop)
    {
        using var consumer = new ConsumerBuilder<Ignore, string>(
            new ConsumerConfig { BootstrapServers = bootstrap, GroupId = group, AutoOffsetReset = AutoOffsetReset.Earliest }).Build();
        consumer.Subscribe($"^{Topic}\\..*");
        var seen = Both.ToDictionary(static region => region, static _ => new BitArray(Records));
        var partitions = new Dictionary<TopicPartition, (long End, byte[] Digest)>();
        var last = Stopwatch.GetTimestamp();
        for (var count = 0; count < 2 * Records;)
        {
            if (consumer.Consume(TimeSpan.FromSeconds(1)) is not { } record)
            {
                stop.ThrowIfCancellationRequested();
                Assert.True(Stopwatch.GetElapsedTime(last) < TimeSpan.FromSeconds(CutSeconds) + Limit, $"{bootstrap} gives only {count} of {2 * Records} records");
                continue;
            }

            var value = record.Message.Value;
            var words = value.Split(' ');
            var (numbers, number) = (seen[words[0]], int.Parse(words[1], CultureInfo.InvariantCulture));
            Assert.False(numbers[number], $"{bootstrap} gives record {value} twice");
            numbers[number] = true;
            var text = $"{record.Offset.Value} {record.Message.Timestamp.UnixTimestampMs} {value}";
            var before = partitions.GetValueOrDefault(record.TopicPartition).Digest ?? [];
            partitions[record.TopicPartition] = (record.Offset.Value + 1, SHA256.HashData([.. before, .. Encoding.UTF8.GetBytes(text)]));
            last = Stopwatch.GetTimestamp();
            count++;
        }

        consumer.Close();
        return
        [
            .. partitions.Select(static each => new ReadPartition(each.Key.Topic, each.Key.Partition.Value, each.Value.End, Convert.ToHexStringLower(each.Value.Digest)))
                .OrderBy(static partition => partition.Topic, StringComparer.Ordinal).ThenBy(static partition => partition.Partition),
        ];
    }

    /// <summary>What a group has read of a partition.</summary>
    /// <param name="End">The offset after the last record.</param>
    /// <param name="Digest">A digest of the offsets, timestamps and values of all records.</param>
    private sealed record ReadPartition(string Topic, int Partition, long End, string Digest);
}
