using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Loadtests.Bench;
using Loadtests.Measure;
using Loadtests.Scenarios;

namespace Loadtests.Registry;

/// <summary>
/// `registry`: the schema registry of a region with different numbers of schemas, in turn with bare Kestrel. Prints one Markdown table; progress goes to standard
/// error. The measured process is the whole region, with its broker, gateway and link.
/// </summary>
internal static class RegistryBenchCommand
{
    private const string Data = "data";
    private const string BareName = "bare Kestrel, the same bytes";

    public static async Task<int> RunAsync(RegistryBenchOptions options)
    {
        Console.WriteLine($"{options.Connections} connections, one request under way each; {Environment.ProcessorCount} processors shared by server and client; one region, flush batch");
        Console.WriteLine();
        Console.WriteLine("| schemas | what | requests/s | per second of server CPU | p50 ms | p99 ms | of bare, requests/s | of bare, per CPU |");
        Console.WriteLine("|---:|---|---:|---:|---:|---:|---:|---:|");
        var notes = new List<string>();
        foreach (var schemas in options.Schemas)
        {
            // Without waiting for the disk, so that the registrations take less time.
            var region = new BenchRegion("os");
            var code = await UntilInterrupted.RunAsync(region, () => MeasureAsync(region, options, schemas, notes)).ConfigureAwait(false);
            if (code != 0)
            {
                return code;
            }
        }

        Console.WriteLine();
        notes.ForEach(note => Console.WriteLine($"- {note}"));
        return 0;
    }

    private static async Task<int> MeasureAsync(BenchRegion region, RegistryBenchOptions options, int schemas, List<string> notes)
    {
        Progress($"{schemas} schemas: registering");
        await region.StartAsync(Data).ConfigureAwait(false);
        var since = Stopwatch.GetTimestamp();
        var ids = Fill(region.RegistryPort, schemas, options.Connections);
        var took = Stopwatch.GetElapsedTime(since);
        notes.Add($"{schemas} schemas: registered in {took.TotalSeconds:F1} s ({schemas / took.TotalSeconds:F0}/s, flush os); resident {Resident(region.Pid):F0} MB after it");
        region.Flush = "batch";
        await region.KillAsync().ConfigureAwait(false);
        await StartAgainAsync("kill -9").ConfigureAwait(false);
        await region.StopAsync().ConfigureAwait(false);
        await StartAgainAsync("a clean stop").ConfigureAwait(false);

        var workloads = Workloads(options, schemas, ids);
        var results = workloads.ToDictionary(w => w.What, _ => new List<ClosedLoopResult>());
        var barePort = FreePorts.Block(1);
        var bodyBytes = Length(region.RegistryPort, HttpConnection.Request("GET", $"/schemas/ids/{ids[0]}"));
        for (var round = 1; round <= options.Rounds; round++)
        {
            foreach (var (what, next) in workloads)
            {
                Progress($"{schemas} schemas, round {round} of {options.Rounds}: {what}");
                results[what].Add(next is null ? Bare(options, barePort, bodyBytes) : Load(options, region.RegistryPort, region.Pid, next));
            }
        }

        var bare = results[BareName];
        workloads.ForEach(w => Row(schemas, w.What, results[w.What], bare));
        return 0;

        async Task StartAgainAsync(string end)
        {
            var ready = await region.StartAsync(Data).ConfigureAwait(false);
            notes.Add($"{schemas} schemas: ready {ready.TotalSeconds:F2} s after {end}, first schema by id {FirstAnswer(region.RegistryPort, ids[0]).TotalMilliseconds:F0} ms later; resident {Resident(region.Pid):F0} MB");
        }
    }

    /// <summary>The requests of each kind, in the order of the table; null for the bare endpoint.</summary>
    internal static List<(string What, Func<int, int, byte[]>? Next)> Workloads(RegistryBenchOptions options, int schemas, List<int> ids)
    {
        var byId = ids.ConvertAll(id => HttpConnection.Request("GET", $"/schemas/ids/{id}"));

        // Connections that draw the same numbers would ask for the same schemas at the same time, which the registry then has in its cache.
        var chance = Enumerable.Range(0, options.Connections).Select(static seed => new Random(seed)).ToArray();
        var registered = new int[options.Connections];
        int Any(int connection) => chance[connection].Next(schemas);
        byte[] Post(string path, int schema, string text) => HttpConnection.Request("POST", string.Format(CultureInfo.InvariantCulture, path, SchemaSet.Subject(schema)), SchemaSet.Body(text));
        byte[] Known(string path, int schema) => Post(path, schema, SchemaSet.Text(schema));
        byte[] Next(string path, int schema) => Post(path, schema, SchemaSet.Next(schema));
        return
        [
            (BareName, null),
            ("schema by id", (connection, _) => byId[Any(connection)]),
            ("latest version", (connection, _) => HttpConnection.Request("GET", $"/subjects/{SchemaSet.Subject(Any(connection))}/versions/latest")),
            ("lookup", (connection, _) => Known("/subjects/{0}", Any(connection))),
            ("compatibility check", (connection, _) => Next("/compatibility/subjects/{0}/versions/latest", Any(connection))),
            ("register what is there", (connection, _) => Known("/subjects/{0}/versions", Any(connection))),

            // Subjects of their own, after all that were filled.
            ("register new", (connection, _) => Known("/subjects/{0}/versions",
                schemas + (((registered[connection]++ * options.Connections) + connection + 1) * SchemaSet.VersionsPerSubject))),
        ];
    }

