using Kernel;
using Kernel.Machines;

namespace Broker.Core.Tiering;

/// <summary>Whether a replica knows if the store has records after its log's end. If it has, a home must continue after them.</summary>
public enum TierOpening
{
    /// <summary>The manifest was not read yet.</summary>
    Unknown,

    /// <summary>The log is about to continue after the store's records.</summary>
    Adopting,

    /// <summary>The log continues where it ends.</summary>
    Settled,
}

/// <summary>Mistakes that the simulation must find. Only tests set them.</summary>
internal enum TierBug
{
    None,

    /// <summary>A local segment is deleted if the manifest has its offsets, whichever records they are.</summary>
    TrustsOffsets,

    /// <summary>A leader takes a write without an answer for one that has failed, and deletes the segment that it would have added.</summary>
    TrustsFailures,

    /// <summary>A leader deletes the objects that a later leader has uploaded.</summary>
    DeletesLaterTerms,

    /// <summary>No leader looks for objects that nothing refers to.</summary>
    NeverLists,

    /// <summary>No leader looks for damaged pages.</summary>
    NeverChecksPages,
}

/// <summary>
/// Decides what one replica of a tiered partition does next: upload, change the manifest, delete local segments or objects, repair. Its host performs one action at a
/// time. Three rules make that safe:
/// <list type="number">
/// <item>A local segment is deleted only if a manifest that was read or written a moment ago has the same records (<see cref="Agreement"/>).</item>
/// <item>A leader first writes its term into the manifest. From then on, conditional writes of earlier leaders fail, and so do its own earlier ones that are late.</item>
/// <item>It deletes objects only after that, and only those of its own or earlier terms that its manifest does not name.</item>
/// </list>
/// </summary>
/// <param name="interval">The time between two checks when there is nothing to do.</param>
/// <param name="seed">Must differ for each machine: names of objects are drawn from it.</param>
public sealed class TierMachine(RemoteLogId id, TimeSpan interval, ulong seed)
{
    private static readonly TimeSpan FreshFor = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(15);
    private static readonly TimeSpan ListInterval = TimeSpan.FromDays(1);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(5);

    private readonly Prng _random = new(seed);
    private readonly SegmentRepairs _repairs = new();
    private readonly ReplacedHistory _replaced = new(interval);
    private readonly List<SegmentName> _unreferenced = [];
    private readonly List<SegmentName> _unreferencedPages = [];
    private RemoteManifest _manifest = RemoteManifest.Empty(id);
    private string? _version;
    private bool _isLost;
    private bool _mustLoad = true;
    private Instant _confirmedAt;
    private RemoteTerm? _loadedIn;

    // The term and the number of truncations with which this machine wrote the present manifest; null if it did not, or does not know.
    private (RemoteTerm Term, int Truncations)? _written;

    // Whether that manifest was found to agree with the log. Then the following ones do too.
    private bool _isAgreed;

    // The present manifest with a segment that was just uploaded; null if there is none.
    private RemoteManifest? _uploaded;
    private BaseRequest? _wanted;
    private bool _isKeptOutdated;
    private bool _hasJustRepaired;
    private Instant _retryAt;
    private Instant _keepAt;
    private Instant _deleteAt;
    private Instant _rollAt;
    private Instant _listAt;
    private Instant _checkPagesAt;
    private bool _isCheckWanted;
    private Instant _checkedUntil;

    /// <summary>See <see cref="TierOpening"/>.</summary>
    public TierOpening Opening { get; private set; }

    /// <summary>The manifest that was read or written last; null if there was none.</summary>
    public RemoteManifest? Manifest => _loadedIn is null || _isLost ? null : _manifest;

    /// <summary>How many actions have failed since the replica last had nothing to do, or uploaded a segment.</summary>
    public int Failures { get; private set; }

    /// <summary>Why the machine cannot continue without an operator; null if it can.</summary>
    public string? Obstacle { get; private set; }

    /// <summary>How many segments are damaged and could not be repaired so far.</summary>
    public int DamagedCount => _repairs.FailedCount;

    /// <summary>The oldest of them, with the reason.</summary>
    public (SegmentName Name, string Why)? FirstDamaged => _repairs.FirstFailed;

