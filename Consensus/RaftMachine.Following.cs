using Kernel.Machines;

namespace Consensus;

// The follower: fetches entries and snapshots from the leader, and truncates entries that the leader does not have.
public sealed partial class RaftMachine
{
    /// <summary>After so many failed requests, an election would have ended. An observer then asks less often, because there may be no leader for hours.</summary>
    private const int MaxQuickRetries = 60;

    private long _requestNumber;
    private Instant _fetchBy;
    private Instant _requestAt;
    private LogPosition? _fetchedSnapshot;
    private long _snapshotBytes;
    private long _leadersHighWatermark;
    private bool _isInstalling;

    // Whether the leader has answered since this replica started to follow it, or since the connection to it last failed.
    private bool _hasFetched;

    // How many requests of an observer have failed since a leader last answered.
    private long _failedRequests;

    // Whether the last response has announced further parts, and whether the last request has asked for such a part.
    private bool _hasMore;
    private bool _isStreaming;

    /// <summary>Whether the next fetch waits for this replica's own disk.</summary>
    private bool IsBusy => _isInstalling || (_pending.Count > 0 && !Has(PlantedBug.AcknowledgesBeforeTheSync));

    private void Fetch()
    {
        if (_relay is { } former && !(WantsRelay && _relays.Contains(former)))
        {
            UseSource(null);
        }

        if (_relay is { } relay)
        {
            RequestFrom(relay.Id, relay.Endpoint, _settings.RelayTimeout, FetchMode.Relayed);
        }
        else
        {
            RequestFrom(Leader!.Key.Id, Leader.Endpoint, _settings.LeaderRequestTimeout ?? _settings.RequestTimeout);
        }
    }

    /// <summary>
    /// Repeats a fetch. A new leader does not announce itself to observers, so an observer that cannot reach its leader asks another node every second time.
    /// </summary>
    private void FetchAgain()
    {
        if (_relay is not null && !IsBusy)
        {
            LeaveRelay();
        }
        else if (!MayLead && _failedRequests > 0 && _failedRequests % 2 == 0)
        {
            AskForLeader();
        }
        else
        {
            Fetch();
        }
    }

    /// <summary>
    /// The newest request has failed, or was answered by a node that does not lead. An observer soon asks again: a new controller fences a broker that does not find it
    /// within a session.
    /// </summary>
    private void RetryAsObserver()
    {
        if (!MayLead && ++_failedRequests <= MaxQuickRetries)
        {
            _requestAt = _now.Monotonic + _settings.RetryBackoff;
        }
    }

    /// <summary>An observer without a leader asks a random voter or configured contact. A node that does not lead answers with the leader's address.</summary>
    private void AskForLeader()
    {
        var (voters, contacts) = (Log.Config.Voters, _settings.Contacts);
        _requestAt = _now.Monotonic + _settings.RetryBackoff;
        if (voters.Length + contacts.Length > 0)
        {
            var chosen = _random.Next(voters.Length + contacts.Length);
            var (id, endpoint) = chosen < voters.Length ? (voters[chosen].Key.Id, voters[chosen].Endpoint) : contacts[chosen - voters.Length];
            if (id != _self.Key.Id)
            {
                RequestFrom(id, endpoint, _settings.RequestTimeout);
            }
        }
    }

    /// <summary>Fetches the next entries once all earlier ones are durable, because a fetch acknowledges them.</summary>
    private void RequestFrom(int id, string endpoint, TimeSpan timeout, FetchMode mode = FetchMode.None)
    {
        _requestAt = _now.Monotonic + timeout;
        if (IsBusy)
        {
            return;
        }

        _requestNumber++;
        RaftMessage request = _fetchedSnapshot is { } snapshot
            ? new RaftMessage.FetchSnapshotRequest(_self.Key, _requestNumber, Epoch, snapshot, _snapshotBytes)
            : new RaftMessage.FetchRequest(_self.Key, _requestNumber, Epoch, Log.End, Log.LastEpoch, HighWatermark, _settings.Level);
        (_isStreaming, _hasMore) = (_hasMore, false);
        mode |= (_settings.IsDistant ? FetchMode.InParts : FetchMode.None) | (_isStreaming ? FetchMode.More : FetchMode.None);
        Send(id, endpoint, mode == FetchMode.None ? request : request with { Mode = mode });
    }

    private void LoseLeader()
    {
        if (MayLead)
        {
            (_lost, _lostUntil) = (Leader?.Key, _now.Monotonic + _settings.FetchTimeout);
            StartElection();
        }
        else
        {
            BecomeUnattached(Epoch);
        }
    }

