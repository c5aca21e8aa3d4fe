using System.Globalization;
using System.Net.Http.Json;
using System.Text.Json;
using System.Text.RegularExpressions;
using Confluent.Kafka;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Topics whose old records are only in an object store, in federations of real processes.</summary>
public sealed class TieredStorageTests
{
    private const int Conflict = 5;
    private static readonly HttpClient Http = new() { Timeout = Wait.Limit };
    private static readonly string[] OnlyRemote = ["--config", .. History.OnlyRemote];

    [Fact]
    public async Task The_regions_of_fed_up_tier_repair_restore_and_delete()
    {
        await using var up = new FederationProcess(["eu", "us"]);
        await up.StartAsync();
        var (eu, us, bucket) = (History.Client(up.Gateway("eu")), History.Client(up.Gateway("us")), Path.Combine(up.DataFolder, "tiered_storage", "eu", "topics"));
        History mirrored = new("mirrored"), solo = new("solo", Partitions: 2), local = new("local");
        await new History("untiered").WriteAsync(eu, 1);
        await up.FedAsync(["topic", "create", "mirrored", "--mirror", "us", .. OnlyRemote]);
        await mirrored.WriteAsync(eu, 2500);
        await Task.WhenAll(mirrored.UntilRemoteAsync(up.Gateway("eu"), () => up.Output), mirrored.UntilRemoteAsync(up.Gateway("us"), () => up.Output));
        Assert.Equal(0, Assert.Single(await mirrored.ListOffsetsAsync(up.Gateway("eu"), -2)));
        Assert.Equal(2499, Assert.Single(await mirrored.ListOffsetsAsync(up.Gateway("us"), History.LastUploaded)));
        Assert.Equal(2500, Assert.Single(await mirrored.ListOffsetsAsync(up.Gateway("eu"), History.FirstNotUploaded)));
        var damaged = Directory.GetFiles(bucket, "*.log", SearchOption.AllDirectories).Min(StringComparer.Ordinal)!;

        await up.FedAsync(["topic", "create", "solo", "--partitions", "2", .. OnlyRemote]);
        using (var admin = new AdminClientBuilder(eu).Build())
        {
            var configs = History.OnlyRemote.Select(static setting => setting.Split('=')).ToDictionary(static pair => pair[0], static pair => pair[1]);
            await admin.CreateTopicsAsync([new() { Name = "local", NumPartitions = 1, Configs = configs }]);
        }

        await Task.WhenAll(solo.WriteAsync(eu, 100), local.WriteAsync(eu, 100));
        await Task.WhenAll(solo.UntilRemoteAsync(up.Gateway("eu"), () => up.Output), local.UntilRemoteAsync(up.Gateway("eu"), () => up.Output));

        var inventory = Path.Combine(up.DataFolder, "unmirrored_topics.json");
        await Wait.UntilAsync(
            async () => File.Exists(inventory) && (await File.ReadAllTextAsync(inventory)).Contains("untiered", StringComparison.Ordinal),
            () => up.Output);

        // The region loses its disk, and one of its objects a byte.
        Assert.Equal(0, await up.StopAsync());
        Directory.Delete(Path.Combine(up.DataFolder, "eu"), recursive: true);
        var intact = await File.ReadAllBytesAsync(damaged);
        await File.WriteAllBytesAsync(damaged, [.. intact[..100], (byte)~intact[100], .. intact[101..]]);
        await up.StartAsync();
        var report = JsonSerializer.Deserialize(await up.FedAsync("restore", "solo", "local", "-o", "json"), RestoreJson.Default.RestoreReport)!;
        Assert.Equal(
            ["local restored 100", "solo restored 100", "solo restored 100"],
            report.Topics.SelectMany(static topic => topic.Partitions.Select(partition => $"{topic.Name} {topic.State} {partition.EndOffset}")));

        var listed = JsonSerializer.Deserialize(await up.FedAsync("restore", "--list", "-o", "json"), RestoreJson.Default.RestoreReport)!;
        Assert.Equal("untiered", Assert.Single(listed.Missing!).Name);

        // Nothing is in a cache, and the request does not ask to wait.
        Assert.Contains("\"0:0:aaa", await Http.GetStringAsync($"{up.Url("eu")}/kafka/topics/local/records?format=text"), StringComparison.Ordinal);
        await Task.WhenAll(mirrored.WriteAsync(eu, 10), solo.WriteAsync(eu, 10), local.WriteAsync(eu, 10));
        await Task.WhenAll(mirrored.ReadAsync(eu), mirrored.ReadAsync(us, from: 1234), solo.ReadAsync(eu), local.ReadAsync(eu));
        Assert.Equal(intact, await File.ReadAllBytesAsync(damaged));
        Assert.Contains("continues after the records in its bucket, at the offsets 2500", up.Output, StringComparison.Ordinal);
        await up.FedAsync("mirror", "verify", "mirrored");
        await Wait.UntilAsync(
            async () => (await Http.GetFromJsonAsync($"{up.Url("eu")}/v1/usage?tenant=demo", TrafficJson.Default.UsageReport))!.Rows.Any(static row => row.RemoteBytes > 0),
            () => $"the usage has no remote bytes\n{up.Output}");

        await Task.WhenAll(((string[])["mirrored", "solo"]).Select(topic => Http.DeleteAsync($"{up.Url("eu")}/v1/topics/{topic}")));
        await Wait.UntilAsync(() => Task.FromResult(Directory.GetDirectories(bucket).Length == 1), () => $"the objects of deleted topics stay\n{up.Output}");
        var objects = Directory.GetFiles(bucket, $"*{Path.GetExtension(damaged)}", SearchOption.AllDirectories);
        Assert.NotEmpty(objects);
        await up.FedAsync("topic", "delete-records", "local", "--all", "--yes");
        await Wait.UntilAsync(() => Task.FromResult(!objects.Any(File.Exists)), () => $"the objects of deleted records stay\n{up.Output}");
    }

