using System.Net;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// Two of three regions are killed, so that the control nodes have no majority, while Confluent.Kafka, Java and kafkajs write to topics of the third region.
/// </summary>
public sealed class QuorumLossTests(ThreeRegions world) : IClassFixture<ThreeRegions>
{
    private const int Partitions = 3;

    /// <summary>So many records take a writer some seconds. Meanwhile, a topic that accepts writes gets records from its writers too.</summary>
    private const int Many = 1000;

    [Fact(Explicit = true)]
    public async Task Without_a_majority_no_home_moves_and_only_topics_with_automatic_failover_accept_no_writes()
    {
        const string manual = "manual";
        const string automatic = "automatic";
        const string unreachable = "unreachable";
        var regions = world.ForTest();
        var (home, other, last) = (RegionTrio.Names[0], RegionTrio.Names[1], RegionTrio.Names[2]);
        var gateway = regions.Gateway(home);
        await regions.CreateTopicAsync(home, manual, home);
        await regions.CreateTopicAsync(home, automatic, home, failover: "auto");
        await regions.CreateTopicAsync(home, unreachable, last, failover: "auto");
        await regions.WithAllTopicsAsync(home);

        await using var confluent = new DotNetWriter("Confluent.Kafka", gateway, manual, Partitions, id: 1, isDisturbed: true);
        await using var java = WriterProcess.Java(gateway, manual, Partitions, id: 2);
        await using var kafkajs = WriterProcess.Kafkajs(gateway, manual, Partitions, id: 3);
        await using var pausedConfluent = new DotNetWriter("Confluent.Kafka (automatic failover)", gateway, automatic, Partitions, id: 4, isDisturbed: true);
        await using var pausedJava = WriterProcess.Java(gateway, automatic, Partitions, id: 5);
        await using var pausedKafkajs = WriterProcess.Kafkajs(gateway, automatic, Partitions, id: 6);
        await using var reader = new TopicReader(gateway, [manual, automatic], Partitions);
        SteadyWriter[] continuing = [confluent, java, kafkajs];
        SteadyWriter[] paused = [pausedConfluent, pausedJava, pausedKafkajs];
        Task ContinueAsync(SteadyWriter[] writers, int count) => Task.WhenAll(writers.Select(writer => writer.ContinuesAsync(count, regions.Logs)));
        await ContinueAsync([.. continuing, .. paused], 100);

        // The home of the topic unreachable is killed last. Until then, there is a majority, which would give the topic another home.
        await regions.KillAsync(other);
        await regions.KillAsync(last);
        var homes = await regions.HomesAsync(home);
        Assert.Contains($"{unreachable}: {last}", homes);

        // The home cannot renew its lease, which ends some seconds later.
        int Acknowledged() => paused.Sum(static writer => writer.Written.Count);
        var acknowledged = -1;
        await Wait.UntilAsync(
            async () =>
            {
                var before = acknowledged;
                await ContinueAsync(continuing, Many);
                return (acknowledged = Acknowledged()) == before;
            },
            () => $"{automatic} still accepts writes:\n{regions.Logs()}");

        // Clients can read both topics, also those that connect only now.
        await using var late = new TopicReader(gateway, [manual, automatic], Partitions);
        foreach (var each in (TopicReader[])[reader, late])
        {
            await each.ReachesAsync(automatic, acknowledged, regions.Logs);
            await each.ReachesAsync(manual, continuing.Sum(static writer => writer.Written.Count), regions.Logs);
            await each.ContinuesAsync(manual, regions.Logs);
        }

        // No home moves, not even if an operator requests it.
        using (var refused = await regions.RequestFailoverAsync(home, unreachable, lost: last))
        {
            Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode);
        }

        Assert.Equal(homes, await regions.HomesAsync(home));
        Assert.Equal(acknowledged, Acknowledged());

        await regions.StartAsync(other);
        await regions.StartAsync(last);
        await ContinueAsync([.. continuing, .. paused], 100);
        foreach (var (topic, writers) in new[] { (manual, continuing), (automatic, paused) })
        {
            foreach (var writer in writers)
            {
                await writer.StopAsync();
            }

            SteadyWriter.Check(writers, Replicas.ReadAll(gateway, topic, Partitions));
        }

        reader.Check();
        late.Check();
    }
}
