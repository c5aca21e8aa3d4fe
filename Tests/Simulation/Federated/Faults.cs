using System.Net;
using Federation.Control.Quorum;
using Federation.Core.Recovery;
using Hosting;
using Kernel.Machines;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Clients;
using Tests.Simulation.Federated.Grants;
using Tests.Simulation.Federated.Operating;
using Tests.Simulation.Federated.Scenarios;
using Tests.Simulation.Federated.Searching;

namespace Tests.Simulation.Federated;

internal enum Fault
{
    KillMachine,
    RestartMachine,
    FreezeMachine,
    KillRegion,
    CutRegion,
    CutIncoming,
    CutLink,
    OldLedger,
    LateRequests,
    DirectWrites,
    WritesToMirror,

    // These and only these lose disks of brokers.
    EmptyDisks,
    OldDisks,
    EmptyDiskOfOne,
    OldDiskOfOne,
    LoseCluster,
}

/// <summary>Lets the faults of a round happen. Each ends by itself.</summary>
internal sealed class Faults(World world, Round round, Fed fed)
{
    private const int LateMs = 12_000;

    /// <summary>Longer than any timeout for which the broker that has returned first could wait for the other one.</summary>
    private const int LateOfPairMs = 24_000;

    /// <summary>Just above the interval of stamps. They do not show a shorter rollback.</summary>
    private const int YoungBackupMs = 1_500;
    private const int MaxWaitForStepMs = 20_000;

    // The name of a credential that is revoked between the backup of the ledger and its restore.
    private Task<string>? _leaked;

    /// <summary>Takes a backup now if the fault needs one. Returns the function that lets it happen; null if it is impossible.</summary>
    public Func<Task>? Prepare(PlannedFault planned, ProtocolSteps steps)
    {
        var (fault, forMs, random) = (planned.Kind, planned.ForMs, new Prng(planned.Seed));
        var isOfReader = random.Chance(0.3) && world.Plan.Has(Feature.SharedTopics);
        var clusters = RegionsFrom(planned.In, random).Select(one => world.ClusterIn(one, isOfReader ? ReadingTenant.Name : "demo"));
        if (clusters.FirstOrDefault(one => IsPossible(fault, one)) is not { } cluster)
        {
            world.Story.Tell($"{fault} is impossible");
            world.Story.Count($"impossible {fault}");
            return null;
        }

        var region = fault == Fault.OldLedger ? world.Plan.Regions[0] : cluster.Region;
        var all = world.Machines.FindAll(machine => machine.Region == region);
        var machines = fault switch
        {
            Fault.KillMachine or Fault.RestartMachine or Fault.FreezeMachine => [random.Pick(all)],
            Fault.OldLedger => [world.ControlOf(region)],
            Fault.EmptyDiskOfOne => [random.Pick(world.BrokersOf(cluster.Name))],
            >= Fault.LateRequests => world.BrokersOf(cluster.Name),
            _ => all,
        };
        if (fault is Fault.OldDisks or Fault.OldDiskOfOne)
        {
            machines.FindAll(machine => !world.Plan.Has(Feature.OlderDisks) || !Disks.HasBackup(machine)).ForEach(Disks.BackUp);
        }

        var backedUpMs = World.NowMs;
        round.Faults.Add((fault, region));
        return async () =>
        {
            _leaked = fault == Fault.OldLedger ? CreateCredentialAsync() : _leaked;

            // The round's excuses count on this fault. So it also happens if its step does not come.
            var isAtStep = await steps.AwaitAsync(planned, MaxWaitForStepMs);
            if (fault == Fault.OldDiskOfOne && !world.Plan.Has(Feature.OlderDisks) && random.Chance(0.6))
            {
                // The disk lacks only its last writes, which no checkpoint of the other replicas may show yet.
                machines.ForEach(Disks.BackUp);
                backedUpMs = World.NowMs;
            }

            if (fault == Fault.OldDiskOfOne && backedUpMs + YoungBackupMs - World.NowMs is > 0 and var tooYoungMs)
            {
                await Task.Delay((int)tooYoungMs);
            }

            var missed = planned.At is null || isAtStep ? "" : $" (its step {planned.At} has not come)";
            world.Story.Tell($"{fault} for {forMs} ms: {string.Join(", ", machines.Select(Name))}{missed}");
            world.Story.Count($"fault {fault}");
            if (planned.At is { } step)
            {
                world.Story.Count(isAtStep ? Coverage.KeyOf(step, fault) : $"step {step} has not come");
            }

            round.Troubled.Add(region);
            steps.Reach(ProtocolSteps.FaultBegun);
            await HappenAsync(fault, machines, forMs, random);
            round.Troubled.Remove(region);
            steps.Reach(ProtocolSteps.FaultEnded);
        };
    }

