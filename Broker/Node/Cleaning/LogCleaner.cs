using System.Collections.Concurrent;
using System.Globalization;
using Broker.Core.Cleaning;
using Broker.Node.Bundles;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Hosting;
using Kernel.Machines;
using Microsoft.Extensions.Logging;

namespace Broker.Node.Cleaning;

/// <summary>
/// Compacts the broker's replicas of topics with cleanup.policy=compact, on threads of its own. Each round cleans the logs
/// that are due, the dirtiest first. If a log cannot be cleaned, it is left out for some time.
/// </summary>
internal sealed partial class LogCleaner(PartitionTable partitions, MetadataStore metadata, BrokerOptions options, BundleHolds bundles) : IDisposable
{
    private const int MinMapBytes = 1024 * 1024;
    private const int MinBufferBytes = 4096;
    private const int MaxBufferBytes = 64 * 1024 * 1024;
    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan FirstRetry = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan LongestWait = TimeSpan.FromHours(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _running = new();
    private ConcurrentDictionary<Partition, Retry> _uncleanable = [];
    private Thread? _thread;

    public CleanerMetrics Metrics { get; } = new(options.Clock);

    /// <summary>Starts the thread, unless log.cleaner.enable is false.</summary>
    public void Start()
    {
        if (metadata.Settings.Bool("log.cleaner.enable"))
        {
            _thread = new Thread(Run) { IsBackground = true, Name = "log-cleaner" };
            _thread.Start();
        }
    }

    /// <summary>Runs one round on the calling thread. Returns whether a log needs another pass at once.</summary>
    public bool RunRound()
    {
        lock (_running)
        {
            var all = partitions.Topics.Where(static topic => topic.Settings.IsCompacted).SelectMany(static topic => topic.Replicas).Where(static log => log.IsOpen).ToList();
            _uncleanable = new(_uncleanable.IntersectBy(all, static retry => retry.Key));
            var plans = new List<(Partition Partition, CleaningPlan Plan)>();
            var heldBytes = 0L;
            foreach (var partition in all.Where(partition => !_uncleanable.TryGetValue(partition, out var retry) || retry.At <= options.Clock.Monotonic))
            {
                var limit = LimitOf(partition);
                if (Try(partition, () => partition.Cleaning.Plan(limit)) is { } plan)
                {
                    plans.Add((partition, plan));
                    heldBytes += partition.Log.Current!.Segments.SkipLast(1).Where(segment => segment.NextOffset > limit).Sum(static segment => (long)segment.SizeBytes);
                    if (!plan.IsDue)
                    {
                        _uncleanable.TryRemove(partition, out _);
                    }
                }
            }

            Metrics.NotePlans(plans.ConvertAll(static found => found.Plan), heldBytes);
            var hasMore = CleanAll(new(plans.Where(static found => found.Plan.IsDue)
                .OrderByDescending(static found => found.Plan.Delay).ThenByDescending(static found => found.Plan.DirtyRatio)
                .Select(static found => found.Partition)));
            Metrics.NoteRound(_uncleanable.Count, _uncleanable.Keys.Sum(static partition => partition.SizeBytes));
            return hasMore;
        }
    }

    /// <summary>Ends the present pass, and waits for the thread.</summary>
    public void Dispose()
    {
        _stop.Cancel();
        _thread?.Join();
    }

    private void Run()
    {
        for (var hasMore = false; hasMore || Wait(metadata.Settings.Milliseconds("log.cleaner.backoff.ms"));)
        {
            try
            {
                hasMore = RunRound();
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception unexpected)
            {
                hasMore = false;
                LogRoundFailed(options.Logger, unexpected);
            }
        }
    }

    /// <summary>Returns false if the broker stops.</summary>
    private bool Wait(TimeSpan time) => !_stop.Token.WaitHandle.WaitOne(TimeSpan.FromTicks(Math.Clamp(time.Ticks, MinBackoff.Ticks, LongestWait.Ticks)));

    private long LimitOf(Partition partition)
    {
        var (topic, index) = (partition.Topic, partition.Index);
        var mirrored = CleaningLimit.Of(topic.Image, isFederated: options.FederationSecret is not null, options.CleanableEnd is { } ask ? () => ask(topic.Id, topic.Name, index) : null);
        return Math.Min(mirrored, bundles.CleanableEnd(topic.Id, topic.Name, index));
    }

    /// <summary>Cleans logs on up to log.cleaner.threads threads, with this one. Returns whether one needs another pass at once.</summary>
    private bool CleanAll(ConcurrentQueue<Partition> due)
    {
        var settings = metadata.Settings;
        var useful = Math.Min(due.Count, settings.Long("log.cleaner.dedupe.buffer.size") / MinMapBytes);
        var threads = (int)Math.Clamp(useful, 1, options.Size.WithProperties(settings.Find).CleanerThreads);
        var workers = Enumerable.Range(0, threads).Select(_ => new Task<bool>(Work, TaskCreationOptions.LongRunning)).ToList();
        workers[1..].ForEach(static worker => worker.Start(TaskScheduler.Default));
        workers[0].RunSynchronously(TaskScheduler.Default);
        return Task.WhenAll(workers).GetAwaiter().GetResult().Contains(true);

        bool Work()
        {
            var hasMore = false;
            while (due.TryDequeue(out var partition))
            {
                hasMore |= Clean(partition, threads);
            }

            return hasMore;
        }
    }

    /// <summary>Returns whether the log needs another pass at once.</summary>
    /// <param name="threads">As in Kafka, the threads share the memory for keys and the rate.</param>
    private bool Clean(Partition partition, int threads)
    {
        var settings = metadata.Settings;
        double Fraction(string name) => double.Parse(settings.Find(name)!, CultureInfo.InvariantCulture);
        var throttle = new CleanerThrottle(Fraction("log.cleaner.io.max.bytes.per.second") / threads, options.Clock, _stop.Token);
        var budget = new CleanerBudget(
            settings.Long("log.cleaner.dedupe.buffer.size") / threads,
            Fraction("log.cleaner.io.buffer.load.factor"),
            Math.Clamp(settings.Int("log.cleaner.io.buffer.size"), MinBufferBytes, MaxBufferBytes),
            throttle.Spend);
        var since = options.Clock.Monotonic;
        if (Try(partition, () => partition.Cleaning.Clean(LimitOf(partition), budget)) is not { } result)
        {
            return false;
        }

        var took = options.Clock.Monotonic - since;
        _uncleanable.TryRemove(partition, out _);
        Metrics.NotePass(result, took, budget.MapBytes);
        LogCleaned(options.Logger, partition.Name.ToString(), result.Checkpoint.FirstDirtyOffset, result.ReadBytes, result.WrittenBytes, (long)took.TotalMilliseconds);
        return result.HasMore;
    }

    private T? Try<T>(Partition partition, Func<T?> work)
        where T : class
    {
        _stop.Token.ThrowIfCancellationRequested();
        try
        {
            return work();
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            var pause = _uncleanable.TryGetValue(partition, out var last) ? TimeSpan.FromTicks(Math.Min(2 * last.Pause.Ticks, LongestWait.Ticks)) : FirstRetry;
            _uncleanable[partition] = new(options.Clock.Monotonic + pause, pause);
            if (!partition.IsDeleted)
            {
                LogUncleanable(options.Logger, failure, partition.Name.ToString(), pause);
            }

            return null;
        }
    }

    [LoggerMessage(LogLevel.Debug, "{Partition} is compacted up to offset {Offset}: from {ReadBytes} to {WrittenBytes} bytes in {Milliseconds} ms")]
    private static partial void LogCleaned(ILogger logger, string partition, long offset, long readBytes, long writtenBytes, long milliseconds);

    [LoggerMessage(LogLevel.Warning, "{Partition} could not be compacted. It keeps its records, and the cleaner tries again in {Pause}")]
    private static partial void LogUncleanable(ILogger logger, Exception failure, string partition, TimeSpan pause);

    [LoggerMessage(LogLevel.Error, "A round of the log cleaner failed")]
    private static partial void LogRoundFailed(ILogger logger, Exception failure);

    private readonly record struct Retry(Instant At, TimeSpan Pause);
}
