using Federation.Core.Bundles;
using Federation.Core.Homes;
using Kernel.Machines;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Clients;
using Tests.Simulation.Federated.Following;
using Tests.Simulation.Federated.Grants;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Operating;

internal enum Command
{
    MoveTopic,
    MoveBundle,
    AlterBundle,
    DrainRegion,
    CancelMove,
    Failover,
    MoveTenant,
    CleanUpTenant,
    RemoveMirror,
    AddMirror,
    AddPartitions,
    ChangeFailover,
    ChangeSetting,
    RemoveRegion,
    DeleteRecords,
    DeleteTopic,
    MoveReader,
    Revoke,
    GrantAgain,

    // These and only these need followers.
    SwitchClients,
    SwitchBack,
    DrainClients,
    Drill,
}

/// <summary>An operator who gives the commands of a round. The product may refuse each of them.</summary>
internal sealed class Commands(World world, Round round, Fed fed, Applications applications, Removals removals)
{
    /// <summary>Longer than a fault waits for its step, and than it lasts.</summary>
    private const int MaxWaitForStepMs = 30_000;

    private readonly TopicPlan _orders = world.Plan["orders"];

    /// <summary>The stream of the running command.</summary>
    private Prng _random = null!;

    public async Task RunAsync(IEnumerable<PlannedCommand> commands, ProtocolSteps steps)
    {
        foreach (var planned in commands)
        {
            await steps.AwaitAsync(planned, MaxWaitForStepMs);
            (var command, _random) = (planned.Kind, new(planned.Seed));
            if (!IsPossible(command))
            {
                world.Story.Tell($"{command} is impossible");
                world.Story.Count($"impossible {command}");
                continue;
            }

            var region = _random.Pick(world.Plan.Regions.Except(round.Troubled).DefaultIfEmpty(world.Plan.Home));
            world.History.HasCopiedLogs |= command is Command.RemoveMirror or Command.RemoveRegion;
            applications.Followers?.AreSent |= command is Command.Failover or >= Command.SwitchClients;
            if (await RunAsync(command, region) is 0 or Fed.NotYetEverywhere)
            {
                round.Commands.Add(command);
            }

            steps.Reach($"{command}");
        }
    }

    /// <summary>Under a low limit, the partitions of a mirror lag by different times.</summary>
    public async Task LimitLinksAsync(string rate)
    {
        var regions = world.Plan.Has(Feature.SlowLinks) ? world.Plan.Regions : [];
        await Task.WhenAll(regions.SelectMany(from => regions.Except([from])
            .Select(to => fed.UntilDoneAsync($"mirror limit {rate} --from {from} --to {to}"))));
    }

    private bool IsPossible(Command command) => command switch
    {
        Command.MoveBundle or Command.AlterBundle => world.Plan.Has(Feature.Bundle),
        Command.CleanUpTenant => OldCopies().Any(),
        Command.Failover => TroubledHomes().Any(),
        Command.MoveTenant => FreeClusters().Any(),

        // A topic whose only disk is lost has to be deleted, which would end the run.
        Command.RemoveMirror => world.RegionsOf(_orders).Count > 2,
        Command.RemoveRegion => world.RegionsOf(_orders).Count > 2 && round.RemovedRegion is null,
        Command.ChangeFailover => world.Plan.Regions.Count > 2,
        Command.DeleteRecords or Command.DeleteTopic => world.Plan.Has(Feature.Deletions),
        Command.AddMirror => world.RegionsOf(_orders).Count < world.Plan.Regions.Count,
        Command.MoveReader => applications.Reading?.FreeClusters.Any() == true,
        Command.Revoke => applications.Reading?.Reads(_orders) == true,
        Command.GrantAgain => applications.Reading?.Reads(_orders) == false,
        >= Command.SwitchClients when applications.Followers is null => false,
        Command.SwitchBack => !applications.Followers!.Routing.Routes.WithoutReturns().Switches.IsEmpty,
        _ => true,
    };

    private IEnumerable<string> TroubledHomes() =>
        world.Plan.Topics.Where(static topic => !topic.IsLocal).Select(world.HomeOf).Where(round.Troubled.Contains);

    private IEnumerable<ClusterPlan> FreeClusters() =>
        world.Plan.Clusters.Where(cluster => cluster != world.ClusterIn(cluster.Region) && world.BrokersOf(cluster.Name).Count > 0);

    private IEnumerable<string> OldCopies() =>
        world.Ledger.MovedTenants.Where(static one => one.Key.EndsWith("/demo", StringComparison.Ordinal))
            .SelectMany(static one => one.Value.OldCopies).Select(static copy => copy.Cluster);

    private bool IsSpareInBundle() => world.Ledger.BundleOf(world.Ledger.Topics[$"demo.{Plan.SpareTopic}"]) is not null;

    private string MirrorOf(TopicPlan topic) => _random.Pick(world.RegionsOf(topic).Skip(1).DefaultIfEmpty(topic.FirstHome));

    private string Sometimes(string option) => _random.Chance(0.4) ? option : "";