    private static string Name(Machine machine) => machine.Name;

    /// <summary>All regions, beginning at a place.</summary>
    private IEnumerable<string> RegionsFrom(Place place, Prng random)
    {
        var topic = world.Plan[random.Chance(0.7) && world.Plan.Has(Feature.Bundle) ? "app-input" : "orders"];
        var (home, replicas) = (world.HomeOf(topic), world.RegionsOf(topic));
        var regions = world.Plan.Regions.OrderBy(region => region != home).ThenBy(region => !replicas.Contains(region)).ToList();
        return regions.Skip(Math.Min((int)place, regions.Count - 1)).Union(regions);
    }

    private bool IsPossible(Fault fault, ClusterPlan cluster) => fault switch
    {
        // A restored ledger would forget the forks and loss reports of further faults.
        _ when !world.Plan.Has(Feature.FaultsBesideOldLedger) && round.Faults.Count > 0
            && (fault == Fault.OldLedger || round.Has(Fault.OldLedger)) => false,

        // These write to the owner's topics, or need advice about its cluster.
        Fault.DirectWrites or Fault.WritesToMirror or Fault.OldDiskOfOne when cluster != world.ClusterIn(cluster.Region) => false,

        // A quorum is restored by hand on each machine, and so are clusters that the backup lacks.
        Fault.OldLedger => world.Plan.Clusters.Count == 2 && !round.Has(Fault.OldLedger),

        // A client's late request could end its next transaction, as with Kafka before KIP-890. So only mirrors get such requests.
        Fault.LateRequests => IsKafkaMirror(cluster),
        Fault.DirectWrites => !round.Has(Fault.LoseCluster) && cluster.Region == world.Plan.SharedRegion
            && world.Plan.Clusters.TrueForAll(one => one.Region != cluster.Region || world.BrokersOf(one.Name).Count == 1),

        // A client's record in a gap of the mirror is found only when whole logs are compared.
        Fault.WritesToMirror => IsKafkaMirror(cluster) && cluster.Brokers == 1
            && !world.Plan.Has(Feature.Transactions) && !world.Plan.Has(Feature.Compaction),
        < Fault.EmptyDisks => true,

        // Apache Kafka promises nothing about such disks. And if all copies are gone, no rule is left to check.
        _ when (cluster.IsKafka && !world.Plan.Has(Feature.KafkaDisks)) || round.LosesDisks => false,
        Fault.EmptyDiskOfOne or Fault.OldDiskOfOne => cluster.Brokers > 1,
        Fault.LoseCluster => !round.Has(Fault.DirectWrites) && cluster.Name != cluster.Region && !world.Plan.Has(Feature.ApacheKafka),
        _ => true,
    };

    private bool IsKafkaMirror(ClusterPlan cluster) => cluster.IsKafka && world.RegionsOf(world.Plan["orders"]).IndexOf(cluster.Region) > 0;

    private Task HappenAsync(Fault fault, List<Machine> machines, int forMs, Prng random)
    {
        bool IsInside(IPEndPoint end) => machines.Exists(machine => machine.Address.Equals(end.Address));
        bool Crosses(IPEndPoint client, IPEndPoint server) =>
            IsInside(client) != IsInside(server) && world.Machines.Exists(machine => machine.Address.Equals(client.Address));

        switch (fault)
        {
            case Fault.RestartMachine:
                machines[0].Restart();
                return Task.Delay(forMs);
            case Fault.FreezeMachine:
                machines[0].Freeze(forMs);
                return Task.Delay(forMs);
            case Fault.OldLedger:
                return RestoreLedgerAsync(machines[0], forMs, hasLostFolder: random.Chance(0.4));
            case Fault.CutRegion:
                return CutAsync(Crosses, forMs);
            case Fault.CutIncoming:
                return CutAsync((client, server) => Crosses(client, server) && !IsInside(client), forMs);
            case Fault.CutLink:
                return CutAsync((client, server) => Crosses(client, server) && server.Port == MachineConfig.LinkPort, forMs);
            case Fault.LateRequests:
                var firstNew = world.Network.NextPort();
                return CutAsync((client, server) => Crosses(client, server) && IsInside(server) && client.Port < firstNew, forMs);
            case Fault.DirectWrites:
                return new DirectWriter(world, round, DirectWriter.ChooseHome(world, machines[0].Region)).WriteToHomeAsync(forMs);
            case Fault.WritesToMirror:
                return new DirectWriter(world, round, machines[0].Cluster!).WriteToMirrorAsync(forMs);
            default:
                return KillAsync(fault, machines, forMs, random);
        }
    }

