using Federation.Core.Homes;

namespace Tests.Simulation.Homes;

/// <summary>
/// Draws up to four incidents for one run of a <see cref="HomeSimulation"/>, and lets them happen. They last long, so that they overlap with each other and with the repairs.
/// </summary>
internal sealed class Incidents(HomeSimulation world)
{
    private const int MaxIncidents = 4;
    private const int BackupEveryMs = 2_000;
    private readonly List<(RegionBroker.Backup[] Disks, int Ledger)> _backups = [];
    private long _endMs;
    private bool _isLedgerRestored;

    private enum Incident
    {
        /// <summary>All machines of a region lose power.</summary>
        RegionDown,

        /// <summary>A region is cut off from the other regions. Producers still reach it.</summary>
        Isolation,

        /// <summary>A region's machines are replaced.</summary>
        EmptyDisk,

        /// <summary>A region's disks are restored from a backup.</summary>
        OldDisk,

        /// <summary>A broker keeps its metadata, and loses its logs.</summary>
        LostLogs,

        /// <summary>The control ledger is restored from a backup.</summary>
        RestoredLedger,

        /// <summary>The home deletes old records of a partition, or all.</summary>
        Retention,

        AddedPartition,

        AddedMirror,

        Move,

        /// <summary>The home is lost, often while a mirror lags, and an operator fails it over.</summary>
        Failover,
    }

    private int Home => Array.IndexOf(HomeSimulation.Regions, world.Control.Topic.Home);

    /// <summary>Schedules the incidents. They are over at the end.</summary>
    public void Draw(int fromMs, int untilMs)
    {
        _endMs = untilMs;
        world.After(BackupEveryMs, BackUp);
        var (all, atMs) = (Enum.GetValues<Incident>(), fromMs);
        for (var left = 1 + Math.Max(world.Random.Next(MaxIncidents), world.Random.Next(MaxIncidents)); left > 0; left--)
        {
            var incident = world.Random.Chance(0.25) ? Incident.Failover : all[world.Random.Next(all.Length)];
            atMs += world.Random.Next((untilMs - fromMs) / (MaxIncidents + 1));
            world.After(atMs, () => Make(incident));
        }
    }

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
        var region = world.Random.Chance(0.6) ? Home : world.Random.Next(world.Hosts.Length);
        var backup = _backups[world.Random.Next(_backups.Count)];
        var (topic, broker) = (world.Control.Topic, world.Brokers[region]);
        world.Events.Add($"{incident}");
        world.Note($"incident: {incident}, region {HomeSimulation.Regions[region]}");
        switch (incident)
        {
            case Incident.RegionDown:
                Stop(region, Lasting());
                break;
            case Incident.Isolation:
                world.Isolate(region, Lasting());
                break;
            case Incident.EmptyDisk:
                Replace(broker, new(null, 0, [], world.Control.Version));
                break;
            case Incident.OldDisk:
                Replace(broker, backup.Disks[region]);
                break;
            case Incident.LostLogs:
                Replace(broker, broker.Disk with { Logs = null });
                break;
            case Incident.RestoredLedger when !_isLedgerRestored:
                _isLedgerRestored = true;
                Array.ForEach(world.Hosts, host => Stop(host.Region, 1 + world.Random.Next(2_000)));
                world.Control.Restore(backup.Ledger);
                world.FirstVersion = world.Control.Version;
                world.Checks.LedgerRestored();
                break;
            case Incident.Retention:
                Expire(world.Brokers[Home]);
                break;
            case Incident.AddedPartition when topic.Partitions < 3:
                Operate(host => host.ExecuteAsync(new FederationCommand.AddPartitions(HomeSimulation.Tenant, HomeSimulation.TopicName, topic.Partitions + 1)));
                break;
            case Incident.AddedMirror:
                Operate(host => host.ExecuteAsync(new FederationCommand.AddMirror(HomeSimulation.Tenant, HomeSimulation.TopicName, HomeSimulation.Regions[^1].Name)));
                break;
            case Incident.Move:
                Operate(host => host.MoveAsync(new() { Topics = [HomeSimulation.TopicName], To = AnyMirror(), AcceptWait = true }));
                break;
            case Incident.Failover:
                FailOver(Home);
                break;
        }
    }

    /// <summary>Often until the end, so that the next incident finds the region still away.</summary>
    private int Lasting() => (int)Math.Max(1, Math.Min(_endMs - world.NowMs, world.Random.Chance(0.4) ? int.MaxValue : world.ChooseMs(20_000)));

    private string? AnyMirror() => world.Control.Topic.Mirrors is var mirrors && world.Random.Chance(0.7) ? mirrors[world.Random.Next(mirrors.Length)].Name : null;

    private void Stop(int region, int downMs)
    {
        world.Restart(world.Hosts[region], isPowerCut: true, downMs);
        world.Restart(world.Brokers[region], isPowerCut: true, downMs);
    }

    /// <summary>An operator uses a region that runs, if possible not the home.</summary>
    private void Operate(Func<RegionHost, Task> command)
    {
        var running = world.Hosts.Where(static host => host.IsRunning).OrderBy(host => host.Region == Home).ThenBy(host => world.DisturbedUntilMs[host.Region]);
        if (running.FirstOrDefault() is { } chosen)
        {
            world.Watch(command(chosen));
        }
    }

    private void FailOver(int home)
    {
        // One mirror misses the last records, and the other one may have started again since.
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

            if (world.Random.Chance(0.3))
            {
                Stop(Enumerable.Range(0, world.Hosts.Length).First(other => other != home && other != lagging), 1 + world.Random.Next(300));
            }

            world.After(
                world.Random.Next(2_000),
                () => Operate(host => host.MoveAsync(new() { From = HomeSimulation.Regions[home].Name, To = AnyMirror(), Failover = true, AcceptLoss = true })));
        });
    }

    private void Replace(RegionBroker broker, RegionBroker.Backup disk)
    {
        // If no region has the topic any more, only an operator can create it again.
        if (!world.Brokers.Any(other => other != broker && other.Replica is not null && world.Control.Topic.IsIn(other.Id) && other.Id != HomeSimulation.Regions[^1]))
        {
            return;
        }

        Stop(broker.Region, Math.Min(Lasting(), 8_000));
        broker.Replace(disk);
        world.Hosts[broker.Region].Version = disk.Version;
        world.Checks.DiskReplaced(broker);
    }

    private void Expire(RegionBroker home)
    {
        if (home is { IsRunning: true, Replica: { Mirror: null, Partitions: var logs } })
        {
            var log = logs[world.Random.Next(logs.Count)];
            var offset = world.Random.Chance(0.6) ? log.HighWatermark : world.Random.Next((int)log.HighWatermark + 1);
            log.DeleteRecordsBefore(offset);
            world.Checks.Expired(log.Index, offset);
            world.Note($"{home} deletes the records of partition {log.Index} before offset {offset}");
            if (world.Random.Chance(0.5))
            {
                // An empty log stays empty only while its producers pause.
                world.PauseProducers(log.Index);
            }
        }
    }
}
