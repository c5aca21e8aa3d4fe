using System.Text.Json;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// The runbook for a lost region as a new user has it: `fed init`, a tenant's file, and applications with Avro that have only the settings
/// of `fed client-config`. The logs stay in artifacts/following.
/// </summary>
public sealed class LoseARegionTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int Unlimited = 100_000;
    private const int Partitions = FollowingApplication.Partitions;
    private const string Acme = """
        tenant: acme
        credentials: [java, dotnet]
        topics:
          java: { partitions: 3, home: eu }
          dotnet: { partitions: 3, home: eu }

        """;

    private readonly InitFederation _federation = new();
    private readonly List<OrderApplication> _applications = [];

    private string TenantFile => Path.Combine(_federation.Folder, "acme.yaml");

    [Fact]
    public async Task Applications_survive_a_killed_region_that_returns_with_their_old_instances()
    {
        await SetUpAsync(Acme);
        await LoseAndReturnAsync();
    }

    [Fact(Explicit = true)]
    public async Task So_do_applications_that_were_configured_before_their_tenant_had_a_standby()
    {
        await SetUpAsync(Acme + "standbys: []\n");
        await File.WriteAllTextAsync(TenantFile, Acme);
        await FedAsync("clients standby us --tenant acme --region eu");
        await LoseAndReturnAsync();
    }

    [Fact(Explicit = true)]
    public async Task A_drain_and_its_failback_repeat_no_record()
    {
        await SetUpAsync(Acme);
        await StartApplicationsAsync();

        await ThroughAsync("region drain eu", "us");
        await ChangeQuotaAsync();
        await ThroughAsync("failback --region eu", "eu");

        await CheckStoredAsync();
        Assert.All(_applications, static one => Assert.Empty(one.Repeated));
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_applications.Select(static one => one.DisposeAsync().AsTask()));
        await _federation.DisposeAsync();
        var logs = Directory.CreateDirectory(Path.Combine(SourceTree.Root, "artifacts", "following")).FullName;
        var test = TestContext.Current.TestMethod!.MethodName;
        await File.WriteAllTextAsync(Path.Combine(logs, $"{test}.log"), string.Concat(_applications) + _federation);
    }

    private async Task SetUpAsync(string tenant)
    {
        var folder = _federation.Folder;
        var compiling = JavaProgram.CompileAsync(
            Path.Combine(ScriptClient.Folder, "following", "AvroOrders.java"), folder, "kafka-clients-*.jar", "jackson-*.jar");
        await _federation.InitAsync("--region eu=127.0.0.1 --region us=127.0.0.2 --witness 127.0.0.3", "eu", "us", "witness");
        await File.WriteAllTextAsync(TenantFile, tenant);
        await ApplyAsync("--credentials .");
        await _federation.OperateAsync("fed client-config --for java acme.java.json > java.properties");
        var dotnet = await _federation.OperateAsync("fed client-config --for dotnet acme.dotnet.json");
        string[] java = [.. JavaProgram.WithLog(await compiling), Path.Combine(folder, "java.properties"), "java"];
        _applications.Add(new("java", folder, limit => new ServerProcess(limit is null ? java : [.. java, limit])));
        _applications.Add(new("dotnet", folder, limit => new DotnetOrders(dotnet, "dotnet", limit)));
    }

    /// <summary>The second instance of each application runs on the machines of eu.</summary>
    private async Task StartApplicationsAsync()
    {
        foreach (var application in _applications)
        {
            application.WriteUpTo(Unlimited);
            application.StartInstance();
            application.StartInstance();
        }

        await UntilAsync(static one => one.NewestBills, "its second instance bills nothing");
        await UntilAllContinueAsync();
        await GroupsAsync(static (one, groups) => one.GroupIn("eu", groups)?.Members == 2);
    }

    private async Task LoseAndReturnAsync()
    {
        await StartApplicationsAsync();

        // By default, a record is acknowledged before it is mirrored. So the region is killed when its last orders have arrived in us.
        var last = _applications.Max(static one => one.Acknowledged) + (2 * OrderApplication.RecordsPerSchema);
        _applications.ForEach(one => one.WriteUpTo(last));
        await UntilAsync(one => one.Acknowledged >= last, "it has not written its last orders");
        var before = await GroupsAsync((one, groups) => one.GroupIn("us", groups) is { Positions: { Length: Partitions } positions }
            && positions.Sum(static position => position.LogEnd) == one.Acknowledged);
        await Task.WhenAll([_federation.KillAsync("eu"), .. _applications.Select(static one => one.KillNewestAsync())]);
        _applications.ForEach(static one => one.WriteUpTo(Unlimited));

        await FedAsync("failover --region eu --accept-loss");
        await UntilAllContinueAsync();
        await ChangeQuotaAsync();

        var returning = _federation.StartAsync("eu");
        _applications.ForEach(static one => one.StartInstance());
        await returning;
        await UntilAsync(static one => one.NewestBills, "its old instance bills nothing");
        await GroupsAsync(static (one, groups) => one.GroupIn("us", groups)?.Members == 2);

        await ThroughAsync("failback --region eu", "eu");

        await CheckStoredAsync();
        foreach (var one in _applications)
        {
            var committed = one.GroupIn("us", before)!.Positions.ToDictionary(static at => at.Partition, static at => at.Offset);
            Assert.DoesNotContain(one.Repeated, number => number >= last || number / Partitions < committed[number % Partitions]);
        }
    }

    /// <summary>Runs a command, waits until both instances of each application work in a region, and prints the pauses.</summary>
    private async Task ThroughAsync(string command, string region)
    {
        var sinceMs = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();
        await FedAsync(command);
        await UntilAllContinueAsync();
        await GroupsAsync((one, groups) => one.GroupIn(region, groups)?.Members == 2);
        _applications.ForEach(one => output.WriteLine(
            $"  {one.Name,-7} producer {one.PauseSeconds("acked", sinceMs),4:F1} s, consumers {one.PauseSeconds("read", sinceMs),4:F1} s"));
    }

    private async Task ChangeQuotaAsync()
    {
        await File.AppendAllTextAsync(TenantFile, "quotas: { produce: 1MB/s }\n");
        Assert.Contains("quota produce", await ApplyAsync(""), StringComparison.Ordinal);
    }

    /// <summary>All orders are billed, and the topics have no more records than orders.</summary>
    private async Task CheckStoredAsync()
    {
        _applications.ForEach(static one => one.WriteUpTo(0));
        await GroupsAsync(static (one, groups) => one.GroupIn("eu", groups) is { Lag: 0 } group && one.Done == one.Acknowledged
            && group.Positions.Sum(static position => position.LogEnd) == one.Done);
        Assert.All(_applications, static one => Assert.Null(one.Failure));
    }

    private Task UntilAllContinueAsync()
    {
        var goals = _applications.ToDictionary(static one => one, static one => one.Acknowledged + (2 * OrderApplication.RecordsPerSchema));
        return UntilAsync(one => one.Done >= goals[one], "it does not continue");
    }

    private async Task UntilAsync(Func<OrderApplication, bool> condition, string otherwise)
    {
        await Wait.UntilAsync(
            () => Task.FromResult(_applications.TrueForAll(condition.Invoke)
                || _applications.Exists(static one => one.Failure is not null)),
            FollowingApplications.Limit,
            () => string.Join('\n', _applications.Where(one => !condition(one))
                .Select(one => $"{one.Name} has written {one.Acknowledged} orders and billed {one.Done}: {otherwise}")));
        Assert.All(_applications, static one => Assert.Null(one.Failure));
    }

    private async Task<GroupList> GroupsAsync(Func<OrderApplication, GroupList, bool> condition)
    {
        var (json, groups) = ("", (GroupList)null!);
        await Wait.UntilAsync(
            async () =>
            {
                json = await _federation.GetAsync("us", "/v1/groups?tenant=acme");
                groups = JsonSerializer.Deserialize(json, GroupJson.Default.GroupList)!;
                return _applications.TrueForAll(one => condition(one, groups));
            },
            FollowingApplications.Limit,
            () => $"{string.Join(", ", _applications.Select(static one => $"{one.Name}: {one.Done} of {one.Acknowledged}"))}\n{json}");
        return groups;
    }

    // A busy machine can make the command end with 8, and then it has to be repeated.
    private Task<string> ApplyAsync(string options) =>
        _federation.OperateAsync($"until fed apply -f acme.yaml {options}; do [ $? = 8 ] || exit 1; done");

    private async Task FedAsync(string command) =>
        output.WriteLine(
            $"{TimeProvider.System.GetUtcNow():HH:mm:ss} fed {command}\n{await _federation.OperateAsync($"fed {command} 2>&1")}");
}
