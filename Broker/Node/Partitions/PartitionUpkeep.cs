using Broker.Node.Storage;
using Microsoft.Extensions.Logging;

namespace Broker.Node.Partitions;

/// <summary>
/// The regular work for all partitions of a table, which one timer starts: writes checkpoints, applies retention, closes idle files, and deletes
/// files whose delay is over. Takes almost no time for idle partitions.
/// </summary>
internal sealed class PartitionUpkeep(PartitionTable table, PartitionServices services) : IDisposable
{
    /// <summary>The time between two rounds, unless the interval for retention is shorter.</summary>
    private static readonly TimeSpan UsualInterval = TimeSpan.FromSeconds(5);

    /// <summary>The shortest time between two rounds, because each round also writes checkpoints.</summary>
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>How often idle files are closed and their memory is released.</summary>
    private static readonly TimeSpan UnloadInterval = TimeSpan.FromMinutes(1);

    /// <summary>After this many new bytes, a log gets a checkpoint. So a restart checks at most this much of each log, which takes about 10 ms.</summary>
    private const long CheckpointBytes = 32 * 1024 * 1024;

    /// <summary>The same limit in a round that started early, because all logs together have many new bytes.</summary>
    private const long CheckpointBytesInDebt = 1024 * 1024;

    /// <summary>A log with fewer new bytes gets a checkpoint about this long after the first of them. Kafka writes all checkpoints at this interval.</summary>
    private static readonly TimeSpan CheckpointInterval = TimeSpan.FromMinutes(1);

    /// <summary>
    /// If more logs than this have new leader epochs in one round, one sync of the whole file system replaces the syncs of their files.
    /// It writes what all logs have appended, and producers wait for the disk meanwhile.
    /// </summary>
    private const int MaxSingleSyncs = 32;

    private readonly Lock _running = new();
    private readonly List<Partition> _due = [];
    private readonly TimeSpan _interval = TimeSpan.FromTicks(
        Math.Clamp(services.Options.RetentionCheckInterval.Ticks, MinInterval.Ticks, UsualInterval.Ticks));

    private Dictionary<string, KeptRecordsSearch> _searches = [];
    private ITimer? _timer;
    private long? _retentionAtMs;
    private long? _unloadAtMs = services.WallMs;
    private bool _isOver;

    public void Start()
    {
        _timer ??= services.Options.Clock.Provider.CreateTimer(static upkeep => ((PartitionUpkeep)upkeep!).OnTimer(), this, _interval, _interval);
        services.Debt.Reached = () => _timer.Change(TimeSpan.Zero, _interval);
    }

    /// <summary>Runs one round on the calling thread.</summary>
    public void Run()
    {
        lock (_running)
        {
            if (!_isOver)
            {
                Round();
            }
        }
    }

    public void Dispose()
    {
        services.Debt.Reached = null;
        _timer?.Dispose();
        lock (_running)
        {
            _isOver = true;
        }
    }

    private void OnTimer()
    {
        // If the last round still runs, skip this one.
        if (!_running.TryEnter())
        {
            return;
        }

        try
        {
            if (!_isOver)
            {
                Round();
            }
        }
        catch (Exception unexpected)
        {
            services.Options.Logger.LogError(unexpected, "A round of upkeep of the logs failed");
        }
        finally
        {
            _running.Exit();
        }
    }

    private void Round()
    {
        var nowMs = services.WallMs;
        var manyBytes = services.Debt.Clear() ? CheckpointBytesInDebt : CheckpointBytes;
        var isRetention = IsDue(ref _retentionAtMs, nowMs, services.Options.RetentionCheckInterval);
        var isUnload = IsDue(ref _unloadAtMs, nowMs, UnloadInterval);
        _due.Clear();
        foreach (var topic in table.Topics)
        {
            foreach (var partition in topic.Replicas)
            {
                if (partition.IsOpen)
                {
                    Look(partition, nowMs, manyBytes, isRetention, isUnload);
                }
            }
        }

        Checkpoint();
        services.ExpiryClock.Store();
        services.Journal.Tick();
        services.Refusals.OnRound();
        if (isUnload)
        {
            services.OpenFiles.CloseIdle();
        }

        services.Directory.Deletions.DeleteDue(nowMs);
        services.Reserve.Refresh();
        DeleteNeedlessKeptRecords();
    }

    private void DeleteNeedlessKeptRecords()
    {
        _searches = services.Kept.Folders.ToDictionary(
            static folder => folder, folder => _searches.GetValueOrDefault(folder) ?? new(folder, services.Storage));
        foreach (var (folder, search) in _searches)
        {
            try
            {
                if (search.HasFoundAll(table))
                {
                    services.Storage.DeleteDirectory(folder);
                    services.Options.Logger.LogInformation("{Folder} is deleted, because its partition has these records again", folder);
                }
            }
            catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
            {
                // Retention or the operator may have removed a file. The next round begins again.
                _searches.Remove(folder);
            }
        }
    }

    /// <summary>Whether the interval since the last time is over, or the clock was set back. If so, sets the last time to now.</summary>
    private static bool IsDue(ref long? lastMs, long nowMs, TimeSpan interval)
    {
        if (nowMs >= lastMs && nowMs - lastMs < interval.TotalMilliseconds)
        {
            return false;
        }

        lastMs = nowMs;
        return true;
    }

    private void Checkpoint()
    {
        var isEachDurable = _due.Count(static partition => partition.HasNewEpochs) <= MaxSingleSyncs;
        foreach (var partition in _due)
        {
            partition.Checkpoint(isEachDurable, isClosing: false);
        }

        try
        {
            if (!isEachDurable)
            {
                services.Storage.SyncAll(services.Directory.Path);
            }

            foreach (var partition in _due)
            {
                partition.NoteRecoveryPoint();
            }

            services.Directory.WriteRecoveryPoints();
            services.Directory.WriteLogStarts();
            services.Directory.WriteHighWatermarks();
        }
        catch (IOException refused)
        {
            services.Options.Logger.LogWarning(refused, "The checkpoints of {Directory} could not be written", services.Directory.Path);
            _due.ForEach(static partition => partition.RepeatCheckpoint());
        }
    }

    private void Look(Partition partition, long nowMs, long manyBytes, bool isRetention, bool isUnload)
    {
        partition.NoteHighWatermark();
        if ((partition.Topic.Settings.FailoverEpoch > 0 || partition.Home.ContinuedInEpoch > 0) && partition.IsWritable)
        {
            // AlterHome does this at a failover, but not in versions without transactions.
            partition.Home.EndInherited();
        }

        if (partition.WantsCheckpoint(nowMs, manyBytes, CheckpointInterval))
        {
            _due.Add(partition);
        }

        try
        {
            if (isRetention)
            {
                partition.DeleteOldSegments();
                partition.ExpireProducers(services.ExpiryClock.NowMs);
            }
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            services.Options.Logger.LogWarning(refused, "Old segments of {Partition} could not be deleted", partition.Name);
        }

        if (isUnload)
        {
            partition.UnloadIdle();
        }
    }
}
