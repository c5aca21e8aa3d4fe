using System.Diagnostics;

namespace Tests.World.Harness;

/// <summary>A fault of one of three brokers. This broker is the leader of some partitions, and a follower of other partitions.</summary>
public enum Fault
{
    /// <summary>The process is killed, and starts again at the end.</summary>
    Killed,

    /// <summary>The active controller's process is killed, and starts again at the end.</summary>
    ControllerKilled,

    /// <summary>The process is paused.</summary>
    Paused,

    /// <summary>No packets pass between the broker and the two other brokers.</summary>
    CutOff,

    /// <summary>The broker's packets do not reach the two other brokers.</summary>
    CannotSend,

    /// <summary>Packets of the two other brokers do not reach the broker.</summary>
    CannotReceive,

    /// <summary>No packets pass between the active controller and the two other brokers.</summary>
    ControllerCutOff,

    /// <summary>Each fdatasync takes 5 s.</summary>
    SlowDisk,

    /// <summary>The disk has no free space.</summary>
    FullDisk,

    /// <summary>Each fdatasync fails with EIO. At the end, the process starts again with a disk that works.</summary>
    FailingDisk,
}

/// <summary>What was measured during a fault.</summary>
/// <param name="Gap">The longest time without an acknowledgement, over the partitions that other brokers can lead.</param>
/// <param name="Before">The 99th percentile of the time until an acknowledgement before the fault, in the same partitions.</param>
/// <param name="Latency">The 99th percentile of the time until an acknowledgement, while the fault lasts and the broker has left the ISR.</param>
/// <param name="Return">The time from the end of the fault until the broker is in every ISR.</param>
internal sealed record FaultTimes(TimeSpan Gap, TimeSpan Before, TimeSpan Latency, TimeSpan Return);

/// <summary>Three brokers under constant load, into which faults are injected one after the other. Dispose removes everything.</summary>
internal sealed class FaultyCluster : IAsyncDisposable
{
    private const string Topic = "kept";
    private const int Partitions = 3;

    /// <summary>The broker whose disk can be filled.</summary>
    private const int WithVolume = 1;

    private BrokerNetwork? _network;
    private LoopVolume? _volume;
    private BrokerTrio? _trio;
    private CheckedLoad? _load;

    private FaultyCluster()
    {
    }

