using System.Diagnostics;
using Loadtests.Bench;
using Loadtests.Measure;
using Loadtests.Registry;
using Loadtests.Scenarios;

namespace Loadtests.Costs;

/// <summary>The row about the schema registry of one `fed run` with all roles. The bare endpoint gets the same requests, and its answers have the same length.</summary>
internal static class RegistryRow
{
    private const int Connections = 8;
    private const string Bare = "bare Kestrel";

    public static async Task<Figure[]> MeasureAsync(CostsOptions options, Started started)
    {
        var region = started.Add(static () => new BenchRegion("os"));
        await region.StartAsync("data").ConfigureAwait(false);
        var (port, schemas) = (region.RegistryPort, options.Schemas);
        RegistryBenchCommand.Fill(port, schemas, Connections);
        var memory = new ProcessCost(region.Pid).ResidentBytes / 1e6;

        // The requests are created beforehand, because that would take a large part of the processors.
        var requests = Enumerable.Range(0, schemas).Select(static i => HttpConnection.Request("POST", $"/subjects/{SchemaSet.Subject(i)}", SchemaSet.Body(SchemaSet.Text(i)))).ToArray();
        new Random(1).Shuffle(requests);
        var first = LookUpEach(port, requests);

        var barePort = FreePorts.Block(1);
        using var bare = BareEndpoint.Start(barePort, RegistryBenchCommand.Length(port, requests[0]));
        try
        {
            List<double> ours = [], theirs = [];
            for (var round = 1; round <= options.Rounds; round++)
            {
                var warmUp = round == 1 ? options.WarmUpOf(isKafka: false) : 0.3;
                ours.Add(Load(port, region.Pid, warmUp));
                theirs.Add(Load(barePort, bare.Id, warmUp));
                CostsCommand.Progress($"lookups: round {round}: {ours[^1]:F0}/s, {Bare} {theirs[^1]:F0}/s");
            }

            return
            [
                new($"memory after registering {schemas:N0} schemas", " MB", [memory], Aim.AtMost(400)),
                new("the first lookup of each schema", "/s", [first], Aim.AtLeast(0.6), Bare, [Median.Of(theirs)]),
                new("further lookups", "/s", ours, Aim.AtLeast(0.6), Bare, theirs),
            ];
        }
        finally
        {
            bare.Kill();
        }

        double Load(int at, int pid, double warmUp)
        {
            var result = ClosedLoop.Run(
                at, pid, Connections, TimeSpan.FromSeconds(warmUp), TimeSpan.FromSeconds(options.Seconds), (connection, i) => requests[((i * Connections) + connection) % schemas]);
            return result.Unexpected == 0 ? result.PerSecond : throw new LoadException($"{result.Unexpected} answers were not 200");
        }
    }

    /// <summary>Sends each request once, and returns the requests per second.</summary>
    private static double LookUpEach(int port, byte[][] requests)
    {
        var since = Stopwatch.GetTimestamp();
        var connections = Enumerable.Range(0, Connections).Select(connection => Task.Factory.StartNew(
            () =>
            {
                using var http = new HttpConnection(port);
                return requests.Where((_, i) => i % Connections == connection).Count(request => http.Ask(request).Status != 200);
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default));
        var wrong = Task.WhenAll(connections).GetAwaiter().GetResult().Sum();
        return wrong == 0 ? requests.Length / Stopwatch.GetElapsedTime(since).TotalSeconds : throw new LoadException($"{wrong} answers were not 200");
    }
}