    [Fact(Explicit = true)]
    public async Task Each_region_gets_its_objects_back_after_one_has_lost_objects_and_the_other_its_disk()
    {
        await using var up = new FederationProcess(["eu", "us"]);
        await up.StartAsync();
        var (eu, us) = (History.Client(up.Gateway("eu")), History.Client(up.Gateway("us")));
        History ofEu = new("of-eu"), ofUs = new("of-us");
        await up.FedAsync(["topic", "create", "of-eu", "--home", "eu", "--mirror", "us", .. OnlyRemote]);
        await up.FedAsync(["topic", "create", "of-us", "--home", "us", "--mirror", "eu", .. OnlyRemote]);
        await Task.WhenAll(ofEu.WriteAsync(eu, 2500), ofUs.WriteAsync(us, 2500));
        await Task.WhenAll(((string[])["eu", "us"]).SelectMany(region => ((History[])[ofEu, ofUs]).Select(topic => topic.UntilRemoteAsync(up.Gateway(region), () => up.Output))));
        Assert.Equal(0, await up.StopAsync());
        Directory.Delete(Path.Combine(up.DataFolder, "eu"), recursive: true);

        // The first segments stay, so the new mirror gets some records before it stops.
        Directory.GetFiles(Path.Combine(up.DataFolder, "tiered_storage", "us", "topics"), "0*", SearchOption.AllDirectories)
            .Where(static file => !Path.GetFileName(file).StartsWith(new string('0', 20), StringComparison.Ordinal)).ToList().ForEach(File.Delete);
        await up.StartAsync();

        // Only the bucket of the mirror has these records.
        await Wait.UntilAsync(() => Task.FromResult(Regex.IsMatch(up.Output, @"of demo\.of-us-0 or its index is damaged")), () => $"the mirror does not reach the gap\n{up.Output}");
        Assert.Contains("restored", await up.FedAsync("restore", "of-us"), StringComparison.Ordinal);
        await Task.WhenAll(ofEu.WriteAsync(eu, 10), ofUs.WriteAsync(us, 10));
        await Task.WhenAll(ofEu.ReadAsync(eu), ofEu.ReadAsync(us), ofUs.ReadAsync(eu), ofUs.ReadAsync(us));
    }

