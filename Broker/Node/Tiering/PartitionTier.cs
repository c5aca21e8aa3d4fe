using System.Collections.Concurrent;
using Broker.Core.Tiering;
using Broker.Node.Partitions;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Wire;

namespace Broker.Node.Tiering;

/// <summary>What other threads may know of a <see cref="TierMachine"/>, as of its last step.</summary>
/// <param name="Failure">The last error, if several actions in a row have failed; else null.</param>
/// <param name="Problem">What is wrong with the partition's objects; null if nothing is.</param>
internal sealed record TierStatus(TierOpening Opening, RemoteManifest? Manifest, string? Failure, string? Problem, int DamagedCount)
{
    /// <inheritdoc cref="TierMachine.CompleteUntil"/>
    public Instant? CompleteUntil { get; init; }
}

/// <summary>
/// Runs the <see cref="TierMachine"/> of one replica, for one generation of its topic. One caller alternates <see cref="Next"/> and <see cref="PerformAsync"/>. All other
/// members are thread-safe and do not block.
/// </summary>
internal sealed class PartitionTier
{
    private const int FailuresToReport = 3;

    /// <summary>How long a home with a log waits for its manifest after a start. If the store is down, producers must continue.</summary>
    private static readonly TimeSpan LongestHold = TimeSpan.FromSeconds(3);

    private readonly ConcurrentQueue<SegmentName> _damaged = new();
    private readonly ManifestObjects _manifests;
    private volatile TaskCompletionSource _woken = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile TierStatus _status = new(TierOpening.Unknown, null, null, null, 0);
    private volatile bool _isRestored;
    private BaseRequest? _wanted;
    private bool _isCheckWanted;
    private Prepared? _prepared;
    private ReplicaView? _view;
    private string? _error;
    private long _heldSince;

    public PartitionTier(Partition partition, RemoteLogId id, TierServices services)
    {
        (Partition, Id, Services, Objects) = (partition, id, services, new(id, services));
        _manifests = new(id, services.Store);
        Machine = new(id, services.Interval, services.NextSeed());
    }

    public Partition Partition { get; }

    public RemoteLogId Id { get; }

    public TierServices Services { get; }

    public RemoteObjects Objects { get; }

    /// <summary>Only for the caller of <see cref="Next"/>.</summary>
    public TierMachine Machine { get; }

    public TierStatus Status => _status;

    /// <summary>Whether there will be no more actions: the replica or its generation is gone, or its log has failed.</summary>
    public bool IsOver => Partition.History.Tier != this || !Partition.Log.IsUsable;

    /// <summary>Completes when there may be an action before the machine's deadline. Read it after <see cref="Next"/>.</summary>
    public Task Woken => _woken.Task;

    /// <summary>
    /// Whether this replica leads at the home, and the store may have records after its end, because the disk has come back empty or old. New records would take their
    /// offsets. A partition in its first leader epoch has never had another disk.
    /// </summary>
    /// <remarks>While the log continues after the store's records, other threads see its new opened end before its new end.</remarks>
    public bool IsEndUnknown => _status.Opening is var opening and not TierOpening.Settled
        && Partition is { IsLeader: true, AssignedEpoch: > 0 }
        && (Partition.Topic.Mirror is null || opening == TierOpening.Adopting) && Partition.OpenOrNull() is { } log
        && (opening == TierOpening.Adopting
            ? Partition.Log.EndOffset <= Partition.Log.OpenedEnd
            : Partition.Log.EndOffset == Partition.Log.OpenedEnd && (!log.HasFolder || HeldFor() < LongestHold));

    public void Wake() => _woken.TrySetResult();

    /// <summary>Lets the log continue after the store's records, also if the topic is a mirror.</summary>
    public void Restore()
    {
        _isRestored = true;
        Wake();
    }

    /// <summary>Whether a recent listing has found all objects, and none is known to be damaged. If not, it has them listed.</summary>
    public bool CheckObjects()
    {
        if (Services.Clock.Monotonic < _status.CompleteUntil)
        {
            return true;
        }

        Volatile.Write(ref _isCheckWanted, true);
        Wake();
        return false;
    }

    /// <summary>A read has found a segment damaged or missing.</summary>
    public void ReportDamage(SegmentName name)
    {
        if (!_damaged.Contains(name))
        {
            _damaged.Enqueue(name);
        }

        Wake();
    }