    private Task<int> RunAsync(Command command, string region) => command switch
    {
        Command.MoveTopic =>
            applications.MoveWithGroupAsync(() => fed.RunAsync(ArgumentsOf(command), region), round),
        Command.CancelMove => CancelAsync(region),
        Command.ChangeSetting => ChangeSettingAsync(region),
        Command.MoveTenant => MoveTenantAsync(FreeClusters().First(), region),
        Command.RemoveRegion => removals.RemoveRegionAsync(round, region, _random),
        Command.DeleteRecords => removals.DeleteRecordsAsync(round, _random),
        Command.DeleteTopic => removals.ReplaceTopicAsync(region),
        Command.Revoke => applications.Reading!.RevokeAsync(region),
        Command.GrantAgain => applications.Reading!.AttachAsync(applications.Reading.Orders, region),
        >= Command.SwitchClients => SendFollowersAsync(applications.Followers!, command, region),
        _ => fed.RunAsync(ArgumentsOf(command), region),
    };

    private string ArgumentsOf(Command command) => command switch
    {
        Command.MoveTopic => $"topic move orders --to {MirrorOf(_orders)} {Sometimes("--accept-wait")}",
        Command.MoveBundle => $"bundle move app --to {MirrorOf(world.Plan["app-input"])} {Sometimes("--accept-wait")}",
        Command.AlterBundle => $"bundle alter app {(IsSpareInBundle() ? "--remove-topic" : "--topic")} {Plan.SpareTopic}",
        Command.CleanUpTenant => $"tenant clean-up demo --cluster {OldCopies().First()} "
            + (round.Has(Fault.DirectWrites) ? "" : Sometimes("--accept-loss")),
        Command.MoveReader =>
            $"tenant move {ReadingTenant.Name} --to-cluster {applications.Reading!.FreeClusters.First().Name} --replace --no-wait",
        Command.DrainRegion => $"region drain {world.HomeOf(_orders)} --no-clients {Sometimes("--accept-wait")}",
        Command.Failover => $"failover --region {_random.Pick(TroubledHomes())} --accept-loss --accept-duplicates "
            + (applications.Followers is not null && Sometimes("--clients") is [_, ..] clients ? clients : "--no-clients"),
        Command.RemoveMirror => $"mirror remove orders --region {MirrorOf(_orders)} --yes",
        Command.AddMirror =>
            $"topic alter orders --accept-duplicates --mirror {world.Plan.Regions.Except(world.RegionsOf(_orders)).First()}",
        Command.ChangeFailover =>
            $"topic alter orders --accept-duplicates --failover {(world.Find(_orders)!.Failover == FailoverMode.Auto ? "manual" : "auto")}",
        _ => $"topic alter orders --partitions {world.Find(_orders)!.Partitions + 1}",
    };

    private Task<int> SendFollowersAsync(Followers followers, Command command, string region)
    {
        var to = _random.Pick(world.Plan.Regions.Except([followers.Region]));
        var change = $"clients switch --tenant demo {Sometimes($"--principal {Followers.Principal}")} {Sometimes("--skip-unreachable")}";
        var arguments = command switch
        {
            Command.SwitchClients => $"{change} --to {to} {Sometimes($"--from {followers.Region}")}",

            // If the ledger has missed where they came from, --back would send them to a region other than their seed's.
            Command.SwitchBack when followers.HasOtherOrigin => $"{change} --to {followers.Seed}",
            Command.SwitchBack => $"{change} --back",
            Command.Drill => $"drill --tenant demo --lose {followers.Region} --to {to} --duration 3s --no-wait",
            _ => $"region drain {followers.Region} --clients {Sometimes("--accept-wait")}",
        };
        return fed.RunAsync(arguments, region);
    }

    /// <summary>Most moves back to Apache Kafka continue the old copy, and some of these are cancelled.</summary>
    private async Task<int> MoveTenantAsync(ClusterPlan to, string region)
    {
        var continues = to.IsKafka && OldCopies().Contains(to.Name) && _random.Chance(0.8);
        var options = $"{(continues ? "--replace-outdated" : "--replace")} --no-wait {Sometimes("--keep-old")}";
        var code = await fed.RunAsync($"tenant move demo --to-cluster {to.Name} {options}", region);
        if (continues && code == 0)
        {
            world.Story.Count("moves back that continue the old copy");
            if (_random.Chance(0.3))
            {
                await Task.Delay(_random.Next(3_000));
                await fed.RunAsync("tenant move demo --cancel --no-wait", region);
            }
        }

        return code;
    }

    private async Task<int> ChangeSettingAsync(string region)
    {
        var (value, values) = ($"{World.NowMs}", world.History.SettingValues);
        values.Add(value, false);
        var code = await fed.RunAsync($"topic alter orders --config {SettingChecks.ChangedSetting}={value}", region);
        if (code == 0)
        {
            // A request without a clear answer may still arrive.
            values.Where(static one => one.Value).ToList().ForEach(replaced => values.Remove(replaced.Key));
            values[value] = true;
        }

        return code;
    }

    private async Task<int> CancelAsync(string region)
    {
        var move = fed.RunAsync($"topic move orders --to {MirrorOf(_orders)} --accept-wait", region);
        await Task.Delay(_random.Next(1_000));
        return (await Task.WhenAll(fed.RunAsync("topic move orders --cancel", region), move))[0];
    }
}
