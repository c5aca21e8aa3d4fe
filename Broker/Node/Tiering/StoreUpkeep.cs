using Broker.Core.Metadata;
using Broker.Core.Tiering;
using Broker.Node.Metadata;
using Broker.Stores;
using Hosting;
using Kernel.Machines;
using Microsoft.Extensions.Logging;

namespace Broker.Node.Tiering;

/// <summary>
/// A broker's regular work for the whole store: checks that it is fit and belongs to this cluster, and deletes the objects of deleted topics. While the check fails,
/// partitions leave the store alone, so an outage costs one request at a time instead of one for each partition. Thread-safe.
/// </summary>
internal sealed partial class StoreUpkeep(MeteredStore store, MetadataStore metadata, int nodeId, Clock clock, ILogger logger)
{
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(5);

    /// <summary>A large upload may take longer. The check's small requests then show that the store works.</summary>
    private static readonly TimeSpan CheckAfterSilence = TimeSpan.FromSeconds(2);

    /// <summary>Requests to a store that hangs fail only after a longer time.</summary>
    private static readonly TimeSpan ReportAfterSilence = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LongestDeletionPause = TimeSpan.FromHours(1);

    private volatile TaskCompletionSource _usable = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string? _problem;
    private volatile string? _whyKeepsDeleted;
    private volatile bool _mustCheck = true;

    /// <summary>Completes when the last check has passed.</summary>
    public Task Usable => _usable.Task;

    /// <summary>Why the last check has failed, or that the store hangs; null if it works.</summary>
    public string? Problem => _problem ?? (store.SilentFor is var silence && silence >= ReportAfterSilence ? $"the store has not answered for {silence.TotalSeconds:0} s" : null);

    /// <inheritdoc cref="IObjectStore.WhyKeepsDeletedAsync"/>
    public string? WhyKeepsDeleted => _whyKeepsDeleted;

    /// <summary>Repeats the check within a second.</summary>
    public void CheckSoon() => _mustCheck = true;

    /// <summary>Checks the store and releases idle memory, until it is cancelled.</summary>
    public async Task CheckAsync(RemoteCache cache, CancellationToken stop)
    {
        var (checkedAt, trimmedAt) = (clock.Monotonic, clock.Monotonic);
        while (true)
        {
            if (_mustCheck || _problem is not null || store.SilentFor >= CheckAfterSilence || clock.Monotonic - checkedAt >= CheckInterval)
            {
                _mustCheck = false;
                Note(await TryAsync(BucketCheck.RunAsync(store, metadata.Image.ClusterId, stop), stop).ConfigureAwait(false));
                checkedAt = clock.Monotonic;
            }

            if (clock.Monotonic - trimmedAt >= 10 * Tick)
            {
                cache.Trim();
                trimmedAt = clock.Monotonic;
            }

            await Task.Delay(Tick, clock.Provider, stop).ConfigureAwait(false);
        }
    }

    /// <summary>Keeps <see cref="WhyKeepsDeleted"/> current, until it is cancelled.</summary>
    /// <param name="unmetered">A store that does not answer this question still works, so these calls are not counted.</param>
    public async Task WatchVersioningAsync(IObjectStore unmetered, CancellationToken stop)
    {
        async Task AskAsync() => _whyKeepsDeleted = await unmetered.WhyKeepsDeletedAsync(stop).ConfigureAwait(false);
        while (true)
        {
            await Usable.WaitAsync(stop).ConfigureAwait(false);
            await TryAsync(AskAsync(), stop).ConfigureAwait(false);
            await Task.Delay(CheckInterval, clock.Provider, stop).ConfigureAwait(false);
        }
    }

    /// <summary>On the active broker with the lowest id: deletes retired objects after each deletion, and then again after longer and longer pauses. Runs until it is cancelled.</summary>
    public async Task DeleteRetiredAsync(CancellationToken stop)
    {
        var (known, pause, dueAt) = ((object?)null, Tick, default(Instant));
        while (true)
        {
            await Task.Delay(Tick, clock.Provider, stop).ConfigureAwait(false);
            var image = metadata.Image;
            if (RemoteGenerations.RetiredIn(image) is not { } retired || !IsResponsible(image) || !Usable.IsCompleted || (retired == known && clock.Monotonic < dueAt))
            {
                continue;
            }

            if (await TryAsync(RetiredObjects.DeleteAsync(store, image, stop), stop).ConfigureAwait(false) is { } failure)
            {
                LogNotDeleted(logger, failure);
            }

            pause = retired != known ? Tick : 2 * pause < LongestDeletionPause ? 2 * pause : LongestDeletionPause;
            (known, dueAt) = (retired, clock.Monotonic + pause);
        }
    }

    private static async Task<string?> TryAsync(Task work, CancellationToken stop)
    {
        try
        {
            await work.ConfigureAwait(false);
            return null;
        }
        catch (Exception failure) when (!stop.IsCancellationRequested)
        {
            return failure.Message;
        }
    }

    private bool IsResponsible(ClusterImage image) => image.Brokers.Keys.FirstOrDefault(image.IsActive, -1) == nodeId;

    private void Note(string? problem)
    {
        if (problem is not null && _problem is null)
        {
            LogUnusable(logger, problem);
        }
        else if (problem is null && _problem is not null)
        {
            LogUsable(logger);
        }

        _problem = problem;
        if (problem is null)
        {
            _usable.TrySetResult();
        }
        else if (Usable.IsCompleted)
        {
            _usable = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    [LoggerMessage(LogLevel.Warning, "The object store cannot be used, so nothing is uploaded, and no local segment of a tiered topic is deleted: {Reason}")]
    private static partial void LogUnusable(ILogger logger, string reason);

    [LoggerMessage(LogLevel.Information, "The object store can be used again")]
    private static partial void LogUsable(ILogger logger);

    [LoggerMessage(LogLevel.Warning, "The objects of deleted topics could not be deleted; the broker tries again: {Reason}")]
    private static partial void LogNotDeleted(ILogger logger, string reason);
}
