using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.RegularExpressions;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// The same requests to Apache Kafka and to our broker: no difference is left but those in `differ-allow.txt`, each with its reason, and
/// every line of that file is still needed. DIFFER_ONLY limits it to scenarios by regex.
/// </summary>
public sealed class DifferTests(ITestOutputHelper output)
{
    private const string Scenarios = "^(0[1-9]|1[0-7])";

    // How often scenarios with a finding are run once more: see DifferRun.Findings.
    private const int Repeats = 3;

    private static readonly string[] ForBoth =
    [
        // With an interval, the answers of both brokers depend on how much time passes between two steps of a scenario.
        "--set", "group.consumer.assignment.interval.ms=0",

        // Our defaults for these grow with the machine.
        "--set", "max.incremental.fetch.session.cache.slots=1000",
        "--set", "num.replica.fetchers=1",
        "--set", "log.cleaner.threads=1",
    ];

    // What the oracle's start script sets for a single broker; both must have the same, and tell the same sources for it.
    private static readonly string[] AsTheOracle =
    [
        "group.initial.rebalance.delay.ms=0",
        "offsets.topic.num.partitions=5",
        "offsets.topic.replication.factor=1",
        "transaction.state.log.num.partitions=5",
        "transaction.state.log.replication.factor=1",
        "transaction.state.log.min.isr=1",
        "share.coordinator.state.topic.num.partitions=5",
        "share.coordinator.state.topic.replication.factor=1",
        "share.coordinator.state.topic.min.isr=1",
    ];

    internal static string Allowed { get; } = Path.Combine(AppContext.BaseDirectory, "differ-allow.txt");

