using Hosting;
using Kernel;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Importing;
using SchemaRegistry.Core.Subjects.Records;
using SchemaRegistry.Service.Log;

namespace SchemaRegistry.Service.State;

/// <summary>
/// One tenant's registry: follows its log, and writes to it. Instances that share a log need no leader: each record contains the offset that it was meant for, and all
/// instances ignore a record at another offset. The instance that wrote such a record decides again. Compaction would keep the ignored record and remove the valid one
/// before it with the same key, so the next instance that writes appends the valid one again.
/// Thread-safe. Reads use <see cref="Image"/> and never wait.
/// </summary>
public sealed class TenantRegistry : IAsyncDisposable
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(5);

    /// <summary>How often a write is tried if other writers keep winning the race (same number as Confluent's registry).</summary>
    private const int MaxAttempts = 5;

    /// <summary>Interval between checks for records that need repair.</summary>
    private static readonly TimeSpan RepairPause = TimeSpan.FromSeconds(10);

    private readonly ISchemaLog _log;
    private readonly Clock _clock;
    private readonly ILogger _logger;
    private readonly SnapshotFile? _snapshot;
    private readonly TimeSpan _writeTimeout;
    private readonly Func<WriteHome> _home;
    private readonly Func<bool> _hasOldRegistry;
    private readonly Func<OwnIds> _ownIds;
    private readonly SemaphoreSlim _writer = new(1, 1);
    private readonly CancellationTokenSource _stopping = new();
    private readonly AppliedLog _state;
    private volatile TaskCompletionSource _caughtUp = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _following;
    private volatile bool _hasCaughtUp;
    private volatile string? _readTrouble;
    private volatile string? _writeTrouble;
    private Guid _identity;
    private long _inSnapshot;
    private long _nextSnapshotAt;
    private bool _isSnapshotWrong;
    private Task _repair = Task.CompletedTask;
    private Instant _repairAgainAt;

    public TenantRegistry(string tenant, ISchemaLog log, TenantRegistryOptions options)
    {
        Tenant = tenant;
        Ledger = new RegistryLedger(options.Languages, options.Settings);
        _state = new AppliedLog(Ledger);
        _log = log;
        _clock = options.Clock;
        _logger = options.Logger;
        _snapshot = options.Snapshot;
        _writeTimeout = options.WriteTimeout;
        _home = options.Home;
        _hasOldRegistry = options.HasOldRegistry;
        _ownIds = options.OwnIds;
        _following = Task.Run(FollowAsync);
    }

    public string Tenant { get; }

    public RegistryLedger Ledger { get; }

    /// <summary>The present state.</summary>
    public RegistryImage Image => Ledger.Image;

    /// <summary>Offset after the last record that <see cref="Image"/> holds.</summary>
    public long Applied => _state.Next;

    /// <summary>Completes at the next change of the state. To miss no change, get this task before reading the state.</summary>
    public Task Changed => _state.Changed;

    /// <summary>Completed when all is applied that the log held when it was opened.</summary>
    public Task CaughtUp => _caughtUp.Task;

    /// <summary>It has caught up at least once; since then its log may have been lost.</summary>
    public bool HasCaughtUp => _hasCaughtUp;

    /// <summary>
    /// Why the last attempt to read or write the log failed; null if it succeeded. Write errors are ignored while another region is the log's home.
    /// While there is trouble, writes fail, and reads are answered from the last known state, unless the log was lost.
    /// </summary>
    public string? Trouble => _readTrouble ?? (_writeTrouble is { } trouble && _home().IsHere ? trouble : null);

    /// <summary>Number of keys whose latest record in the log needs repair.</summary>
    public int OverwrittenKeys => _state.OverwrittenKeys;

    /// <summary>Decides a command, writes what it asks for and gives the reply once that is durable and readable here.</summary>
    public async Task<WriteResult> ExecuteAsync(RegistryCommand command, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(_writeTimeout, _clock.Provider);
        using var bounded = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel, _stopping.Token);
        try
        {
            await _writer.WaitAsync(bounded.Token);
            try
            {
                return await WriteAsync(command, bounded.Token);
            }
            finally
            {
                _writer.Release();
            }
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            // Before all is read that the log held, it is reading that takes long.
            if (CaughtUp.IsCompleted && !_stopping.IsCancellationRequested)
            {
                _writeTrouble = "the last write was not done in time";
            }

            return Refused(RegistryError.TimedOut("Register operation timed out"));
        }
        catch (SchemaTooLargeException)
        {
            return Refused(RegistryError.TooLarge());
        }
        catch (Exception failure) when (failure is IOException or System.Net.Sockets.SocketException)
        {
            WriteLog.Failed(_logger, Tenant, failure);
            _writeTrouble = $"the last write failed: {failure.Message}";
            return Refused(RegistryError.StoreFailed("Register schema operation failed while writing to the Kafka store"));
        }
    }

    /// <summary>Waits until a record is applied; false when it is not in time.</summary>
    public async Task<bool> WaitForAsync(long offset, TimeSpan atMost, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(atMost, _clock.Provider);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            await _state.WaitAsync(offset + 1, either.Token);
            return true;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return false;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _following;
        await _repair;
        SaveSnapshot();
        await _log.DisposeAsync();
        _stopping.Dispose();
    }

    private static WriteResult Refused(RegistryError error) => new(new RegistryReply.Refused(error), -1);

    private async Task<WriteResult> WriteAsync(RegistryCommand command, CancellationToken cancel)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var caughtUp = _caughtUp;
            await caughtUp.Task.WaitAsync(cancel);
            var expected = Applied;
            if (command is AppendImported planned && planned.Offset != expected)
            {
                return new(new RegistryReply.Refused(AppendImported.Outdated), expected - 1);
            }

            var now = _clock.Now;
            var decision = Ledger.Decide(
                command with { LastFailover = _home().LastFailover, HasOldRegistry = _hasOldRegistry(), OwnIds = _ownIds() }, now);
            var writes = _state.WithRepairs(decision.Records);
            if (writes.Count == 0)
            {
                return new WriteResult(decision.Reply, expected - 1);
            }

            var at = await AppendAsync(writes, expected, now.WallMs, cancel);
            _writeTrouble = null;
            await _state.WaitAsync(at + writes.Count, cancel);

            // Otherwise others wrote in between, or the log was truncated and may lack these records: the command is decided again.
            if (at == expected && caughtUp == _caughtUp)
            {
                return new WriteResult(decision.Reply, at + writes.Count - 1);
            }
        }

        return Refused(RegistryError.StoreFailed("Register schema operation failed while writing to the Kafka store"));
    }

    private Task<long> AppendAsync(List<LogWrite> writes, long expected, long now, CancellationToken cancel)
    {
        var entries = new SchemaLogEntry[writes.Count];
        for (var i = 0; i < entries.Length; i++)
        {
            var (record, otherKey) = writes[i];
            var original = record is SchemaRecord { Schema.TimestampMs: > 0 and var timestamp } && timestamp != now ? timestamp : default(long?);
            entries[i] = otherKey is null
                ? new SchemaLogEntry(RecordCodec.EncodeKey(record), RecordCodec.EncodeValue(record), now, original)
                : new SchemaLogEntry(otherKey, null, now);
        }

        return _log.AppendAsync(entries, expected, cancel);
    }

    private async Task FollowAsync()
    {
        var failures = 0;
        async Task PauseAsync() => await Task.Delay(Backoff.After(++failures, FirstPause, LongestPause), _clock.Provider, _stopping.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                await OpenAsync();
                _readTrouble = null;
                failures = 0;
                await ReadOnAsync();
            }
            catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
            {
                return;
            }
            catch (SchemaLogLostException lost)
            {
                WriteLog.Lost(_logger, Tenant, lost);
                _readTrouble = $"it was lost: {lost.Message}";

                // Better no answer than that nothing is there.
                _caughtUp = CaughtUp.IsCompleted ? new(TaskCreationOptions.RunContinuationsAsynchronously) : _caughtUp;
                _identity = default;
                _state.Reset();
                DropSnapshot();
                await PauseAsync();
            }
            catch (Exception failure)
            {
                // Tries again after any error. Otherwise, the registry would never read newer records.
                var trouble = $"it cannot be read: {failure.Message}";
                if (_readTrouble != trouble)
                {
                    WriteLog.NotReadable(_logger, Tenant, failure.Message, failure is IOException ? null : failure);
                }

                // A log that has come into being elsewhere has schemas, so the empty state from before is wrong.
                _caughtUp = _identity == default && CaughtUp.IsCompleted ? new(TaskCreationOptions.RunContinuationsAsynchronously) : _caughtUp;
                _readTrouble = trouble;
                await PauseAsync();
            }
        }
    }

    private async Task OpenAsync()
    {
        var bounds = await _log.OpenAsync(_stopping.Token);
        if (_identity != default && _identity != bounds.Identity)
        {
            throw new SchemaLogLostException("the log is another one than before");
        }

        if (_identity == default)
        {
            Restore(bounds);
        }

        _identity = bounds.Identity;
        if (Applied < bounds.Start)
        {
            WriteLog.StartsLater(_logger, Tenant, Applied, bounds.Start);
            _state.SkipTo(bounds.Start);
        }

        await _log.VerifyAsync(_state.Position, _stopping.Token);
        for (var end = bounds.End; Applied < end;)
        {
            // A home that returns after a failover may truncate the log meanwhile. A throttled read looks the same, so this asks again.
            if ((await ReadOneAsync()).End <= Applied && Applied < end)
            {
                end = Math.Min(end, (await _log.OpenAsync(_stopping.Token)).End);
            }
        }

        _hasCaughtUp = true;
        _caughtUp.TrySetResult();
        RepairInBackground();
    }

    /// <summary>
    /// If this region is the log's home, rewrites records that compaction or another registry would misinterpret. Every write does this too, but the next one may be
    /// too late, or never happen. Instances that share a log may repair at the same time: the one that loses the race checks again and finds less to rewrite.
    /// </summary>
    private void RepairInBackground()
    {
        _repairAgainAt = _clock.Monotonic + RepairPause;
        if (OverwrittenKeys > 0 && _repair.IsCompleted && _home().IsHere)
        {
            _repair = ExecuteAsync(new RepairLog(), default);
        }
    }

    /// <summary>
    /// Begins with the snapshot, unless the log was lost since, or cut below it: it may grow beyond it again, with other records, so the file goes
    /// before anything is read. Throws <see cref="IOException"/> and <see cref="UnauthorizedAccessException"/>.
    /// </summary>
    private void Restore(SchemaLogBounds bounds)
    {
        var saved = _isSnapshotWrong ? null : _snapshot?.Read(bounds.Identity);

        // A snapshot without a leader epoch may have records that were truncated. It is only used if the log has lost its first records.
        // The same holds for one that may lack encryption keys.
        if (_isSnapshotWrong || saved?.Next > bounds.End || (saved is { LastEpoch: < 0 } or { MayLackKeys: true } && bounds.Start == 0))
        {
            _snapshot?.Delete();
            (_isSnapshotWrong, saved) = (false, null);
        }

        if (saved is not null)
        {
            _state.Restore(saved);
        }

        _inSnapshot = saved?.Next ?? 0;
        PlanSnapshot(saved);
    }

    /// <summary>At once: the process may end before the log is opened again. Where that fails, <see cref="Restore"/> does it, or nothing goes on.</summary>
    private void DropSnapshot()
    {
        _isSnapshotWrong = true;
        try
        {
            _snapshot?.Delete();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            WriteLog.NoSnapshot(_logger, Tenant, failure);
        }
    }

    /// <summary>Returns only if the log must be opened again.</summary>
    private async Task ReadOnAsync()
    {
        while (true)
        {
            await ReadOneAsync();
            if (_identity == SchemaLogBounds.NoLog.Identity)
            {
                return;
            }

            if (_clock.Monotonic >= _repairAgainAt)
            {
                RepairInBackground();
            }

            if (Applied >= _nextSnapshotAt)
            {
                SaveSnapshot();
            }
        }
    }

    private async Task<SchemaLogPage> ReadOneAsync()
    {
        var page = await _log.ContinueAsync(_state.Position, _stopping.Token);
        _state.ApplyRead(page);
        return page;
    }

    /// <summary>Large snapshots are written less often. Otherwise, each record would cost more the more schemas there are.</summary>
    private void PlanSnapshot(Snapshot? last) => _nextSnapshotAt = (last?.Next ?? 0) + Math.Max(Limits.SchemaRecordsPerSnapshot, (last?.Records.Count ?? 0) / 2);

    private void SaveSnapshot()
    {
        if (_snapshot is null || _identity == default)
        {
            return;
        }

        var snapshot = _state.Capture(_identity);
        if (snapshot.Next == _inSnapshot)
        {
            return;
        }

        PlanSnapshot(snapshot);
        try
        {
            _snapshot.Write(snapshot);
            _inSnapshot = snapshot.Next;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // Starting will take longer; nothing is lost. It is tried again after as many records as after one that was written.
            WriteLog.NoSnapshot(_logger, Tenant, failure);
        }
    }
}

/// <summary>What a write came to.</summary>
/// <param name="Offset">Of its last record; without records, of the last one it was decided after; -1 when it failed.</param>
public readonly record struct WriteResult(RegistryReply Reply, long Offset);
