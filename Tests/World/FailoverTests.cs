using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>The home region of a topic is killed or frozen. Another region becomes the home, and the old home returns.</summary>
public sealed class FailoverTests
{
    private const int Partitions = 2;
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    [Fact]
    public async Task Everything_that_a_lost_home_acknowledged_is_in_the_log_or_in_the_fork()
    {
        await using var regions = TestFederation.OfSingleMachines("us", "eu");
        await regions.StartAsync();
        await regions.FedAsync("us", "topic", "create", "orders", "--partitions", $"{Partitions}", "--home", "eu", "--mirror", "us");

        // Write records that both regions have, then 20 MB while the mirror's region is frozen. The link can send only a part of them to it. So when the home is killed,
        // no other region has the rest.
        var acknowledged = new ConcurrentBag<string>();
        Write(regions.Gateway("eu"), "eu", acknowledged, CancellationToken.None, count: 2000);
        regions["us"][1].Freeze();
        using var writing = new StopAtEnd(TestContext.Current.CancellationToken);
        var writer = Task.Run(() => Write(regions.Gateway("eu"), "late", acknowledged, writing.Token, length: 10_000));
        await Wait.UntilAsync(() => Task.FromResult(acknowledged.Count > 4000), Limit, () => regions.Output);
        await regions["eu"].KillAsync();
        regions["us"][1].Thaw();
        await writing.CancelAsync();
        await writer;

        var failover = await MoveAsync(regions, "failover", "--no-clients", "--region", "eu", "--accept-loss");
        Assert.Equal(("done", "possible"), (failover.GetProperty("state").GetString(), failover.GetProperty("loss").GetString()));
        var risk = failover.GetProperty("atRisk").EnumerateArray().ToDictionary(r => r.GetProperty("partition").GetInt32(), r => r.GetProperty("from").GetInt64());
        Write(regions.Gateway("us"), "us", acknowledged, CancellationToken.None, count: 1000);

        await regions["eu"].StartAsync();
        JsonElement known = default;
        await Wait.UntilAsync(
            async () => (known = await MoveAsync(regions, "moves")).GetProperty("loss").GetString() == "kept", Limit, () => $"{known}\n{regions.Output}");
        var fork = known.GetProperty("fork").GetString()!;
        var missing = known.GetProperty("atRisk").EnumerateArray().Sum(r => r.GetProperty("to").GetInt64() - r.GetProperty("from").GetInt64());
        Assert.All(known.GetProperty("atRisk").EnumerateArray(), r => Assert.Equal(risk[r.GetProperty("partition").GetInt32()], r.GetProperty("from").GetInt64()));

        var log = ReadAll(regions.Gateway("us"), "orders");
        var kept = ReadAll(regions.Gateway("eu"), fork);
        TestContext.Current.TestOutputHelper?.WriteLine($"{acknowledged.Count} acknowledged, {log.Count} in the log, {kept.Count} in {fork}");
        Assert.Equal(missing, kept.Count);
        Assert.NotEmpty(kept);
        Assert.Empty(acknowledged.Except(log.Concat(kept).Select(r => r.Value)));
        Assert.Empty(log.Select(r => r.Value).Intersect(kept.Select(r => r.Value)));

        // The old home follows the new one, and can become the home again.
        await Wait.UntilClientSeesAsync(() => ReadAll(regions.Gateway("eu"), "orders").SequenceEqual(log), Limit, () => regions.Output);
        Assert.Equal("done", (await MoveAsync(regions, "topic", "move", "orders", "--to", "eu")).GetProperty("state").GetString());
        Write(regions.Gateway("eu"), "back", acknowledged, CancellationToken.None, count: 100);
        var extended = ReadAll(regions.Gateway("eu"), "orders");
        Assert.Equal(100, extended.Except(log).DistinctBy(static record => record.Value).Count());

        // An operator appends the records that only eu had to the topic. Repeating the command appends nothing.
        for (var i = 0; i < 2; i++)
        {
            using var reconciled = JsonDocument.Parse(await regions.FedAsync("us", "moves", "reconcile", fork, "-o", "json"));
            Assert.Equal(("reconciled", missing), (reconciled.RootElement.GetProperty("state").GetString(), reconciled.RootElement.GetProperty("appended").GetInt64()));
        }

        var complete = ReadAll(regions.Gateway("eu"), "orders").ConvertAll(record => record.Value);
        Assert.Equal(extended.Count + missing, complete.Count);
        Assert.Empty(acknowledged.Except(complete));
        using var discarded = JsonDocument.Parse(await regions.FedAsync("us", "moves", "discard", fork, "--yes", "-o", "json"));
        Assert.Equal("discarded", discarded.RootElement.GetProperty("state").GetString());
    }

    [Fact]
    public async Task Automatic_failover_needs_no_operator()
    {
        await using var regions = await WithAutomaticFailoverAsync();
        Assert.True(await IsWrittenAsync(regions, "us", "orders", "before"));
        await regions["eu"].KillAsync();
        var killed = Stopwatch.GetTimestamp();
        Assert.True(await IsWrittenAsync(regions, "us", "orders", "after"));
        TestContext.Current.TestOutputHelper?.WriteLine($"writes worked again {Stopwatch.GetElapsedTime(killed).TotalSeconds:0.0} s after the home was killed");
        JsonElement move = default;
        await Wait.UntilAsync(
            async () => (move = await MoveAsync(regions, "moves")).GetProperty("state").GetString() == "done", Limit, () => $"{move}\n{regions.Output}");
        Assert.Equal("eu", move.GetProperty("from").GetString());
        Assert.Contains("renewed its lease", move.GetProperty("cause").GetString(), StringComparison.Ordinal);
    }