    /// <summary>When to call <see cref="Next"/> again, after it has returned null.</summary>
    public Instant Deadline { get; private set; }

    /// <summary>Until when a listing for <see cref="WantCheck"/> shows that the store has all objects. Null while one is damaged.</summary>
    internal Instant? CompleteUntil => _repairs.Deadline is null ? _checkedUntil : null;

    /// <summary>The segments whose sizes the next listing has to confirm. That costs a request each, so only a check asks for it.</summary>
    internal IEnumerable<RemoteSegment> SegmentsToCheck => _isCheckWanted ? _manifest.Segments : [];

    internal TierBug Bug { get; set; }

    /// <summary>Lets a leader list its objects now, unless it has just done that for this purpose.</summary>
    internal void WantCheck(Now now)
    {
        if (now.Monotonic >= _checkedUntil)
        {
            (_isCheckWanted, _listAt) = (true, now.Monotonic);
        }
    }

    /// <summary>A read has found an object of a segment damaged or missing. The cause may be an outdated manifest.</summary>
    public void Damaged(SegmentName name, Now now)
    {
        if (_repairs.Add(name, now.Monotonic))
        {
            (_mustLoad, _isKeptOutdated, _keepAt) = (true, true, now.Monotonic);
        }
    }

    /// <summary>Asks for a <see cref="TierAction.Prepare"/>. The caller asks again until it gets one.</summary>
    public void Want(BaseRequest request) => (_wanted, _mustLoad) = (request, _mustLoad || request != _wanted);

    /// <summary>The next action; null if there is nothing to do before <see cref="Deadline"/>.</summary>
    public TierAction? Next(ReplicaView log, Now now)
    {
        if (now.Monotonic < _retryAt)
        {
            Deadline = _retryAt;
            return null;
        }

        if (_mustLoad || (log.IsLeader && _loadedIn != log.Owner.Term))
        {
            return new TierAction.Load();
        }

        Obstacle = null;
        if (_isLost)
        {
            // A replica's copy may be older, and name objects that a former leader is about to delete.
            Obstacle = log.IsLeader ? ManifestRules.Lost : null;
            Opening = log.IsNew ? TierOpening.Unknown : TierOpening.Settled;
            (Failures, _mustLoad, Deadline) = (0, true, now.Monotonic + interval);
            return null;
        }

        // Repairs take turns with the other actions, so that neither holds the others up.
        var repair = _repairs.Next(_manifest, log.Start, now.Monotonic);
        var action = (_hasJustRepaired ? null : repair) ?? Decide(log, now) ?? repair;
        _hasJustRepaired = action is TierAction.Repair;
        if (action is null)
        {
            Failures = 0;
            Deadline = _repairs.Deadline is { } next && next < now.Monotonic + interval ? next : now.Monotonic + interval;

            // Only a change in the store can remove it.
            _mustLoad = Obstacle is not null;
        }

        return action;
    }

    /// <summary>The manifest was read.</summary>
    /// <param name="log">The view for which the action was decided, as in the other results.</param>
    /// <param name="manifest">Null if it is damaged, or if it is missing although the store has segments.</param>
    /// <param name="version">Null if it is missing.</param>
    public void Loaded(ReplicaView log, RemoteManifest? manifest, string? version, Now now)
    {
        if (manifest is null || version != _version || manifest.Revision != _manifest.Revision)
        {
            Forget();
        }

        (_manifest, _version, _isLost) = (manifest ?? RemoteManifest.Empty(id), version, manifest is null);
        (_mustLoad, _confirmedAt, _loadedIn) = (false, now.Monotonic, log.Owner.Term);
    }

    /// <summary>The store has answered a write.</summary>
    /// <param name="version">Null if the manifest had another version.</param>
    public void Written(ReplicaView log, TierAction.Write write, string? version, Now now)
    {
        if (version is null)
        {
            Failed(write, now);
            return;
        }

        _unreferenced.AddRange((_uploaded ?? _manifest).Names.Except(write.Manifest.Names));
        _unreferencedPages.AddRange(PagesOf(_manifest).Except(PagesOf(write.Manifest)));
        _uploaded = null;
        _listAt = _written?.Term == log.Owner.Term ? _listAt : now.Monotonic;
        (_manifest, _version, _confirmedAt) = (write.Manifest, version, now.Monotonic);
        _written = (log.Owner.Term, log.Truncations);
    }

