using System.Globalization;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Applications with real libraries continue in a distant region. The tests print the pauses that the manual has.</summary>
public sealed class ClientFailoverTests(DistantRegions regions, ITestOutputHelper output) : IClassFixture<DistantRegions>
{
    private const string Protected = "{ partitions: 3, home: eu, failover: auto, configs: { rpo.max: 0 } }";
    private IssuedCredential _credential = null!;

    private ClientPlace Place => DistantRegions.PlaceOf(_credential, "eu");

    [Fact(Explicit = true)]
    public async Task Each_library_follows_a_switch_and_comes_back()
    {
        var libraries = FollowingLibrary.All();
        _credential = await regions.NewTenantAsync("topics:\n" + string.Concat(libraries.Select(static one => $$"""
              {{one.Name}}-eu: { partitions: 3, home: eu, mirrors: [us] }
              {{one.Name}}-us: { partitions: 3, home: us, mirrors: [eu] }

            """)));
        await using var applications = new FollowingApplications(Place, output, () => regions.Output);

        // Each application then has a topic whose mirror has had more elections than its home, and one whose mirror has had fewer.
        await Wait.UntilAsync(
            async () =>
            {
                await regions.RestartAsync("us");
                var (eu, us) = (await EpochsAsync("eu"), await EpochsAsync("us"));
                return libraries.SelectMany(static one => TopicsOf(one.Name)).All(topic => us[topic] > eu[topic]);
            },
            static () => "us has not had more elections than eu");

        await applications.StartAsync(libraries, TopicsOf);
        for (var round = TestSettings.Number("SWITCHES", 1); round > 0; round--)
        {
            await applications.ThroughAsync("switch", () => FedAsync("clients", "switch", "--to", "us"));
            applications.ExpectMembersIn("us", await GroupsAsync());
            await BackAsync(applications);
        }

        await applications.CheckAsync();

        static string[] TopicsOf(string name) => [$"{name}-eu", $"{name}-us"];

        async Task<Dictionary<string, int>> EpochsAsync(string region)
        {
            var settings = (Place with { Region = region }).WriteSettings(applications.Folder, "librdkafka");
            var lines = await Place.RunAsync([.. await FollowingLibrary.BuildAsync("epochs", applications.Folder), settings]);
            return lines.Select(static line => line.Split(' ')).ToDictionary(static words => words[0], static words => Number(words[1]));
        }
    }

    [Theory(Explicit = true)]
    [InlineData("drop")]
    [InlineData("reject with tcp reset")]
    public async Task Each_library_continues_in_the_standby_of_a_lost_region(string verdict)
    {
        var libraries = FollowingLibrary.All();
        var topics = libraries.Select(static one => $"  {one.Name}: {Protected}\n");
        _credential = await regions.NewTenantAsync($"topics:\n{string.Concat(topics)}");
        await FedAsync("clients", "standby", "us", "--region", "eu");
        await using var applications = new FollowingApplications(Place, output, () => regions.Output);

        // These two go back to their bootstrap addresses if no broker answers. The others have to learn the standby from Metadata.
        FollowingLibrary WithAddresses(FollowingLibrary one) =>
            one.Program is "java" or "sarama" ? one with { Settings = [.. one.Settings, $"bootstrap.servers={Place.BothRegions}"] } : one;

        await applications.StartAsync(Array.ConvertAll(libraries, WithAddresses), static name => [name]);
        applications.ExpectMembersIn("eu", await GroupsAsync());

        await LoseAsync(applications, verdict);

        // The members that eu still has time out, and none joins there again.
        await applications.ThroughAsync("return", async () =>
        {
            await DistantRegions.HealAsync();
            await regions.UntilReadyAsync();
            await GroupsAsync(static list => list.Troubles is [] && !list.Groups.Any(static group => group.IsActiveInSeveralRegions));
        });
        applications.ExpectMembersIn("us", await GroupsAsync());
        await BackAsync(applications);
        await applications.CheckAsync();
    }

