using System.Collections.Concurrent;
using Broker.Core.Metadata;
using Broker.Core.Tiering;
using Broker.Node.Apis;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Broker.Stores;
using Hosting;
using Microsoft.Extensions.Logging;

namespace Broker.Node.Tiering;

/// <summary>A broker's tiered storage: runs each <see cref="PartitionTier"/> on the thread pool, and limits what they do at once. Without a store, it only reports. Thread-safe.</summary>
internal sealed partial class TieredStorage : IAsyncDisposable
{
    /// <summary>For small requests, and actions that write small files.</summary>
    private const int ActionsAtOnce = 16;

    /// <summary>An upload below this size counts as a small request.</summary>
    private const int SmallUploadBytes = 4 * 1024 * 1024;

    private readonly BrokerOptions _options;
    private readonly MetadataStore _metadata;
    private readonly Func<PartitionTable> _partitions;
    private readonly StoreUpkeep? _upkeep;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<Task, bool> _running = new();
    private readonly ConcurrentDictionary<Partition, bool> _truncating = new();
    private readonly SemaphoreSlim _transfers;
    private readonly SemaphoreSlim _actions = new(ActionsAtOnce);
    private readonly Lock _rateLock = new();
    private readonly ByteRate _copyRate = new();

    public TieredStorage(BrokerOptions options, MetadataStore metadata, Func<PartitionTable> partitions)
    {
        (_options, _metadata, _partitions) = (options, metadata, partitions);
        _transfers = new(options.Size.Uploads);
        if (options.Tiering is not { } tiering)
        {
            return;
        }

        var (counters, buffers, settings) = (new RemoteCounters(), new BufferPool(tiering.CacheBytes), metadata.Settings);
        var cache = new RemoteCache(tiering.CacheBytes, () => metadata.Settings.Long("remote.log.manager.fetch.max.bytes.per.second"), buffers, options.Clock, _stopping.Token);
        var intervalMs = Math.Min(settings.Long("remote.log.manager.task.interval.ms"), settings.Long("log.retention.check.interval.ms"));
        var store = new MeteredStore(tiering.Store, counters, options.Clock);
        _upkeep = new(store, metadata, options.NodeId, options.Clock, options.Logger);
        Services = new(store, cache, buffers, options.Clock, tier => Run(stop => RunAsync(tier, stop)), RaiseEpochAsync)
        {
            Interval = TimeSpan.FromMilliseconds(Math.Clamp(intervalMs, 50, 3_600_000)),
            ReadElsewhere = tiering.ReadElsewhere,
            BeginTruncation = BeginTruncation,
            Counters = counters,
            PageSegments = () => tiering.PageSegments,
        };
    }

    /// <summary>Null if the broker has no store.</summary>
    public TierServices? Services { get; }

    /// <summary>The store, whose calls are counted; null if the broker has none.</summary>
    public IObjectStore? Store => Services?.Store;

    private Clock Clock => _options.Clock;

    private IEnumerable<Partition> Replicas => _partitions().Topics.Where(static topic => topic.Settings.Remote is not null)
        .SelectMany(static topic => topic.Replicas).Where(static partition => partition.IsOpen);

    /// <summary>Call this when the broker has the current metadata. Partitions use the store only after that, and after it has passed its check.</summary>
    public void Start()
    {
        if (_upkeep is not null)
        {
            Run(stop => _upkeep.CheckAsync(Services!.Cache, stop));
            Run(_upkeep.DeleteRetiredAsync);
            Run(stop => _upkeep.WatchVersioningAsync(_options.Tiering!.Store, stop));
        }
    }

    /// <inheritdoc cref="StoreUpkeep.CheckSoon"/>
    public void CheckSoon() => _upkeep?.CheckSoon();

