using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Simulation.Federated.Clients;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Checks;

/// <summary>Topics and a group keep their effective settings, wherever their home is (N8).</summary>
internal sealed class SettingChecks(World world)
{
    public const string StartSetting = "share.auto.offset.reset";

    /// <summary>The operator changes it for `orders`. It has no effect on the other checks.</summary>
    public const string ChangedSetting = "index.interval.bytes";

    private const sbyte Topic = 2;
    private const sbyte Group = 32;
    private const string GroupSetting = "consumer.session.timeout.ms";

    private static readonly string[] Names =
        ["retention.ms", "max.message.bytes", "cleanup.policy", "message.timestamp.type", "segment.ms", "rpo.max", GroupSetting];

    private readonly Dictionary<string, string> _first = [];

    /// <summary>Gives the groups their settings in one region, and waits until these have travelled.</summary>
    public async Task BeginAsync()
    {
        await SetAsync(world.Plan.Home, GroupMember.Group, GroupSetting, "46000");

        // A share group would skip records in a region that it reaches before its settings do.
        foreach (var region in world.Plan.Has(Feature.ShareGroups) ? world.Plan.Regions : [])
        {
            await SetAsync(region, QueueWorker.Group, StartSetting, "earliest");
            await (QueueWorker.HasDeadLetters(world.Plan)
                ? SetAsync(region, QueueWorker.Group, DeadLetter.TopicSetting, QueueWorker.DeadLetters) : Task.CompletedTask);
        }

        await RequireUnchangedAsync();
    }

    public async Task RequireUnchangedAsync()
    {
        foreach (var topic in world.Plan.Topics)
        {
            // After a fault, a local topic may have been created again, on a cluster with other defaults.
            if (topic.IsLocal && !world.IsCalm)
            {
                _first.Remove(topic.Name);
            }

            await CompareAsync(world.HomeOf(topic), Topic, topic.Name);
        }

        foreach (var region in world.Plan.Has(Feature.Groups) ? world.RegionsOf(world.Plan["orders"]) : [])
        {
            await CompareAsync(region, Group, GroupMember.Group);
        }
    }

    /// <summary>Only a lost disk together with another fault can take all copies of a confirmed change out of reach.</summary>
    public async Task RequireLastChangeAsync(Round round)
    {
        var (orders, values) = (world.Plan["orders"], world.History.SettingValues);
        var settings = await DescribeAsync(world.HomeOf(orders), Topic, orders.Name);
        var found = settings.Configs.Single(static one => one.Name == ChangedSetting).Value!;
        if (!values.ContainsKey(found))
        {
            var isExcused = round.LosesDisks && round.Faults.Count > 1;
            Rules.Require("N8", isExcused, $"{orders} has {ChangedSetting}={found}, not {string.Join(" or ", values.Keys)}");
            Excuse.SettingLostWithDisk.Use();
        }

        values.Clear();
        values[found] = true;
    }

    private Task SetAsync(string region, string group, string name, string value)
    {
        var request = new IncrementalAlterConfigsRequest { Resources = [new() { ResourceType = Group, ResourceName = group }] };
        request.Resources[0].Configs.Add(new() { Name = name, Value = value });
        return world.AskAsync(region, "change a group", client =>
            client.CallAsync(request, 1, static (IncrementalAlterConfigsResponse answer) => answer.Responses[0].ErrorCode));
    }

    private async Task<DescribeConfigsResponse.DescribeConfigsResult> DescribeAsync(string region, sbyte type, string name)
    {
        var request = new DescribeConfigsRequest
        {
            Resources = [new() { ResourceType = type, ResourceName = name, ConfigurationKeys = null }],
        };
        var answer = await world.AskAsync(region, $"describe {name}", client =>
            client.CallAsync(request, 4, static (DescribeConfigsResponse answer) => answer.Results[0].ErrorCode));
        return answer.Results[0];
    }

    private Task CompareAsync(string region, sbyte type, string name) => World.EventuallyAsync("N8", async () =>
    {
        var settings = string.Join(", ", (await DescribeAsync(region, type, name)).Configs.Where(static one => Names.Contains(one.Name))
            .Select(static one => $"{one.Name}={one.Value}").Order(StringComparer.Ordinal));
        _first.TryAdd(name, settings);
        return _first[name] == settings ? null : $"{name} had {_first[name]}, and in {region} it has {settings}";
    });
}
