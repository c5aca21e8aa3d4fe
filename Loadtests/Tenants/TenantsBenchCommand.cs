using System.Diagnostics;
using Loadtests.Bench;
using Loadtests.Load;
using Loadtests.Measure;
using Loadtests.Scenarios;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Loadtests.Tenants;

/// <summary>
/// `tenants`: a region with many tenants beside one in which a single tenant has all their topics. Both have the same number of clients. Prints one Markdown
/// table; progress goes to standard error.
/// </summary>
internal static class TenantsBenchCommand
{
    private const short CreateTopicsVersion = 7;
    private const int CreateTopicsMs = 30_000;

    /// <summary>Longer than the gateway and the broker may take.</summary>
    private static readonly TimeSpan CreateTopicsLimit = TimeSpan.FromMilliseconds(2 * CreateTopicsMs);

    public static Task<int> RunAsync(TenantsBenchOptions options)
    {
        var region = new BenchRegion("batch");
        return UntilInterrupted.RunAsync(region, () => MeasureAsync(region, options));
    }

    private static async Task<int> MeasureAsync(BenchRegion region, TenantsBenchOptions options)
    {
        TenantSet[] sets =
        [
            await CreateAsync(region, $"{options.Tenants:N0} tenants, {options.Topics:N0} topics each", "many", options.Tenants, options).ConfigureAwait(false),
            await CreateAsync(region, $"1 tenant, {options.Tenants * options.Topics:N0} topics", "one", 1, options).ConfigureAwait(false),
        ];
        await InTurn.RunAsync(options.Rounds, sets, "start, memory, Metadata", TimeSpan.FromSeconds(2 * options.Seconds), set => MeasureAsync(region, set, options)).ConfigureAwait(false);

        Console.WriteLine($"{options.Tenants:N0} clients with a connection each, one request at a time; {Environment.ProcessorCount} processors shared by servers and clients");
        Console.WriteLine();
        Console.WriteLine(TenantsBenchTable.Text(sets, options.Topics));
        return 0;
    }

    /// <summary>Starts the region with new data, creates tenants and topics, and stops it.</summary>
    private static async Task<TenantSet> CreateAsync(BenchRegion region, string name, string data, int tenants, TenantsBenchOptions options)
    {
        await Console.Error.WriteLineAsync($"creating {name}").ConfigureAwait(false);
        await region.StartAsync(data).ConfigureAwait(false);
        var since = Stopwatch.GetTimestamp();
        var credentials = await BenchTenants.CreateAsync(region.Url, Enumerable.Range(0, tenants).Select(static i => $"tenant-{i}")).ConfigureAwait(false);
        var createdTenants = Stopwatch.GetElapsedTime(since);
        var listeners = Enumerable.Range(0, options.Tenants).Select(i => credentials[i % tenants])
            .Select(credential => new Listener(region.Scram, credential.Username, credential.Password)).ToList();
        var clients = await ManyConnections.OpenAsync(listeners).ConfigureAwait(false);
        since = Stopwatch.GetTimestamp();
        for (var i = 0; i < clients.Length; i++)
        {
            await CreateTopicsAsync(clients[i], TopicsOf(i, options)).ConfigureAwait(false);
        }

        var createdTopics = Stopwatch.GetElapsedTime(since);
        await ManyConnections.CloseAsync(clients).ConfigureAwait(false);
        await region.StopAsync().ConfigureAwait(false);
        return new(name, data, listeners, options.Tenants / tenants * options.Topics) { CreatedTenants = createdTenants, CreatedTopics = createdTopics };
    }

    private static async Task MeasureAsync(BenchRegion region, TenantSet set, TenantsBenchOptions options)
    {
        var measured = TimeSpan.FromSeconds(options.Seconds);
        set.Started.Add((await region.StartAsync(set.Data).ConfigureAwait(false)).TotalSeconds);
        var cost = new ProcessCost(region.Pid);
        set.Memory.Add(cost.ResidentBytes / 1e6);
        var clients = await ManyConnections.OpenAsync(set.Clients).ConfigureAwait(false);
        set.OwnMetadata.Add(await MetadataLoad.RunAsync(clients, i => TopicsOf(i, options), options.Topics, measured).ConfigureAwait(false));
        set.MemoryInUse.Add(cost.ResidentBytes / 1e6);
        set.AllMetadata.Add(await MetadataLoad.RunAsync(clients, static _ => null, set.TopicsOfTenant, measured).ConfigureAwait(false));
        await ManyConnections.CloseAsync(clients).ConfigureAwait(false);
        await region.StopAsync().ConfigureAwait(false);
    }

    /// <summary>The topics that a client creates and later asks for. No other client has topics of these names, so that one tenant can have all of them.</summary>
    private static IEnumerable<string> TopicsOf(int client, TenantsBenchOptions options) =>
        Enumerable.Range(client * options.Topics, options.Topics).Select(static i => $"topic-{i}");

    private static async Task CreateTopicsAsync(FrameClient client, IEnumerable<string> names)
    {
        var request = new CreateTopicsRequest
        {
            TimeoutMs = CreateTopicsMs,
            Topics = [.. names.Select(static name => new CreateTopicsRequest.CreatableTopic { Name = name, NumPartitions = 1, ReplicationFactor = -1 })],
        };
        using var late = new CancellationTokenSource(CreateTopicsLimit);
        try
        {
            var version = await client.NegotiateAsync<CreateTopicsRequest>(maxVersion: CreateTopicsVersion, cancel: late.Token).ConfigureAwait(false);
            using var answer = await client.CallAsync<CreateTopicsRequest, CreateTopicsResponse>(request, version, late.Token).ConfigureAwait(false);
            if (answer.Message.Topics.Find(static topic => topic.ErrorCode != 0) is { } refused)
            {
                throw new LoadException($"topic {refused.Name} cannot be created: {(ErrorCode)refused.ErrorCode} {refused.ErrorMessage}");
            }
        }
        catch (OperationCanceledException e)
        {
            throw new LoadException($"topics could not be created within {CreateTopicsLimit.TotalSeconds:0} s", e);
        }
    }
}