    /// <summary>A segment was uploaded and read back.</summary>
    public void Uploaded(ReplicaView log, RemoteSegment segment) => (_uploaded, Failures) = (_manifest.Add(segment, log.Epochs), 0);

    /// <summary>The partition's objects were listed.</summary>
    public void Listed(ReplicaView log, IReadOnlyList<string> keys, Now now)
    {
        var objects = keys.Select(key => RemoteKeys.SegmentOf(id, key)).OfType<SegmentName>().CountBy(static name => name).ToDictionary();
        _unreferenced.AddRange(objects.Keys.Except(_manifest.Names).Where(name => !name.Term.IsAfter(log.Owner.Term) || Bug == TierBug.DeletesLaterTerms));
        _unreferencedPages.AddRange(keys.Select(key => RemoteKeys.PageOf(id, key)).OfType<SegmentName>().Except(PagesOf(_manifest))
            .Where(name => !name.Term.IsAfter(log.Owner.Term) || Bug == TierBug.DeletesLaterTerms));
        foreach (var incomplete in _manifest.Segments.Where(segment => objects.GetValueOrDefault(segment.Name) < 2))
        {
            Damaged(incomplete.Name, now);
        }

        _replaced.Listed(_manifest, log, objects);
        _mustLoad |= !keys.Contains(RemoteKeys.Manifest(id));
        _listAt = now.Monotonic + ListInterval;
        (_checkedUntil, _isCheckWanted) = (_isCheckWanted ? now.Monotonic + FreshFor : _checkedUntil, false);
    }

    /// <summary>An attempt to repair a segment has ended. A failure does not delay other actions.</summary>
    /// <param name="why">Null if the segment is intact now.</param>
    /// <param name="isLost">Whether it failed because no intact copy can be had.</param>
    public void Repaired(TierAction.Repair repair, string? why, bool isLost, Now now) => _repairs.Ended(repair, why, isLost, now.Monotonic);

    /// <summary>An action without a result of its own has succeeded.</summary>
    public void Done(TierAction action, Now now)
    {
        switch (action)
        {
            case TierAction.Delete delete:
                _unreferenced.RemoveRange(0, delete.Names.Count);
                _unreferencedPages.RemoveRange(0, delete.Pages.Count);
                break;
            case TierAction.CheckPages:
                _checkPagesAt = now.Monotonic + CheckInterval;
                break;
            case TierAction.Keep:
                // A full disk may have refused the file. That must not hold the uploads up, which make room.
                (_isKeptOutdated, _keepAt) = (false, now.Monotonic + interval);
                break;
            case TierAction.RaiseEpoch:
                // The epoch arrives with the metadata, if at all.
                Pause(now);
                break;
        }
    }

    /// <summary>An action has failed. A change of the store may still take effect.</summary>
    /// <param name="action">Null if the log could not be read for <see cref="Next"/>.</param>
    public void Failed(TierAction? action, Now now)
    {
        if (action is TierAction.Write && Bug == TierBug.TrustsFailures && _uploaded is not null)
        {
            _unreferenced.Add(_uploaded.Segments[^1].Name);
            _uploaded = null;
        }
        else if (action is TierAction.Write)
        {
            Forget();
            _mustLoad = true;
        }
        else if (action is TierAction.Upload upload)
        {
            _unreferenced.Add(upload.Name);
        }
        else if (action is TierAction.Delete)
        {
            // Uploads continue if the store refuses only deletions.
            _deleteAt = now.Monotonic + interval + LongestPause;
        }
        else if (action is TierAction.CheckPages)
        {
            _checkPagesAt = now.Monotonic + interval + LongestPause;
        }
        else if (action is TierAction.Keep)
        {
            _keepAt = now.Monotonic + interval;
        }

        Pause(now);
    }

    private static IEnumerable<SegmentName> PagesOf(RemoteManifest manifest) => manifest.Pages.Select(static page => page.Name);

    /// <summary>The store's manifest may not be the one that this machine wrote. The next write is followed by a listing, which finds what is forgotten here.</summary>
    private void Forget()
    {
        (_written, _uploaded, _isAgreed) = (null, null, false);
        _unreferenced.Clear();
        _unreferencedPages.Clear();
    }