    /// <summary>The problems with the store, and at most one for each topic.</summary>
    public IEnumerable<BrokerProblem> Problems()
    {
        var replicas = Replicas.ToList();
        var statuses = replicas.Select(static partition => (Partition: partition, partition.History.Tier?.Status)).ToList();
        var failure = _upkeep is null
            ? replicas.Count > 0 ? $"it has a replica of the tiered topic {replicas[0].Topic.Name}, but no object store is configured" : null
            : _upkeep.Problem ?? statuses.Where(static of => of.Status?.Failure is not null).Select(static of => $"{of.Partition.Name}: {of.Status!.Failure}").FirstOrDefault();
        if (failure is not null)
        {
            var held = replicas.Count(static partition => partition.History.IsEndUnknown);
            var more = held == 0 ? "" : $". {held} empty partitions wait for it, because it may have their records";
            yield return new(BrokerProblemKind.RemoteStore, $"tiered storage does not work: {failure.TrimEnd('.')}{more}");
        }

        if (_upkeep?.WhyKeepsDeleted is { } why)
        {
            yield return new(BrokerProblemKind.RemoteVersions, why);
        }

        foreach (var topic in statuses.Where(static of => of.Status?.Problem is not null).GroupBy(static of => of.Partition.Topic.Name))
        {
            var (partition, status) = topic.First();
            var others = topic.Count() == 1 ? "" : $". {topic.Count() - 1} more partitions have such a problem";
            yield return new(BrokerProblemKind.RemoteLog, $"partition {partition.Index}: {status!.Problem}{others}", topic.Key);
        }
    }

    /// <summary>Writes nothing if the broker has no store. Sizes and lags are those of the partitions that it leads.</summary>
    public void WriteMetrics(MetricWriter metrics)
    {
        if (Services is not { Counters: var counters } services)
        {
            return;
        }

        var replicas = Replicas.ToList();
        var led = replicas.Where(static partition => partition.IsLeader).Select(RemoteLogState.Of).OfType<RemoteLogState>().ToList();
        var statuses = replicas.Select(static partition => partition.History.Tier?.Status).OfType<TierStatus>().ToList();
        var lagMs = Clock.WallMs - led.Min(static state => state.LagSinceMs) ?? 0;
        var isUp = _upkeep!.Problem is null && !statuses.Exists(static status => status.Failure is not null);
        metrics.Write("broker_remote_store_up", "gauge", "1 while the object store works.", isUp ? 1 : 0);
        metrics.Write("broker_remote_log_bytes", "gauge", "Bytes in the object store.", led.Sum(static state => state.RemoteBytes));
        metrics.Write("broker_remote_copy_lag_bytes", "gauge", "Bytes of closed segments that wait for their upload.", led.Sum(static state => state.LagBytes));
        metrics.Write("broker_remote_copy_lag_seconds", "gauge", "How long the oldest of these segments has waited.", Math.Max(0, lagMs) / 1000.0);
        metrics.Write("broker_remote_damaged_segments", "gauge", "Remote segments that are damaged and could not be repaired.", statuses.Sum(static status => status.DamagedCount));
        metrics.Write("broker_remote_cache_bytes", "gauge", "Memory for records and indexes from the object store.", services.Cache.UsedBytes);
        metrics.Write("broker_remote_copy_bytes_total", "counter", "Bytes of records that were uploaded.", Volatile.Read(ref counters.CopiedBytes));
        metrics.Write("broker_remote_fetch_bytes_total", "counter", "Bytes of records that were downloaded, except to verify an upload.", Volatile.Read(ref counters.FetchedBytes));
        metrics.Write("broker_remote_requests_total", "counter", "Calls of the object store.", Volatile.Read(ref counters.Requests));
        metrics.Write("broker_remote_errors_total", "counter", "Calls of the object store that failed.", Volatile.Read(ref counters.Errors));
        metrics.Write("broker_remote_repairs_total", "counter", "Remote segments that were written again because they were damaged.", Volatile.Read(ref counters.Repairs));
    }

    /// <summary>Cancels all calls of the store, and waits for the running actions.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_running.Keys).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Run(Func<CancellationToken, Task> loop)
    {
        var stop = _stopping.Token;
        var task = Task.Run(() => loop(stop), stop);
        _running[task] = true;
        _ = task.ContinueWith(ended => _running.TryRemove(ended, out _), TaskScheduler.Default);
    }

