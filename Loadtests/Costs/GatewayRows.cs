using System.Diagnostics;
using Loadtests.Bench;
using Loadtests.Load;
using Loadtests.Measure;

namespace Loadtests.Costs;

/// <summary>The rows about one `fed run` with all roles, beside one broker of Apache Kafka. Both run all the time, and get their load in turn.</summary>
internal sealed class GatewayRows(CostsOptions options, Started started)
{
    private const int Partitions = 8;

    /// <summary>In this time before each measurement, clients connect and buffers grow.</summary>
    private const double LeadSeconds = 0.3;

    private const int ConnectionsAtOnce = 64;

    private readonly Kload _kload = new(options.Peers, started);
    private Task<Servers>? _servers;
    private int _topics;

    private Task<Servers> ServersAsync => _servers ??= StartAsync();

    public async Task<Figure[]> ProduceAsync()
    {
        var servers = await ServersAsync.ConfigureAwait(false);
        var rounds = await CompareAsync("produce", servers.Open, servers.Direct, WriteAsync).ConfigureAwait(false);
        return [new("produce through the gateway, 8 connections", " MB/s", rounds.Ours, Aim.AtLeast(0.9), "direct", rounds.Other)];
    }

    public async Task<Figure[]> FetchAsync()
    {
        var servers = await ServersAsync.ConfigureAwait(false);
        var figures = new List<Figure>();
        await WithRecordsAsync(servers.Open, servers.Kafka?.Open, async topic =>
        {
            foreach (var connections in (int[])[8, 1])
            {
                var rounds = await CompareAsync(
                    $"fetch × {connections}", servers.Open, servers.Kafka?.Open, (place, seconds) => ReadAsync(place, topic, connections, seconds), isWarm: figures.Count > 0)
                    .ConfigureAwait(false);
                var name = $"fetch through the gateway, {connections} connection{(connections == 1 ? "" : "s")}";
                figures.Insert(0, new(name, " MB/s", rounds.Ours, Aim.AtLeast(1), ApacheKafka.Name, rounds.Other));
            }
        }).ConfigureAwait(false);
        return [.. figures];
    }

    public async Task<Figure[]> TlsAsync()
    {
        var servers = await ServersAsync.ConfigureAwait(false);
        var (ours, kafka) = (servers.Tls, servers.Kafka?.Tls);
        var written = await CompareAsync("produce", ours, kafka, WriteAsync).ConfigureAwait(false);
        List<Figure> figures = [new("produce with TLS and SASL, 8 connections", " MB/s", written.Ours, Aim.AtLeast(3), ApacheKafka.Name, written.Other)];
        await WithRecordsAsync(ours, kafka, async topic =>
        {
            var read = await CompareAsync("fetch", ours, kafka, (place, seconds) => ReadAsync(place, topic, 8, seconds)).ConfigureAwait(false);
            figures.Add(new("fetch with TLS and SASL, 8 connections", " MB/s", read.Ours, Aim.AtLeast(2.5), ApacheKafka.Name, read.Other));
        }).ConfigureAwait(false);
        return [.. figures];
    }

    public async Task<Figure[]> ConnectionsAsync()
    {
        var servers = await ServersAsync.ConfigureAwait(false);
        var (cost, costs) = (new ProcessCost(servers.Pid), new List<double>());
        var rounds = await CompareAsync("new connections", servers.Tls, other: null, async (place, seconds) =>
        {
            cost.Start();
            var (since, opened) = (Stopwatch.GetTimestamp(), 0);
            for (; Stopwatch.GetElapsedTime(since).TotalSeconds < seconds; opened += ConnectionsAtOnce)
            {
                var clients = await ManyConnections.OpenAsync([.. Enumerable.Repeat(place.Listener, ConnectionsAtOnce)]).ConfigureAwait(false);
                await ManyConnections.CloseAsync(clients).ConfigureAwait(false);
            }

            costs.Add(cost.Stop().Cpu.TotalMilliseconds / opened);
            return opened / Stopwatch.GetElapsedTime(since).TotalSeconds;
        }).ConfigureAwait(false);
        return
        [
            new("new connections with TLS and SCRAM", "/s", rounds.Ours, Aim.AtLeast(1000)),
            new("the server's processor time for one of them", " ms", costs[^options.Rounds..], Aim: null),
        ];
    }

