using Federation.Core.Grants;
using Federation.Core.Groups;
using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Clients;
using Tests.Simulation.Federated.Operating;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Grants;

/// <summary>The second tenant, which attaches `orders` and the bundle's input, with its clients and its operator's commands.</summary>
internal sealed class ReadingTenant
{
    public const string Name = "billing";
    public const string Principal = "reader";

    private const sbyte GroupResource = 32;

    private readonly World _world;
    private readonly Fed _fed;

    public ReadingTenant(World world)
    {
        (_world, _fed) = (world, new(world));
        var topics = world.Plan.Topics.Where(static topic => topic.Name is "orders" or "app-input");
        Groups = [.. topics.Select(topic => new SharedConsumer(world, topic.Attached()) { IsOfReader = true })];
        Worker = world.Plan.Has(Feature.ShareGroups) ? new(world, Orders) { IsOfReader = true } : null;
        Reader = new(world, Orders, world.Plan.SharedRegion ?? world.Plan.Home) { IsOfReader = true };
    }

    /// <summary>One for each attached topic.</summary>
    public List<SharedConsumer> Groups { get; }

    public QueueWorker? Worker { get; }

    public EpochReader Reader { get; }

    /// <summary>The topic whose sharing is ended and begun again.</summary>
    public TopicPlan Orders => Groups[0].Topic;

    public IEnumerable<Application> Applications => Groups.Concat<Application?>([Worker, Reader]).OfType<Application>();

    /// <summary>The clusters to which it can move.</summary>
    public IEnumerable<ClusterPlan> FreeClusters =>
        _world.Plan.Clusters.Where(one => one != _world.ClusterIn(one.Region, Name) && _world.BrokersOf(one.Name).Count > 0);

    /// <summary>Whether one of its clusters lacks a readable copy of <see cref="Orders"/>.</summary>
    public bool AwaitsCopy => _world.RegionsOf(Orders).Exists(region => _world.Ledger.AwaitsCopy(_world.Find(Orders)!, Name, new(region)));

    public bool Reads(TopicPlan topic) => _world.Ledger.Attached(Name, topic.ClusterName) is not null;

    public async Task SetUpAsync()
    {
        var isOnLast = _world.RandomOf("cluster of the reader").Chance(0.6);
        var cluster = _world.Plan.SharedRegion is not { } region || isOnLast ? _world.Plan.Clusters[^1].Name : region;
        await _fed.CreateTenantAsync(Name, cluster);
        _world.ReaderAccess = await _fed.CreateCredentialAsync(Principal, Name);
        await AttachAllAsync();
        var request = new IncrementalAlterConfigsRequest();
        request.Resources.Add(new() { ResourceType = GroupResource, ResourceName = QueueWorker.Group });
        request.Resources[0].Configs.Add(new() { Name = SettingChecks.StartSetting, Value = "earliest" });
        await AskAsync(_world.Plan.Home, "change a group", client =>
            client.CallAsync(request, 1, static (IncrementalAlterConfigsResponse answer) => answer.Responses[0].ErrorCode));
        await AwaitSettingAsync();
    }

    /// <summary>The tenant has no topic of its own, so the shared ones have to bring its group's setting to other regions (N8).</summary>
    public Task AwaitSettingAsync() => Task.WhenAll(_world.RegionsOf(Orders).Select(region => World.EventuallyAsync("N8", async () =>
    {
        var request = new DescribeConfigsRequest();
        request.Resources.Add(new() { ResourceType = GroupResource, ResourceName = QueueWorker.Group, ConfigurationKeys = null });
        var answer = await AskAsync(region, "describe a group", client =>
            client.CallAsync(request, 4, static (DescribeConfigsResponse answer) => answer.Results[0].ErrorCode));
        return answer.Results[0].Configs.Exists(static one => one is { Name: SettingChecks.StartSetting, Value: "earliest" })
            ? null : $"the reader's group lacks its setting in {region}";
    })));

    public Task<T> AskAsync<T>(string region, string purpose, Func<KafkaClient, Task<T>> ask) =>
        _world.AskAsync(region, $"{purpose} as {Name}", ask, _world.ReaderAccess);

    public async Task AttachAllAsync()
    {
        foreach (var topic in Groups.Select(static group => group.Topic).Where(topic => !Reads(topic)))
        {
            await World.EventuallyAsync("N6", async () =>
                await AttachAsync(topic, _world.Plan.Home) is 0 or Fed.NotYetEverywhere ? null : $"{topic} cannot be attached");
        }
    }

    public async Task<int> AttachAsync(TopicPlan topic, string region)
    {
        // For its clients, it is a new topic.
        Reader.RewindLater();
        await _fed.RunAsync($"topic grant {topic.OwnName} --tenant demo --to {Name}", region);
        return await _fed.RunAsync($"topic attach demo/{topic.OwnName} --tenant {Name} --as {topic}", region);
    }

    /// <summary>Either side ends the sharing.</summary>
    public Task<int> RevokeAsync(string region) => _fed.RunAsync(
        _world.RandomOf("revocations").Chance(0.7)
            ? $"topic revoke orders --tenant demo --from {Name}" : $"topic detach {Orders} --tenant {Name}",
        region);
}
