using System.Text.Json;
using Protocol.Contracts.Control;
using Xunit;

namespace Tests.World.Harness;

/// <summary>Sends the applications of a new tenant from eu to us. Each has a topic with its home in eu.</summary>
internal sealed class SwitchScenario(TestFederation federation, ITestOutputHelper output)
{
    private TestTenant _tenant = null!;

    public async Task ThereAndBackAsync(FollowingLibrary[] libraries)
    {
        await using var applications = await NewApplicationsAsync();
        await ApplyAsync(applications, libraries, configs: "");
        await applications.StartAsync(libraries, static name => [name]);
        await applications.ThroughAsync("switch", () => FedAsync("clients", "switch", "--to", "us", "--commit-wait", "1m"));
        applications.ExpectMembersIn("us", await GroupsAsync());
        await applications.ThroughAsync("back", () => FedAsync("clients", "switch", "--back", "--commit-wait", "1m"));
        applications.ExpectMembersIn("eu", await GroupsAsync());
        await applications.CheckAsync();
    }

    /// <summary>Needs three brokers in eu. Each topic has a leader on each of them.</summary>
    public async Task ElectAndMoveAsync(FollowingLibrary[] libraries)
    {
        await using var applications = await NewApplicationsAsync();
        await ApplyAsync(applications, libraries, configs: "");
        await applications.StartAsync(libraries, static name => [name]);
        var broker = federation["eu"].With("broker")[^1];
        await applications.ThroughAsync("election", broker.KillAsync, await CommitsAsync(applications));
        await applications.ThroughAsync("return", broker.StartAsync, await CommitsAsync(applications));

        string[] move = ["topic", "move", .. libraries.Select(static one => one.Name), "--accept-wait", "--to"];
        await applications.ThroughAsync("move", () => FedAsync([.. move, "us"]));
        await applications.ThroughAsync("switch", () => FedAsync("clients", "switch", "--to", "us", "--commit-wait", "1m"));
        await applications.ThroughAsync("move back", () => FedAsync([.. move, "eu"]));
        await applications.ThroughAsync("back", () => FedAsync("clients", "switch", "--back", "--commit-wait", "1m"));
        await applications.CheckAsync();
    }

    /// <param name="restarted">The broker of us, if it is to restart after the applications have arrived.</param>
    public async Task LoseClusterAsync(FollowingLibrary[] libraries, KafkaBroker? restarted = null)
    {
        await using var applications = await NewApplicationsAsync();
        await ApplyAsync(applications, libraries, "rpo.max: 0");
        await FedAsync("clients", "follow", "on");
        await applications.StartAsync(libraries, static name => [name]);
        await applications.ThroughAsync(
            "lost cluster",
            async () =>
            {
                await federation["eu"].With("broker").Single().KillAsync();

                // The schema log of the tenant demo may have its home in eu, and no mirror on Apache Kafka.
                string[] only = restarted is null ? [] : ["--tenant", _tenant.Name];
                string[] failover = [.. "failover --no-clients --region eu --to us --accept-loss --accept-duplicates".Split(' '), .. only];
                output.WriteLine(await federation.FedAsync("us", failover));
            },
            await CommitsAsync(applications));
        applications.ExpectMembersIn("us", await GroupsAsync());
        if (restarted is not null)
        {
            // A new home on Apache Kafka begins with a marker, so offsets are one above the count of records.
            var commits = (await CommitsAsync(applications)).ToDictionary(
                static group => group.Key,
                static group => Array.ConvertAll(group.Value, static one => one with { Offset = one.Offset - 1 }));
            await applications.ThroughAsync(
                "new leader epoch",
                async () =>
                {
                    await restarted.KillAsync();
                    await restarted.StartAsync();
                },
                commits);
        }

        await applications.CheckAsync();
    }

    private async Task<Dictionary<string, GroupPosition[]>> CommitsAsync(FollowingApplications applications)
    {
        Dictionary<string, GroupPosition[]>? commits = null;
        await Wait.UntilAsync(
            async () => (commits = applications.CommitsIn("us", await GroupsAsync())) is not null, () => federation.Output);
        return commits!;
    }

    private async Task<FollowingApplications> NewApplicationsAsync()
    {
        _tenant = await federation.NewTenantAsync();
        return new(new(_tenant.Credential, "eu"), output, () => federation.Output);
    }

    private async Task ApplyAsync(FollowingApplications applications, FollowingLibrary[] libraries, string configs)
    {
        var file = Path.Combine(applications.Folder, "tenant.yaml");
        var topics = libraries.Select(one => $"  {one.Name}: {{ partitions: 3, home: eu, configs: {{ {configs} }} }}");
        await File.WriteAllLinesAsync(file, [$"tenant: {_tenant.Name}", "topics:", .. topics]);
        await federation.FedAsync("us", "apply", "--file", file);
    }

    private async Task FedAsync(params string[] arguments) => output.WriteLine(await _tenant.FedAsync("us", arguments));

    private async Task<GroupList> GroupsAsync()
    {
        using var http = new HttpClient();
        var groups = await http.GetStringAsync($"{federation.Url("us")}/v1/groups?tenant={_tenant.Name}");
        return JsonSerializer.Deserialize(groups, GroupJson.Default.GroupList)!;
    }
}
