using System.Text.Json;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// The Helm chart in a real cluster. The pods of eu-west have Services for other regions and node ports for clients, and those of us-east only their own addresses. Runs
/// with KUBERNETES=1. RECORDS_PER_SECOND sets the rate of each producer.
/// </summary>
public sealed class KubernetesTests(RegionImage image, ITestOutputHelper output) : IClassFixture<RegionImage>, IDisposable
{
    private const string Domain = "default.svc.cluster.local";
    private const string Node = "10.244.0.1";
    private const string Servers = "app.kubernetes.io/component=server";
    private const int NotYetInAllRegions = 8;
    private static readonly string Chart = Path.Combine(SourceTree.Root, "deploy", "kubernetes", "federation");

    private static readonly Dictionary<string, string> Releases = new()
    {
        ["eu-west"] = $"peers: {{domain: {Domain}, type: ClusterIP}}\nexternal: {{type: NodePort, domain: {Node}, port: 31090, "
            + "proxyProtocol: true, proxyNetworks: [10.0.0.0/8]}",
        ["us-east"] = "",
        ["witness"] = "witness: true",
    };

    private readonly string _folder = Directory.CreateTempSubdirectory("kubernetes-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task An_upgrade_restarts_all_pods_and_applications_see_no_error()
    {
        SkipUnlessAskedFor();
        var python = RealParts.PythonWith("confluent_kafka");
        var name = await image.NameAsync();
        await using var cluster = new KubernetesCluster();
        await cluster.StartAsync(name, "redis:7");
        Task<Run.Ended>? oldLogs = null;
        try
        {
            await InstallAsync(cluster, name);
            await CreateTenantAsync(cluster);
            var before = await PodsAsync(cluster);
            var script = Path.Combine(SourceTree.Root, "Tests", "World", "clients", "confluent_steady.py");
            var load = cluster.RunAsync(python, script, _folder, "of-eu-west,of-us-east", $"{Node}:31090", $"us-east-bootstrap.{Domain}:9093");
            await Wait.UntilAsync(() => Task.FromResult(load.IsCompleted || File.Exists(Path.Combine(_folder, "running"))), static () => "the applications do not start");
            if (load.IsCompleted)
            {
                Assert.Fail($"the applications have ended: {await load}");
            }

            oldLogs = LogsAsync(cluster, "--follow");
            foreach (var release in Releases.Keys)
            {
                await cluster.OkAsync("helm", "upgrade", release, Chart, "--reuse-values", "--set", "config.gateway.max-connection-rate=2000");
                await UntilReadyAsync(cluster, release);
            }

            var after = await PodsAsync(cluster);
            await File.WriteAllTextAsync(Path.Combine(_folder, "stop"), "");
            Check(await load);
            Assert.Equal(7, before.Count);
            Assert.Equal(before.Keys, after.Keys);
            Assert.Empty(before.Values.Intersect(after.Values));
            await UntilHealthyAsync(cluster);
        }
        catch
        {
            await DescribeAsync(cluster);

            // The logs of the pods before the upgrade end with the cluster at the latest.
            await cluster.DisposeAsync();
            output.WriteLine(oldLogs is null ? "" : (await oldLogs).Output);
            throw;
        }
    }

    [Fact]
    public async Task The_ledger_is_restored_from_a_backup_and_topics_keep_their_records()
    {
        SkipUnlessAskedFor();
        var name = await image.NameAsync();
        await using var cluster = new KubernetesCluster();
        await cluster.StartAsync(name, "redis:7");
        try
        {
            await InstallAsync(cluster, name);
            await CreateTenantAsync(cluster);
            cluster.Variables["FED_CREDENTIAL"] = Path.Combine(_folder, "credential.json");
            Task ProduceAsync(string value) => cluster.OkAsync(
                "sh", "-c", $"echo {value} | dotnet \"$0\" produce of-eu-west --bootstrap eu-west-bootstrap.{Domain}:9093", Run.Fed);
            await ProduceAsync("before");
            await RestoreLedgerAsync(cluster, [.. (await PodsAsync(cluster)).Keys]);
            await ProduceAsync("after");
            var mirrored = await cluster.OkAsync(
                "dotnet", Run.Fed, "consume", "of-eu-west", "--follow", "--count", "2", "--format", "value",
                "--bootstrap", $"us-east-bootstrap.{Domain}:9093");
            Assert.Equal(["after", "before"], mirrored.Split('\n', StringSplitOptions.RemoveEmptyEntries).Order());
        }
        catch
        {
            await DescribeAsync(cluster);
            throw;
        }
    }

    private static void SkipUnlessAskedFor() =>
        Assert.SkipUnless(TestSettings.Number("KUBERNETES", 0) == 1, "a Kubernetes cluster takes minutes; run this test with KUBERNETES=1");

    private static Task<Run.Ended> LogsAsync(KubernetesCluster cluster, string follow) =>
        cluster.RunAsync("kubectl", "logs", "--selector", Servers, "--prefix", "--tail=2000", "--max-log-requests=10", "--ignore-errors", follow);

    private static Task<Run.Ended> FedAsync(KubernetesCluster cluster, params string[] arguments) => cluster.RunAsync(["dotnet", Run.Fed, .. arguments]);

    /// <summary>The ids of the pods by name. Fails the test if the process of one has ended and was started again.</summary>
    private static async Task<SortedDictionary<string, string>> PodsAsync(KubernetesCluster cluster)
    {
        const string columns = "custom-columns=NAME:.metadata.name,ID:.metadata.uid,RESTARTS:.status.containerStatuses[0].restartCount";
        var pods = (await cluster.OkAsync("kubectl", "get", "pods", "--selector", Servers, "--no-headers", "--output", columns))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)).ToList();
        Assert.All(pods, static pod => Assert.Equal("0", pod[2]));
        return new(pods.ToDictionary(static pod => pod[0], static pod => pod[1]), StringComparer.Ordinal);
    }

    private static async Task UntilHealthyAsync(KubernetesCluster cluster)
    {
        Run.Ended? status = null;
        await Wait.UntilAsync(async () => (status = await FedAsync(cluster, "status", "--check")).ExitCode == 0, () => $"the federation is not healthy: {status}");
    }

    private async Task DescribeAsync(KubernetesCluster cluster)
    {
        output.WriteLine((await cluster.RunAsync("kubectl", "get", "pods,events", "--output", "wide")).Output);
        output.WriteLine((await LogsAsync(cluster, "--follow=false")).Output);
    }

    private async Task UntilReadyAsync(KubernetesCluster cluster, params IEnumerable<string> releases)
    {
        foreach (var release in releases)
        {
            await cluster.OkAsync("kubectl", "rollout", "status", $"statefulset/{release}", "--timeout=8m");
            output.WriteLine($"{DateTime.UtcNow:T} {release} is ready");
        }
    }

    private async Task InstallAsync(KubernetesCluster cluster, string imageName)
    {
        await cluster.OkAsync("kubectl", "label", "namespace", "default", "pod-security.kubernetes.io/enforce=restricted");
        var operators = Path.Combine(_folder, "operators");
        cluster.Variables["FED_TOKEN"] = (await Run.AsyncOk("dotnet", [Run.Fed, "operator", "alice", "--role", "admin", "--file", operators])).Trim();
        cluster.Variables["FED_URL"] = $"https://eu-west-bootstrap.{Domain}:8443";
        cluster.Variables["SSL_CERT_FILE"] = Path.Combine(_folder, "authority.pem");
        await cluster.OkAsync("kubectl", "create", "secret", "generic", "federation-operators", $"--from-file={operators}");
        await cluster.OkAsync("kubectl", "create", "secret", "generic", "redis", $"--from-literal=password={Guid.NewGuid():N}");
        foreach (var (release, own) in Releases)
        {
            var files = Path.Combine(_folder, release);
            await Run.AsyncOk("dotnet", [Run.Fed, "cert", "--out", _folder, release, "--also", $"*.{release}.{Domain}", "--also", $"*.{Domain}", "--also", Node]);
            await cluster.OkAsync(
                "kubectl", "create", "secret", "generic", $"{release}-tls",
                $"--from-file=tls.crt={files}/certificate.pem", $"--from-file=tls.key={files}/key.pem", $"--from-file=ca.crt={files}/authority.pem");

            // The one node has few processors, and its DNS has no cache.
            await File.WriteAllTextAsync($"{files}.yaml", $$$"""
                controlNodes: [{region: eu-west, domain: {{{Domain}}} }, {region: us-east}, {region: witness, votes: 1}]
                image: {repository: {{{imageName}}}, tag: latest, pullPolicy: Never}
                redis: {secret: redis, image: {pullPolicy: Never}}
                resources: {requests: {cpu: 100m, memory: 100Mi}}
                spread: {nodes: preferred}
                probes: {readyAfterSeconds: 0, timeoutSeconds: 30, deadAfterSeconds: 300}
                config: {broker: {properties: {broker.session.timeout.ms: 30000, offsets.topic.num.partitions: 3}} }
                {{{own}}}
                """);
            await cluster.OkAsync("helm", "install", release, Chart, "--values", $"{files}.yaml");
        }

        await UntilReadyAsync(cluster, Releases.Keys);
    }

    private async Task CreateTenantAsync(KubernetesCluster cluster)
    {
        // The quota makes the gateways use Redis.
        await UntilHealthyAsync(cluster);
        Run.Ended? ended = null;
        await Wait.UntilAsync(
            async () => (ended = await FedAsync(cluster, "tenant", "create", "acme", "--quota", "produce=50MB/s")).ExitCode != NotYetInAllRegions,
            () => $"the tenant is not complete: {ended}");
        Assert.True(ended!.ExitCode == 0, ended.ToString());
        foreach (var (home, mirror) in new[] { ("eu-west", "us-east"), ("us-east", "eu-west") })
        {
            var topic = await FedAsync(cluster, "topic", "create", $"of-{home}", "--tenant", "acme", "--partitions", "3", "--home", home, "--mirror", mirror);
            Assert.True(topic.ExitCode is 0 or NotYetInAllRegions, topic.ToString());
        }

        var credential = await cluster.OkAsync("dotnet", Run.Fed, "credential", "create", "app", "--tenant", "acme", "-o", "json");
        await File.WriteAllTextAsync(Path.Combine(_folder, "credential.json"), credential);
        await UntilHealthyAsync(cluster);
    }

    /// <summary>The commands of docs/operate/kubernetes.md.</summary>
    private async Task RestoreLedgerAsync(KubernetesCluster cluster, IReadOnlyList<string> pods)
    {
        const string first = "eu-west-1";
        const string inPod = "/tmp/control.backup";
        var backup = Path.Combine(_folder, "control.backup");
        async Task<string> ControlAsync(params string[] arguments)
        {
            var said = await cluster.OkAsync(
                ["kubectl", "exec", first, "--", "fed", "control", .. arguments, "--config", "/etc/federation/config/region.yaml"]);
            output.WriteLine(said);
            return said;
        }

        Task<string> TenantAsync() => cluster.OkAsync("dotnet", Run.Fed, "tenant", "show", "acme");

        Assert.Contains($"from {first}: 2 regions", await ControlAsync("backup", "--out", inPod), StringComparison.Ordinal);
        await cluster.OkAsync("kubectl", "cp", $"{first}:{inPod}", backup);

        // Only a ledger that comes from the backup lacks this credential.
        await cluster.OkAsync("dotnet", Run.Fed, "credential", "create", "too-late", "--tenant", "acme");
        Assert.Contains("too-late", await TenantAsync(), StringComparison.Ordinal);

        await ReplacePodsAsync(cluster, isMaintenance: true);
        foreach (var pod in pods)
        {
            await cluster.OkAsync("kubectl", "wait", $"pod/{pod}", "--for=create", "--timeout=2m");
            await cluster.OkAsync("kubectl", "wait", $"pod/{pod}", "--for=jsonpath={.status.phase}=Running", "--timeout=2m");
        }

        await cluster.OkAsync("kubectl", "cp", backup, $"{first}:{inPod}");
        await ControlAsync("recover", "--from", inPod);
        foreach (var pod in pods.Except([first]))
        {
            await cluster.OkAsync("kubectl", "exec", pod, "--", "mv", "/data/control", "/data/control-old");
        }

        await ReplacePodsAsync(cluster, isMaintenance: false);
        await UntilReadyAsync(cluster, Releases.Keys);
        await UntilHealthyAsync(cluster);
        Assert.DoesNotContain("too-late", await TenantAsync(), StringComparison.Ordinal);

        var (program, quorum) = (Path.Combine(AppContext.BaseDirectory, "Federation.Standalone.dll"), "");
        await Wait.UntilAsync(
            async () => (quorum = await cluster.OkAsync("dotnet", program, "control", "status"))
                .Split('\n').Count(static line => line.Contains(" voter ", StringComparison.Ordinal)) == pods.Count - 1,
            () => $"not all pods vote in the new quorum: {quorum}");
        output.WriteLine(quorum);
    }

    /// <summary>A rolling update would stop at the first pod, which cannot become ready without a server, or without the others.</summary>
    private async Task ReplacePodsAsync(KubernetesCluster cluster, bool isMaintenance)
    {
        var value = $"maintenance={(isMaintenance ? "true" : "false")}";
        foreach (var release in Releases.Keys)
        {
            await cluster.OkAsync("helm", "upgrade", release, Chart, "--reuse-values", "--set", value);
        }

        await cluster.OkAsync("kubectl", "delete", "pods", "--selector", Servers);
        output.WriteLine($"{DateTime.UtcNow:T} the pods are replaced, with {value}");
    }

    private void Check(Run.Ended load)
    {
        output.WriteLine($"{load.Errors}\n{load.Output}");
        Assert.Equal(0, load.ExitCode);
        using var document = JsonDocument.Parse(load.Output);
        var result = document.RootElement;
        int Count(string name) => result.GetProperty(name).GetInt32();
        Assert.Empty(result.GetProperty("errors").EnumerateArray());
        Assert.True(result.GetProperty("answers").GetProperty("delivered").GetInt32() > 0, "the producers' debug log was not read");
        Assert.Equal((0, 0, 0, 0), (Count("notEnoughReplicas"), Count("lost"), Count("duplicated"), Count("misplaced")));
        Assert.Equal(Count("sent"), Count("acknowledged"));
    }
}