    /// <summary>Returns the state that was read for a request. If there is none, returns null, and has it read.</summary>
    /// <param name="takes">Whether the caller uses it up.</param>
    public RemoteBase? FindBase(BaseRequest request, bool takes)
    {
        // A leader's disk may begin later with each answer. Any offset that it has named is good enough.
        if (Volatile.Read(ref _prepared) is { } prepared && (prepared.Request == request
            || (prepared.Request.LeaderEpoch == request.LeaderEpoch && prepared.Request.EpochBefore is not null && request.EpochBefore is not null)))
        {
            return !takes || Interlocked.CompareExchange(ref _prepared, null, prepared) == prepared ? prepared.Base : null;
        }

        Volatile.Write(ref _wanted, request);
        Wake();
        return null;
    }

    /// <summary>The next action; null if there is none before the machine's deadline. May read the disk.</summary>
    public TierAction? Next()
    {
        _woken = _woken.Task.IsCompleted ? new(TaskCreationOptions.RunContinuationsAsynchronously) : _woken;
        var now = Services.Clock.Now;
        while (_damaged.TryDequeue(out var name))
        {
            Machine.Damaged(name, now);
        }

        if (Interlocked.Exchange(ref _wanted, null) is { } wanted && wanted != Volatile.Read(ref _prepared)?.Request)
        {
            Machine.Want(wanted);
        }

        if (Interlocked.Exchange(ref _isCheckWanted, false))
        {
            Machine.WantCheck(now);
        }

        TierAction? action;
        try
        {
            _view = View();
            action = _view is null ? null : Machine.Next(_view, now);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Fail(null, failure);
            action = Machine.Next(_view!, now);
        }

        Publish();
        return action;
    }

    /// <summary>Performs the action that <see cref="Next"/> has returned. Throws only if it is cancelled.</summary>
    public async Task PerformAsync(TierAction action, CancellationToken cancel)
    {
        try
        {
            await PerformAsync(action, _view!, cancel).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Fail(action, failure);
        }

        Publish();
    }

    /// <summary>An action has failed. The machine tries again after a pause.</summary>
    public void Fail(TierAction? action, Exception failure)
    {
        if (failure is DamagedSegmentException damage)
        {
            Machine.Damaged(damage.Name, Now);
        }

        Machine.Failed(action, Now);
        _error = failure.Message;
        if (Machine.Failures == FailuresToReport && !IsOver)
        {
            Logger.LogWarning("Tiered storage of {Partition} fails, and is tried again: {Reason}", Partition.Name, failure.Message);
        }
    }

    private Now Now => Services.Clock.Now;

    private ILogger Logger => Partition.Services.Options.Logger;

    private async Task PerformAsync(TierAction action, ReplicaView view, CancellationToken cancel)
    {
        var store = Services.Store;
        switch (action)
        {
            case TierAction.Load:
                var (manifest, version) = await _manifests.LoadAsync(cancel).ConfigureAwait(false);
                Machine.Loaded(view, manifest, version, Now);
                return;
            case TierAction.Write write:
                Machine.Written(view, write, await _manifests.WriteAsync(write, cancel).ConfigureAwait(false), Now);
                return;
            case TierAction.Upload upload:
                Machine.Uploaded(view, await UploadAsync(upload.Name, view, cancel).ConfigureAwait(false));
                return;
            case TierAction.List:
                var shortened = await ShortObjects.FindAsync(store, Id, Machine.SegmentsToCheck, cancel).ConfigureAwait(false);
                shortened.ForEach(name => Machine.Damaged(name, Now));
                Machine.Listed(view, await store.ListAsync(RemoteKeys.Folder(Id), cancel).ConfigureAwait(false), Now);
                return;
            case TierAction.Repair repair:
                await RepairAsync(repair, cancel).ConfigureAwait(false);
                return;
            case TierAction.Delete delete:
                await store.DeleteAsync(KeysOf(delete), cancel).ConfigureAwait(false);
                break;
            case TierAction.CheckPages check:
                (await _manifests.RepairAsync(check.Pages, cancel).ConfigureAwait(false)).ForEach(ReportRepairedPage);
                break;
            case TierAction.Keep keep:
                Partition.History.Keep(view, keep.Manifest, keep.LocalStart);
                Partition.Commits.ReadWaiters.CallAll();
                break;
            case TierAction.Roll:
                Partition.History.Roll();
                break;
            case TierAction.RaiseStart raise:
                Require(Partition.Retention.RaiseLogStartTo(raise.Offset, () => Partition.Log.Truncations == view.Truncations).Error);
                Partition.DeleteOldSegments();
                break;
            case TierAction.Truncate truncate when Partition.History.CopyLocalRecords(view):
                Services.BeginTruncation(Partition, truncate.Offset);
                break;
            case TierAction.RaiseEpoch raise:
                await Services.RaiseEpoch(Partition, raise.AtLeast).ConfigureAwait(false);
                break;
            case TierAction.Adopt adopt:
                var end = await Objects.ReadBaseAsync(adopt.Manifest, adopt.Manifest.EndOffset, view.Settings.ProducerExpiration, cancel).ConfigureAwait(false);
                Require(Partition.History.SkipTo(end, () => BeginsToAdopt(view)));
                break;
            case TierAction.Prepare prepare:
                var found = await Objects.ReadBaseAsync(prepare.Manifest, prepare.Offset, view.Settings.ProducerExpiration, cancel).ConfigureAwait(false);
                Volatile.Write(ref _prepared, new(prepare.Request, found));
                break;
        }

        Machine.Done(action, Now);
    }

