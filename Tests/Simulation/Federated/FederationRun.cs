using System.Net;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Clients;
using Tests.Simulation.Federated.Network;
using Tests.Simulation.Federated.Operating;
using Tests.Simulation.Federated.Runtime;
using Tests.Simulation.Federated.Scenarios;
using Tests.Simulation.Federated.Searching;

namespace Tests.Simulation.Federated;

/// <summary>
/// One run: a federation is set up, and has some rounds. In each, faults and commands meet while clients work, and an audit follows.
/// </summary>
internal sealed class FederationRun(World world)
{
    private const int CalmMs = 3_000;

    private readonly Fed _fed = new(world);
    private readonly Applications _applications = new(world);

    private Removals Removals => field ??= new(world, _fed);

    public static RunResult Simulate(Scenario scenario)
    {
        using var finalizers = new FinalizerPause();

        // Paths appear in messages, whose lengths must not differ between runs.
        var memory = Directory.Exists("/dev/shm") ? "/dev/shm" : Path.GetTempPath();
        var folder = Directory.CreateDirectory(Path.Combine(memory, $"{DiskHooks.FolderPrefix}{Guid.NewGuid():N}"));
        var world = new World(scenario, folder.FullName);
        (VirtualNetwork.Current, World.Current, ProtocolSteps.Current) = (world.Network, world, null);
        world.Network.ExtraMs = world.Plan.Has(Feature.SlowCopies) ? new SlowCopies(world).DelayMs : null;
        BugHooks.Plant(scenario.Bugs);
        Console.SetOut(world.Story);
        Console.SetError(world.Story);
        RunFailure? failure = null;
        try
        {
            var clients = new VirtualProcess("clients", IPAddress.Parse("198.18.0.1"), world.TimingOf("clients").NextBits());
            Scheduler.Run(clients, () => new FederationRun(world).RunAsync(scenario.Rounds));
        }
        catch (Exception e)
        {
            failure = RunFailure.Of(e) with { IsTimeout = world.HasWaitedInVain };
        }

        world.Story.Count("simulated seconds", (int)(World.NowMs / 1000));
        var result = new RunResult(failure, world.Story.ToString(), world.Network.Fingerprints, world.Story.Counts)
        {
            IdleBugs = [.. HookSwitch.IdleBugs],
        };
        world.Machines.ForEach(static machine => machine.Kill());
        folder.Delete(recursive: true);
        return result;
    }

    private async Task RunAsync(IReadOnlyList<PlannedRound> rounds)
    {
        world.Story.Tell($"{world.Plan}");
        await new SetUp(world, _fed).RunAsync();
        await _applications.CreateLocalTopicsAsync();
        await (_applications.Followers?.SetUpAsync(_fed) ?? Task.CompletedTask);
        await (_applications.Reading?.SetUpAsync() ?? Task.CompletedTask);
        var audit = new Audit(world, _fed, new(world, _fed, _applications, Removals), _applications);
        await audit.BeginAsync();
        if (world.Plan.Has(Feature.OlderDisks))
        {
            world.Machines.FindAll(static machine => machine.Cluster is not null).ForEach(Disks.BackUp);
        }

        foreach (var (index, planned) in rounds.Index())
        {
            world.Story.Tell($"round {index + 1}");
            world.Story.Count(RunResult.RoundsKey);
            var round = new Round(world);
            World.Watch(round.WatchFailoversAsync());
            World.Watch(_applications.Followers?.WatchAsync(round) ?? Task.CompletedTask);
            await DisturbAsync(round, planned);
            await audit.RunAsync(round);
        }

        await audit.EndAsync();
        world.Story.Count("records acknowledged", world.History.Writes.Count(static write => write.IsAcknowledged));
    }

    private async Task DisturbAsync(Round round, PlannedRound planned)
    {
        var (faults, commands) = (new Faults(world, round, _fed), new Commands(world, round, _fed, _applications, Removals));
        var steps = new ProtocolSteps();
        var possible = planned.Faults.Select(fault => faults.Prepare(fault, steps)).OfType<Func<Task>>().ToList();
        world.IsCalm = possible.Count == 0;
        if (world.IsCalm && planned.Faults.Count > 0)
        {
            // Commands would wait in vain for the impossible faults.
            steps.Reach(ProtocolSteps.FaultBegun);
            steps.Reach(ProtocolSteps.FaultEnded);
        }

        await commands.LimitLinksAsync("1KiB/s");
        ProtocolSteps.Current = steps;
        _applications.Start();
        await Task.Delay(CalmMs);
        await Task.WhenAll([.. possible.Select(static fault => fault()), commands.RunAsync(planned.Commands, steps)]);
        ProtocolSteps.Current = null;
        await Removals.AddRegionAgainAsync(round);
        await commands.LimitLinksAsync("none");
        await (_applications.Followers?.AwaitDrillAsync() ?? Task.CompletedTask);
        await Task.Delay(CalmMs);
        await _applications.StopAsync();
        if (round.Faults.Count > 0)
        {
            Coverage.CountPairs(world.Story, world.Plan.Features, round.Commands);
        }
    }
}
