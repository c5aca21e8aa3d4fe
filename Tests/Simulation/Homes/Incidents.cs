using Federation.Core.Homes;

namespace Tests.Simulation.Homes;

/// <summary>
/// Draws up to four incidents for one run of a <see cref="HomeSimulation"/>, and lets them happen. They last long, so that they overlap with each other and with the repairs.
/// </summary>
internal sealed class Incidents(HomeSimulation world)
{
    private const int MaxIncidents = 4;
    private const int BackupEveryMs = 2_000;
    private const int FromMs = 2_500;
    private const int MaxGapMs = 6_000;
    private const int MinLastMs = 3_500;
    private const int CutOffMs = 15_000;
    private const int RetryMs = 500;

    private readonly List<(RegionBroker.Backup[] Disks, int Ledger)> _backups = [];
    private int _endMs;
    private bool _isLedgerRestored;

    private enum Incident
    {
        /// <summary>A process ends.</summary>
        Kill,

        /// <summary>All machines of a region lose power.</summary>
        RegionDown,

        /// <summary>No message gets from one process to another.</summary>
        CutLink,

        /// <summary>A region is cut off from the other regions. Producers still reach it.</summary>
        Isolation,

        /// <summary>A region's machines are replaced.</summary>
        EmptyDisk,

        /// <summary>A region's disks are restored from a backup.</summary>
        OldDisk,

        /// <summary>The same, and the region is cut off for longer than a home waits for its mirrors.</summary>
        OldDiskWhileCutOff,

        /// <summary>A broker keeps its metadata, and loses its logs.</summary>
        LostLogs,

        /// <summary>The control ledger is restored from a backup.</summary>
        RestoredLedger,

        /// <summary>The home deletes old records of a partition, or all.</summary>
        Retention,

        /// <summary>The topic is deleted, and another one gets its name.</summary>
        RecreatedTopic,

        AddedPartition,

        AddedMirror,

        Move,

        /// <summary>The home is lost, often while a mirror lags, and an operator fails it over.</summary>
        Failover,
    }

    /// <summary>Schedules the incidents. Returns when they are over.</summary>
    public int Draw()
    {
        world.After(BackupEveryMs, BackUp);
        var (all, atMs) = (Enum.GetValues<Incident>(), FromMs);
        for (var left = 1 + Math.Max(world.Random.Next(MaxIncidents), world.Random.Next(MaxIncidents)); left > 0; left--)
        {
            var incident = world.Random.Chance(0.25) ? Incident.Failover : all[world.Random.Next(all.Length)];
            atMs += world.Random.Next(MaxGapMs);
            _endMs = Math.Max(_endMs, atMs + (incident == Incident.OldDiskWhileCutOff ? CutOffMs : MinLastMs));
            world.After(atMs, () => Make(incident));
        }

        // Some runs outlast the time for which a new home waits for other mirrors.
        return _endMs += world.Random.Next(world.Random.Chance(0.2) ? 18_000 : 4_000);
    }

    public void EmptyDisk(RegionBroker broker) => Replace(broker, new(null, 0, [], world.Control.Version));

    public void OldDisk(RegionBroker broker) => Replace(broker, _backups[world.Random.Next(_backups.Count)].Disks[broker.Region]);

    public void RecreateTopic() => Make(Incident.RecreatedTopic);

    private void BackUp()
    {
        _backups.Add(([.. world.Brokers.Select(static broker => broker.Disk)], world.Control.Version));
        if (world.NowMs < _endMs)
        {
            world.After(BackupEveryMs, BackUp);
        }
    }