    [Fact(Explicit = true)]
    public async Task A_disk_from_before_a_restore_continues_after_the_bucket_and_missing_objects_at_the_end_are_reported()
    {
        await using var up = new FederationProcess(["eu", "us"]);
        await up.StartAsync();
        var (eu, disk, old) = (History.Client(up.Gateway("eu")), Path.Combine(up.DataFolder, "eu"), Path.Combine(up.DataFolder, "old"));
        var solo = new History("solo");
        await up.FedAsync(["topic", "create", "solo", .. OnlyRemote]);
        await WriteAndStopAsync();
        Directory.Move(disk, old);
        await up.StartAsync();
        await up.FedAsync("restore", "solo");
        await WriteAndStopAsync();
        Directory.Delete(disk, recursive: true);
        Directory.Move(old, disk);
        await up.StartAsync();
        await Wait.UntilAsync(() => Task.FromResult(up.Output.Contains("in its bucket, at the offsets 3000", StringComparison.Ordinal)), () => $"the old disk counts\n{up.Output}");
        await solo.ReadAsync(eu);
        await WriteAndStopAsync();

        Directory.Delete(disk, recursive: true);
        var newest = Directory.GetFiles(Path.Combine(up.DataFolder, "tiered_storage", "eu"), "*.log", SearchOption.AllDirectories).Max(StringComparer.Ordinal)!;
        Array.ForEach([newest, Path.ChangeExtension(newest, "index")], File.Delete);
        await up.StartAsync();
        var report = JsonSerializer.Deserialize(await up.FedAsync("restore", "solo", "-o", "json"), RestoreJson.Default.RestoreReport)!;
        var end = long.Parse(Path.GetFileName(newest)[..20], CultureInfo.InvariantCulture);
        Assert.Equal((end, end), (report.Topics[0].Partitions[0].EndOffset, Assert.Single(await solo.ListOffsetsAsync(up.Gateway("eu"), -1))));

        async Task WriteAndStopAsync()
        {
            await solo.WriteAsync(eu, 1500);
            await solo.UntilRemoteAsync(up.Gateway("eu"), () => up.Output);
            Assert.Equal(0, await up.StopAsync());
        }
    }

