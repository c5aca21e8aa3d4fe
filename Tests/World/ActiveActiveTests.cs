using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Topics that both regions write to, with unmodified clients.</summary>
[Collection(nameof(TwoRegions))]
public sealed class ActiveActiveTests(TwoRegions world)
{
    private const int PerRegion = 3000;
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);

    private FederationProcess Federation => world.Federation;

    [Fact]
    public async Task Both_regions_write_and_groups_in_each_region_read_every_record_once()
    {
        await CreateAsync("sales");
        await Task.WhenAll(Federation.Regions.Select(region => Task.Run(() => Write(region, "sales"))));

        var inEurope = Read("eu", "^sales\\..*", "readers-eu", 2 * PerRegion);
        var inAmerica = Read("us", "^sales\\..*", "readers-us", 2 * PerRegion);
        Assert.Equal(Expected().Order(), inEurope.Select(r => r.Value).Order());
        Assert.Equal(inEurope.OrderBy(r => r.Topic).ThenBy(r => r.Partition).ThenBy(r => r.Offset), inAmerica.OrderBy(r => r.Topic).ThenBy(r => r.Partition).ThenBy(r => r.Offset));
        Assert.All(inEurope, r => Assert.Equal($"sales.{r.Value[..2]}", r.Topic));
    }

    [Fact]
    public async Task A_group_that_reads_all_parts_continues_in_the_other_region_where_it_stopped()
    {
        await CreateAsync("travels");
        await Task.WhenAll(Federation.Regions.Select(region => Task.Run(() => Write(region, "travels"))));

        var read = Read("eu", "^travels\\..*", "traveller", PerRegion).ConvertAll(r => r.Value);
        var committed = 0L;
        await Wait.UntilClientSeesAsync(
            () => (committed = CommittedSum("us", "traveller", "travels")) == read.Count, Limit, () => $"us has committed offsets up to {committed}, not {read.Count}");
        read.AddRange(Read("us", "^travels\\..*", "traveller", PerRegion).Select(r => r.Value));
        Assert.Equal(Expected().Order(), read.Order());
    }

    [Theory]
    [InlineData("dotnet")]
    [InlineData("kafkajs")]
    [InlineData("java", Explicit = true)]
    public async Task The_plain_name_means_the_regions_own_part_to_every_client(string name)
    {
        var client = KafkaClients.Find(name);
        var topic = $"plain-{name}";
        await CreateAsync(topic);
        foreach (var region in Federation.Regions)
        {
            // Clients identify a topic by its name or, in some API versions, by its id.
            await client.ProduceAsync(Federation.Gateway(region), topic, [.. Enumerable.Range(0, 100).Select(i => new KeyedRecord($"{i}", $"{region} {i}"))]);
        }

        foreach (var region in Federation.Regions)
        {
            var own = await client.ConsumeAsync(Federation.Gateway(region), topic, 100);
            Assert.All(own, r => Assert.StartsWith(region, Text(r.Value), StringComparison.Ordinal));
            var other = Federation.Regions.Single(other => other != region);
            Assert.Equal(own, await client.ConsumeAsync(Federation.Gateway(other), $"{topic}.{region}", 100));
        }
    }

    [Fact]
    public async Task Names_that_would_get_a_second_meaning_are_refused_and_deletion_frees_them()
    {
        var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = Federation.Gateway("us") }).Build();
        await admin.CreateTopicsAsync([new() { Name = "stock", NumPartitions = 1 }]);
        Assert.Contains("stock", await RefusedAsync("stock"), StringComparison.Ordinal);
        await admin.DeleteTopicsAsync(["stock"]);
        await CreateAsync("stock");

        var exists = await Assert.ThrowsAsync<CreateTopicsException>(() => admin.CreateTopicsAsync([new() { Name = "stock", NumPartitions = 1 }]));
        Assert.Equal(("stock", ErrorCode.TopicAlreadyExists), (exists.Results[0].Topic, exists.Results[0].Error.Code));
        var kept = await Assert.ThrowsAsync<DeleteTopicsException>(() => admin.DeleteTopicsAsync(["stock"]));
        Assert.Equal(("stock", ErrorCode.PolicyViolation), (kept.Results[0].Topic, kept.Results[0].Error.Code));

        // The new partitions are added to the topics of all regions.
        await admin.CreatePartitionsAsync([new() { Topic = "stock", IncreaseTo = 9 }]);
        foreach (var region in Federation.Regions)
        {
            await Wait.UntilClientSeesAsync(
                () => admin.GetMetadata($"stock.{region}", TimeSpan.FromSeconds(10)).Topics[0].Partitions.Count == 9, Limit, () => $"stock.{region} has too few partitions");
        }

        // Until it is disposed, this client requests the metadata of topics that it has seen, which auto-creates them again.
        admin.Dispose();
        await Federation.FedAsync("topic", "delete", "stock", "--yes");
        Assert.DoesNotContain("stock", await Federation.FedAsync("topic", "list"), StringComparison.Ordinal);
        await CreateAsync("stock");
    }

    private Task CreateAsync(string name) => Federation.FedAsync("topic", "create", name, "--partitions", "3", "--active-active", "eu,us");

    private async Task<string> RefusedAsync(string name)
    {
        var ended = await Run.AsyncToEnd(
            "dotnet", [Run.Fed, "topic", "create", name, "--active-active", "eu,us", "--url", Federation.Url("eu")], Limit);
        Assert.NotEqual(0, ended.ExitCode);
        return ended.Errors;
    }

    private IEnumerable<string> Expected() => Federation.Regions.SelectMany(region => Enumerable.Range(0, PerRegion).Select(i => $"{region} {i}"));

    private static string Text(string base64) => System.Text.Encoding.UTF8.GetString(Convert.FromBase64String(base64));

    private void Write(string region, string topic)
    {
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = Federation.Gateway(region), EnableIdempotence = true }).Build();
        for (var i = 0; i < PerRegion; i++)
        {
            producer.Produce(topic, new Message<Null, string> { Value = $"{region} {i}" });
        }

        Assert.Equal(0, producer.Flush(Limit));
    }

    /// <summary>Reads the given number of records as a member of the group, and commits them.</summary>
    private List<(string Topic, int Partition, long Offset, string Value)> Read(string region, string pattern, string group, int count)
    {
        using var consumer = NewConsumer(region, group);
        consumer.Subscribe(pattern);
        var records = new List<(string, int, long, string)>();
        while (records.Count < count && consumer.Consume(Limit) is { } record)
        {
            records.Add((record.Topic, record.Partition.Value, record.Offset.Value, record.Message.Value));
        }

        consumer.Commit();
        consumer.Close();
        return records;
    }

    private long CommittedSum(string region, string group, string topic)
    {
        using var consumer = NewConsumer(region, group);
        var partitions = Federation.Regions.SelectMany(part => Enumerable.Range(0, 3).Select(p => new TopicPartition($"{topic}.{part}", p)));
        return consumer.Committed([.. partitions], TimeSpan.FromSeconds(30)).Sum(o => Math.Max(0, o.Offset.Value));
    }

    private IConsumer<Ignore, string> NewConsumer(string region, string group) => new ConsumerBuilder<Ignore, string>(
        new ConsumerConfig { BootstrapServers = Federation.Gateway(region), GroupId = group, EnableAutoCommit = false, AutoOffsetReset = AutoOffsetReset.Earliest }).Build();
}
