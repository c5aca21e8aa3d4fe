using Consensus;
using Kernel.Machines;

namespace Hosting.Ledgers;

// The quorum: messages from other replicas, fetched snapshots, voter changes, and the status.
public sealed partial class LedgerHost<TCommand, TRecord, TReply, TImage>
{
    // A part has to arrive within the time limit of a request, also over a slow connection. A part that comes late is lost, and the replica asks for it again.
    private const int SnapshotChunkBytes = 128 * 1024;

    // Requests from other replicas that wait for the machine's response, by the sender id that the machine got.
    private readonly Dictionary<int, TaskCompletionSource<RaftMessage>> _asked = [];
    private readonly Dictionary<long, TaskCompletionSource<(long Offset, string? Refusal)>> _voterChanges = [];
    private MemoryStream? _fetched;
    private int _lastAsked;
    private long _lastToken;
    private (RaftRole Role, ReplicaKey? Leader, int Epoch) _noted;
    private Now _since;

    // The same for both sides: if a busy leader gave up first, its follower would take that for a failed connection.
    private TimeSpan CallTimeout => _options.Raft.LeaderRequestTimeout ?? _options.Raft.RequestTimeout;

    /// <summary>The quorum's current state, as this node knows it.</summary>
    public LedgerStatus Status
    {
        get
        {
            lock (_gate)
            {
                var now = _clock.Monotonic;

                // A leader that has stopped answers no requests, so the other voters elect another one. This replica does not learn which.
                var hasLostLeadership = _failure is not null && _machine.Role == RaftRole.Leader;
                var role = hasLostLeadership ? RaftRole.Unattached : _machine.Role;
                var replicas = role != RaftRole.Leader ? [] : _machine.Replicas.Select(r => new LedgerReplica(
                    r.Key.Id,
                    r.Key.Directory,
                    r.IsVoter,
                    Math.Max(0, _machine.HighWatermark - r.End),
                    r.FetchedAt is { } at ? (long)(now - at).TotalMilliseconds : null) { Level = r.Level }).ToList();
                return new LedgerStatus(
                    Key.Id,
                    role,
                    hasLostLeadership ? null : _machine.Leader,
                    _machine.Epoch,
                    _since.WallMs,
                    now - _since.Monotonic,
                    _machine.HighWatermark,
                    _machine.Log.End,
                    _machine.Log.Config.Level,
                    _machine.Log.Config.Voters,
                    replicas,
                    Trouble());
            }
        }
    }

    private string? Trouble()
    {
        if (_failure is not null)
        {
            return $"this replica has stopped until the node is started again: {_failure.Message}";
        }

        if (_machine.HasLostEntries)
        {
            return "the end of this replica's log was damaged: it does not vote until it has fetched the lost entries from the leader";
        }

        return _refusal;
    }

    /// <summary>Answers a request of another replica. Throws <see cref="TimeoutException"/> if there is no answer in time.</summary>
    public async Task<RaftMessage> AnswerAsync(RaftMessage request, CancellationToken cancel)
    {
        if (request is RaftMessage.FetchRequest fetch && fetch.Level < _codec.OldestLevel && Status.Role == RaftRole.Leader)
        {
            // The replica stops when it gets the answer, so this is not repeated.
            LedgerLog.TooOld(_logger, _options.Name, _options.NameOf(fetch.Replica.Id));
        }

        var answer = new TaskCompletionSource<RaftMessage>(TaskCreationOptions.RunContinuationsAsynchronously);
        int from;
        lock (_gate)
        {
            from = ++_lastAsked;
            _asked[from] = answer;
        }

        try
        {
            Step(new RaftInput.Received(from, request));
            return await answer.Task.WaitAsync(CallTimeout, _clock.Provider, cancel).ConfigureAwait(false);
        }
        finally
        {
            lock (_gate)
            {
                _asked.Remove(from);
            }
        }
    }

    /// <summary>Names the nodes near this observer, from which it fetches instead of a distant leader.</summary>
    public void UseRelays(IEnumerable<(int Id, string Endpoint)> relays) => Step(new RaftInput.RelaysChanged([.. relays]));

    /// <summary>Makes an observer a voter. Call it on the leader. Returns null once that is committed, else the reason for the failure.</summary>
    public Task<string?> AddVoterAsync(Voter voter, CancellationToken cancel = default) => ChangeVotersAsync(token => new RaftInput.AddVoter(token, voter), cancel);

    /// <summary>Makes a voter an observer. Call it on the leader. Returns null once that is committed, else the reason for the failure.</summary>
    public Task<string?> RemoveVoterAsync(ReplicaKey voter, CancellationToken cancel = default) => ChangeVotersAsync(token => new RaftInput.RemoveVoter(token, voter), cancel);

    /// <summary>Adds or removes a voter. Call it on the leader. Returns null once that is committed, else the reason for the failure.</summary>
    public Task<string?> ChangeVoterAsync(VoterChange change, CancellationToken cancel = default) =>
        change.Reason == VoterChangeReason.Joins ? AddVoterAsync(change.Voter, cancel) : RemoveVoterAsync(change.Voter.Key, cancel);