    [Fact(Explicit = true)]
    public async Task Java_and_librdkafka_read_twenty_times_the_local_retention_while_leaders_and_the_store_are_killed()
    {
        await using var store = await SeaweedServer.StartAsync();
        await using var federation = new TestFederation(RegionPlan.Of("eu", brokers: 3, gateways: 1)) { HasTls = false };
        var region = Use(store, federation)["eu"];
        await federation.StartAsync();
        var (history, recent, client) = (new History("history", Partitions: 3), new History("recent"), History.Client(region.Bootstrap));
        await federation.FedAsync(
            "eu", "topic", "create", "history", "--partitions", "3", "--config", "remote.storage.enable=true", "segment.bytes=1MiB", "local.retention.bytes=1MiB", "file.delete.delay.ms=0");
        await federation.FedAsync("eu", ["topic", "create", "recent", .. OnlyRemote]);
        await history.WriteAsync(client, 22_000);
        await history.UntilRemoteAsync(region.Bootstrap, () => federation.Output, local: 2200);

        // The history of a partition is larger than a broker's cache, so the readers depend on the store all the time.
        var folder = Path.GetDirectoryName(region[1].ConfigFile)!;
        var java = JavaProgram.RunAsync(
            [.. JavaProgram.CommandOf(Path.Combine(ScriptClient.Folder, "tiering", "History.java")), region.Bootstrap, "history", "3", $"{history.End}", $"{history.FirstMs}", folder]);
        var librdkafka = ReadAgainAndAgainAsync();
        try
        {
            await Wait.UntilAsync(() => Task.FromResult(File.Exists(Path.Combine(folder, "reading")) || java.IsCompleted), () => "Java does not read");
            foreach (var leader in new[] { region[2], region[3] })
            {
                await Task.WhenAll(leader.KillAsync(), store.KillAsync());
                await recent.WriteAsync(client, 10);
                await Task.WhenAll(leader.StartAsync(), store.StartAgainAsync());
                await UntilInSyncAsync(federation);
            }
        }
        finally
        {
            await File.WriteAllTextAsync(Path.Combine(folder, "stop"), "");
        }

        TestContext.Current.TestOutputHelper!.WriteLine($"{await java}librdkafka has read {await librdkafka} passes");

        await region[3].KillAsync();
        region[3].Wipe();
        await region[3].StartAsync();
        await history.WriteAsync(client, 10);
        await UntilInSyncAsync(federation);
        var copied = new DirectoryInfo(region[3].DataFolder).EnumerateFiles("*.log", SearchOption.AllDirectories).Where(static file => file.FullName.Contains("history", StringComparison.Ordinal));
        Assert.InRange(copied.Sum(static file => file.Length), 1, 3 * 3 * 1024 * 1024);
        Assert.Equal(0, await MetricAsync(region[3], "broker_remote_fetch_bytes_total"));

        // The new broker leads its partition again, and serves the history.
        (await Http.PostAsync($"{region.Url}/v1/cluster/leaders", null)).EnsureSuccessStatusCode();
        await Task.WhenAll(history.ReadAsync(client), recent.ReadAsync(client));
        Assert.InRange(await MetricAsync(region[3], "broker_remote_fetch_bytes_total"), 19_000_000, long.MaxValue);

        async Task<int> ReadAgainAndAgainAsync()
        {
            var passes = 0;
            for (; passes < 2 || !File.Exists(Path.Combine(folder, "stop")); passes++)
            {
                await history.ReadAsync(client, from: passes % 2 * passes * 997 % 11_000);
            }

            return passes;
        }
    }

