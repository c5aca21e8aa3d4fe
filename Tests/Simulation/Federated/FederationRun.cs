using System.Net;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Clients;
using Tests.Simulation.Federated.Network;
using Tests.Simulation.Federated.Operating;
using Tests.Simulation.Federated.Runtime;

namespace Tests.Simulation.Federated;

/// <summary>
/// One run: a federation is set up, and has some rounds. In each, faults and commands meet while clients work, and an audit follows.
/// </summary>
internal sealed class FederationRun(World world)
{
    private const int Rounds = 3;
    private const int MaxFaults = 3;
    private const int CalmMs = 3_000;

    private readonly Fed _fed = new(world);
    private readonly Applications _applications = new(world);

    private Removals Removals => field ??= new(world, _fed);

    public static RunResult Simulate(RunOrder order)
    {
        using var finalizers = new FinalizerPause();

        // Paths appear in messages, whose lengths must not differ between runs.
        var memory = Directory.Exists("/dev/shm") ? "/dev/shm" : Path.GetTempPath();
        var folder = Directory.CreateDirectory(Path.Combine(memory, $"{DiskHooks.FolderPrefix}{Guid.NewGuid():N}"));
        var world = new World(order.Seed, new(order.Focus), folder.FullName);
        VirtualNetwork.Current = world.Network;
        world.Network.ExtraMs = world.Focus.Has(nameof(SlowCopies), isDrawn: false) ? new SlowCopies(world).DelayMs : null;
        BugHooks.Plant(order.Bug);
        Console.SetOut(world.Story);
        Console.SetError(world.Story);
        string? failure = null;
        try
        {
            Scheduler.Run(new("clients", IPAddress.Parse("198.18.0.1"), order.Seed), () => new FederationRun(world).RunAsync());
        }
        catch (Exception e)
        {
            failure = e is InvariantViolatedException ? e.Message : e.ToString();
        }

        world.Story.Count("simulated seconds", (int)(World.NowMs / 1000));
        var result = new RunResult(failure, world.Story.ToString(), world.Network.Fingerprint, world.Story.Counts);
        world.Machines.ForEach(static machine => machine.Kill());
        folder.Delete(recursive: true);
        return result;
    }

    private async Task RunAsync()
    {
        world.Story.Tell($"{world.Plan}");
        await new SetUp(world, _fed).RunAsync();
        await _applications.CreateLocalTopicsAsync();
        await (_applications.Followers?.SetUpAsync(_fed) ?? Task.CompletedTask);
        await (_applications.Reading?.SetUpAsync() ?? Task.CompletedTask);
        var audit = new Audit(world, _fed, new(world, _fed, _applications, Removals), _applications);
        await audit.BeginAsync();
        await _applications.ProveAsync();
        for (var number = 1; number <= Rounds; number++)
        {
            world.Story.Tell($"round {number}");
            var round = new Round(world);
            World.Watch(round.WatchFailoversAsync());
            World.Watch(_applications.Followers?.WatchAsync(round) ?? Task.CompletedTask);
            await DisturbAsync(round);
            await audit.RunAsync(round);
        }

        await audit.EndAsync();
        world.Story.Count("records acknowledged", world.History.Writes.Count(static write => write.IsAcknowledged));
    }

    private async Task DisturbAsync(Round round)
    {
        var (faults, commands) = (new Faults(world, round, _fed), new Commands(world, round, _fed, _applications, Removals));

        // A restored ledger would forget the forks and loss reports of further faults.
        var drawn = Enumerable.Range(0, world.Focus.IsSet ? MaxFaults : world.Random.Pick([0, 1, 1, 1, 2, 2, MaxFaults]))
            .TakeWhile(_ => !round.Has(Fault.OldLedger)).Select(_ => faults.Draw()).OfType<Func<Task>>().ToList();
        world.IsCalm = drawn.Count == 0;
        await commands.LimitLinksAsync("1KiB/s");
        _applications.Start();
        await Task.Delay(CalmMs);
        await Task.WhenAll([.. drawn.Select(static fault => fault()), commands.RunSomeAsync()]);
        await Removals.AddRegionAgainAsync(round);
        await commands.LimitLinksAsync("none");
        await (_applications.Followers?.AwaitDrillAsync() ?? Task.CompletedTask);
        await Task.Delay(CalmMs);
        await _applications.StopAsync();
        if (round.Faults.Count > 0)
        {
            PairCounts.Add(world.Story, world.Plan.Features, round.Commands);
        }
    }
}