    private void Pause(Now now) =>
        _retryAt = now.Monotonic + TimeSpan.FromMilliseconds(Math.Min(LongestPause.TotalMilliseconds, 100 * Math.Pow(2, Math.Min(Failures++, 10))));

    private TierAction? Decide(ReplicaView log, Now now)
    {
        var isOwner = log.IsLeader && _written == (log.Owner.Term, log.Truncations);
        if (!isOwner)
        {
            Forget();
        }

        // A follower compares only if it depends on the result, because that reads the disk.
        var expired = TierRetention.ExpiredLocally(log);
        var mustKeep = !log.IsKeptStored || _isKeptOutdated;
        if (!log.IsLeader && expired == 0 && !mustKeep && _wanted is null && Opening == TierOpening.Settled)
        {
            return null;
        }

        var agreement = (isOwner && _isAgreed) || (Bug == TierBug.TrustsOffsets && !log.IsLeader)
            ? new Agreement(AgreementKind.Agrees, _manifest.EndOffset, _manifest.EndOffset)
            : Agreement.Of(_manifest, log);
        _isAgreed = isOwner && agreement.Kind == AgreementKind.Agrees;
        var isMissingRecords = agreement.Kind == AgreementKind.Ahead;
        var adopts = log.IsLeader && ManifestRules.Adopts(_manifest, agreement, log);
        Opening = adopts ? TierOpening.Adopting : isMissingRecords && log.IsNew ? TierOpening.Unknown : TierOpening.Settled;
        return Prepare(log, agreement)
            ?? (log.IsLeader ? Lead(log, agreement, isOwner, now) : null)
            ?? (Opening == TierOpening.Settled && agreement.Kind != AgreementKind.LacksHistory && Obstacle is null ? Keep(log, agreement, expired, mustKeep, now) : null)
            ?? Roll(log, expired, now)
            ?? (_isAgreed && Obstacle is null ? Maintain(log, now) : null)

            // Nothing tells a follower that its leader has uploaded more, or an idle leader that its manifest is damaged.
            ?? (now.Monotonic - _confirmedAt >= (!isOwner && (expired > 0 || mustKeep) ? interval : CheckInterval) ? new TierAction.Load() : null);
    }

    private TierAction.Prepare? Prepare(ReplicaView log, Agreement agreement)
    {
        (var wanted, _wanted) = (_wanted, null);
        var isPossible = wanted is not null && wanted.LeaderEpoch == log.Owner.Term.LeaderEpoch && (wanted.EpochBefore is { } epoch
            ? wanted.Offset > _manifest.StartOffset && wanted.Offset <= _manifest.EndOffset && Math.Max(0, _manifest.EpochAt(wanted.Offset - 1)) == epoch
            : !log.IsLeader || agreement.Kind != AgreementKind.LacksHistory || wanted.Offset <= ReplacedHistory.OffsetOf(_manifest, log));

        // A follower may remove more than it has to: its leader has the records.
        return isPossible ? new(wanted!, _manifest, Math.Min(wanted!.Offset, _manifest.EndOffset)) : null;
    }

    /// <summary>Makes the manifest this leader's, and makes it agree with the log.</summary>
    private TierAction? Lead(ReplicaView log, Agreement agreement, bool isOwner, Now now)
    {
        var (term, owner) = (log.Owner.Term, _manifest.Owner.Term);
        Obstacle = ManifestRules.WhyStuck(_manifest, agreement, log);
        if (Obstacle is not null)
        {
            return null;
        }

        // Either this broker does not lead any more, or the cluster's metadata is older than the store. Only the controller knows which.
        var usedEpoch = Math.Max(owner.IsAfter(term) ? owner.LeaderEpoch : -1, Opening == TierOpening.Adopting ? _manifest.EpochAt(_manifest.EndOffset) : -1);
        if (usedEpoch >= term.LeaderEpoch)
        {
            return new TierAction.RaiseEpoch(usedEpoch + 1);
        }

        if (Opening == TierOpening.Adopting)
        {
            return _manifest.Segments is [.., var last] && _repairs.IsLost(last.Name)
                ? Write(ManifestRules.Abandon(_manifest, _manifest.Before(last.BaseOffset), now), log)
                : new TierAction.Adopt(_manifest);
        }

        if (Math.Min(ManifestRules.StartOf(_manifest, agreement, log), log.HighWatermark) is var start && start > log.Start)
        {
            return new TierAction.RaiseStart(start);
        }

        if (_replaced.Decide(_manifest, log, now, out var instead))
        {
            return instead;
        }

        var next = ManifestRules.Reconcile(_uploaded ?? _manifest, agreement, log, log.Removed.IncludeEndOf(_manifest), now);
        return next is null || (isOwner && ReferenceEquals(next, _manifest) && next.Owner == log.Owner && next.Topic.IsSameAs(log.Topic)) ? null : Write(next, log);
    }

