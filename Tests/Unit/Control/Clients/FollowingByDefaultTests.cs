using Confluent.Kafka;
using Federation.Cli.Tenants;
using Protocol.Contracts.Control;
using Tests.Unit.Cli;
using Tests.Unit.GroupOperations;

namespace Tests.Unit.Clients;

/// <summary>The standbys of tenants and credentials that commands create. The class has its own regions, because it drains one.</summary>
public sealed class FollowingByDefaultTests(RunningRegions regions) : IClassFixture<RunningRegions>
{
    [Fact]
    public async Task A_tenant_with_topics_has_one_and_an_application_of_the_other_region_gets_its_own()
    {
        Assert.Equal(new("eu", "us"), (await IssueAsync("tenant create first --topic orders")).Standby);

        var credential = await IssueAsync("credential create reports --tenant first --region us");

        Assert.Equal((new StandbyRegions("us", "eu"), "us"), (credential.Standby, credential.DefaultRegion));
        Assert.Equal(["first standby eu us", "first standby reports us eu"], await RulesAsync("first"));
        await regions.RefusesAsync("credential create second --principal admin --tenant first --region us", 5, "is a principal of first");
        await regions.RefusesAsync("credential create second --tenant first --region mars", 2, "'mars' is not a region");
    }

    [Fact]
    public async Task A_new_principal_has_one_while_its_tenant_works_in_one_region()
    {
        var admin = await IssueAsync("tenant create later");
        await FedAsync("topic create orders --home eu --mirror us --tenant later");

        Assert.Equal(new("eu", "us"), (await IssueAsync("credential create shop --tenant later")).Standby);

        Assert.Null((await IssueAsync("credential create again --principal admin --tenant later")).Standby);
        Assert.Null((await IssueAsync("credential create everywhere --tenant later --no-standby")).Standby);
        using var producer = new ProducerBuilder<Null, string>(Settings(admin, "us")).Build();
        await producer.ProduceAsync("orders", new() { Value = "a" });
        Assert.Null((await IssueAsync("credential create unknown --tenant later")).Standby);

        // Its clients have the addresses of both regions, and no file knows that.
        var file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, "tenant: later\nstandbys: []\n");
        await FedAsync($"apply -f {file}");
        File.Delete(file);
        Assert.Equal(["later standby shop eu us"], await RulesAsync("later"));
    }

    [Fact]
    public async Task Status_names_a_group_in_two_regions_while_its_homes_are_away()
    {
        var admin = await CreateAsync("split");
        await FedAsync("region drain eu --tenant split --no-clients");
        using var old = Member(admin, "eu");
        using var replacement = Member(admin, "us");

        await UntilAsync(
            [old, replacement],
            async () => (await regions.Http.GetStringAsync($"{regions.Url()}/v1/status"))
                .Contains("group billing of split reads orders in eu and us", StringComparison.Ordinal));
    }

    [Fact]
    public async Task After_a_failback_a_member_with_the_addresses_of_the_other_region_stays_with_its_group()
    {
        var admin = await CreateAsync("back");
        await FedAsync("region drain eu --tenant back");
        using var started = Member(admin, "us");
        await UntilAsync([started], () => Task.FromResult(started.Assignment.Count > 0));

        var failback = FedAsync("failback --region eu --tenant back");
        await UntilAsync([started], () => Task.FromResult(failback.IsCompleted));
        await failback;

        Assert.Contains("back standby admin eu us", await RulesAsync("back"));
    }

    private static Dictionary<string, string> Settings(IssuedCredential credential, string region) =>
        ClientConfigs.Write("librdkafka", credential, credential.Bootstrap[region], "").Split('\n')
            .Where(static line => line is [not '#', ..]).Select(static line => line.Split('=', 2)).ToDictionary(p => p[0], p => p[1]);

    private static IConsumer<Ignore, string> Member(IssuedCredential credential, string region)
    {
        var config = new ConsumerConfig(Settings(credential, region)) { GroupId = "billing", HeartbeatIntervalMs = 100 };
        var consumer = new ConsumerBuilder<Ignore, string>(config).SetLogHandler(static (_, _) => { }).Build();
        consumer.Subscribe("orders");
        return consumer;
    }

    private static Task UntilAsync(IConsumer<Ignore, string>[] members, Func<Task<bool>> condition) => Wait.UntilAsync(() =>
    {
        Array.ForEach(members, static member => member.Consume(TimeSpan.FromMilliseconds(50)));
        return condition();
    });

    /// <summary>A tenant with a mirrored topic, whose credential has no standby.</summary>
    private async Task<IssuedCredential> CreateAsync(string tenant)
    {
        var admin = await IssueAsync($"tenant create {tenant}");
        await FedAsync($"topic create orders --home eu --mirror us --tenant {tenant}");
        return admin;
    }

    private async Task<string[]> RulesAsync(string tenant) =>
        [.. (await regions.RowsAsync($"clients rules --tenant {tenant}"))
            .Select(static row => row.Replace(" all ", " ", StringComparison.Ordinal))];

    private async Task<IssuedCredential> IssueAsync(string line) => CredentialFile.Parse(await FedAsync($"{line} -o json"));

    private async Task<string> FedAsync(string line)
    {
        // Some commands print to the console of their process.
        var run = await Fed.RunProgramAsync("FED_URL", regions.Url(), line.Split(' '));
        Assert.True(run.Code == 0, $"fed {line}: {run}");
        return run.Output;
    }
}