    private async Task<Servers> StartAsync()
    {
        var region = started.Add(static () => new BenchRegion("os"));
        await region.StartAsync("data").ConfigureAwait(false);
        var credential = (await BenchTenants.CreateAsync(region.Url, ["bench"]).ConfigureAwait(false))[0];
        var kafka = options.HasKafka && options.Rows.Any(static row => row is "fetch" or "tls") ? started.Add(() => new ApacheKafka(options.Peers, brokers: 1)) : null;
        await (kafka?.StartAsync(region.MachineCertificates) ?? Task.CompletedTask).ConfigureAwait(false);
        var tls = new Listener(region.Tls, credential.Username, credential.Password, region.AuthorityFile);
        return new(region.Pid, new("direct", new(region.Broker)), new("gateway", new(region.Open)), new("gateway, TLS", tls), kafka);
    }

    /// <summary>Warms both places up, and then measures them in turn.</summary>
    /// <param name="measure">Loads a place for some seconds, and returns its figure.</param>
    /// <param name="isWarm">They have had this kind of load before.</param>
    private async Task<(List<double> Ours, List<double>? Other)> CompareAsync(
        string what, Place ours, Place? other, Func<Place, double, Task<double>> measure, bool isWarm = false)
    {
        Place[] places = other is null ? [ours] : [ours, other];
        foreach (var place in isWarm ? [] : places)
        {
            // In pieces, so that the records of one are deleted before the next.
            const double Piece = 3;
            for (var left = options.WarmUpOf(place.IsKafka); left > 0; left -= Piece)
            {
                CostsCommand.Progress($"{place}: {what}: warm-up: {await measure(place, Math.Min(left, Piece)).ConfigureAwait(false):F0}");
            }
        }

        var rounds = places.ToDictionary(static place => place, static _ => new List<double>());
        for (var round = 1; round <= options.Rounds; round++)
        {
            foreach (var place in places)
            {
                rounds[place].Add(await measure(place, options.Seconds).ConfigureAwait(false));
                CostsCommand.Progress($"{place}: {what}: round {round}: {rounds[place][^1]:F0}");
            }
        }

        return (rounds[ours], other is null ? null : rounds[other]);
    }

    /// <summary>Each measurement has a new topic and deletes it, so that its records do not have to be written to the disk during the next ones.</summary>
    private async Task<double> WriteAsync(Place place, double seconds)
    {
        var topic = $"written-{++_topics}";
        var figures = await _kload.RunAsync("produce", place, LeadSeconds, seconds, $"--topic {topic} --create --partitions {Partitions} --connections 8").ConfigureAwait(false);
        await BenchTopics.DeleteAsync(place.Listener, topic).ConfigureAwait(false);
        return figures("mb_per_s");
    }

    private async Task<double> ReadAsync(Place place, string topic, int connections, double seconds) =>
        (await _kload.RunAsync("fetch", place, LeadSeconds, seconds, $"--topic {topic} --repeat --connections {connections}").ConfigureAwait(false))("mb_per_s");

    /// <summary>Runs measurements while both places have a topic with records in the page cache.</summary>
    private async Task WithRecordsAsync(Place ours, Place? other, Func<string, Task> measure)
    {
        var topic = $"read-{++_topics}";
        Place[] places = other is null ? [ours] : [ours, other];
        foreach (var place in places)
        {
            await _kload.RunAsync("produce", place, 0, 60, $"--topic {topic} --create --partitions {Partitions} --connections 8 --gigabytes 0.25").ConfigureAwait(false);
        }

        await measure(topic).ConfigureAwait(false);
        foreach (var place in places)
        {
            await BenchTopics.DeleteAsync(place.Listener, topic).ConfigureAwait(false);
        }
    }

    private sealed record Servers(int Pid, Place Direct, Place Open, Place Tls, ApacheKafka? Kafka);
}