    private TierAction.Write Write(RemoteManifest manifest, ReplicaView log)
    {
        var pages = log.PageSegments is { } size
            ? ManifestPage.For(manifest, _manifest.Pages, size, offset => new(offset, log.Owner.Term, _random.NextBits()))
            : [];
        return new(manifest with { Owner = log.Owner, Topic = log.Topic, Revision = _random.NextBits(), Pages = pages }, _version);
    }

    /// <summary>Deletes the local segments that have expired and are uploaded.</summary>
    private TierAction? Keep(ReplicaView log, Agreement agreement, int expired, bool mustKeep, Now now)
    {
        var closed = log.Segments[..Math.Min(expired, log.Segments.Length - 1)];
        var verifiedEnd = _manifest.StartOffset <= log.Start ? agreement.VerifiedEnd : -1;
        var localStart = closed.Select(static segment => segment.EndOffset).LastOrDefault(end => end <= verifiedEnd, log.LocalStart);
        var deletes = localStart > log.LocalStart;
        return deletes && now.Monotonic - _confirmedAt >= FreshFor ? new TierAction.Load()
            : deletes || (mustKeep && now.Monotonic >= _keepAt) ? new TierAction.Keep(_manifest.From(log.Start), localStart)
            : null;
    }

    /// <summary>Only closed segments are uploaded and deleted, so an idle one must not stay active for ever.</summary>
    private TierAction.Roll? Roll(ReplicaView log, int expired, Now now)
    {
        var active = log.Segments[^1];
        var isOld = log.IsLeader && active.SizeBytes > 0 && now.WallMs - active.CreatedMs > log.Settings.SegmentAge.TotalMilliseconds;
        if (now.Monotonic < _rollAt || (expired < log.Segments.Length && !isOld))
        {
            return null;
        }

        _rollAt = now.Monotonic + interval;
        return new();
    }

    /// <summary>The work of a leader whose manifest agrees with its log.</summary>
    private TierAction? Maintain(ReplicaView log, Now now)
    {
        if (TierRetention.StartOf(_manifest, log) is var start && start > log.Start)
        {
            return new TierAction.RaiseStart(start);
        }

        if (_unreferenced.Count + _unreferencedPages.Count > 0 && now.Monotonic >= _deleteAt)
        {
            return new TierAction.Delete([.. _unreferenced]) { Pages = [.. _unreferencedPages] };
        }

        // Running replicas read each page only once, so they would not notice its damage. A new replica or a restore needs the page.
        if (!_manifest.Pages.IsEmpty && now.Monotonic >= _checkPagesAt && Bug != TierBug.NeverChecksPages)
        {
            return new TierAction.CheckPages(_manifest.Pages);
        }

        var from = _manifest.EndOffset;
        if (log.Settings.Remote!.Uploads && from >= log.LocalStart && _manifest.StartOffset == log.Start
            && log.Segments[..^1].FirstOrDefault(segment => segment.EndOffset > from) is { EndOffset: > 0 } next && next.EndOffset <= log.HighWatermark)
        {
            if (_manifest.Segments.Length < Limits.MaxRemoteSegments)
            {
                return new TierAction.Upload(new(from, log.Owner.Term, _random.NextBits()), Math.Min(next.BytesFrom(from), Limits.MaxRemoteSegmentBytes));
            }

            Obstacle = $"it has {Limits.MaxRemoteSegments} segments in the store, and no more are uploaded. Lower retention.ms or retention.bytes";
        }

        return now.Monotonic >= _listAt && Bug != TierBug.NeverLists ? new TierAction.List() : null;
    }
}
