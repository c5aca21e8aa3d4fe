using System.CommandLine;
using System.Net.Http.Json;
using System.Text.RegularExpressions;
using Confluent.Kafka;
using Federation.Cli;
using Federation.Control.Clusters;
using Protocol.Contracts.Control;
using Tests.Unit.GroupOperations;

namespace Tests.Unit.Cli;

/// <summary>Topics that a Kafka client has created. The class has its own regions, because it drains one.</summary>
public sealed class ClientTopicTests(RunningRegions regions) : IClassFixture<RunningRegions>
{
    /// <summary>Each gets a new topic TOPIC in eu with ten records. The last of its commands is checked.</summary>
    private static readonly (string Lines, int Code, string Printed)[] Cases =
    [
        ("topic list", 0, "demo TOPIC 1 eu - local"),
        ("topic describe TOPIC -o json", 0, "\"retention.bytes\": \"1000000\".*\"layout\""),
        ("topic settings TOPIC", 0, "retention.bytes topic 1000000.*cleanup.policy default delete"),
        ("topic alter TOPIC -c retention.ms=1d; topic settings TOPIC", 0, "retention.ms topic 86400000"),
        ("topic alter TOPIC --delete-config retention.bytes; topic settings TOPIC", 0, "retention.bytes default -1"),
        ("topic alter TOPIC --partitions 3; topic describe TOPIC", 0, "TOPIC 3 eu - local"),
        ("topic alter TOPIC -c rpo.max=5s", 2, "mirror"),
        ("topic alter TOPIC --mirror us; topic settings TOPIC --region us", 0, "retention.bytes topic 1000000"),
        ("topic alter TOPIC --mirror us --partitions 2 -c rpo.max=5s", 0, "TOPIC 2 eu us ready 5s"),
        ("topic create TOPIC --adopt --mirror us", 0, "TOPIC 1 eu us ready"),
        ("topic delete TOPIC --yes; topic describe TOPIC", 3, "has no topic TOPIC"),
        ("topic delete-records TOPIC --all --dry-run; topic delete-records TOPIC --before-offset 4 --yes", 0, "TOPIC 0 0-3 4"),
        ("topic move TOPIC --to us; topic describe TOPIC", 0, "TOPIC 1 us eu"),
        ("topic move TOPIC* --to us", 3, "they have no mirror: demo.TOPIC"),
        ("topic move TOPIC --cancel", 3, "TOPIC has no move"),
        ("topic reassign TOPIC --replicas 2", 2, "broker"),
        ("topic remove-region TOPIC --region us", 3, "active-active"),
        ("topic alter TOPIC --mirror us; mirror status --topic TOPIC", 0, "TOPIC 0 eu us"),
        ("topic alter TOPIC --mirror us; mirror verify TOPIC", 0, "TOPIC.* 10 "),
        ("topic alter TOPIC --mirror us; mirror processes --topic TOPIC", 0, "us receives demo TOPIC"),
        ("mirror remove TOPIC --region us --yes", 3, "TOPIC has no mirror"),
        ("moves close TOPIC --region eu", 3, "TOPIC has no loss report"),
        ("bundle create TOPIC --prefix TOPIC- --topic TOPIC --mirror us; topic list", 0, "^(?!.*__bundle).*TOPIC 1 eu us"),
        ("bundle create TOPIC --prefix TOPIC- --mirror us; bundle alter TOPIC --topic TOPIC; topic describe TOPIC", 0, "TOPIC 1 eu us"),
        ("produce TOPIC FILE; consume TOPIC --format value", 0, "v9.from a file"),
        ("group reset TOPIC --topic TOPIC --to-offset 3 --create; topic create dlq.TOPIC; group park TOPIC TOPIC:0:3; "
            + "dlq show dlq.TOPIC 0:0; dlq replay dlq.TOPIC --all", 0, "0:0 TOPIC 0 10"),
        ("tenant create TOPIC; topic grant TOPIC --to TOPIC; topic attach demo/TOPIC --tenant TOPIC --as in; topic grants --topic TOPIC; "
            + "topic detach in --tenant TOPIC; topic revoke TOPIC --from TOPIC", 0, "demo TOPIC TOPIC revoked"),
        ("dlq list TOPIC", 0, "0:9"),
        ("failover plan --region eu --tenant demo", 0, "demo TOPIC none: no writes 10"),
        ("traffic TOPIC", 0, "eu"),
    ];

    /// <summary>These move the other topics too, so they run last.</summary>
    private static readonly (string Lines, int Code, string Printed)[] OfRegion =
    [
        ("region drain eu --no-clients", 0, "demo.TOPIC: stays in eu[^\n]*Records: 10"),
        ("topic create TOPIC-2 --mirror us; failover --region eu --no-clients", 0, "demo.TOPIC: stays in eu"),
    ];

