using System.Net;
using System.Text.Json;

namespace Tests.Unit.GroupOperations;

/// <summary>Lag, limits, `fed group reset` and `fed group delete` in two regions.</summary>
[Collection(nameof(RunningRegions))]
public sealed class GroupCommandsTests(RunningRegions regions)
{
    [Fact]
    public async Task The_lag_is_in_the_commands_in_the_answer_for_autoscalers_and_in_the_metrics()
    {
        await regions.CreateAsync("lagging", 10, "--partitions 1 --config retention.ms=2d");
        await regions.CommitAsync("late/team", "lagging", 4);
        Assert.Matches(@"^lagging 0 eu 4 10 6 \d+ - 1d23h stopped$", await FirstRowWhenAsync("group describe late/team", static row => row.EndsWith("stopped", StringComparison.Ordinal)));
        Assert.Contains(await regions.RowsAsync("group list"), static row => row.StartsWith("demo late/team eu Empty 0 6 ", StringComparison.Ordinal) && row.EndsWith(" stopped classic", StringComparison.Ordinal));

        using var lag = JsonDocument.Parse(await GetAsync("/v1/groups/late%2Fteam/lag?region=eu&topic=lagging"));
        Assert.Equal((6, JsonValueKind.Number), (lag.RootElement.GetProperty("lagRecords").GetInt64(), lag.RootElement.GetProperty("lagSeconds").ValueKind));
        using var unknown = await regions.Http.GetAsync($"{regions.Url()}/v1/groups/late%2Fteam/lag?topic=other", CancellationToken.None);
        Assert.Equal(HttpStatusCode.NotFound, unknown.StatusCode);

        // Clients of earlier versions refuse members that they do not know.
        using var old = JsonDocument.Parse(await GetAsync("/v1/groups/late%2Fteam"));
        var group = old.RootElement.GetProperty("groups")[0];
        Assert.Equal(
            ["tenant name isActiveInSeveralRegions regions", "region state members lag positions", "topic partition offset logEnd"],
            new[] { group, group.GetProperty("regions")[0], group.GetProperty("regions")[0].GetProperty("positions")[0] }
                .Select(static part => string.Join(' ', part.EnumerateObject().Select(static member => member.Name))));

        Assert.Equal(["late/team none 300"], await regions.RowsAsync("group limits late/team --records none --seconds 5m"));
        await regions.RefusesAsync("group limits late/team --records many", 2, "is not a number");
        const string Labels = """{region="eu",tenant="demo",group="late/team"}""";
        await Wait.UntilAsync(async () => (await GetAsync("/metrics")).Contains($"federation_group_lag_records{Labels} 6\n", StringComparison.Ordinal));
        var metrics = await GetAsync("/metrics");
        Assert.Contains($"federation_group_lag_limit_seconds{Labels} 300\n", metrics, StringComparison.Ordinal);
        Assert.DoesNotContain($"federation_group_lag_limit_records{Labels}", metrics, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_transaction_marker_at_the_end_of_a_topic_is_no_lag()
    {
        await regions.CreateAsync("marked", 0);
        using (var producer = new Confluent.Kafka.ProducerBuilder<string, string>(new Confluent.Kafka.ProducerConfig { BootstrapServers = regions.Gateway(), TransactionalId = "marker" }).Build())
        {
            await Task.Run(
                () =>
                {
                    producer.InitTransactions(TimeSpan.FromMinutes(1));
                    producer.BeginTransaction();
                    producer.Produce("marked", new() { Value = "v" });
                    producer.CommitTransaction();
                },
                CancellationToken.None);
        }

        await regions.CommitAsync("caught-up", "marked", 1);
        await FirstRowWhenAsync("group describe caught-up", static row => row == "marked 0 eu 1 2 0 0 0s - ok");
        await regions.RefusesAsync("group park caught-up marked:0:1", 3, "a transaction's marker");
    }

    [Fact]
    public async Task Each_kind_of_reset_sets_the_same_offsets_in_both_regions()
    {
        var first = DateTimeOffset.UtcNow.AddHours(-1);
        await regions.CreateAsync("resettable", 10, "--partitions 2", first.ToUnixTimeMilliseconds());
        await regions.CommitAsync("resetter", "resettable", 6);
        Assert.Equal(
            ["resettable 0 eu 6 0 planned", "resettable 0 us 6 0 planned", "resettable 1 eu - 0 planned", "resettable 1 us - 0 planned"],
            await regions.RowsAsync("group reset resetter --to-earliest --dry-run"));
        Assert.Equal("eu 6, us 6", await regions.OffsetsAsync("resetter"));
        Assert.Equal(["resettable 0 eu 6 4 done", "resettable 0 us 6 4 done"], await regions.RowsAsync("group reset resetter --shift-by -2"));
        Assert.EndsWith("rewound", (await regions.RowsAsync("group describe resetter"))[0], StringComparison.Ordinal);

        (string Option, int Offset)[] resets =
            [("--to-latest", 10), ($"--to-time {first.AddSeconds(2.5):yyyy-MM-dd'T'HH:mm:ss.fff}Z", 3), ("--to-offset 99", 10), ("--to-time 2h", 0), ("--topic resettable:0 --to-offset 7", 7)];
        foreach (var (option, offset) in resets)
        {
            await regions.RowsAsync($"group reset resetter {option}");

            // A copy of the reset before may arrive after this one was committed. The copy of this one follows it.
            await Wait.UntilAsync(async () => await regions.OffsetsAsync("resetter") == $"eu {offset}, us {offset}", option);
        }

        using var consumer = regions.Consumer("resetter", "us");
        consumer.Subscribe("resettable");
        Assert.Equal("v7", (await RunningRegions.NextAsync(consumer)).Message.Value);
        await regions.RefusesAsync("group reset resetter --to-earliest", 5, "has members (1 in us)");
        await regions.RefusesAsync("group delete resetter --yes", 5, "has members (1 in us)");
        Assert.Equal(4, (await regions.RowsAsync("group reset resetter --to-earliest --dry-run")).Length);
        Assert.Equal("eu 7, us 7", await regions.OffsetsAsync("resetter"));
    }

    [Fact]
    public async Task A_wrong_reset_changes_nothing_and_says_why()
    {
        await regions.CreateAsync("guarded", 3);
        await regions.RefusesAsync("group reset careful --topic guarded --to-latest", 3, "--create");
        Assert.Equal(["guarded 0 eu - 3 done", "guarded 0 us - 3 done"], await regions.RowsAsync("group reset careful --topic guarded --to-latest --create"));
        await regions.RefusesAsync("group reset careful", 2, "choose one of");
        await regions.RefusesAsync("group reset careful --to-earliest --to-latest", 2, "choose one of");
        await regions.RefusesAsync("group reset careful --to-offset -1", 2, "from 0");
        await regions.RefusesAsync("group reset careful --to-earliest --topic guarded --topic missing", 3, "has no topic missing");
        await regions.RefusesAsync("group reset careful --to-earliest --topic guarded:0,1", 3, "has no partition 1");
        await regions.RefusesAsync("group reset careful --to-earliest --tenant nobody", 3, "there is no tenant nobody");
        Assert.Equal("eu 3, us 3", await regions.OffsetsAsync("careful"));
    }

    [Fact]
    public async Task A_group_that_is_deleted_while_its_commits_are_being_copied_stays_deleted_and_its_name_can_be_used_again()
    {
        await regions.CreateAsync("left", 3);
        for (var i = 0; i < 5; i++)
        {
            await regions.RowsAsync($"group reset gone{i} --topic left --to-latest --create");
            Assert.Equal([$"gone{i} eu deleted", $"gone{i} us deleted"], await regions.RowsAsync($"group delete gone{i} --yes"));
        }

        // The regions copy this commit after the earlier ones.
        await regions.CommitAsync("gone0", "left", 1);
        Assert.Equal(["gone0", "gone0"], (await regions.RowsAsync("group list")).Select(static row => row.Split(' ')[1]).Where(static name => name.StartsWith("gone", StringComparison.Ordinal)));
        await regions.RefusesAsync("group delete gone1 --yes", 3, "has no consumer group gone1");
    }

    private Task<string> GetAsync(string path) => regions.Http.GetStringAsync(regions.Url() + path, CancellationToken.None);

    private async Task<string> FirstRowWhenAsync(string line, Func<string, bool> isReached)
    {
        var row = "";
        await Wait.UntilAsync(async () => isReached(row = (await regions.RowsAsync(line))[0]), $"fed {line} does not show it");
        return row;
    }
}