    private List<string> KeysOf(TierAction.Delete delete) =>
    [
        .. delete.Names.SelectMany(name => (string[])[RemoteKeys.Records(Id, name), RemoteKeys.Index(Id, name)]),
        .. delete.Pages.Select(name => RemoteKeys.Page(Id, name)),
    ];

    private void ReportRepairedPage(string key)
    {
        Interlocked.Increment(ref Services.Counters.Repairs);
        Logger.LogWarning("{Key} of {Partition} was damaged or missing, and is repaired", key, Partition.Name);
    }

    /// <summary>Runs under the log's lock, so no write gets in between the skip and the end of the bucket's open transactions.</summary>
    private bool BeginsToAdopt(ReplicaView view)
    {
        var isCurrent = Partition.IsLeader && Owner() == view.Owner && Partition.Log.EndOffset == view.End;
        if (isCurrent)
        {
            Partition.Home.ContinuedInEpoch = view.Owner.IsHome ? view.Owner.Term.LeaderEpoch : 0;
        }

        return isCurrent;
    }

    private void Require(ErrorCode error)
    {
        if (error != ErrorCode.None)
        {
            throw new IOException($"the log of {Partition.Name} refuses a change: {error}");
        }
    }

    /// <summary>If the log is truncated meanwhile, the machine discards the result, because its next view shows that.</summary>
    private async Task<RemoteSegment> UploadAsync(SegmentName name, ReplicaView view, CancellationToken cancel)
    {
        var log = Partition.Log.Current!;
        var segments = log.Segments;
        var (buffer, length, end) = LocalBatches.Read(segments, name.BaseOffset, Services.SegmentBytes, view.Settings.IndexIntervalBytes, Services.Buffers);
        var producers = Partition.Services.Opening.ProducersAt(log, name.BaseOffset, view.Settings, Now.WallMs, out _);
        if (end <= name.BaseOffset || end > view.HighWatermark || log.LocalStart > name.BaseOffset)
        {
            throw new IOException($"the log of {Partition.Name} has changed while it was read");
        }

        var index = RemoteIndex.Of(name, buffer.AsSpan(0, length), producers, Services.ChunkBytes, Now.WallMs);
        var segment = index.ToSegment(end, LocalBatches.FingerprintBefore(buffer.AsSpan(0, length), end), segments[PartitionReader.SegmentOf(segments, name.BaseOffset)].ModifiedMs);
        await Objects.UploadAsync(index, buffer.AsMemory(0, length), cancel).ConfigureAwait(false);
        Services.Buffers.Return(buffer);
        return segment;
    }