    [Fact(Explicit = true)]
    public async Task Objects_are_repaired_from_the_other_region_and_a_deleted_region_is_restored_from_its_bucket()
    {
        // The broker of us has a process of its own.
        await using var store = await SeaweedServer.StartAsync();
        await using var federation = Use(store, new(RegionPlan.Single("eu"), new RegionPlan("us", $"gateway {RegionPlan.Services}", "broker")) { HasTls = false });
        await federation.StartAsync();
        var (eu, us) = (History.Client(federation.Gateway("eu")), History.Client(federation.Gateway("us")));
        History mirrored = new("mirrored"), solo = new("solo", Partitions: 2);
        await federation.FedAsync("eu", ["topic", "create", "mirrored", .. OnlyRemote]);
        await federation.FedAsync("us", ["topic", "create", "solo", "--partitions", "2", .. OnlyRemote]);
        await federation.FedAsync("us", "topic", "create", "plain");
        await Task.WhenAll(mirrored.WriteAsync(eu, 5000), solo.WriteAsync(us, 3000));
        await mirrored.UntilRemoteAsync(federation.Gateway("eu"), () => federation.Output);

        // A new mirror gets the old records through the link.
        await federation.FedAsync("eu", "topic", "alter", "mirrored", "--mirror", "us");
        await Task.WhenAll(mirrored.UntilRemoteAsync(federation.Gateway("us"), () => federation.Output), solo.UntilRemoteAsync(federation.Gateway("us"), () => federation.Output));
        var objects = await ObjectsAsync("mirrored", partition: 0);
        var intact = await Http.GetByteArrayAsync(objects[0]);
        (await Http.PutAsync(objects[0], new ByteArrayContent([.. intact.Select(static value => (byte)~value)]))).EnsureSuccessStatusCode();
        (await Http.DeleteAsync(objects[1])).EnsureSuccessStatusCode();
        await mirrored.ReadAsync(us);
        Assert.Equal(intact, await Http.GetByteArrayAsync(objects[0]));
        Assert.Equal(2, await MetricAsync(federation["us"][2], "broker_remote_repairs_total"));

        // These records do not reach the store before the region is lost.
        await store.KillAsync();
        await (solo with { }).WriteAsync(us, 10);
        await Wait.UntilAsync(
            async () => Regex.IsMatch(await Http.GetStringAsync($"{federation.Url("eu")}/v1/status"), "remote-store-failing.*Its disk has .* free"), () => $"no finding\n{federation.Output}");
        await federation["us"].KillAsync();
        federation["us"].Machines.ToList().ForEach(static machine => machine.Wipe());
        await Task.WhenAll(store.StartAgainAsync(), federation["us"].StartAsync());

        var planned = await TryFedAsync(federation, "us", "restore", "--dry-run");
        Assert.Matches(@"solo\t1\t0-2999\t\S+\tany from 3000 on\trestorable", planned.Output);
        Assert.Matches(@"plain\t.*all\tlost", planned.Output);
        var refused = await TryFedAsync(federation, "us", "restore", "solo");
        Assert.True(refused.ExitCode == Conflict && refused.Errors.Contains("add --take-over", StringComparison.Ordinal), $"{refused}");
        TestContext.Current.TestOutputHelper!.WriteLine($"{planned}\n{await TryFedAsync(federation, "us", "restore", "--list")}");
        Assert.Contains("restored", await federation.FedAsync("us", "restore", "solo", "--take-over"), StringComparison.Ordinal);
        await solo.WriteAsync(us, 10);
        await Task.WhenAll(solo.ReadAsync(us), solo.ReadAsync(us, from: 1500), mirrored.ReadAsync(us));
        await solo.UntilRemoteAsync(federation.Gateway("us"), () => federation.Output);
        Assert.Contains("\"from\":3000", Regex.Replace(await federation.FedAsync("us", "moves", "-o", "json"), @"\s", ""), StringComparison.Ordinal);

        async Task<Uri[]> ObjectsAsync(string topic, int partition)
        {
            var listed = JsonSerializer.Deserialize(await federation.FedAsync("us", "restore", topic, "--list", "-o", "json"), RestoreJson.Default.RestoreReport)!;
            using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(store.Files, $"us/topics/{listed.Topics[0].Id}/0/{partition}/")) { Headers = { { "Accept", "application/json" } } };
            var folder = await (await Http.SendAsync(request)).Content.ReadFromJsonAsync<JsonElement>();
            return [.. folder.GetProperty("Entries").EnumerateArray().Select(static entry => entry.GetProperty("FullPath").GetString()!)
                .Where(static path => path.EndsWith(".log", StringComparison.Ordinal)).Select(path => new Uri(store.Files, path))];
        }
    }

    [Fact(Explicit = true)]
    public async Task Remote_records_survive_a_home_without_a_store_count_against_the_quota_and_go_with_their_tenant()
    {
        await using var federation = TestFederation.OfSingleMachines("eu", "us");
        var bucket = Directory.CreateDirectory(Path.Combine(Path.GetDirectoryName(federation["eu"][1].ConfigFile)!, "bucket")).FullName;
        federation["eu"][1].Settings["broker.tiering.folder"] = bucket;
        federation["eu"][1].Settings["broker.properties.remote.log.manager.task.interval.ms"] = 200;
        await federation.StartAsync();
        var (tenant, history) = (await federation.NewTenantAsync(), new History("history"));
        await tenant.FedAsync("eu", "topic", "create", "history", "--mirror", "us");
        var altered = await TryFedAsync(federation, "eu", ["topic", "alter", "history", "--tenant", tenant.Name, .. OnlyRemote]);
        Assert.True(altered.ExitCode == 0 && altered.Errors.Contains("us has no tiered storage", StringComparison.Ordinal), $"{altered}");
        await history.WriteAsync(tenant.Client("eu"), 3000);
        await UntilShownAsync(@"eu: 0B local, 3\S*MB remote\s+us: 3\S*MB local, 0B remote", "topic", "describe", "history", "--tenant", tenant.Name);
        await federation.FedAsync("eu", "quota", "set", tenant.Name, "storage=1GB");
        await Wait.UntilAsync(
            async () => (await Http.GetFromJsonAsync($"{federation.Url("eu")}/v1/tenants/{tenant.Name}", TenantJson.Default.TenantResource))!.Stored is [var one, var other]
                && one.Bytes > 3000 * History.RecordBytes && one.Bytes == other.Bytes,
            () => "the quota does not count the same bytes in both regions");

        await tenant.FedAsync("eu", "topic", "move", "history", "--to", "us");
        await tenant.FedAsync("eu", "topic", "alter", "history", "--config", "max.message.bytes=2000000");
        await history.WriteAsync(tenant.Client("us"), 2000);
        await UntilShownAsync(@"eu: 0B local, 5\S*MB remote", "topic", "describe", "history", "--tenant", tenant.Name);
        await tenant.FedAsync("eu", "topic", "move", "history", "--to", "eu");
        await Task.WhenAll(history.ReadAsync(tenant.Client("eu")), history.ReadAsync(tenant.Client("us")));

        await federation.FedAsync("eu", "tenant", "delete", tenant.Name, "--yes");
        await Wait.UntilAsync(() => Task.FromResult(!Directory.Exists(Path.Combine(bucket, "topics"))), () => $"the objects of the deleted tenant stay\n{federation.Output}");

        Task UntilShownAsync(string pattern, params string[] arguments)
        {
            Run.Ended? ended = null;
            return Wait.UntilAsync(async () => Regex.IsMatch((ended = await TryFedAsync(federation, "eu", arguments)).Errors, pattern), () => $"{ended}\n{federation.Output}");
        }
    }

    /// <summary>Gives each region a prefix of the bucket.</summary>
    private static TestFederation Use(SeaweedServer store, TestFederation federation)
    {
        foreach (var machine in federation.Machines)
        {
            machine.Settings["broker.tiering"] = JsonSerializer.SerializeToNode(new { bucket = SeaweedServer.Bucket, prefix = machine.Region, endpoint = store.Endpoint, cache = "16MiB" });
            machine.Settings["broker.properties.remote.log.manager.task.interval.ms"] = 200;
            (machine.Variables["AWS_ACCESS_KEY_ID"], machine.Variables["AWS_SECRET_ACCESS_KEY"]) = (SeaweedServer.AccessKey, SeaweedServer.SecretKey);
            machine.Variables["AWS_EC2_METADATA_DISABLED"] = "true";
        }

        return federation;
    }

    private static Task<Run.Ended> TryFedAsync(TestFederation federation, string region, params string[] arguments) =>
        Run.AsyncToEnd("dotnet", [Run.Fed, .. arguments, "--url", federation.Url(region)], Run.Limit);

    private static async Task<long> MetricAsync(Machine machine, string name) => long.Parse(
        Regex.Match(await Http.GetStringAsync($"http://{machine.Address(ListenerKind.Metrics)}/metrics"), $@"^{name}\S* (\d+)$", RegexOptions.Multiline).Groups[1].Value, CultureInfo.InvariantCulture);

    private static Task UntilInSyncAsync(TestFederation federation) => Wait.UntilAsync(
        async () => await Http.GetAsync($"{federation.Url("eu")}/v1/topics/history/partitions") is { IsSuccessStatusCode: true } answer
            && (await answer.Content.ReadFromJsonAsync(ClusterJson.Default.PartitionList))!.Partitions.All(static partition => partition.InSync.Length == 3),
        () => $"not all replicas are in sync\n{federation.Output}");
}
