using System.Text.Json;
using Loadtests.Bench;
using Loadtests.Costs;
using Loadtests.Scenarios;
using static Loadtests.Production.ProductionLoad;
using Results = System.Collections.Generic.Dictionary<string, System.Collections.Generic.List<System.Func<string, double>>>;

namespace Loadtests.Production;

/// <summary>
/// `production`: a region as it is installed, beside three brokers of Apache Kafka. Prints one Markdown table; progress goes to standard
/// error. A load that fails does not stop the others, but the exit code is then 1. A missed aim is no failure.
/// </summary>
internal sealed class ProductionCommand(ProductionOptions options)
{
    /// <summary>In this time before each round, clients connect and buffers grow.</summary>
    private const double LeadSeconds = 1;

    /// <summary>Both systems delete old segments soon, so that the disk does not fill.</summary>
    private static readonly string[] Retention = ["log.retention.check.interval.ms=3000", "log.segment.delete.delay.ms=1000"];

    /// <summary>After this time without writes, retention deletes nothing that a consumer is about to read.</summary>
    private static readonly TimeSpan RetentionEnd = TimeSpan.FromSeconds(8);

    private readonly Started _started = new();
    private readonly CostTable _table = new();
    private readonly List<string> _warmUps = [];

    public Task<int> RunAsync() => UntilInterrupted.RunAsync(_started, MeasureAllAsync);

    private async Task<int> MeasureAllAsync()
    {
        // The systems run one after the other: three idle brokers of Apache Kafka take a large part of a small machine.
        var loads = Array.FindAll(All, load => options.Loads.Contains(load.Name));
        var compared = Array.FindAll(loads, load => options.HasKafka && load.Rows.Any(static row => row.IsCompared));
        var ours = await MeasureAsync("Federation", StartRegionAsync, loads).ConfigureAwait(false);
        var theirs = compared.Length > 0 ? await MeasureAsync(ApacheKafka.Name, StartKafkaAsync, compared).ConfigureAwait(false) : [];
        foreach (var load in loads.Where(load => ours.ContainsKey(load.Name)))
        {
            load.FiguresOf(ours[load.Name], ApacheKafka.Name, theirs.GetValueOrDefault(load.Name)).ToList().ForEach(_table.Add);
        }

        Console.WriteLine(
            $"{options.Program ?? "This tree's Release build"}; {Environment.ProcessorCount} processors shared by servers and clients; " +
            $"{options.Rounds} rounds of {options.Seconds} s\n\n{_table}\n\nWarm-up: {string.Join("; ", _warmUps)}");
        return _table.HasGap ? 1 : 0;
    }

    private async Task<Servers> StartRegionAsync()
    {
        var properties = $"properties: {{ {string.Join(", ", Retention).Replace("=", ": ", StringComparison.Ordinal)} }}";
        var region = _started.Add(() => new InstalledRegion(options));
        await region.InitAsync().ConfigureAwait(false);
        return new(await region.StartAsync(properties).ConfigureAwait(false), region.Pids);
    }

    private async Task<Servers> StartKafkaAsync()
    {
        // Apache Kafka gets the same kind of certificate.
        var files = _started.Add(() => new InstalledRegion(options));
        await files.InitAsync().ConfigureAwait(false);
        var kafka = _started.Add(() => new ApacheKafka(options.Peers, InstalledRegion.Machines));
        var place = await kafka.StartEncryptedAsync(files.Certificates, ["min.insync.replicas=2", .. Retention]).ConfigureAwait(false);
        return new(place, kafka.Pids);
    }

    /// <summary>Starts a system, measures the loads, and ends it. The result lacks the loads that have failed.</summary>
    private async Task<Results> MeasureAsync(string system, Func<Task<Servers>> start, ProductionLoad[] loads)
    {
        CostsCommand.Progress($"{system} starts");
        var (starting, results) = (start(), new Results());
        foreach (var load in loads)
        {
            try
            {
                results[load.Name] = await LoadAsync(await starting.ConfigureAwait(false), load).ConfigureAwait(false);
            }
            catch (Exception e) when (e is LoadException or IOException or JsonException)
            {
                CostsCommand.Progress($"{system}: {load.Name} has failed: {e.Message}");
                _table.AddGap($"{system}: {load.Name}", e.Message);
            }
        }

        await _started.EndAllAsync().ConfigureAwait(false);
        return results;
    }

    private async Task<List<Func<string, double>>> LoadAsync(Servers servers, ProductionLoad load)
    {
        if (load == Fetch)
        {
            if (!options.Loads.Contains(Produce.Name))
            {
                await RunOnceAsync(Produce, options.Seconds, isMeasured: false).ConfigureAwait(false);
            }

            await Task.Delay(RetentionEnd).ConfigureAwait(false);
        }

        // The warm-up creates the topic, whose leaders may refuse the first requests.
        var (costs, ceiling) = (new List<double>(), load.CostCeiling(Environment.ProcessorCount));
        while (!WarmUp.IsOver(costs, ceiling) && costs.Count < WarmUp.MaxSteps)
        {
            var step = await RunOnceAsync(load, Math.Max(0.1, options.WarmUpSeconds), isMeasured: false).ConfigureAwait(false);
            costs.Add(step(load.CostKey));
            CostsCommand.Progress($"{servers.Place}: {load.Name}: warm-up: {load.CostKey} {costs[^1]:0.##}");
        }

        var verdict = WarmUp.IsOver(costs, ceiling) ? "" : ", **and not warm yet**";
        _warmUps.Add($"{servers.Place}, {load.Name}: {costs.Count * options.WarmUpSeconds} s{verdict}");
        var rounds = new List<Func<string, double>>();
        while (rounds.Count < options.Rounds)
        {
            rounds.Add(await RunOnceAsync(load, options.Seconds, isMeasured: true).ConfigureAwait(false));
            var figures = string.Join(", ", load.Rows.Select(row => $"{row.Key} {rounds[^1](row.Key):0.##}"));
            CostsCommand.Progress($"{servers.Place}: {load.Name}: round {rounds.Count}: {figures}");
        }

        return rounds;

        Task<Func<string, double>> RunOnceAsync(ProductionLoad run, double seconds, bool isMeasured) =>
            new Kload(options.Peers, _started) { AllowsErrors = !isMeasured }
                .RunAsync(run.Command, servers.Place, LeadSeconds, seconds, $"{run.Options} --pid {string.Join(',', servers.Pids)}");
    }

    private sealed record Servers(Place Place, IEnumerable<int> Pids);
}