    private static readonly Dictionary<string, string> Exempt = new()
    {
        ["fed restore"] = "it needs a bucket and a lost disk: TieredStorageTests",
        ["fed acl add"] = "an ACL has only a name, whether the topic exists or not",
        ["fed acl remove"] = "the same",
    };

    [Fact]
    public void Each_command_about_topics_has_a_case()
    {
        static IEnumerable<Command> Below(Command command) => command.Subcommands.SelectMany(Below).Append(command);
        static bool IsAboutTopics(Command command) => command.Parents.Any(static parent => parent.Name == "topic")
            || command.Arguments.Concat<Symbol>(command.Options).Any(static one => one.Name.TrimStart('-') is "topic" or "topics");
        var all = Below(CommandTree.Parse([]).RootCommandResult.Command).Where(IsAboutTopics).Select(CommandTree.PathOf).ToList();
        var covered = Cases.Concat(OfRegion).SelectMany(static one => one.Lines.Split("; "))
            .Select(static line => CommandTree.PathOf(CommandTree.Parse(line.Split(' ')).CommandResult.Command));
        Assert.Equal(Exempt.Keys.Order(), all.Except(covered).Order());
    }

    [Fact]
    public async Task Each_command_about_topics_works()
    {
        var (file, wrong) = (Path.GetTempFileName(), new List<string>());
        await File.WriteAllTextAsync(file, "from a file\n");
        var cases = Cases.Concat(OfRegion).Select(static (one, at) => (Topic: $"case{at:00}", Case: one)).ToList();
        await CreateAsync("eu", [.. cases.Select(static one => one.Topic)]);
        await UntilMeasuredAsync(cases[^1].Topic);
        foreach (var (topic, (lines, code, printed)) in cases)
        {
            string Filled(string text) => Regex.Replace(text, "TOPIC|FILE", word => word.Value == "FILE" ? file : topic);
            var run = new FedRun(0, "", "");
            foreach (var line in Filled(lines).Split("; ").TakeWhile(_ => run.Code == 0))
            {
                // These print to the console of their process.
                run = line.Split(' ') is ["consume" or "failover" or "region" or "mirror", ..]
                    ? await Fed.RunProgramAsync("FED_URL", regions.Url(), line.Split(' ')) : await regions.FedAsync(line);
            }

            if (run.Code != code || !Regex.IsMatch((run.Output + run.Errors).Replace('\t', ' '), Filled(printed), RegexOptions.Singleline))
            {
                wrong.Add($"fed {Filled(lines)}: {run}");
            }
        }

        File.Delete(file);
        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    [Fact]
    public async Task A_name_that_two_regions_have_needs_the_region()
    {
        await Task.WhenAll(CreateAsync("eu", "twin"), CreateAsync("us", "twin"));
        foreach (var line in (string[])["describe", "settings", "alter -p 2", "delete --yes", "delete-records --all --yes", "move --to us"])
        {
            await regions.RefusesAsync($"topic {line} twin", 5, "eu and us each have a topic twin: choose one with --region");
        }

        await regions.RefusesAsync("topic alter twin --region eu --mirror us", 5, "us has another topic with this name");
        await regions.RefusesAsync("topic alter twin --region eu --partitions 2 -c retention.ms=-5", 2, "retention.ms");
        Assert.Equal(["demo twin 2 us - local"], await regions.RowsAsync("topic alter twin --region us --partitions 2"));
        Assert.Contains("This one is in eu", await PageAsync("topic?tenant=demo&topic=twin&tab=settings"), StringComparison.Ordinal);
        var form = await PageAsync("topics/delete?tenant=demo&topic=twin&region=us");
        Assert.Contains("records in us", form, StringComparison.Ordinal);
        await regions.RowsAsync("topic delete twin --region us --yes");
        Assert.Equal(["demo twin 1 eu us ready"], await regions.RowsAsync("topic alter twin --mirror us"));
        await regions.RefusesAsync("topic delete twin --region us --yes", 5, "not only in us");
    }

    [Fact]
    public async Task Deleted_records_are_gone_from_the_mirror_too()
    {
        await regions.CreateAsync("old", 10, "--partitions 2", DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds());
        await regions.WriteAsync("old", new Message<string, string> { Value = "new" });
        await regions.RefusesAsync("topic delete-records old --before-offset 4 --yes", 2, "name the partition");
        await regions.RefusesAsync("topic delete-records old -p 0 --before-offset 12 --yes", 2, "ends at offset 11");
        await regions.RefusesAsync("topic delete-records old -p 2 --all --yes", 3, "no partition 2");
        await regions.RefusesAsync("topic delete-records old --yes", 2, "choose one of");
        Assert.Equal(["old 0 0-9 10", "old 1 none 0"], await regions.RowsAsync("topic delete-records old --before-time 30m --yes"));
        using var consumer = regions.Consumer("none", "us");
        Assert.Equal(10, consumer.QueryWatermarkOffsets(new("old", 0), TimeSpan.FromMinutes(1)).Low.Value);
        Assert.Contains("10 to 10", await PageAsync("topics/delete-records?tenant=demo&topic=old"), StringComparison.Ordinal);
        Assert.Equal(["old 0 10-10 11"], await regions.RowsAsync("topic delete-records old -p 0 --all --yes"));

        await regions.RowsAsync("topic alter old -c cleanup.policy=compact");
        await regions.RefusesAsync("topic delete-records old --all --dry-run", 5, "only compacted");
    }

    [Fact]
    public async Task Topics_are_sorted_by_size_over_all_pages()
    {
        await CreateAsync("eu", "sized-a", "sized-b");
        await regions.WriteAsync("sized-b", new Message<string, string> { Value = new('x', 200_000) });
        await Wait.UntilAsync(async () => (await ListAsync("sized")).Sizes is [{ Name: "sized-b", Bytes: > 200_000 }]);
        Assert.StartsWith("demo sized-b", (await regions.RowsAsync("topic list --sort size"))[0], StringComparison.Ordinal);
        Assert.Equal("sized-b", Regex.Match(await PageAsync("topics?sort=size"), "sized-.").Value);
    }

    [Theory]
    [InlineData(GroupProtocol.Classic)]
    [InlineData(GroupProtocol.Consumer)]
    public async Task A_group_has_members_in_one_region_and_is_a_standby_in_the_other(GroupProtocol protocol)
    {
        var name = $"read{(int)protocol}";
        await regions.CreateAsync(name, 10);
        await regions.CommitAsync(name, name, 2);
        using var consumer = regions.Consumer(name, protocol: protocol);
        consumer.Subscribe(name);
        await RunningRegions.NextAsync(consumer);
        Assert.Equal([$"eu rdkafka 127.0.0.1 {name}:0 {consumer.MemberId}"], await regions.RowsAsync($"group describe {name} --members"));
        Assert.Matches($"{name} us Empty [^;]* standby", string.Join(';', await regions.RowsAsync("group list")));
        Assert.Matches($"(?s)standby.*127.0.0.1.*{name}:0", await PageAsync($"group?tenant=demo&group={name}"));
        consumer.Close();
    }

    [Fact]
    public async Task The_settings_of_a_broker_have_their_sources_and_no_secrets()
    {
        var id = (await regions.Http.GetFromJsonAsync($"{regions.Url("us")}/v1/cluster", ClusterJson.Default.ClusterResource))!.Controller;
        Assert.Contains("group.initial.rebalance.delay.ms file 0", await regions.RowsAsync($"cluster settings {id} --region us"));
        Assert.Contains("num.partitions", await PageAsync($"broker?region=us&broker={id}"), StringComparison.Ordinal);
        await regions.RefusesAsync("cluster settings 999", 3, "no broker 999");
        Assert.Null(EffectiveSettings.Describe("plugin.secret.key", "x", 4, isSensitive: false).Value);
        Assert.Null(EffectiveSettings.Describe("plugin.url", "https://user:word@example.invalid", 4, isSensitive: false).Value);
        Assert.Null(EffectiveSettings.Describe("any", "x", 4, isSensitive: true).Value);
    }

    private Task<string> PageAsync(string path) => regions.Http.GetStringAsync($"{regions.Url()}/console/{path}");

    private async Task<TopicList> ListAsync(string search) => (await regions.Http.GetFromJsonAsync(
        $"{regions.Url()}/v1/topics?local=true&sort=size&limit=1&search={search}", ControlJson.Default.TopicList))!;

    private Task UntilMeasuredAsync(string topic) => Wait.UntilAsync(async () => (await ListAsync(topic)).Sizes is [{ Bytes: > 0 }]);

    private async Task CreateAsync(string region, params string[] topics)
    {
        var config = new ProducerConfig { BootstrapServers = regions.Gateway(region), EnableIdempotence = true };
        using var producer = new ProducerBuilder<string, string>(config).Build();
        using var admin = new DependentAdminClientBuilder(producer.Handle).Build();
        await admin.CreateTopicsAsync(topics.Select(static name => new Confluent.Kafka.Admin.TopicSpecification
        {
            Name = name, NumPartitions = 1, Configs = new() { ["retention.bytes"] = "1000000" },
        }));
        await Task.WhenAll(
            from topic in topics from n in Enumerable.Range(0, 10) select producer.ProduceAsync(topic, new() { Value = $"v{n}" }));
    }
}
