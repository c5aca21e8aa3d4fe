using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Clients;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Operating;

/// <summary>Starts the machines of a plan, and creates its clusters, topics and bundle with `fed`.</summary>
internal sealed class SetUp(World world, Fed fed)
{
    private readonly Plan _plan = world.Plan;

    /// <summary>The arguments that create a topic with its mirrors.</summary>
    public static string CreationOf(TopicPlan topic, Plan plan, string home) =>
        $"topic create {topic} --partitions {TopicPlan.Partitions} {PlacementOf(plan, home, topic.IsInBundle, topic.MaxMirrors)} "
        + "--accept-duplicates " + string.Join(' ', SettingsOf(topic).Select(static setting => $"--config {setting}"));

    /// <summary>The options for a home, and mirrors in the other regions.</summary>
    public static string PlacementOf(Plan plan, string home, bool isInBundle = false, int maxMirrors = int.MaxValue) =>
        $"--home {home} --mirror {string.Join(',', plan.Regions.Except([home]).Take(maxMirrors))} "
        + $"--failover {(plan.Has(Feature.AutoFailover) && !(isInBundle && plan.HasBundleOnKafka) ? "auto" : "manual")}";

    public async Task RunAsync()
    {
        world.Machines.ForEach(static machine => machine.Start());
        await World.EventuallyAsync("start", () => Task.FromResult(world.Machines.Find(static machine => !machine.IsStarted)?.Name));
        foreach (var cluster in _plan.Clusters.Where(static cluster => cluster.Name != cluster.Region))
        {
            var brokers = string.Join(',', world.BrokersOf(cluster.Name).Select(static broker => broker.BrokerAddress));
            await fed.UntilDoneAsync($"cluster add {cluster.Name} --region {cluster.Region} --bootstrap {brokers}");
        }

        var regions = PlacementOf(_plan, _plan.Home, isInBundle: true);
        foreach (var topic in _plan.Topics.Where(static topic => topic is { IsLocal: false, PlainName: null }))
        {
            var isOfClient = _plan.Has(Feature.Policies) && topic == _plan["orders"];
            await (isOfClient ? CreateAsClientAsync(topic) : fed.UntilDoneAsync(CreationOf(topic, _plan, _plan.Home)));
        }

        if (_plan.Has(Feature.ActiveActive))
        {
            await CreateActiveActiveAsync(_plan.Topics.FindAll(static topic => topic.PlainName is not null));
        }

        if (_plan.Has(Feature.Bundle))
        {
            await fed.UntilDoneAsync($"topic create {Plan.SpareTopic} --partitions 1 {regions}");
            await fed.UntilDoneAsync($"bundle create app --prefix {Plan.BundlePrefix} {regions}");
        }
    }

    private Task CreateActiveActiveAsync(List<TopicPlan> parts)
    {
        var writers = parts.ConvertAll(static part => part.FirstHome);
        var options = _plan.Regions.Except(writers).Select(static region => $"--mirror {region}")
            .Concat(SettingsOf(parts[0]).Select(static setting => $"--config {setting}"));
        return fed.UntilDoneAsync($"topic create {Plan.ActiveActiveTopic} --partitions {TopicPlan.Partitions} "
            + $"--active-active {string.Join(',', writers)} {string.Join(' ', options)}");
    }

    /// <summary>The topic gets its mirrors from a policy. Only then can it have the settings that need a mirror.</summary>
    private async Task CreateAsClientAsync(TopicPlan topic)
    {
        var regions = string.Join(',', _plan.Regions);
        await fed.UntilDoneAsync($"policy set demo data-regions={regions}");
        await fed.UntilDoneAsync($"policy set demo/{topic} mirrors={regions}");
        var request = new CreateTopicsRequest { TimeoutMs = 5_000 };
        request.Topics.Add(new() { Name = topic.Name, NumPartitions = TopicPlan.Partitions, ReplicationFactor = -1 });
        foreach (var setting in SettingsOf(topic with { HasRpoZero = false }).Select(static setting => setting.Split('=')))
        {
            request.Topics[0].Configs.Add(new() { Name = setting[0], Value = setting[1] });
        }

        await world.AskAsync(_plan.Home, $"create {topic}", client => client.CallAsync(request, 7, static (CreateTopicsResponse answer) =>
            answer.Topics[0].ErrorCode == (short)ErrorCode.TopicAlreadyExists ? default : answer.Topics[0].ErrorCode));
        await World.EventuallyAsync("N6", () => Task.FromResult(
            world.Find(topic) is { HomeId: not null } found && found.Mirrors.Length == _plan.Regions.Count - 1 ? null : "no mirrors"));
        var (mode, rpo) = (_plan.Has(Feature.AutoFailover) ? "auto" : "manual", topic.HasRpoZero ? " --config rpo.max=0" : "");
        await fed.UntilDoneAsync($"topic alter {topic} --accept-duplicates --failover {mode}{rpo}");
    }

    private static IEnumerable<string> SettingsOf(TopicPlan topic) =>
    [
        .. topic.IsCompacted ? ["cleanup.policy=compact", "min.cleanable.dirty.ratio=0.01", "segment.ms=4000"] : (string[])[],
        .. topic.IsTiered ? ["remote.storage.enable=true", "local.retention.ms=4000", "segment.ms=4000"] : (string[])[],
        .. topic.HasAppendTime ? ["message.timestamp.type=LogAppendTime"] : (string[])[],
        .. topic.HasRpoZero ? ["rpo.max=0"] : (string[])[],
    ];
}
