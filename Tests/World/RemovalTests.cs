using System.Globalization;
using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>An operator removes mirrors, a tenant and a region from a federation of real processes, and adds them again.</summary>
public sealed class RemovalTests
{
    private const int Conflict = 5;
    private const int NotYetInAllRegions = 8;
    private const string Subjects = """["s"]""";
    private static readonly HttpClient Http = new();

    [Fact]
    public async Task Mirrors_tenants_and_regions_are_removed_and_added_again_without_losing_a_record()
    {
        await using var regions = TestFederation.OfSingleMachines("eu", "us", "ap");
        await regions.StartAsync();
        await regions.UntilAllVoteAsync();
        await RemoveMirrorAsync(regions);
        await RemoveWriterAsync(regions);
        await UndoRemovalAsync(regions);
        var old = await RemoveTenantRegionAsync(regions);

        // The region is lost, and so it misses the deletion of the tenant.
        await regions["ap"].KillAsync();
        await FailsAsync(regions, Conflict, "--accept-loss", "region", "remove", "ap", "--yes");
        await RemoveAsync(regions, "region", "remove", "ap", "--accept-loss", "--yes");
        await RemoveAsync(regions, "tenant", "delete", old.Name, "--yes");
        await regions.FedAsync("eu", "tenant", "create", old.Name);
        var status = "";
        await Wait.UntilAsync(
            async () => JsonSerializer.Deserialize<StatusResource>(status = await Http.GetStringAsync($"{regions.Url("eu")}/v1/status", TestContext.Current.CancellationToken), JsonSerializerOptions.Web)
                is { Regions.Count: 2, Advice: [], Control: { } control } && control.Nodes.Count(static node => node.Role != "observer") == 2,
            () => status);

        // It returns with its old copy of the ledger, and stops.
        regions["ap"][1].Launch();
        await UntilStoppedAsync(regions);
        await regions.FedAsync("eu", "region", "add", "ap");
        await regions["ap"].StartAsync();
        await Wait.UntilClientSeesAsync(() => !TopicsIn(regions, "ap").Exists(topic => topic.StartsWith($"{old.Name}.", StringComparison.Ordinal)), () => regions.Output);
    }

    private static async Task RemoveMirrorAsync(TestFederation regions)
    {
        await regions.FedAsync("eu", "topic", "create", "flights", "--home", "eu", "--mirror", "us,ap");
        await WriteAsync(new() { BootstrapServers = regions.Gateway("eu") }, "flights");
        Assert.Single(Replicas.ReadAll(regions.Gateway("us"), "flights", partitions: 1, atLeast: 1));
        await FailsAsync(regions, Conflict, "eu is the home", "mirror", "remove", "flights", "--region", "eu", "--yes");
        Assert.Contains("planned", await regions.FedAsync("eu", "mirror", "remove", "flights", "--region", "us", "--dry-run"), StringComparison.Ordinal);
        Assert.Contains("demo.flights", TopicsIn(regions, "us"));
        await RemoveAsync(regions, "mirror", "remove", "flights", "--region", "us", "--yes");
        Assert.DoesNotContain("demo.flights", TopicsIn(regions, "us"));
        await regions.FedAsync("eu", "topic", "alter", "flights", "--mirror", "us");
    }