    private async Task RepairAsync(TierAction.Repair repair, CancellationToken cancel)
    {
        var key = RemoteKeys.Records(Id, repair.Segment.Name);
        try
        {
            var wrote = await new SegmentRepair(Partition, Objects, Services, repair, cancel).RunAsync().ConfigureAwait(false);
            End(wrote is null ? "no other copy of its records can be read" : null, isLost: wrote is null);
            if (wrote == true)
            {
                Interlocked.Increment(ref Services.Counters.Repairs);
                Logger.LogWarning("{Key} of {Partition} or its index was damaged or missing, and is repaired", key, Partition.Name);
            }
        }
        catch (IOException failure)
        {
            End(failure.Message, isLost: false);
            if (failure is DamagedSegmentException before)
            {
                Machine.Damaged(before.Name, Now);
            }
        }

        void End(string? why, bool isLost)
        {
            Machine.Repaired(repair, why, isLost, Now);
            if (why is not null && repair.Attempt == 0)
            {
                Logger.LogWarning("{Key} of {Partition} or its index is damaged or missing, and is not repaired yet: {Reason}", key, Partition.Name, why);
            }
        }
    }

    private RemoteOwner Owner() => Partition.Topic.Image is var image ? new(new(Math.Max(1, image.FencingEpoch), Partition.AssignedEpoch), image.Mirror is null) : default;

    private ReplicaView? View()
    {
        if (Partition.OpenOrNull() is not { } log)
        {
            return null;
        }

        var expiryMs = Partition.Services.ExpiryClock.NowMs;
        lock (Partition.Log.Gate)
        {
            var (settings, image, segments) = (Partition.Topic.Settings, Partition.Topic.Image, log.Segments);
            return IsOver || settings.Remote?.Generation != Id.Generation ? null : new()
            {
                Settings = settings,
                Topic = new(image.Name, image.PartitionCount, image.Configs),
                Owner = Owner(),
                IsLeader = Partition.IsLeader,
                IsUnchecked = Partition.Home.IsUnchecked,
                Start = Partition.Log.StartOffset,
                HighWatermark = Partition.Commits.End.Offset,
                Segments = [.. segments.Select(static segment => new LocalSegment(segment.BaseOffset, segment.NextOffset, segment.SizeBytes, segment.CreatedMs))],
                Epochs = log.Epochs.Entries,
                ExpiryMs = expiryMs,
                NewestMs = at => PartitionRetention.NewestMs(segments[at], settings),
                FingerprintBefore = offset => LocalBatches.FingerprintBefore(segments, offset, settings.IndexIntervalBytes),
                Kept = log.History?.Manifest,
                IsKeptStored = log.History is { IsStored: true },
                IsNew = !log.HasFolder,
                IsRestored = _isRestored,
                IsUnchanged = log.NextOffset == Partition.Log.OpenedEnd,
                Truncations = Partition.Log.Truncations,
                Removed = log.Removed,
                PageSegments = Services.PageSegments(),
            };
        }
    }

    private void Publish()
    {
        var before = _status;
        var failure = Machine.Failures >= FailuresToReport ? _error : null;
        _status = new(Machine.Opening, Machine.Manifest, failure, Problem(), Machine.DamagedCount)
        {
            CompleteUntil = Machine.CompleteUntil,
        };
        _error = Machine.Failures == 0 ? null : _error;
        if (before.Opening != Machine.Opening)
        {
            Partition.Commits.ReadWaiters.CallAll();
        }
    }

    private string? Problem()
    {
        if (Machine.Obstacle is { } obstacle)
        {
            return $"{obstacle} (objects: {RemoteKeys.Folder(Id)})";
        }

        if (Machine.FirstDamaged is var (name, why))
        {
            return $"{RemoteKeys.Records(Id, name)} or its index is damaged or missing, and consumers wait at it. It ends before offset {Machine.Manifest?.Find(name)?.EndOffset}, "
                + $"and is not repaired yet: {why}. Put the objects back. If another region has lost its disks, run `fed restore` there";
        }

        return Partition.IsLeader && Machine.Manifest?.Abandoned is [var first, ..] abandoned
            ? $"the manifest has {abandoned.Length} segments from offset {abandoned.Min(static segment => segment.Name.BaseOffset)} on whose records the log has lost. Consumers do not get them. "
                + $"Their objects stay in {RemoteKeys.Folder(Id)} until {DateTimeOffset.FromUnixTimeMilliseconds(first.UntilMs):u}"
            : null;
    }

    private TimeSpan HeldFor()
    {
        var now = Services.Clock.Monotonic;
        return Interlocked.CompareExchange(ref _heldSince, now.Ticks, 0) is not 0 and var since ? now - new Instant(since) : TimeSpan.Zero;
    }

    private sealed record Prepared(BaseRequest Request, RemoteBase Base);
}