    private void Make(Incident incident)
    {
        var topic = world.Topics[world.Random.Next(world.Topics.Length)];
        if ((topic.IsDeleted || topic.IsForgotten) && incident > Incident.Isolation)
        {
            // It happens to the new topic.
            world.After(RetryMs, world.NowMs + RetryMs + MinLastMs < _endMs ? () => Make(incident) : static () => { });
            return;
        }

        var region = world.Random.Chance(0.6) ? topic.Home : world.Random.Next(world.Hosts.Length);
        var (backup, broker, name) = (_backups[world.Random.Next(_backups.Count)], world.Brokers[region], topic.Image.Name);
        RegionProcess process = world.Random.Chance(0.5) ? world.Hosts[region] : broker;
        world.Events.Add($"{incident}");
        world.Note($"incident: {incident}, {process}");
        switch (incident)
        {
            case Incident.Kill:
                world.Restart(process, isPowerCut: false, Lasting());
                break;
            case Incident.RegionDown:
                Stop(region, Lasting());
                break;
            case Incident.CutLink:
                world.CutOneWay(process, Lasting());
                break;
            case Incident.Isolation:
                world.Isolate(region, Lasting());
                break;
            case Incident.EmptyDisk:
                EmptyDisk(broker);
                break;
            case Incident.OldDisk:
                Replace(broker, backup.Disks[region]);
                break;
            case Incident.OldDiskWhileCutOff:
                world.Isolate(region, (int)Math.Min(CutOffMs, _endMs - world.NowMs));
                Replace(broker, backup.Disks[region]);
                break;
            case Incident.LostLogs:
                Replace(broker, broker.Disk with { Logs = null });
                break;
            case Incident.RestoredLedger when !_isLedgerRestored:
                // The ledger may have an earlier topic with the name, but a log of schemas is never created again. Without any such topic, there would be nothing to check.
                RestoreLedger(!world.HasSchemas && world.Control.Images[backup.Ledger] is { Topics.IsEmpty: false, Leaving.IsEmpty: true }
                    ? backup.Ledger : Math.Max(backup.Ledger, topic.FirstVersion));
                break;
            case Incident.Retention:
                Expire(topic);
                break;
            case Incident.RecreatedTopic when world.Bundle is null:
                Operate(topic, RecreateAsync);
                break;
            case Incident.AddedPartition when topic.Image.Partitions < 3:
                Operate(topic, host => host.ExecuteAsync(new FederationCommand.AddPartitions(HomeSimulation.Tenant, name, topic.Image.Partitions + 1)));
                break;
            case Incident.AddedMirror:
                Operate(topic, host => host.ExecuteAsync(new FederationCommand.AddMirror(HomeSimulation.Tenant, world.NameInCommands(name), HomeSimulation.Regions[^1].Name)));
                break;
            case Incident.Move:
                Operate(topic, host => host.MoveAsync(new() { Topics = [world.NameInCommands(name)], To = AnyMirror(topic), AcceptWait = true }));
                break;
            case Incident.Failover:
                FailOver(topic, topic.Home);
                break;
        }
    }

    private void RestoreLedger(int version)
    {
        _isLedgerRestored = true;
        Array.ForEach(world.Hosts, host => Stop(host.Region, 1 + world.Random.Next(2_000)));
        Array.ForEach(world.Topics, static topic => topic.Checks.LedgerRestored());
        world.Control.Restore(version);
        world.FirstVersion = world.Control.Version;
    }

    private Task RecreateAsync(RegionHost host)
    {
        world.After(RetryMs, CreateWhenRemoved);
        return host.ExecuteAsync(world.HasRemovals && world.Random.Chance(0.5) ? new FederationCommand.DeleteTenant(HomeSimulation.Tenant, WithTopics: true)
            : world.IsActiveActive ? new FederationCommand.PartRegions(HomeSimulation.Tenant, HomeSimulation.TopicName)
            : new FederationCommand.DeleteTopic(HomeSimulation.Tenant, HomeSimulation.TopicName));
    }

    /// <summary>The regions that know of a deletion remove their replicas. When all have, the operator creates the topic again.</summary>
    private void CreateWhenRemoved()
    {
        world.After(RetryMs, CreateWhenRemoved);
        var running = world.Hosts.Where(static host => host is { IsRunning: true, Broker.IsRunning: true }).ToList();
        foreach (var host in running)
        {
            foreach (var topic in host.Ledger.Image.Leaving.Values.Where(topic => topic.IsIn(host.Id) && !topic.RemovedFrom.Contains(host.Id)))
            {
                host.Broker.DeleteTopic(topic.HomeId!.Value);
                if (world.Control.HasLeader && world.IsConnected(host.Address, world.Control.Leader) && world.Control.Image.Leaving.GetValueOrDefault(topic.ClusterName)?.HomeId == topic.HomeId)
                {
                    world.Control.Execute(world.Hosts[world.Control.Leader], new FederationCommand.NoteRemoved(HomeSimulation.Tenant, topic.Name, host.Id.Name), static _ => { });
                }
            }
        }

        if (world.HasRemovals && !new TenantReuse(world).Continue())
        {
            return;
        }

        if (world.Control is { HasLeader: true, Image: { Topics.IsEmpty: true, Leaving.IsEmpty: true, RemovedRegions.IsEmpty: true, Leftovers.IsEmpty: true } }
            && world.Brokers[..2].All(static broker => broker.IsRunning))
        {
            var kept = world.Topics.SelectMany(static topic => topic.Undeleted).FirstOrDefault();
            Invariant.Require("N6", kept is null, $"{kept} still has the deleted topic, and the ledger does not know that");

            // Old disks bring deleted topics back.
            Array.ForEach(world.Brokers[..2], world.RemoveDeletedTopics);
            world.CreateTopics();
        }
    }