    /// <summary>With fewer than three control nodes, the first one alone accepts changes, such as a failover. The others have copies of its ledger.</summary>
    [Fact]
    public async Task If_the_region_with_the_control_ledger_is_lost_another_one_continues_with_its_copy()
    {
        await using var regions = TestFederation.OfSingleMachines("us", "eu");
        await regions.StartAsync();
        await regions.FedAsync("eu", "topic", "create", "orders", "--partitions", $"{Partitions}", "--home", "us", "--mirror", "eu");
        Assert.True(await IsWrittenAsync(regions, "us", "orders", "before"));
        await regions["us"].KillAsync();
        var status = "";
        await Wait.UntilAsync(
            async () => (status = await regions.FedAsync("eu", "status")).Contains("nothing can be changed without it", StringComparison.Ordinal)
                && status.Contains("eu: no changes of the control ledger arrive: ", StringComparison.Ordinal),
            Limit,
            () => $"{status}\n{regions.Output}");

        regions.Ledger = "eu";
        await regions["eu"].KillAsync();
        await regions["eu"].StartAsync();
        await regions.FedAsync("eu", "failover", "--no-clients", "--region", "us", "--accept-loss");
        Assert.True(await IsWrittenAsync(regions, "eu", "orders", "after"));

        // The lost region returns with the new configuration. It follows the ledger of eu, and becomes a mirror.
        await regions["us"].StartAsync();
        await Wait.UntilClientSeesAsync(() => ReadAll(regions.Gateway("us"), "orders").Exists(static record => record.Value == "after"), Limit, () => regions.Output);
    }

    [Fact(Explicit = true)]
    public async Task A_frozen_home_acknowledges_nothing_after_another_region_took_over()
    {
        await using var regions = await WithAutomaticFailoverAsync();
        using var producer = Producer(regions, "eu", timeoutMs: 900_000);
        await producer.ProduceAsync("orders", new() { Value = "before" });

        // The frozen home reads these requests only when it is thawed. By then, its lease has ended.
        regions["eu"][1].Freeze();
        var late = Enumerable.Range(0, 100).Select(i => producer.ProduceAsync("orders", new() { Value = $"late {i}" })).ToList();
        Assert.True(await IsWrittenAsync(regions, "us", "orders", "after"));
        regions["eu"][1].Thaw();
        var acknowledged = await Task.WhenAll(late).WaitAsync(Limit);
        var values = acknowledged.Select(report => report.Value).Append("after").ToList();
        await Wait.UntilClientSeesAsync(() => !values.Except(ReadAll(regions.Gateway("us"), "orders").Select(record => record.Value)).Any(), Limit, () => regions.Output);
    }

    /// <summary>Three regions with a control quorum, and the topic orders with its home in eu.</summary>
    private static async Task<TestFederation> WithAutomaticFailoverAsync()
    {
        var regions = TestFederation.OfSingleMachines("us", "eu", "ap");
        try
        {
            await regions.StartAsync();
            await regions.UntilAllVoteAsync();
            await regions.FedAsync("us", "topic", "create", "orders", "--partitions", $"{Partitions}", "--home", "eu", "--mirror", "us,ap", "--failover", "auto");
            return regions;
        }
        catch
        {
            await regions.DisposeAsync();
            throw;
        }
    }

    private static async Task<bool> IsWrittenAsync(TestFederation regions, string region, string topic, string value)
    {
        using var producer = Producer(regions, region, timeoutMs: 300_000);
        try
        {
            await producer.ProduceAsync(topic, new() { Value = value });
            return true;
        }
        catch (ProduceException<Null, string>)
        {
            return false;
        }
    }

    private static IProducer<Null, string> Producer(TestFederation regions, string region, int timeoutMs) =>
        new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = regions.Gateway(region), Acks = Acks.All, MessageTimeoutMs = timeoutMs })
            .SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();

    private static async Task<JsonElement> MoveAsync(TestFederation regions, params string[] arguments) =>
        JsonDocument.Parse(await regions.FedAsync("us", [.. arguments, "-o", "json"])).RootElement.GetProperty("moves")[0];

    /// <summary>Writes numbered records, and collects the acknowledged ones.</summary>
    /// <param name="stop">When to stop. If it cannot be cancelled, this waits for all acknowledgements.</param>
    /// <param name="length">The shortest length of a value.</param>
    private static void Write(string bootstrap, string name, ConcurrentBag<string> acknowledged, CancellationToken stop, int count = int.MaxValue, int length = 0)
    {
        var config = new ProducerConfig { BootstrapServers = bootstrap, Acks = Acks.All, LingerMs = 1 };
        using var producer = new ProducerBuilder<Null, string>(config).SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();
        using var slots = new SemaphoreSlim(500);
        for (var i = 0; i < count && !stop.IsCancellationRequested; i++)
        {
            if (!slots.Wait(TimeSpan.FromMilliseconds(100), CancellationToken.None))
            {
                i--;
                continue;
            }

            producer.Produce(new TopicPartition("orders", i % Partitions), new Message<Null, string> { Value = $"{name} {i}".PadRight(length) }, report =>
            {
                if (!report.Error.IsError)
                {
                    acknowledged.Add(report.Value);
                }

                slots.Release();
            });
        }

        var left = producer.Flush(stop.CanBeCanceled ? TimeSpan.Zero : Limit);
        Assert.True(left == 0 || stop.CanBeCanceled, $"{left} records were neither acknowledged nor refused");
    }

    private static List<(int Partition, long Offset, string Value)> ReadAll(string bootstrap, string topic) => Replicas.ReadAll(bootstrap, topic, Partitions);
}