    /// <summary>Starts the brokers and the load. Skips the test if one of the faults is not possible on this machine.</summary>
    /// <param name="settings">Further arguments of each broker.</param>
    public static async Task<FaultyCluster> StartAsync(IReadOnlyCollection<Fault> faults, int recordsPerSecond, params string[] settings)
    {
        var cluster = new FaultyCluster();
        try
        {
            await cluster.OpenAsync(faults, recordsPerSecond, settings);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Injects a fault, and waits until the cluster works without the broker: the two other brokers acknowledge records, and the broker has left the ISR. Then ends the
    /// fault, and waits until the broker is in the ISR again and the consumer group commits.
    /// </summary>
    /// <param name="duration">The fault lasts at least this long.</param>
    public async Task<FaultTimes> RunAsync(Fault fault, TimeSpan duration)
    {
        var (trio, load) = (_trio!, _load!);

        // After the last fault, leadership returns to the preferred leaders. It must not move during this one.
        var partitions = await trio.UntilAsync(Topic, 3, static p => p.IsrNodes.Count == 3 && p.LeaderId == p.ReplicaNodes[0]);
        var leaders = partitions.ConvertAll(static p => p.LeaderId);
        var controller = await trio.ControllerAsync();
        var broker = fault switch
        {
            Fault.FullDisk => WithVolume,
            Fault.ControllerKilled or Fault.ControllerCutOff => controller,
            _ => leaders.Find(id => id != controller),
        };

        // A broker whose disk is slow keeps its partitions. One whose disk is full hands them over, but only once, and here it may be elected again before the next write.
        var keepsLeading = fault is Fault.SlowDisk or Fault.FullDisk;
        int[] others = [.. Enumerable.Range(0, Partitions).Where(p => !keepsLeading || leaders[p] != broker)];

        // The first records do not count: the brokers may have started just now, and producers may not have found the leaders since the last fault.
        await load.LatencyAsync(others, () => trio.Output);
        var before = await load.LatencyAsync(others, () => trio.Output);

        var since = Stopwatch.GetTimestamp();
        var end = await InjectAsync(fault, broker);
        await trio.UntilAsync(Topic, 2, p => !others.Contains(p.PartitionIndex) || !p.IsrNodes.Contains(broker));
        var gap = await load.LongestGapAsync(others, since, () => trio.Output);
        var latency = await load.LatencyAsync(others, () => trio.Output);
        if (duration - Stopwatch.GetElapsedTime(since) is var left && left > TimeSpan.Zero)
        {
            await Task.Delay(left);
        }

        await end();
        since = Stopwatch.GetTimestamp();
        await trio.UntilInSyncAsync(Topic, 3);
        var back = Stopwatch.GetElapsedTime(since);
        await load.GroupCommitsAsync(() => trio.Output);
        await load.ListOffsetsAsync(() => trio.Output);
        return new FaultTimes(gap, before, latency, back);
    }

    /// <summary>Ends the load, and checks every record on every broker. Returns the number of acknowledged records.</summary>
    public async Task<int> CheckAsync()
    {
        await _load!.CheckAsync();
        await _trio!.CheckReplicasAsync(Topic, Partitions);
        return _load.Acknowledged;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var part in (IAsyncDisposable?[])[_load, _trio, _volume, _network])
        {
            if (part is not null)
            {
                await part.DisposeAsync();
            }
        }
    }

    private async Task OpenAsync(IReadOnlyCollection<Fault> faults, int recordsPerSecond, string[] settings)
    {
        if (faults.Any(static fault => fault is Fault.CutOff or Fault.CannotSend or Fault.CannotReceive or Fault.ControllerCutOff))
        {
            _network = await BrokerNetwork.CreateAsync();
        }

        if (faults.Contains(Fault.SlowDisk) || faults.Contains(Fault.FailingDisk))
        {
            RealParts.Program("strace");
        }

        _trio = new BrokerTrio(_network, "faults", ["--set", "leader.imbalance.check.interval.seconds=2", .. settings]);
        if (faults.Contains(Fault.FullDisk))
        {
            _volume = await LoopVolume.CreateAsync(megabytes: 2048);
            Directory.CreateSymbolicLink(_trio.FolderOf(WithVolume), Directory.CreateDirectory(Path.Combine(_volume.MountPoint, "data")).FullName);
        }

        await _trio.StartAsync();
        await _trio.CreateAsync(Topic, Partitions, minInSync: 2);
        await _trio.UntilInSyncAsync(Topic, 3);
        _load = new CheckedLoad(_trio.Bootstrap, Topic, Partitions, recordsPerSecond);
        await _load.GroupCommitsAsync(() => _trio.Output);
    }

    /// <summary>Returns what ends the fault.</summary>
    private async Task<Func<Task>> InjectAsync(Fault fault, int broker)
    {
        var process = _trio![broker];
        switch (fault)
        {
            case Fault.Killed or Fault.ControllerKilled:
                await process.KillAsync();
                return process.StartAsync;
            case Fault.Paused:
                process.Freeze();
                return () =>
                {
                    process.Thaw();
                    return Task.CompletedTask;
                };
            case Fault.SlowDisk:
                return ChangeSyncs(process, "delay_enter=5000000");
            case Fault.FailingDisk:
                var repair = ChangeSyncs(process, "error=EIO");
                return async () =>
                {
                    await repair();
                    await process.KillAsync();
                    await process.StartAsync();
                };
            case Fault.FullDisk:
                var volume = _volume!;
                volume.Fill();
                return () =>
                {
                    volume.Free();
                    return Task.CompletedTask;
                };
            default:
                await _network!.CutOffAsync(broker, outgoing: fault != Fault.CannotReceive, incoming: fault != Fault.CannotSend);
                return _network.HealAsync;
        }
    }

    /// <summary>Changes what the system does when a broker syncs a file. Returns what ends the change.</summary>
    /// <param name="injection">As strace's option `inject` has it.</param>
    private static Func<Task> ChangeSyncs(BrokerProcess process, string injection)
    {
        var injector = Process.Start(new ProcessStartInfo(
            "strace", ["-f", "-qq", "-p", $"{process.Id}", "-e", "trace=fsync,fdatasync", "-e", $"inject=fsync,fdatasync:{injection}", "-o", "/dev/null"])
        {
            RedirectStandardError = true,
        })!;
        return async () =>
        {
            injector.Kill();
            await injector.WaitForExitAsync();
            injector.Dispose();
        };
    }
}