    /// <summary>The scenarios of the consumer protocol and of share groups wait for timers, and need a machine that is not overloaded.</summary>
    [Theory]
    [InlineData("^(0[1-9]|1[014-7])")]
    [InlineData(Scenarios, Explicit = true)]
    public async Task Our_broker_answers_as_Apache_Kafka_does(string scenarios)
    {
        var folder = Directory.CreateTempSubdirectory("federation-differ-").FullName;

        // Kafka shows records to consumers when the system has them. With --flush batch they are shown when they are on the disk, which a fetch right behind an
        // acks=1 answer may come before.
        await using var broker = new BrokerProcess(
            folder, ["--flush", "os", .. ForBoth, .. AsTheOracle.SelectMany(setting => new[] { "--set", setting })]);
        try
        {
            await broker.StartAsync();
            var only = Environment.GetEnvironmentVariable("DIFFER_ONLY") ?? scenarios;
            var reports = await CompareAsync(broker.Bootstrap, only, [Allowed], output, ForBoth);
            if (only == Scenarios)
            {
                var unused = Unused(Allowed, reports);
                Assert.True(unused.Count == 0, $"Nothing differs any more as these lines allow; take them out:\n{string.Join('\n', unused)}");
            }
        }
        finally
        {
            await broker.KillAsync();
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>Sends the scenarios to a new Apache Kafka broker and to ours, and fails if a difference is left. Returns the differ's reports.</summary>
    /// <param name="allowed">Files with the differences that are meant.</param>
    /// <param name="oracleOptions">Further options for the start of Apache Kafka.</param>
    internal static async Task<IReadOnlyList<string>> CompareAsync(string ours, string scenarios, string[] allowed, ITestOutputHelper output, params string[] oracleOptions)
    {
        RealParts.Program("java");
        var differ = RealParts.SharedFile("peers/differ/run");
        var cluster = RealParts.SharedFile("peers/kafka/bin/cluster");
        var folder = Directory.CreateTempSubdirectory("federation-oracle-").FullName;
        var kafka = Path.Combine(folder, "kafka");
        try
        {
            var port = Ports.Block(2);
            await KafkaScript.UpAsync(kafka, port, 1, oracleOptions);
            var oracle = $"127.0.0.1:{port}";
            var allow = Path.Combine(folder, "allow.txt");
            await File.WriteAllLinesAsync(allow, allowed.SelectMany(static file => File.ReadLines(file)));
            string[] endpoints = ["--a", oracle, "--b", ours, "--scenarios", CopyScenarios(folder)];
            var runs = new List<DifferRun>();
            var reports = new List<string>();
            var findings = await FindingsAsync(scenarios);
            for (var again = 0; again < Repeats && findings.Count > 0; again++)
            {
                output.WriteLine($"once more, to tell a late read of Kafka's from a difference:\n{string.Join('\n', findings)}");
                findings = await FindingsAsync($"^({string.Join('|', findings.Select(DifferRun.Scenario).Distinct())})$");
            }

            Assert.True(findings.Count == 0, string.Join('\n', findings.Take(40)));
            return reports;

            async Task<IReadOnlyList<string>> FindingsAsync(string only)
            {
                var report = Path.Combine(folder, $"report-{runs.Count}.json");
                var ended = await Run.AsyncToEnd(differ,
                    [.. endpoints, "--dump", "--json", report, "--allow", allow, "--only", only], TimeSpan.FromMinutes(40));
                var tables = Math.Max(0, ended.Output.IndexOf("\nAPI  ", StringComparison.Ordinal));
                Assert.True(ended.ExitCode is 0 or 1 or 2 && tables > 0, $"differ ended with {ended.ExitCode} and without its tables:\n{ended.Errors}");
                output.WriteLine(ended.Output[tables..]);
                reports.Add(await File.ReadAllTextAsync(report));
                runs.Add(DifferRun.Of(ended.Output, reports[^1]));
                return DifferRun.Findings(runs);
            }
        }
        finally
        {
            await Run.AsyncOk(cluster, ["down", kafka]);
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>
    /// Copies the differ's scenarios, and returns their folder. One of them deletes a group about 10 s after its member has joined, and
    /// expects a refusal. In the copy, that member's session lasts for the whole run, so that it cannot end between two requests.
    /// So do the sessions of members that never finish joining, because their groups are listed later.
    /// Another one begins producers at sequences above 0. Kafka 4.3 accepts such a batch at once (KAFKA-19880), and we do when it is
    /// repeated. In the copy, it is repeated, so that the later steps still compare the same state.
    /// </summary>
    private static string CopyScenarios(string folder)
    {
        static string Member(int ms) => $"\"st${{v}}-${{u}}\", groupInstanceId: i1, sessionTimeoutMs: {ms}, rebalanceTimeoutMs: {ms},";
        static string Pending(int ms) => $"\"req${{v}}-${{u}}\", sessionTimeoutMs: {ms},";

        static string Repeating(string text, string why, int sequence, int records, int partition, string producer) => text.Replace(
            $"  - for:\n      - {{why: {why}, seq: {sequence}, n: {records}, ep: 0}}\n",
            $$"""
              - send: Produce
                label: {{why}}
                retry: [6, 45]
                body:
                  acks: -1
                  timeoutMs: 5000
                  topicData:
                    - name: "${i}"
                      topicId: "${i.id}"
                      partitionData:
                        - {index: {{partition}}, records: {n: {{records}}, pid: "{{producer}}", epoch: 0, seq: {{sequence}}, ts: "${T-5000}" } }
              - for:

            """,
            StringComparison.Ordinal);

        var copy = Directory.CreateDirectory(Path.Combine(folder, "scenarios")).FullName;
        foreach (var file in Directory.EnumerateFiles(RealParts.SharedFile("peers/differ/scenarios")))
        {
            var text = File.ReadAllText(file).Replace(Member(10_000), Member(1_800_000), StringComparison.Ordinal);
            text = text.Replace(Pending(10_000), Pending(1_800_000), StringComparison.Ordinal);
            text = Repeating(text, "unknown producer starts at 10", sequence: 10, records: 1, partition: 1, "${pid2}");
            text = Repeating(text, "start below the wrap", sequence: int.MaxValue - 2, records: 2, partition: 2, "${pid3}");
            File.WriteAllText(Path.Combine(copy, Path.GetFileName(file)), text);
        }

        return copy;
    }

    /// <summary>The lines that allow nothing: they would hide the next difference of their kind. A reason that begins with "sometimes" is about a race in the scenario.</summary>
    private static List<string> Unused(string allow, IReadOnlyList<string> reports)
    {
        var differences = reports.SelectMany(Differences).ToList();
        return [.. File.ReadLines(allow)
            .Where(line => line.Length > 0 && line[0] != '#' && !line.Contains(" # sometimes ", StringComparison.Ordinal))
            .Where(line => !differences.Exists(difference => Regex.IsMatch(difference, line[..line.IndexOf(" # ", StringComparison.Ordinal)])))];
    }

    private static List<string> Differences(string report)
    {
        using var json = JsonDocument.Parse(report);
        var steps = json.RootElement.GetProperty("steps").EnumerateArray().Where(step => step.TryGetProperty("differences", out _));
        return [.. steps.SelectMany(step => step.GetProperty("differences").EnumerateArray().Select(difference =>
            $"{Text(step, "id")} {Text(difference, "pointer")}: A={Text(difference, "a")} B={Text(difference, "b")}"))];
    }

    private static string? Text(JsonElement of, string name) => of.GetProperty(name).GetString();
}