    /// <summary>
    /// The connection to the leader failed, so the leader has probably stopped. This replica fetches again soon, in case only the connection was lost. If the leader
    /// does not answer within an election timeout, it is given up, before the fetch timeout ends. Until it answers, this replica grants pre-votes.
    /// </summary>
    private void OnUndelivered(RaftMessage request)
    {
        var number = request switch
        {
            RaftMessage.FetchRequest fetch => fetch.Number,
            RaftMessage.FetchSnapshotRequest fetch => fetch.Number,
            _ => -1,
        };
        if (number != _requestNumber)
        {
            return;
        }

        if (Role == RaftRole.Follower && _relay is not null)
        {
            LeaveRelay();
            return;
        }

        RetryAsObserver();
        if (Role != RaftRole.Follower)
        {
            return;
        }

        if (_hasFetched)
        {
            // The time is random, so that the followers do not start their elections together and split the votes.
            _hasFetched = false;
            _fetchBy = Earlier(_fetchBy, _now.Monotonic + RandomElectionTimeout());
        }

        _requestAt = _now.Monotonic + _settings.RetryBackoff;
    }

    private void OnFetchResponse(RaftMessage.FetchResponse response)
    {
        if (!IsAwaited(response.Number) || !IsFromLeader(response.Error, response.Epoch, response.Leader))
        {
            return;
        }

        _hasMore = response.Mode.HasFlag(FetchMode.More);
        if (response.Diverging is { } diverging)
        {
            Truncate(diverging);
        }
        else if (response.Snapshot is { } snapshot)
        {
            (_fetchedSnapshot, _snapshotBytes) = (snapshot, 0);
        }
        else if (response.Entries.Length > 0)
        {
            foreach (var entry in response.Entries)
            {
                Log.Append(entry);
            }

            Write(Log.End - response.Entries.Length, response.Entries);
        }

        // Apply entries only after the leader has confirmed that both logs are equal.
        if (response is { Diverging: null, Snapshot: null })
        {
            if (HasOldLeader())
            {
                _isStopped = true;
                _outbox.Add(new RaftEffect.LevelTooOld());
                return;
            }

            _leadersHighWatermark = response.HighWatermark;
            _confirmedHighWatermark = _relay is null ? response.HighWatermark : _confirmedHighWatermark;
            MoveHighWatermark(_leadersHighWatermark);
        }

        Fetch();
    }

    /// <summary>
    /// A leader with this version raises an old level before it writes records. The level alone shows nothing: stored logs have old ones.
    /// Nor does a relay, which may still be in an epoch from before the upgrade.
    /// </summary>
    private bool HasOldLeader() => Log.Config.Level < _settings.OldestLevel && _relay is null
        && Log.End > Log.Start && Log.LastEpoch == Epoch && Log[Log.End - 1].Kind == EntryKind.Records;

    /// <summary>Whether this is the first response to the newest request. The log may already have the entries of any other response.</summary>
    private bool IsAwaited(long number)
    {
        if (number != _requestNumber && !Has(PlantedBug.TakesAnyFetchResponse))
        {
            return false;
        }

        _requestNumber++;
        return true;
    }

    /// <summary>Whether the response comes from the leader or its relay. If not, the replica looks for the leader.</summary>
    private bool IsFromLeader(FetchError error, int epoch, Voter? leader)
    {
        if (error == FetchError.LevelNotSupported)
        {
            _isStopped = true;
            _outbox.Add(new RaftEffect.LevelTooNew());
            return false;
        }

        if (error == FetchError.NotLeader && Role == RaftRole.Follower && _relay is not null && epoch <= Epoch)
        {
            LeaveRelay();
            return false;
        }

        if (error == FetchError.NotLeader || Role != RaftRole.Follower || epoch != Epoch)
        {
            RetryAsObserver();
            var isRefused = Role == RaftRole.Follower && epoch == Epoch && leader is null;
            if (Follow(epoch, leader) && isRefused)
            {
                BecomeUnattached(Epoch);
            }

            return false;
        }

        (_fetchBy, _hasFetched, _failedRequests) = (_now.Monotonic + _settings.FetchTimeout, true, 0);
        _leaderHeardAt = _relay is null ? _now.Monotonic : _leaderHeardAt;
        return true;
    }

    private void Truncate(LogPosition leaders)
    {
        if (Has(PlantedBug.FollowerDoesNotTruncate))
        {
            return;
        }

        // If both logs have the epoch, the common part ends where the epoch is shorter. If only this log has it, the leader has none of its entries.
        var own = Log.EndOf(leaders.Epoch) ?? throw new LeaderLacksEntriesException("the leader lacks changes of this replica's snapshot");
        var to = Has(PlantedBug.TruncatesToItsHighWatermark) ? HighWatermark
            : own.Epoch == leaders.Epoch ? Math.Min(own.Offset, leaders.Offset)
            : own.Offset;
        if (to < HighWatermark)
        {
            throw new LeaderLacksEntriesException($"the leader lacks {HighWatermark - to} committed changes");
        }

        Log.TruncateTo(to);
        Write(to, []);
    }

    /// <summary>Applies entries that are committed and durable on this replica, so its log always has everything that was applied.</summary>
    private void MoveHighWatermark(long to)
    {
        to = Math.Min(to, Has(PlantedBug.AppliesBeforeTheSync) ? Log.End : ServedEnd);
        if (to > HighWatermark)
        {
            HighWatermark = to;
            _outbox.Add(new RaftEffect.Commit(to));
        }
    }
}
