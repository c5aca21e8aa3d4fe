using System.Net.Sockets;
using System.Threading.Channels;
using Hosting;
using Kernel.Machines;
using SchemaRegistry.Core.Keys;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Importing;
using SchemaRegistry.Core.Subjects.Records;
using SchemaRegistry.Service.Log;
using SchemaRegistry.Service.State;

namespace SchemaRegistry.Service.Importing;

/// <summary>What keeps a tenant's registry from having all of its old one. See <see cref="OldLogMerge"/> for the lists.</summary>
/// <param name="Problem">Why the last rounds have failed; null if they have not.</param>
internal sealed record OldLogReport(
    IReadOnlyList<(StoredSchema Old, StoredSchema? Own)> Collisions, IReadOnlyList<StoredSchema> Displaced, string? Problem = null)
{
    /// <summary>The ids that name different encryption keys in the two registries.</summary>
    public IReadOnlyList<KeyId> KeyCollisions { get; init; } = [];
}

/// <summary>
/// Merges the log of a tenant's old registry into the tenant's log, wherever that has its home. The progress is in the tenant's log, so a
/// failover loses it together with the merged records. Several instances may run: records count only where they were planned. Thread-safe.
/// </summary>
internal sealed class OldLogFollower(
    TenantRegistry registry, Func<OldRegistry?> source, Func<WriteHome> home, HttpClient regions, Clock clock) : IAsyncDisposable
{
    /// <summary>A batch with several records has at most this size, which fits the default max.message.bytes.</summary>
    private const int MaxBatchBytes = 512 * 1024;
    private const int RecordOverheadBytes = 128;

    /// <summary>Fewer failed rounds are normal while a leader, a home or the tenant moves.</summary>
    private const int FailuresToReport = 5;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongInterval = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource _stopping = new();
    private readonly Channel<bool> _requests = Channel.CreateBounded<bool>(1);
    private readonly Lock _gate = new();
    private TaskCompletionSource _nextRound = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile OldLogReport _report = new([], []);
    private (RegistryImage Own, RegistryImage Old, KeySet Keys)? _compared;
    private Instant? _waitAgainAt;
    private OldLog? _log;
    private Task? _loop;

    /// <summary>Whether the tenant has an imported cluster, in any region.</summary>
    public bool Exists => source() is not null;

    public OldLogReport Report => _report;

    /// <summary>Begins to follow. Further calls have no effect.</summary>
    public void Start()
    {
        lock (_gate)
        {
            _loop ??= Task.Run(FollowAsync);
        }
    }

    /// <summary>Returns when this registry has what the old one had at the call, or when that has failed or taken too long.</summary>
    public async Task CatchUpAsync(CancellationToken cancel, bool mayAskRegion = true)
    {
        if (source() is not { } old || IsPaused())
        {
            return;
        }

        using var late = new CancellationTokenSource(CatchUpTimeout, clock.Provider);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            if (old.Cluster is not null)
            {
                var round = Volatile.Read(ref _nextRound).Task;
                _requests.Writer.TryWrite(true);
                Start();
                await round.WaitAsync(limit.Token);
            }
            else if (old.Follower is { } follower && mayAskRegion)
            {
                var offset = await OldLogCalls.SendAsync(regions, follower, registry.Tenant, old, append: null, limit.Token);
                await registry.WaitForAsync(offset, CatchUpTimeout, limit.Token);
            }
        }
        catch (Exception e) when (e is IOException or HttpRequestException or SocketException or OperationCanceledException)
        {
            cancel.ThrowIfCancellationRequested();
            PauseWaiting(clock.Monotonic + LongInterval);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await (_loop ?? Task.CompletedTask);
    }

    private static List<RegistryRecord> FirstBatchOf(IEnumerable<RegistryRecord> records)
    {
        var bytes = 0L;
        return [.. records.TakeWhile((record, index) =>
        {
            bytes += RecordOverheadBytes + RecordCodec.EncodeKey(record).Length + (RecordCodec.EncodeValue(record)?.Length ?? 0);
            return index == 0 || bytes <= MaxBatchBytes;
        })];
    }

    /// <summary>A lost cluster or region must not delay every request.</summary>
    private void PauseWaiting(Instant? until)
    {
        lock (_gate)
        {
            _waitAgainAt = until;
        }
    }

    private bool IsPaused()
    {
        lock (_gate)
        {
            return clock.Monotonic < _waitAgainAt;
        }
    }

    private async Task FollowAsync()
    {
        for (var failures = 0; !_stopping.IsCancellationRequested;)
        {
            var round = Interlocked.Exchange(ref _nextRound, new(TaskCreationOptions.RunContinuationsAsynchronously));
            try
            {
                await MergeAsync(_stopping.Token);
                if (_log?.KeyLog.Problem is { } problem)
                {
                    throw new IOException($"its encryption keys cannot be read: {problem}");
                }

                (failures, _report) = (0, _report with { Problem = null });
                PauseWaiting(until: null);
            }
            catch (Exception e)
            {
                // Whatever has failed, the next round tries again.
                _report = _report with { Problem = ++failures >= FailuresToReport ? e.Message : null };
            }

            round.SetResult();
            var isIdle = failures >= FailuresToReport || (failures == 0 && _log is null);
            using var due = new CancellationTokenSource(isIdle ? LongInterval : Interval, clock.Provider);
            using var pause = CancellationTokenSource.CreateLinkedTokenSource(due.Token, _stopping.Token);
            await ((Task)_requests.Reader.ReadAsync(pause.Token).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await CloseAsync();
    }

    private async Task MergeAsync(CancellationToken cancel)
    {
        while (true)
        {
            // In this order, so that the old log is at least as new as what another instance has merged.
            await registry.CaughtUp.WaitAsync(ReadTimeout, clock.Provider, cancel);
            var (offset, own, old) = (registry.Applied, registry.Image, source());
            if (await ReadAsync(old, cancel) is not { Mark: { } mark } log)
            {
                (_report, _compared) = (new([], []), null);
                return;
            }

            var keys = log.KeyLog.Keys;
            if (ReferenceEquals(_compared?.Own, own) && ReferenceEquals(_compared?.Old, log.Image) && _compared?.Keys == keys)
            {
                return;
            }

            var merged = log.MergedInto(own);
            var merge = new OldLogMerge(registry.Ledger.Parser, own, merged, log.Image);
            var isMarked = merged is not null && own.ImportMarks[mark.Name] >= mark.Value;
            var records = FirstBatchOf(OldKeyMerge.Plan(own.Keys, keys).Concat(isMarked ? merge.Plan() : merge.Plan().Append(mark)));
            if (records.Count == 0)
            {
                _compared = (own, log.Image, keys);
                _report = new([.. merge.Collisions()], [.. merge.Displaced()])
                {
                    KeyCollisions = [.. keys.All.Where(key => OldKeyMerge.Collides(own.Keys, key)).Select(static key => key.Id)],
                };
                return;
            }

            var last = await (home() switch
            {
                { IsHere: true } => OldLogCalls.AppendAsync(registry, new(offset, records), cancel),
                { Registry: { } writer } => OldLogCalls.SendAsync(regions, writer, registry.Tenant, old!, new(offset, records), cancel),
                _ => throw new IOException("the home of the tenant's schemas is unknown"),
            });
            if (last < offset || !await registry.WaitForAsync(last, ReadTimeout, cancel))
            {
                throw new IOException("this region's mirror of the tenant's schemas is behind");
            }
        }
    }

    /// <summary>The old log at its present end; null if this region has none.</summary>
    private async Task<OldLog?> ReadAsync(OldRegistry? old, CancellationToken cancel)
    {
        if (_log?.Cluster != old?.Cluster)
        {
            await CloseAsync();
            _log = old?.Cluster is { } cluster ? new(cluster, clock) : null;
        }

        try
        {
            await (_log?.ReadAsync(cancel) ?? Task.CompletedTask);
        }
        catch (Exception e)
        {
            await CloseAsync();
            if (e.InnerException is not MissingTopicException)
            {
                throw;
            }
        }

        return _log;
    }

    private async Task CloseAsync()
    {
        await (_log?.DisposeAsync() ?? default);
        _log = null;
    }
}