    [Fact(Explicit = true)]
    public async Task Kafka_Streams_counts_each_record_once_through_a_drill_and_a_loss()
    {
        _credential = await regions.NewTenantAsync($$"""
            topics:
              orders: {{Protected}}
              billing-totals: { partitions: 3, home: eu, failover: auto }
            bundles:
              billing: { prefix: billing-, topics: [orders, billing-totals], home: eu, failover: auto }
            """);
        await FedAsync("clients", "standby", "us", "--region", "eu");
        ServerProcess? logged = null;
        await using var applications = new FollowingApplications(Place, output, () => $"{regions.Output}\n-- Kafka Streams\n{logged}");
        var folder = applications.Folder;
        var program = await JavaProgram.CompileAsync(Path.Combine(SourceTree.Root, "Samples", "CountOrders.java"), folder, "kafka-*.jar");
        var settings = Place.WriteSettings(folder, "java", $"state.dir={folder}/state", "admin.default.api.timeout.ms=10000");

        // Kafka Streams replaces a fenced producer, and the new one knows only the bootstrap addresses.
        await using var streams = logged = new([.. Place.Within, .. JavaProgram.WithLog(program), Place.BothRegions, settings]);
        await applications.StartAsync([FollowingLibrary.Librdkafka], static _ => ["orders"]);
        var shop = Assert.Single(applications.Running);
        await UntilCountedAsync("eu", shop.Acknowledged);

        await applications.ThroughAsync("drill", () => FedAsync("drill", "--lose", "eu", "--duration", "30s"));
        await UntilCountedAsync("eu", shop.Acknowledged);
        await LoseAsync(applications, "drop");
        await UntilCountedAsync("us", shop.Acknowledged);
        await applications.CheckAsync("us");

        await shop.Process.StopAsync();
        await UntilCountedAsync("us", shop.Acknowledged);
        var orders = await (Place with { Region = "us" }).ReadAsync(folder, "orders");
        var totals = await UntilCountedAsync("us", orders.Count);
        Assert.Equal(orders.CountBy(static one => one.Value).ToDictionary(), totals.ToDictionary(static all => all.Key, Enumerable.Last));

        // A count that was too high and then corrected, or the reverse, would show here.
        Assert.All(totals, static counts => Assert.Equal(counts.Distinct().Order(), counts));

        async Task<ILookup<string, int>> UntilCountedAsync(string region, int count)
        {
            ILookup<string, int> counts = null!;
            await Wait.UntilAsync(
                async () => count <= (counts = (await (Place with { Region = region }).ReadAsync(folder, "billing-totals"))
                    .ToLookup(static total => total.Key, static total => Number(total.Value))).Sum(Enumerable.Last),
                FollowingApplications.Limit,
                () => $"{counts.Sum(Enumerable.Last)} of {count} orders are counted in {region}");
            output.WriteLine($"{count} orders are counted at {TimeProvider.System.GetUtcNow():HH:mm:ss.f}");
            return counts;
        }
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private async Task LoseAsync(FollowingApplications applications, string verdict)
    {
        var topics = $"/v1/topics?tenant={_credential.Tenant}";
        await regions.UntilAsync<TopicList>(topics, static list => list.Topics.All(static topic => topic.Failover != "pending"));
        var quorum = await regions.UntilAsync<QuorumResource>("/v1/control", static quorum => quorum.Leader is not null);
        output.WriteLine($"{quorum.Leader} leads the control nodes");
        var groups = await GroupsAsync(list => applications.CommitsIn("us", list) is not null);
        await applications.ThroughAsync(verdict, () => DistantRegions.CutOffAsync(verdict), applications.CommitsIn("us", groups));
    }

    private async Task BackAsync(FollowingApplications applications)
    {
        await applications.ThroughAsync("back", () => FedAsync("clients", "switch", "--back"));
        applications.ExpectMembersIn("eu", await GroupsAsync());
    }

    private Task<GroupList> GroupsAsync(Func<GroupList, bool>? condition = null) =>
        regions.UntilAsync($"/v1/groups?tenant={_credential.Tenant}", condition ?? (static list => list.Troubles is []));

    private async Task FedAsync(params string[] arguments) =>
        output.WriteLine(await regions.FedAsync([.. arguments, "--tenant", _credential.Tenant]));
}