    private static ClosedLoopResult Load(RegistryBenchOptions options, int port, int pid, Func<int, int, byte[]> next)
    {
        var result = ClosedLoop.Run(port, pid, options.Connections, TimeSpan.FromSeconds(options.WarmUpSeconds), TimeSpan.FromSeconds(options.Seconds), next);
        return result.Unexpected == 0 ? result : throw new LoadException($"{result.Unexpected} answers were not 200");
    }

    private static ClosedLoopResult Bare(RegistryBenchOptions options, int port, int bodyBytes)
    {
        using var bare = BareEndpoint.Start(port, bodyBytes);
        var request = HttpConnection.Request("GET", "/schemas/ids/1");
        var result = Load(options, port, bare.Id, (_, _) => request);
        bare.StandardInput.Close();
        bare.WaitForExit();
        return result;
    }

    /// <summary>Registers all schemas, and returns their ids. A connection registers all versions of its subjects, in their order. Throws <see cref="LoadException"/>.</summary>
    internal static List<int> Fill(int port, int schemas, int connections)
    {
        var ids = new int[schemas];
        var done = 0;
        try
        {
            Parallel.For(0, connections, new ParallelOptions { MaxDegreeOfParallelism = connections }, Register);
            return [.. ids];
        }
        catch (AggregateException e)
        {
            throw new LoadException($"not all schemas can be registered: {e.InnerExceptions[0].Message}", e);
        }

        void Register(int connection)
        {
            using var http = new HttpConnection(port);
            foreach (var schema in Enumerable.Range(0, schemas).Where(schema => schema / SchemaSet.VersionsPerSubject % connections == connection))
            {
                var (status, body) = http.Ask(HttpConnection.Request("POST", $"/subjects/{SchemaSet.Subject(schema)}/versions", SchemaSet.Body(SchemaSet.Text(schema))));
                if (status != 200)
                {
                    throw new LoadException($"schema {schema} is refused: {status} {Encoding.UTF8.GetString(body.Span)}");
                }

                using var answer = JsonDocument.Parse(body);
                ids[schema] = answer.RootElement.GetProperty("id").GetInt32();
                if (Interlocked.Increment(ref done) is var n && n % 10_000 == 0)
                {
                    Progress($"{n} of {schemas}");
                }
            }
        }
    }

    /// <summary>The length of the body with which a request is answered.</summary>
    internal static int Length(int port, byte[] request)
    {
        using var http = new HttpConnection(port);
        return http.Ask(request).Body.Length;
    }

    private static TimeSpan FirstAnswer(int port, int id)
    {
        var since = Stopwatch.GetTimestamp();
        using var http = new HttpConnection(port);
        var (status, _) = http.Ask(HttpConnection.Request("GET", $"/schemas/ids/{id}"));
        return status == 200 ? Stopwatch.GetElapsedTime(since) : throw new LoadException($"id {id} is gone: {status}");
    }

    private static double Resident(int pid) => new ProcessCost(pid).ResidentBytes / 1e6;

    private static void Row(int schemas, string what, List<ClosedLoopResult> rounds, List<ClosedLoopResult> bare)
    {
        double Of(Func<ClosedLoopResult, double> figure) => Median.Of(rounds.Select(figure));
        string Ms(double percentile) => Of(r => r.Latency.Millis(percentile)).ToString("F2", CultureInfo.InvariantCulture);

        // Round by round, because what a machine gives changes from one minute to the next.
        string Ratio(Func<ClosedLoopResult, double> figure) => Median.Of(rounds.Zip(bare, (r, b) => figure(r) / figure(b))).ToString("F2", CultureInfo.InvariantCulture);
        Console.WriteLine($"| {schemas} | {what} | {Of(r => r.PerSecond):F0} | {Of(r => r.PerServerCore):F0} | {Ms(50)} | {Ms(99)} | {Ratio(r => r.PerSecond)} | {Ratio(r => r.PerServerCore)} |");
    }

    private static void Progress(string text) => Console.Error.WriteLine($"registry: {text}");
}
