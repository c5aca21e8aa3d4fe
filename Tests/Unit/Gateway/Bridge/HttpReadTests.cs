using System.Net.ServerSentEvents;
using System.Text.Json.Nodes;
using Confluent.Kafka;

namespace Tests.Unit.Bridge;

/// <summary>Reading over HTTP, with cursors and as server-sent events.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class HttpReadTests(BridgeWorld world)
{
    private static readonly (string, string) Events = ("Accept", "text/event-stream");

    private Caller Eu => world.Eu;

    [Fact]
    public async Task Pages_from_both_regions_in_turn_have_each_record_once_and_in_the_order_of_its_partition()
    {
        var topic = await world.TopicAsync(3, "--mirror", "us");
        (await Eu.V2Async(topic, "json", $$"""{"records":[{{string.Join(',', Enumerable.Range(0, 100).Select(static n => $$"""{"value":{{n}},"partition":{{n % 3}}}"""))}}]}""")).Ok();

        var (values, from) = (new List<int>(), "earliest");
        for (var page = 0; values.Count < 100; page++)
        {
            var answer = await (page % 2 == 0 ? Eu : world.Us).ReadAsync(topic, $"from={from}&limit=7&wait=50");
            Assert.InRange(answer.Values.Count, 1, 7);
            values.AddRange(answer.Values.Select(static value => int.Parse(value!)));
            from = answer.Cursor;
        }

        Assert.Equal(Enumerable.Range(0, 100).OrderBy(static n => n % 3), values.OrderBy(static n => n % 3));
        Assert.Equal(3, values.Take(50).DistinctBy(static n => n % 3).Count());
        Assert.Empty((await Eu.ReadAsync(topic, $"from={from}")).Values);
    }

    [Fact]
    public async Task A_read_begins_at_an_offset_a_time_or_the_end_and_can_stop_at_the_end()
    {
        var topic = await world.TopicAsync(1, "--config", "retention.ms=-1");
        for (var second = 0; second < 3; second++)
        {
            (await Eu.PostAsync($"topics/{topic}/records?timestamp={1767225600000 + (1000 * second)}", $"{second}")).Ok();
        }

        Assert.Equal(["2"], (await Eu.ReadAsync(topic, "from=2&partition=0")).Values);
        Assert.Equal(["1", "2"], (await Eu.ReadAsync(topic, "from=2026-01-01T01:00:01+01:00")).Values);
        Assert.Equal(["0"], (await Eu.ReadAsync(topic, "max_bytes=1")).Values);
        var (bounded, latest, late) = (await Eu.ReadAsync(topic, "until=end&limit=1"), await Eu.ReadAsync(topic, "from=latest"), await Eu.ReadAsync(topic, "from=2100-01-01"));
        var waiting = Eu.ReadAsync(topic, $"from={latest.Cursor}&wait=50");
        await Eu.WriteAsync(topic, "new");

        Assert.Equal(["new"], (await waiting).Values);
        Assert.Equal(["new"], (await Eu.ReadAsync(topic, $"from={late.Cursor}")).Values);
        var rest = await Eu.ReadAsync(topic, $"from={bounded.Cursor}");
        Assert.Equal(["1", "2"], rest.Values);
        Assert.Equal((false, true), ((bool)bounded.Json["done"]!, (bool)rest.Json["done"]!));
        foreach (var query in (string[])["from=9", "from=-1", "from=yesterday", "form=0", "limit=0", "wait=x", "format=xml", "partition=a", "from=0&from=1"])
        {
            Assert.Equal("400 400 invalid", (await Eu.ReadAsync(topic, query)).Error);
        }

        Assert.Equal("404 40402 unknown_partition", (await Eu.ReadAsync(topic, "partition=1")).Error);
    }

    [Fact]
    public async Task What_does_not_have_the_format_comes_in_another_member()
    {
        var topic = world.NewName("topic");
        await Eu.WriteAsync(topic, "{ \"n\":\n18446744073709551615, \"c\": \"\u009b\" }", "text", "\"\\ud800\"", "\0\0\u000f\u000f\u000fx");
        (await Eu.PostAsync($"topics/{topic}/records", [0xFF])).Ok();

        var json = (await Eu.ReadAsync(topic, "format=json")).Text;
        foreach (var part in (string[])["\"value\":{\"n\":18446744073709551615,\"c\":\"\\u009B\"}", "\"value_text\":\"text\"", "\"value_text\":\"\\\"\\\\ud800", "\"value_base64\":\"/w==\"", "\"value_error\":\"the schema registry has no schema"])
        {
            Assert.Contains(part, json, StringComparison.Ordinal);
        }

        Assert.DoesNotContain((await Eu.ReadAsync(topic)).Text.TrimEnd('\n'), char.IsControl);
    }

    [Fact]
    public async Task Aborted_records_are_left_out_and_compressed_ones_are_read()
    {
        var topic = await world.TopicAsync();
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig(world.Kafka()) { TransactionalId = topic, CompressionType = CompressionType.Zstd, MessageMaxBytes = 30_000_000 }).Build();
        producer.InitTransactions(TimeSpan.FromMinutes(1));
        producer.BeginTransaction();
        await producer.ProduceAsync(topic, new() { Value = "aborted" });
        producer.AbortTransaction();
        producer.BeginTransaction();
        foreach (var value in (string[])[new('x', 5_000_000), new('x', 17_000_000), "last"])
        {
            await producer.ProduceAsync(topic, new() { Value = value });
        }

        producer.CommitTransaction();

        var first = await Eu.ReadAsync(topic, "wait=50");
        Assert.Equal(5_000_000, Assert.Single(first.Values)!.Length);
        var huge = await Eu.ReadAsync(topic, $"from={first.Cursor}");
        Assert.Equal("422 422 unreadable", huge.Error);
        Assert.Equal(["last"], (await Eu.ReadAsync(topic, $"from={huge.Cursor}")).Values);
        Assert.Equal(["aborted"], (await Eu.ReadAsync(topic, "isolation=read_uncommitted&limit=1")).Values);
    }

    [Fact]
    public async Task A_cursor_reports_deleted_records_and_a_recreated_topic_and_finds_new_partitions()
    {
        var topic = world.NewName("topic");
        using var admin = new AdminClientBuilder(world.Kafka()).Build();
        await Eu.WriteAsync(topic, "a", "b", "c");
        var cursor = (await Eu.ReadAsync(topic, "limit=1")).Cursor;
        await admin.DeleteRecordsAsync([new(topic, 0, 2)]);
        await admin.CreatePartitionsAsync([new() { Topic = topic, IncreaseTo = 2 }]);
        (await Eu.PostAsync($"topics/{topic}/records?partition=1", "d")).Ok();

        var deleted = await Eu.ReadAsync(topic, $"from={cursor}");
        Assert.Equal(("410 410 records_deleted", "offsets 1 to 1 of partition 0 were deleted before they were read"), (deleted.Error, deleted.Message));
        Assert.Equal(["c", "d"], (await Eu.ReadAsync(topic, $"from={deleted.Cursor}")).Values);

        await admin.DeleteTopicsAsync([topic]);
        Assert.Equal("404 40403 unknown_topic", (await Eu.ReadAsync(topic, $"from={cursor}")).Error);
        await admin.CreateTopicsAsync([new() { Name = topic, NumPartitions = 2, ReplicationFactor = 1 }]);
        await Eu.WriteAsync(topic, "again");
        var recreated = await Eu.ReadAsync(topic, $"from={cursor}");
        Assert.Equal("409 409 topic_recreated", recreated.Error);
        Assert.Equal(["again"], (await Eu.ReadAsync(topic, $"from={recreated.Cursor}")).Values);

        await Eu.WriteAsync("another", "x");
        Assert.Equal("400 400 invalid_cursor", (await Eu.ReadAsync("another", $"from={cursor}")).Error);
    }

    [Fact]
    public async Task A_cursor_that_is_ahead_of_a_mirror_waits_and_one_of_an_active_active_topic_keeps_its_part()
    {
        var (topic, shared) = (await world.TopicAsync(1, "--mirror", "us"), world.NewName("topic"));
        await world.FedAsync("topic", "create", shared, "--partitions", "1", "--active-active", "eu,us");
        await world.Us.WriteAsync(shared, "of us");
        foreach (var name in (string[])[topic, shared])
        {
            // Some of these cursors reach the mirror before their records do.
            for (var round = 0; round < 10; round++)
            {
                await Eu.WriteAsync(name, "read");
                var waiting = world.Us.ReadAsync(name, $"from={(await Eu.ReadAsync(name, $"from={2 * round}")).Cursor}&wait=50");
                await Eu.WriteAsync(name, $"{round}");
                Assert.Equal([$"{round}"], (await waiting).Values);
            }
        }
    }

    [Fact]
    public async Task An_event_stream_continues_after_any_event_in_another_region()
    {
        var topic = await world.TopicAsync(2, "--mirror", "us");
        (await Eu.V2Async(topic, "json", """{"records":[{"value":0,"partition":0},{"value":1,"partition":0},{"value":2,"partition":1},{"value":3,"partition":1}]}""")).Ok();
        var events = await EventsAsync(Eu, $"topics/{topic}/records?until=end", null).ToListAsync();
        Assert.Equal(["position", "message", "message", "message", "message", "end"], events.Select(static one => one.EventType));

        for (var seen = 0; seen < 4; seen++)
        {
            var rest = await EventsAsync(world.Us, $"topics/{topic}/records?from=earliest", events[seen].EventId).Where(static one => one.EventType == "message").ToListAsync();
            Assert.Equal(events[(seen + 1)..^1].Select(static one => one.Data).Order(), rest.Select(static one => one.Data).Order());
        }

        Assert.Equal(204, (await Eu.GetAsync($"topics/{topic}/records", Events, ("Last-Event-ID", events[^1].EventId!))).Status);
        Assert.Equal("400 400 invalid_cursor", (await Eu.GetAsync($"topics/{topic}/records", Events, ("Last-Event-ID", "AAAA"))).Error);
    }

    [Fact]
    public async Task With_many_partitions_ids_are_a_small_part_of_a_stream_and_lose_no_record()
    {
        var (topic, value) = (await world.TopicAsync(200), new string('x', 100));
        var records = Enumerable.Range(0, 1000).Select(n => $$"""{"partition":{{n % 10}},"value":"{{value}}"}""");
        (await Eu.V2Async(topic, "json", $$"""{"records":[{{string.Join(',', records)}}]}""")).Ok();
        var path = $"topics/{topic}/records?until=end";
        Assert.InRange((await Eu.GetAsync(path, Events)).Text.Length / 1000, 100, 250);

        var events = await EventsAsync(Eu, path, null).ToListAsync();
        var last = events.FindLastIndex(500, static one => one.EventId is not null);
        var rest = await EventsAsync(Eu, path, events[last].EventId).Where(static one => one.EventType == "message").ToListAsync();
        Assert.InRange(last, 400, 500);
        Assert.Equal(events[(last + 1)..^1].Select(static one => one.Data).Order(), rest.Select(static one => one.Data).Order());
        Assert.All(await EventsAsync(Eu, $"{path}&ids=all", null).ToListAsync(), static one => Assert.NotNull(one.EventId));
    }

    [Fact]
    public async Task A_ticket_reads_one_topic_in_all_regions_until_it_expires_or_its_credential_is_revoked()
    {
        var tenant = await world.TenantAsync();
        var (owner, topic) = (world.Connect(await world.CredentialAsync(tenant)), await world.TopicAsync(1, "--tenant", tenant, "--mirror", "us"));
        var ticket = (string)(await owner.PostAsync($"topics/{topic}/tickets", "")).Ok()["ticket"]!;
        Assert.Equal("401 40101 unauthenticated", (await Eu.ReadAsync("another", $"ticket={ticket}")).Error);
        Assert.Equal("401 40101 unauthenticated", (await Eu.ReadAsync(topic, $"ticket={ticket[..^4]}")).Error);

        await using var events = EventsAsync(world.Us, $"topics/{topic}/records?from=latest&ticket={ticket}", null).GetAsyncEnumerator();
        Assert.Equal("position", (await NextAsync()).EventType);
        await owner.WriteAsync(topic, "live");
        Assert.Equal("live", (string?)JsonNode.Parse((await NextAsync()).Data)!["value"]);

        var brief = (string)(await owner.PostAsync($"topics/{topic}/tickets?seconds=1", "")).Ok()["ticket"]!;
        await Wait.UntilAsync(async () => (await Eu.ReadAsync(topic, $"from=latest&wait=1&ticket={brief}")) is { Status: 401, Message: "the ticket has expired" });

        await world.FedAsync("credential", "revoke", "app", "--tenant", tenant);
        var last = await NextAsync();
        Assert.Equal(("problem", "unauthenticated"), (last.EventType, (string?)JsonNode.Parse(last.Data)!["reason"]));
        Assert.False(await events.MoveNextAsync());

        async Task<SseItem<string>> NextAsync() => await events.MoveNextAsync() ? events.Current : throw new EndOfStreamException();
    }

    internal static async IAsyncEnumerable<SseItem<string>> EventsAsync(Caller caller, string path, string? lastId)
    {
        using var late = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        using var request = new HttpRequestMessage(HttpMethod.Get, $"/kafka/{path}") { Headers = { { "Accept", "text/event-stream" }, { "Last-Event-ID", lastId ?? "" } } };
        using var answer = await caller.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, late.Token);
        await foreach (var item in SseParser.Create(await answer.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(late.Token)).EnumerateAsync(late.Token))
        {
            yield return item;
        }
    }
}
