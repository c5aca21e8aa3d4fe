using System.Diagnostics;
using Confluent.Kafka;
using Protocol.Wire.Messages;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// Three broker processes with replication factor 3 under constant load: leaders and controllers are killed, and no acknowledged record is lost, duplicated or
/// reordered. BROKER_FAULTS sets how often each fault happens (default 1), RECORDS_PER_SECOND the load. The tests print the times that they measure, for
/// docs/internals/benchmarks.md. <see cref="BrokerFaultsTests"/> has more faults.
/// </summary>
public sealed class BrokersTests(ITestOutputHelper output)
{
    private const string Topic = "kept";
    private const int Partitions = 3;
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);
    private static readonly int PerSecond = TestSettings.Number("RECORDS_PER_SECOND", 600);
    private static readonly int Faults = TestSettings.Number("BROKER_FAULTS", 1);

    [Fact]
    public async Task Killed_leaders_and_controllers_cost_no_acknowledged_record()
    {
        await using var trio = new BrokerTrio("kills", "--set", "leader.imbalance.check.interval.seconds=2");
        await trio.StartAsync();
        await trio.CreateAsync(Topic, Partitions, minInSync: 2);
        await using var load = new CheckedLoad(trio.Bootstrap, Topic, Partitions, PerSecond);
        await using var reader = new TopicReader(trio.Bootstrap, [Topic], Partitions);
        List<TimeSpan> leaders = [], controllers = [], changes = [], otherWrites = [], otherReads = [];
        for (var i = 0; i < 2 * Faults; i++)
        {
            await load.GroupCommitsAsync(() => trio.Output);

            // After the last kill, leadership returns to the preferred leaders. It must not move during this one.
            var partitions = await trio.UntilAsync(Topic, 3, static p => p.IsrNodes.Count == 3 && p.LeaderId == p.ReplicaNodes[0]);
            var controller = await trio.ControllerAsync();
            var killsController = i % 2 == 1;
            var partition = partitions.Find(p => p.LeaderId == controller == killsController) ?? partitions[0];
            var victim = killsController ? controller : partition.LeaderId;
            var since = Stopwatch.GetTimestamp();
            await trio[victim].KillAsync();
            if (killsController)
            {
                await TopicCreation.UntilItSucceedsAsync(trio[(victim % 3) + 1].Bootstrap, $"after-{i}", () => trio.Output);
                changes.Add(Stopwatch.GetElapsedTime(since));
            }

            (killsController ? controllers : leaders).Add(await load.LongestGapAsync([partition.PartitionIndex], since, () => trio.Output));
            if (killsController)
            {
                int[] others = [.. partitions.Where(p => p.LeaderId != victim).Select(static p => p.PartitionIndex)];
                otherWrites.Add(await load.LongestGapAsync(others, since, () => trio.Output));
                otherReads.Add(await reader.LongestGapAsync(Topic, others, since, () => trio.Output));
            }

            await trio[victim].StartAsync();
        }

        await trio.UntilInSyncAsync(Topic, 3);
        await load.GroupCommitsAsync(() => trio.Output);
        await load.CheckAsync(() => trio.Output);
        reader.Check();
        await trio.CheckReplicasAsync(Topic, Partitions);
        output.WriteLine($"{load.Acknowledged} records acknowledged");
        output.WriteLine($"leader killed, longest time without an acknowledgement: {Durations.Describe(leaders)}");
        output.WriteLine($"leader and controller killed, longest time without an acknowledgement: {Durations.Describe(controllers)}");
        output.WriteLine($"controller killed, longest time without an acknowledgement on partitions that it did not lead: {Durations.Describe(otherWrites)}");
        output.WriteLine($"controller killed, longest time without a record read from partitions that it did not lead: {Durations.Describe(otherReads)}");
        output.WriteLine($"controller killed, time until a topic is created: {Durations.Describe(changes)}");
    }

    [Fact(Explicit = true)]
    public async Task Below_the_minimum_ISR_writes_are_refused_until_the_replica_is_back()
    {
        const string single = "single";
        await using var trio = new BrokerTrio("minimum");
        await trio.StartAsync();
        await trio.CreateAsync(Topic, Partitions, minInSync: 3);
        await trio.CreateAsync(single, 1, minInSync: 3);
        await using var load = new CheckedLoad(trio.Bootstrap, Topic, Partitions, PerSecond);
        await load.GroupCommitsAsync(() => trio.Output);
        IProducer<Null, string> Producer(ProducerConfig config)
        {
            (config.BootstrapServers, config.Acks, config.ReconnectBackoffMaxMs) = (trio.Bootstrap, Acks.All, 100);
            return new ProducerBuilder<Null, string>(config).SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();
        }

        using var producer = Producer(new() { EnableIdempotence = true });
        await producer.ProduceAsync(single, new() { Value = "all" });

        var partition = (await trio.UntilAsync(single, 3, static p => p.IsrNodes.Count == 3))[0];
        var follower = partition.ReplicaNodes.First(id => id != partition.LeaderId);

        // Each broker counts the partitions that it leads. The killed broker leads none.
        int[] others = [.. partition.ReplicaNodes.Where(id => id != follower)];
        Task UntilMetricShowsAsync(int partitions) => Wait.UntilAsync(
            async () => (await Task.WhenAll(others.Select(id => trio[id].MetricAsync("broker_under_min_isr_partitions")))).Sum() == partitions,
            () => $"the metric does not show {partitions} partitions below the minimum ISR:\n{trio.Output}");

        await UntilMetricShowsAsync(0);
        await trio[follower].KillAsync();
        await trio.UntilInSyncAsync(single, 2);
        await UntilMetricShowsAsync(Partitions + 1);
        using var impatient = Producer(new() { MessageSendMaxRetries = 0 });
        var refused = await Assert.ThrowsAsync<ProduceException<Null, string>>(() => impatient.ProduceAsync(single, new() { Value = "refused" }));
        Assert.Equal(ErrorCode.NotEnoughReplicas, refused.Error.Code);

        // Consumers can still read, and the other brokers need no restart.
        using var consumer = new ConsumerBuilder<Ignore, string>(new ConsumerConfig { BootstrapServers = trio.Bootstrap, GroupId = "g" }).Build();
        consumer.Assign(new TopicPartitionOffset(single, 0, 0));
        Assert.Equal("all", consumer.Consume(Limit)?.Message.Value);
        await trio[follower].StartAsync();
        await producer.ProduceAsync(single, new() { Value = "again" });
        Assert.Equal("again", consumer.Consume(Limit)?.Message.Value);
        await trio.UntilInSyncAsync(Topic, 3);
        await UntilMetricShowsAsync(0);
        await load.ContinuesAsync(() => trio.Output);
        await load.CheckAsync(() => trio.Output);
        await trio.CheckReplicasAsync(Topic, Partitions);
    }

    [Fact]
    public async Task A_leader_with_a_full_disk_hands_over_and_catches_up_when_there_is_space()
    {
        await using var volume = await LoopVolume.CreateAsync(megabytes: 256);
        await using var trio = new BrokerTrio("full");
        Directory.CreateSymbolicLink(trio.FolderOf(1), Directory.CreateDirectory(Path.Combine(volume.MountPoint, "data")).FullName);
        await trio.StartAsync();
        await trio.CreateAsync(Topic, Partitions, minInSync: 2);
        await trio.UntilInSyncAsync(Topic, 3);

        // On a busy machine, the broker may have been fenced for a moment.
        await Ask.OnceAsync<ElectLeadersRequest, ElectLeadersResponse>(trio[1].Host, trio[1].Port, new() { TopicPartitions = null, TimeoutMs = 30_000 }, 2);
        var partitions = await trio.UntilAsync(Topic, 3, static p => p.IsrNodes.Count == 3 && p.LeaderId == p.ReplicaNodes[0]);
        var partition = partitions.First(static p => p.LeaderId == 1).PartitionIndex;

        // The producer repeats a request after KAFKA_STORAGE_ERROR, until another broker leads.
        using var producer = new ProducerBuilder<Null, byte[]>(new ProducerConfig { BootstrapServers = trio.Bootstrap, EnableIdempotence = true }).Build();
        Task ProduceAsync(int to) => producer.ProduceAsync(new TopicPartition(Topic, to), new() { Value = new byte[100_000] }).WaitAsync(Limit);
        await Task.WhenAll(Enumerable.Range(0, Partitions).Select(ProduceAsync));
        volume.Fill();
        await Wait.UntilAsync(
            async () =>
            {
                await ProduceAsync(partition);
                return trio.Output.Contains("refuses appends", StringComparison.Ordinal);
            },
            Limit,
            () => $"the broker accepts records although its disk is full:\n{trio.Output}");
        await ProduceAsync(partition);
        await trio.UntilAsync(Topic, 3, p => p.PartitionIndex != partition || !p.IsrNodes.Contains(1));

        volume.Free();
        await trio.UntilInSyncAsync(Topic, 3);
        await trio.CheckReplicasAsync(Topic, Partitions);
    }
}
