using System.Diagnostics;
using System.Text.Json;
using Confluent.Kafka;
using Kernel.Machines;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// `fed tenant create` while the federation is killed at random moments. After the restart, the same command continues the set-up: each tenant gets exactly what
/// the command asks for, once. TENANT_KILLS sets the number of set-ups that a kill must interrupt (default 2), SEED repeats a run. Kills that come after the end of a
/// set-up do not count. Also prints how long the command takes without a kill.
/// </summary>
public sealed class TenantKillTests(ITestOutputHelper output)
{
    /// <summary>How many kills in a row may come after the end of a set-up.</summary>
    private const int MaxLateKills = 10;

    /// <summary>The exit code when a set-up takes longer than the command waits. The command is to be repeated.</summary>
    private const int NotYetInAllRegions = 8;

    private const int MaxAttempts = 5;

    /// <summary>How many set-ups are measured.</summary>
    private const int Measured = 3;

    [Fact(Explicit = true)]
    public async Task A_tenant_whose_set_up_was_killed_gets_everything_once()
    {
        var kills = TestSettings.Number("TENANT_KILLS", 2);
        var chance = new Prng((ulong)RandomSeed.Choose(variables: $"TENANT_KILLS={kills}"));

        await using var federation = new FederationProcess(["eu", "us"]);
        await federation.StartAsync();

        // Each kill comes at a random time within the duration of a set-up, so that it can interrupt every step. The first set-up in a process also starts the message
        // bus, so the test measures the next ones.
        await federation.FedAsync("tenant", "create", "first", "--plan", "small", "--topic", "orders:2");
        var seconds = new List<double>();
        var setUpMs = 0;
        for (var i = 0; i < Measured; i++)
        {
            var since = Stopwatch.GetTimestamp();
            using var made = JsonDocument.Parse(await federation.FedAsync("tenant", "create", $"measured-{i}", "--plan", "small", "--topic", "orders:2", "-o", "json"));
            seconds.Add(Stopwatch.GetElapsedTime(since).TotalSeconds);
            setUpMs = made.RootElement.GetProperty("milliseconds").GetInt32();
            output.WriteLine($"a set-up takes {setUpMs} ms: {made.RootElement.GetProperty("steps")}");
        }

        int interrupted = 0, finished = 0, late = 0;
        while (interrupted < kills)
        {
            Assert.True(late <= MaxLateKills, $"the last {late} set-ups were complete before the kill");

            // On a fast machine, set-ups may be complete before the kill. So after each of them, the next kill comes sooner, until one interrupts a set-up.
            var within = Math.Max(1, setUpMs >> late);
            var tenant = $"t{interrupted + finished}";
            string[] create = ["tenant", "create", tenant, "--plan", "small", "--topic", "orders:2", "-o", "json"];
            var first = FedAsync(federation, create);
            await WaitForStartAsync(federation, tenant, first);
            await Task.Delay(chance.Next(within));
            await federation.KillAsync();
            var before = await first;
            await federation.StartAsync();

            var again = await FedAsync(federation, create);
            for (var attempt = 1; attempt < MaxAttempts && again.ExitCode == NotYetInAllRegions; attempt++)
            {
                again = await FedAsync(federation, create);
            }

            if (before.ExitCode == 0)
            {
                (finished, late) = (finished + 1, late + 1);
                Assert.Equal(5, again.ExitCode);
            }
            else if (again.ExitCode == 5)
            {
                // The set-up was complete, but the killed process did not answer. The error message says how to get a new password.
                (finished, late) = (finished + 1, late + 1);
                Assert.Contains($"fed credential rotate", again.Errors, StringComparison.Ordinal);
            }
            else
            {
                (interrupted, late) = (interrupted + 1, 0);
                Assert.True(again.ExitCode == 0, $"{tenant}: {again.Errors}\n{federation.Output}");
                using var made = JsonDocument.Parse(again.Output);
                Assert.True(made.RootElement.GetProperty("isComplete").GetBoolean());
                Assert.Equal($"{tenant}.admin", made.RootElement.GetProperty("credential").GetProperty("username").GetString());
            }

            await CheckAsync(federation, tenant);
        }

        output.WriteLine(
            $"`fed tenant create` takes {seconds.Min():F1} to {seconds.Max():F1} s until a record was written and read in both regions. {interrupted} kills interrupted a set-up. "
            + $"{finished} others came after the end of the set-up and do not count. No resource is left over, and no tenant has a second credential");
    }

    /// <summary>
    /// Exactly what was asked for: one credential, one topic in both regions, the plan's limits. A tenant gets the topic of its schema registry with its first schema.
    /// </summary>
    private static async Task CheckAsync(FederationProcess federation, string tenant)
    {
        using var shown = JsonDocument.Parse(await federation.FedAsync("tenant", "show", tenant, "-o", "json"));
        Assert.Equal("admin", Assert.Single(shown.RootElement.GetProperty("credentials").EnumerateArray()).GetProperty("name").GetString());
        Assert.Equal(1, shown.RootElement.GetProperty("topics").GetInt32());
        using var quotas = JsonDocument.Parse(await federation.FedAsync("quota", "show", tenant, "-o", "json"));
        Assert.Equal(7, quotas.RootElement.GetProperty("quotas").GetArrayLength());
        using var acls = JsonDocument.Parse(await federation.FedAsync("acl", "list", "--tenant", tenant, "-o", "json"));
        Assert.Equal(0, acls.RootElement.GetProperty("acls").GetArrayLength());
        using var groups = JsonDocument.Parse(await federation.FedAsync("group", "list", "--tenant", tenant, "-o", "json"));
        Assert.Equal(0, groups.RootElement.GetProperty("groups").GetArrayLength());
        foreach (var region in federation.Regions)
        {
            // A mirror that was not complete before the kill is completed in the background.
            using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = federation.Broker(region) }).Build();
            string[] topics = [];
            await Wait.UntilClientSeesAsync(
                () =>
                {
                    topics = [.. admin.GetMetadata(TimeSpan.FromSeconds(20)).Topics.Select(t => t.Topic).Where(t => t.StartsWith($"{tenant}.", StringComparison.Ordinal))];
                    return topics is [var only] && only == $"{tenant}.orders";
                },
                () => $"{region} has {(topics.Length == 0 ? "no topics" : string.Join(", ", topics))} of {tenant}");
        }
    }

    /// <summary>Returns when the tenant exists or the command has ended.</summary>
    private static async Task WaitForStartAsync(FederationProcess federation, string tenant, Task ended)
    {
        using var http = new HttpClient();
        await Wait.UntilAsync(
            async () =>
            {
                using var answer = await http.GetAsync($"{federation.Url("eu")}/v1/tenants/{tenant}");
                return answer.IsSuccessStatusCode || ended.IsCompleted;
            },
            () => $"{tenant} was never created:\n{federation.Output}");
    }

    private static Task<Run.Ended> FedAsync(FederationProcess federation, string[] arguments) => Run.AsyncToEnd(
        "dotnet", [Run.Fed, .. arguments, "--url", federation.Url("eu")], Run.Limit);
}