    private async Task<string> CreateCredentialAsync()
    {
        var name = $"leaked-{World.NowMs}";
        await fed.CreateCredentialAsync(name);
        return name;
    }

    /// <summary>`fed control backup`, and later `fed control recover`.</summary>
    /// <param name="hasLostFolder">Then the control node has to take the copy of another one over.</param>
    private async Task RestoreLedgerAsync(Machine machine, int ageMs, bool hasLostFolder)
    {
        var (folder, leaked) = (Path.Combine(machine.Folder, "control"), await _leaked!);
        var backup = ControlRecovery.Read(folder, machine.Name, Clock.System);
        await Task.WhenAll(Task.Delay(ageMs), fed.UntilDoneAsync($"credential revoke {leaked} --tenant demo"));
        world.Story.Tell($"the ledger is restored{(hasLostFolder ? " after the loss of its folder" : "")}");
        var copy = world.ControlOf(world.Plan.Regions[1]).Ledger;
        world.History.LedgerBeforeRestore = world.Ledger;
        machine.Kill();
        if (hasLostFolder)
        {
            Directory.Delete(folder, recursive: true);
        }

        ControlRecovery.Begin(folder, machine.Name, address: null, backup, Clock.System);
        machine.Start();
        await World.EventuallyAsync("N6", () => Task.FromResult(machine.Ledger is null ? $"{machine.Name} does not start" : null));
        if (round.Faults.Count == 1 && copy is not null)
        {
            var isRevoked = !machine.Ledger!.Tenants.Find("demo")!.Credentials.ContainsKey(leaked);
            Rules.Require("N6", isRevoked, $"the restored ledger has the revoked credential {leaked}");
            var hasCopy = LedgerHistory.Of(machine.Ledger).Includes(LedgerHistory.Of(copy).Last());
            Rules.Require("N6", hasCopy || !hasLostFolder, "the restored ledger lacks changes that a running control node has");
        }
    }

    private async Task CutAsync(Func<IPEndPoint, IPEndPoint, bool> cut, int forMs)
    {
        world.Network.Cuts.Add(cut);
        await Task.Delay(forMs);
        world.Network.Cuts.Remove(cut);
    }

    private async Task KillAsync(Fault fault, List<Machine> machines, int forMs, Prng random)
    {
        // If only two brokers stop, the third keeps the metadata. It must not elect the old disk while the other one is away.
        var isPair = fault == Fault.OldDiskOfOne && random.Chance(0.6);
        machines = isPair ? [.. random.Shuffle(machines).Take(2)] : machines;
        machines.ForEach(static machine => machine.Kill());
        if (fault >= Fault.EmptyDisks)
        {
            var damaged = fault == Fault.OldDiskOfOne ? [isPair ? machines[0] : random.Pick(machines)] : machines;
            var isOld = fault is Fault.OldDisks or Fault.OldDiskOfOne;
            world.Story.Tell($"of {machines.Count} stopped machines, these lose their disks: {string.Join(", ", damaged.Select(Name))}");
            round.Damage(fault, machines[0].Cluster!, damaged.Count, () => damaged.ForEach(machine => Disks.Replace(machine, isOld)));
        }

        await Task.Delay(forMs);
        if (fault == Fault.LoseCluster)
        {
            var cluster = machines[0].Cluster!;
            world.Machines.RemoveAll(machines.Contains);
            await World.EventuallyAsync("N6", async () =>
            {
                var asked = world.Plan.Regions.Prepend(cluster.Region).First(world.Ledger.Regions.ContainsKey);
                await fed.RunAsync($"cluster remove {cluster.Name} --accept-loss", asked);
                return world.Ledger.FindCluster(cluster.Name) is null ? null : $"the lost cluster {cluster.Name} cannot be removed";
            });
            return;
        }

        var lateMs = isPair && random.Chance(0.8) ? LateOfPairMs : LateMs;
        foreach (var machine in machines)
        {
            machine.Start();
            var isNextLate = isPair ? machine == machines[0] : machines.Count > 2 && random.Chance(0.2);
            await Task.Delay(isNextLate ? lateMs : 100);
        }
    }
}