    private async Task RunAsync(PartitionTier tier, CancellationToken stop)
    {
        while (!tier.IsOver)
        {
            await _upkeep!.Usable.WaitAsync(stop).ConfigureAwait(false);
            TierAction? action = null;
            try
            {
                action = await LimitAsync(_actions, () => Task.FromResult(tier.Next()), stop).ConfigureAwait(false);
                if (action is not null)
                {
                    await PerformAsync(tier, action, stop).ConfigureAwait(false);
                    continue;
                }
            }
            catch (Exception bug) when (!stop.IsCancellationRequested)
            {
                LogUnexpected(_options.Logger, bug, tier.Partition.Name.ToString());
                tier.Fail(action, bug);
            }

            var pause = TimeSpan.FromMilliseconds(Math.Max(10, (tier.Machine.Deadline - Clock.Monotonic).TotalMilliseconds + 1));
            await tier.Woken.WaitAsync(pause, Clock.Provider, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            stop.ThrowIfCancellationRequested();
        }
    }

    private async Task PerformAsync(PartitionTier tier, TierAction action, CancellationToken stop)
    {
        while (action is TierAction.Upload upload && DelayOf(upload) is { Ticks: > 0 } delay)
        {
            await Task.Delay(delay, Clock.Provider, stop).ConfigureAwait(false);
            if (tier.Woken.IsCompleted)
            {
                // The replica may have something more urgent to do, or may not lead any more.
                return;
            }
        }

        await LimitAsync(action is TierAction.Upload { Bytes: > SmallUploadBytes } or TierAction.Repair ? _transfers : _actions, PerformOnceAsync, stop).ConfigureAwait(false);

        async Task<bool> PerformOnceAsync()
        {
            await (tier.IsOver ? Task.CompletedTask : tier.PerformAsync(action, stop)).ConfigureAwait(false);
            return true;
        }
    }

    private static async Task<T> LimitAsync<T>(SemaphoreSlim slots, Func<Task<T>> work, CancellationToken stop)
    {
        await slots.WaitAsync(stop).ConfigureAwait(false);
        try
        {
            return await work().ConfigureAwait(false);
        }
        finally
        {
            slots.Release();
        }
    }

    private TimeSpan DelayOf(TierAction.Upload upload)
    {
        lock (_rateLock)
        {
            return _copyRate.TryTake(upload.Bytes, _metadata.Settings.Long("remote.log.manager.copy.max.bytes.per.second"), Clock.Monotonic);
        }
    }

    private void BeginTruncation(Partition partition, long offset)
    {
        if (partition.Topic.Mirror is { } mirror && _truncating.TryAdd(partition, true))
        {
            Run(_ => TruncateAsync(partition, offset, mirror.FencingEpoch));
        }
    }

    private async Task TruncateAsync(Partition partition, long offset, long fencingEpoch)
    {
        try
        {
            var cuts = new MirrorCuts(_metadata, _partitions());
            if (await cuts.RemoveAsync(partition, offset, fencingEpoch).ConfigureAwait(false) is { } refused)
            {
                LogNotTruncated(_options.Logger, partition.Name.ToString(), offset, refused.ErrorMessage ?? $"{refused.Error}");
            }
        }
        finally
        {
            _truncating.TryRemove(partition, out _);
        }
    }

    private async Task RaiseEpochAsync(Partition partition, int atLeast) => await _metadata.ExecuteAsync(new ClusterCommand.RaiseLeaderEpochs(
        _options.NodeId, _metadata.Image.Brokers.GetValueOrDefault(_options.NodeId)?.BrokerEpoch ?? -1, [new(partition.Topic.Id, partition.Index, atLeast)])).ConfigureAwait(false);

    [LoggerMessage(LogLevel.Warning, "{Partition} could not be truncated at offset {Offset}, and this is tried again: {Reason}")]
    private static partial void LogNotTruncated(ILogger logger, string partition, long offset, string reason);

    [LoggerMessage(LogLevel.Error, "Tiered storage of {Partition} has failed unexpectedly, and is tried again")]
    private static partial void LogUnexpected(ILogger logger, Exception failure, string partition);
}