    private async Task<string?> ChangeVotersAsync(Func<long, RaftInput> change, CancellationToken cancel)
    {
        var answer = new TaskCompletionSource<(long Offset, string? Refusal)>(TaskCreationOptions.RunContinuationsAsynchronously);
        Proposal committed;
        lock (_gate)
        {
            if (_failure is not null || _isClosed || _machine.Role != RaftRole.Leader)
            {
                return WhyNoCommand()?.Message;
            }

            _voterChanges[++_lastToken] = answer;
            StepInside(change(_lastToken));
            if (!answer.Task.IsCompletedSuccessfully)
            {
                return _failure?.Message ?? "the change was not decided";
            }

            var (offset, refusal) = answer.Task.Result;
            if (refusal is not null)
            {
                return refusal;
            }

            // Wait for the commit as a command without records does.
            committed = new Proposal(_machine.Epoch, default, new(TaskCreationOptions.RunContinuationsAsynchronously)) { End = offset, After = _ledger.Image };
            _proposals.Enqueue(committed);
        }

        try
        {
            var outcome = await committed.Outcome!.Task.WaitAsync(_options.CommandTimeout, _clock.Provider, cancel).ConfigureAwait(false);
            return outcome.Error == LedgerError.None ? null : outcome.Message;
        }
        catch (TimeoutException)
        {
            return "no majority of the voters has confirmed the change yet; it may still take effect";
        }
    }

    private void OnVotersAnswered(RaftEffect.VotersAnswered answered)
    {
        if (_voterChanges.Remove(answered.Token, out var waiting))
        {
            waiting.SetResult((answered.Offset, answered.Refusal));
        }
    }

    private async Task AskAsync(RaftEffect.Send send)
    {
        try
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(_closing.Token);
            limit.CancelAfter(CallTimeout);
            if (await _peers.AskAsync(send.To, send.Endpoint, send.Message, limit.Token).ConfigureAwait(false) is { } response)
            {
                Step(new RaftInput.Received(send.To, response));
            }
            else if (!limit.IsCancellationRequested)
            {
                Step(new RaftInput.Undelivered(send.Message));
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException or TimeoutException or ObjectDisposedException)
        {
            // The machine repeats requests that get no response.
        }
    }

    private void Respond(int to, RaftMessage response)
    {
        if (_asked.TryGetValue(to, out var asked))
        {
            asked.TrySetResult(response);
        }
    }

    private void SendSnapshot(RaftEffect.SendSnapshot send)
    {
        var response = send.Response;
        var maxBytes = response.Mode.HasFlag(FetchMode.InParts) ? _options.Raft.PartBytes : SnapshotChunkBytes;
        var part = _file.ReadSnapshot(response.Snapshot, response.Position, maxBytes);
        Respond(send.To, part is { } read
            ? response with { Size = read.Size, Bytes = read.Bytes }
            : response with { Error = FetchError.SnapshotNotFound });
    }

    private void Keep(RaftEffect.KeepSnapshot keep)
    {
        if (keep.Position == 0)
        {
            _fetched = new MemoryStream();
        }

        _fetched!.Write(keep.Bytes.Span);
    }

    /// <summary>Replaces the log and the image with the fetched snapshot. If it is damaged, it is fetched again.</summary>
    private void Install(LogPosition snapshot)
    {
        var bytes = _fetched!.ToArray();
        _fetched = null;
        if (!LogSnapshot.TryDecode(bytes, out var config, out var encoded))
        {
            _ = Task.Run(() => Step(new RaftInput.SnapshotInstalled(snapshot, null)));
            return;
        }

        var image = _codec.ReadImage(encoded.Span);
        if (_ledger.LostIn(image, _committed) is { } lost)
        {
            throw new LeaderLacksEntriesException($"the leader's snapshot lacks {lost}");
        }

        _writer.Replace(snapshot, () => bytes, [], refused =>
        {
            lock (_gate)
            {
                if (refused is null)
                {
                    _ledger.Return(image);
                    (_committed, _applied) = (image, snapshot.Offset);
                    _publications.Enqueue(new Publication(snapshot.Offset, [], image, null));
                }

                StepInside(new RaftInput.SnapshotInstalled(snapshot, refused is null ? config : null));
                if (!_isClosed)
                {
                    // The log of a closed replica does not take the snapshot over any more.
                    SettleOrphans();
                }
            }

            Publish();
        });
    }

    private void NoteLeader()
    {
        var now = (_machine.Role, _machine.Leader?.Key, _machine.Epoch);
        if (now == _noted)
        {
            return;
        }

        if (now.Key != _noted.Leader || now.Epoch != _noted.Epoch)
        {
            _since = _clock.Now;
            // The only voter always leads, so that is not logged.
            if (now.Key is { } leader && (now.Role != RaftRole.Leader || _machine.Log.Config.Voters.Length > 1))
            {
                LedgerLog.Led(_logger, _options.Name, leader.Id, now.Epoch, now.Role == RaftRole.Leader ? "the leader" : _machine.IsVoter ? "a voter" : "an observer");
            }
            else if (now.Role == RaftRole.Unattached && _noted.Leader is not null)
            {
                LedgerLog.Leaderless(_logger, _options.Name, now.Epoch);
            }
        }

        _noted = now;
    }
}