    /// <summary>Often until the end, so that the next incident finds the region still away.</summary>
    private int Lasting() => (int)Math.Max(1, Math.Min(_endMs - world.NowMs, world.Random.Chance(0.4) ? int.MaxValue : world.ChooseMs(20_000)));

    private string? AnyMirror(SimulatedTopic topic) => topic.Image.Mirrors is { IsEmpty: false } mirrors && world.Random.Chance(0.7) ? mirrors[world.Random.Next(mirrors.Length)].Name : null;

    private void Stop(int region, int downMs)
    {
        world.Restart(world.Hosts[region], isPowerCut: true, downMs);
        world.Restart(world.Brokers[region], isPowerCut: true, downMs);
    }

    /// <summary>An operator uses a region that runs, if possible not the home.</summary>
    private void Operate(SimulatedTopic topic, Func<RegionHost, Task> command)
    {
        var running = world.Hosts.Where(static host => host.IsRunning).OrderBy(host => host.Region == topic.Home).ThenBy(host => world.DisturbedUntilMs[host.Region]);
        if (running.FirstOrDefault() is { } chosen)
        {
            world.Watch(command(chosen));
        }
    }

    private void FailOver(SimulatedTopic topic, int home)
    {
        // One mirror misses the last records. The other one may have started again since, or its broker stays down.
        var (lagging, lagMs) = ((home + 1 + world.Random.Next(2)) % world.Hosts.Length, world.Random.Chance(0.6) ? 1 + world.Random.Next(1_500) : 0);
        if (lagMs > 0)
        {
            Stop(lagging, lagMs);
        }

        world.After(lagMs, () =>
        {
            if (world.Random.Chance(0.5))
            {
                Stop(home, Lasting());
            }
            else
            {
                world.Isolate(home, Lasting());
            }

            var ahead = Enumerable.Range(0, world.Hosts.Length).First(other => other != home && other != lagging);
            if (world.Random.Chance(0.3))
            {
                Stop(ahead, 1 + world.Random.Next(300));
            }
            else if (world.Random.Chance(0.25))
            {
                world.Restart(world.Brokers[ahead], isPowerCut: false, Lasting());
            }

            world.After(
                world.Random.Next(2_000),
                () => Operate(topic, host => host.MoveAsync(new() { From = HomeSimulation.Regions[home].Name, To = AnyMirror(topic), Failover = true, AcceptLoss = true })));
        });
    }

    private void Replace(RegionBroker broker, RegionBroker.Backup disk)
    {
        Stop(broker.Region, Math.Min(Lasting(), 8_000));
        broker.Replace(disk);
        world.Hosts[broker.Region].Version = disk.Version;
        Array.ForEach(world.Topics, topic => topic.Checks.DiskReplaced(broker));
        world.Removals?.DiskReplaced(broker);
    }

    private void Expire(SimulatedTopic topic)
    {
        // A log of schemas has no retention.
        var (home, first) = (world.Brokers[topic.Home], world.HasSchemas ? 1 : 0);
        if (home.IsRunning && topic.ReplicaIn(home) is { Mirror: null, Partitions: var logs } && logs.Count > first)
        {
            var log = logs[first + world.Random.Next(logs.Count - first)];
            var offset = world.Random.Chance(0.6) ? log.HighWatermark : world.Random.Next((int)log.HighWatermark + 1);
            log.DeleteRecordsBefore(offset);
            topic.Checks.Expired(log.Index, offset);
            world.Note($"{home} deletes the records of partition {log.Index} before offset {offset}");
            if (world.Random.Chance(0.5))
            {
                // An empty log stays empty only while its producers pause.
                Array.ForEach(topic.Producers, producer => producer.Pause(log.Index));
            }
        }
    }
}