    /// <summary>The plain name means three logs in turn for one producer, which has several batches in flight.</summary>
    private static async Task RemoveWriterAsync(TestFederation regions)
    {
        await regions.FedAsync("eu", "topic", "create", "orders", "--active-active", "eu,us", "--partitions", "1");
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = regions.Gateway("us"), EnableIdempotence = true, BatchNumMessages = 1 }).Build();
        Task WriteTenAsync(int first) =>
            Task.WhenAll(Enumerable.Range(first, 10).Select(n => producer.ProduceAsync("orders", new() { Value = $"{n}" }, TestContext.Current.CancellationToken)));
        IEnumerable<int> Read(string topic, int count) =>
            Replicas.ReadAll(regions.Gateway("us"), topic, partitions: 1, atLeast: count).Select(static record => int.Parse(record.Value, CultureInfo.InvariantCulture));

        await WriteTenAsync(0);
        await regions.FedAsync("us", "topic", "remove-region", "orders", "--region", "us");
        await WriteTenAsync(10);
        await regions.FedAsync("us", "topic", "alter", "orders", "--active-active", "us");
        await WriteTenAsync(20);
        Assert.Equal(Enumerable.Range(10, 10), Read("orders.eu", 10));
        Assert.Equal(Enumerable.Range(0, 10).Concat(Enumerable.Range(20, 10)), Read("orders.us", 20));
    }

    /// <summary>While us is down, ap has to keep its mirror of a topic with rpo.max. So its removal stays unfinished.</summary>
    private static async Task UndoRemovalAsync(TestFederation regions)
    {
        await regions.FedAsync("eu", "topic", "create", "payments", "--home", "eu", "--mirror", "us,ap", "--config", "rpo.max=5s");
        await regions["us"][1].StopAsync();
        using (var interrupt = new CancellationTokenSource())
        {
            var removing = Http.DeleteAsync($"{regions.Url("eu")}/v1/regions/ap", interrupt.Token);
            await Wait.UntilClientSeesAsync(() => !TopicsIn(regions, "ap").Contains("demo._schemas"), () => regions.Output);
            await interrupt.CancelAsync();
            await ((Task)removing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }

        Assert.Contains("[region-removal-unfinished] ap", await regions.FedAsync("eu", "status"), StringComparison.Ordinal);
        await RegisterAsync(regions, signIn: null);

        // It is refused at the moment when ap deletes a replica.
        await Wait.UntilAsync(async () => (await FedAsync(regions, "region", "add", "ap")).ExitCode == 0, () => regions.Output);
        await regions["us"].StartAsync();
        await Wait.UntilAsync(async () => await SubjectsAsync(regions, "ap", signIn: null) == Subjects, () => regions.Output);
        await regions.UntilAllVoteAsync();
    }

    /// <summary>Returns a tenant that has a topic of its own in ap.</summary>
    private static async Task<TestTenant> RemoveTenantRegionAsync(TestFederation regions)
    {
        var made = JsonSerializer.Deserialize<OnboardingResource>(
            await regions.FedAsync("eu", "tenant", "create", "acme", "--topic", "bills", "--no-standby", "-o", "json"),
            JsonSerializerOptions.Web)!;
        var tenant = new TestTenant(regions, made.Credential!);
        using (var admin = new AdminClientBuilder(tenant.Client("ap")).Build())
        {
            await admin.CreateTopicsAsync([new TopicSpecification { Name = "clicks", NumPartitions = 1, ReplicationFactor = 1 }]);
        }

        var signIn = new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{made.Credential!.Username}:{made.Credential.Password}")));
        await RegisterAsync(regions, signIn);
        await FailsAsync(regions, Conflict, "ap has the only copy of acme.clicks", "tenant", "remove-region", "acme", "--region", "ap", "--yes");
        await RemoveAsync(regions, "tenant", "remove-region", "acme", "--region", "us", "--yes");
        Assert.DoesNotContain("acme.bills", TopicsIn(regions, "us"));
        await regions.FedAsync("eu", "tenant", "add-region", "acme", "--region", "us");
        string? first = null;
        await Wait.UntilAsync(async () => (first = await SubjectsAsync(regions, "us", signIn)) is not null, () => regions.Output);
        Assert.Equal(Subjects, first);
        return tenant;
    }

    private static async Task RegisterAsync(TestFederation regions, AuthenticationHeaderValue? signIn)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{regions.Url("eu")}/registry/subjects/s/versions")
        {
            Headers = { Authorization = signIn },
            Content = JsonContent.Create(new { schema = "\"string\"" }),
        };
        using var answer = await Http.SendAsync(request, TestContext.Current.CancellationToken);
        answer.EnsureSuccessStatusCode();
    }

    /// <summary>Null for an error.</summary>
    private static async Task<string?> SubjectsAsync(TestFederation regions, string region, AuthenticationHeaderValue? signIn)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"{regions.Url(region)}/registry/subjects") { Headers = { Authorization = signIn } };
        using var answer = await Http.SendAsync(request, TestContext.Current.CancellationToken);
        return answer.IsSuccessStatusCode ? await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken) : null;
    }

    private static async Task UntilStoppedAsync(TestFederation regions)
    {
        var machine = regions["ap"][1];
        await Wait.UntilAsync(() => Task.FromResult(!machine.IsRunning), () => regions.Output);
        await machine.KillAsync();
        Assert.Contains("region ap was removed from the federation", machine.Output, StringComparison.Ordinal);
    }

    private static async Task WriteAsync(ProducerConfig config, string topic)
    {
        config.EnableIdempotence = true;
        using var producer = new ProducerBuilder<Null, string>(config).Build();
        await producer.ProduceAsync(topic, new() { Value = "record" }, TestContext.Current.CancellationToken);
    }

    /// <summary>The names on the region's cluster.</summary>
    private static List<string> TopicsIn(TestFederation regions, string region)
    {
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = regions[region].Brokers }).Build();
        return admin.GetMetadata(Wait.Limit).Topics.ConvertAll(static topic => topic.Topic);
    }

    private static Task<Run.Ended> FedAsync(TestFederation regions, params string[] arguments) => Run.AsyncToEnd("dotnet", [Run.Fed, .. arguments, "--url", regions.Url("eu")], Run.Limit);

    private static async Task FailsAsync(TestFederation regions, int code, string text, params string[] arguments)
    {
        var ended = await FedAsync(regions, arguments);
        Assert.True(ended.ExitCode == code && ended.Errors.Contains(text, StringComparison.Ordinal), $"{ended}");
    }

    /// <summary>Repeats a command until all regions have finished, as its message says. Returns its last output.</summary>
    private static async Task<string> RemoveAsync(TestFederation regions, params string[] arguments)
    {
        var ended = new Run.Ended(0, "", "");
        await Wait.UntilAsync(async () => (ended = await FedAsync(regions, arguments)).ExitCode != NotYetInAllRegions, () => $"{ended}\n{regions.Output}");
        Assert.True(ended.ExitCode == 0, $"{ended}\n{regions.Output}");
        return ended.Output;
    }
}
