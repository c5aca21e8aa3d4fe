using Consensus;

namespace Hosting.Ledgers;

// Proposing: on the leader, the ledger already includes the changes that wait for their commit.
public sealed partial class LedgerHost<TCommand, TRecord, TReply, TImage>
{
    private readonly Queue<Proposal> _proposals = new();

    // Changes that this node proposed in an earlier epoch as leader. The next leader decides whether they are committed.
    private readonly List<Proposal> _orphans = [];
    private int? _proposingEpoch;

    /// <summary>
    /// Decides a command on the leader. When this completes, the changes are committed and published. A command without changes may have to wait for earlier
    /// ones. Failures of the quorum do not throw; they are in the outcome.
    /// </summary>
    /// <param name="cancel">Cancels the wait, not the command. Throws <see cref="OperationCanceledException"/>.</param>
    public async ValueTask<LedgerOutcome<TReply>> ExecuteAsync(TCommand command, CancellationToken cancel = default)
    {
        Proposal proposal;
        lock (_gate)
        {
            if (WhyNoCommand() is { } refused)
            {
                return refused;
            }

            var decision = _ledger.Decide(command, _clock.Now);
            if (decision.Records.Count == 0 && _proposals.Count == 0 && _publications.Count == 0 && !_isPublishing)
            {
                return new(LedgerError.None, decision.Reply);
            }

            if (decision.Records.Any(r => _codec.LevelOf(r) > _machine.Log.Config.Level))
            {
                var why = _options.Raft.RaisesLevel
                    ? "another node of the quorum runs a version that cannot read this change: upgrade all nodes first"
                    : "this change needs a newer feature level, and the level is held: upgrade all nodes, and remove `feature-level: hold`";

                // After an upgrade on a full disk, the new level could not be written yet.
                return new(LedgerError.Refused, default, null, _refusal ?? why);
            }

            proposal = new Proposal(_machine.Epoch, decision.Reply, new(TaskCreationOptions.RunContinuationsAsynchronously));
            if (decision.Records.Count == 0)
            {
                // The reply depends on changes that are not committed yet, or not published.
                (proposal.End, proposal.After) = (_machine.Log.End, _ledger.Image);
                if (_proposals.Count > 0)
                {
                    _proposals.Enqueue(proposal);
                }
                else
                {
                    // The thread that publishes these changes finds it.
                    _publications.Enqueue(new Publication(proposal.End, [], _committed, proposal));
                }
            }
            else
            {
                Propose(proposal, decision.Records);
            }
        }

        try
        {
            return await proposal.Outcome!.Task.WaitAsync(_options.CommandTimeout, _clock.Provider, cancel).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return new(LedgerError.Unknown, default, null, $"no majority of the {_options.Name}'s voters has confirmed the change yet; it may still take effect");
        }
    }

    private LedgerOutcome<TReply>? WhyNoCommand()
    {
        if (_failure is not null)
        {
            return new(LedgerError.Refused, default, null, $"the {_options.Name} on this node has stopped; start the node again: {_failure.Message}");
        }

        if (_isClosed || _machine.Role != RaftRole.Leader)
        {
            var leader = _isClosed ? null : _machine.Leader;
            var message = leader is null ? $"the {_options.Name} has no leader at the moment" : $"node {leader.Key.Id} leads the {_options.Name}";

            // If this node's disk is full, another voter can still lead.
            var isRefused = _refusal is not null && _machine.Log.Config.Voters.Length <= 1;
            return new(isRefused ? LedgerError.Refused : LedgerError.NotLeader, default, leader, _refusal ?? message);
        }

        return null;
    }

    private void Propose(Proposal proposal, IReadOnlyList<TRecord> records)
    {
        var payload = LedgerPayload.Encode(_codec, records);
        _ledger.ApplyAll(records);
        (proposal.End, proposal.Records, proposal.After) = (_machine.Log.End + 1, records, _ledger.Image);
        _proposals.Enqueue(proposal);
        StepInside(new RaftInput.Propose(payload));
    }

    /// <summary>Updates the ledger and the proposals after the machine's role or log changed.</summary>
    private void FollowRole()
    {
        var leads = _machine.Role == RaftRole.Leader;
        if (_proposingEpoch is { } epoch && (!leads || epoch != _machine.Epoch))
        {
            StopProposing();
        }

        if (leads && _proposingEpoch is null)
        {
            StartProposing();
        }
        else if (leads && _proposals.Count > 0 && _proposals.Last().End > _machine.Log.End)
        {
            TakeBack();
        }

        _isCurrent |= _machine.IsCurrent;
        NoteLeader();
    }

    /// <summary>A new leader applies its whole log: either every entry of it is committed, or this node loses leadership again.</summary>
    private void StartProposing()
    {
        _proposingEpoch = _machine.Epoch;
        for (var offset = _applied; offset < _machine.Log.End; offset++)
        {
            if (_machine.Log[offset] is { Kind: EntryKind.Records } entry)
            {
                var records = LedgerPayload.Decode(_codec, entry.Payload.Span);
                _ledger.ApplyAll(records);
                _proposals.Enqueue(new Proposal(entry.Epoch, default, null) { End = offset + 1, Records = records, After = _ledger.Image });
            }
        }
    }

    private void StopProposing()
    {
        _proposingEpoch = null;
        foreach (var proposal in _proposals)
        {
            if (proposal.Records.Count > 0 && proposal.Outcome is not null)
            {
                _orphans.Add(proposal);
            }
            else
            {
                proposal.Outcome?.TrySetResult(new(LedgerError.NotLeader, default, _machine.Leader, $"this node no longer leads the {_options.Name}"));
            }
        }

        _proposals.Clear();
        _ledger.Return(_committed);
    }

    /// <summary>Removes the proposals that the disk refused. No other replica has seen them.</summary>
    private void TakeBack()
    {
        var kept = _proposals.Where(p => p.End <= _machine.Log.End).ToList();
        foreach (var proposal in _proposals.Where(p => p.End > _machine.Log.End))
        {
            proposal.Outcome?.TrySetResult(new(LedgerError.Refused, default, null, $"the disk does not take the change: {_refusal}"));
        }

        _proposals.Clear();
        kept.ForEach(_proposals.Enqueue);
        _ledger.Return(kept.Count > 0 ? kept[^1].After! : _committed);
    }

    /// <summary>Completes the commands of an earlier leadership whose fate is known now.</summary>
    private void SettleOrphans()
    {
        if (_orphans.Count == 0)
        {
            return;
        }

        // Epochs never decrease in a log. So after a committed entry of a later leader, none of theirs follows, even if the new log is still shorter than theirs.
        var epoch = _machine.Log.PositionAt(_applied).Epoch;
        bool IsSettled(Proposal orphan) => orphan.End <= _applied || orphan.Epoch < epoch;
        foreach (var orphan in _orphans.Where(IsSettled))
        {
            var isKnown = orphan.End > _machine.Log.Start;
            var isCommitted = isKnown && orphan.End <= _applied && _machine.Log.PositionAt(orphan.End).Epoch == orphan.Epoch;
            orphan.Outcome!.TrySetResult(
                isCommitted ? new(LedgerError.None, orphan.Reply)
                : isKnown ? new(LedgerError.NotLeader, default, _machine.Leader, "leadership changed, and the change was dropped")
                : new(LedgerError.Unknown, default, null, "leadership changed before the change was confirmed; it may have taken effect"));
        }

        _orphans.RemoveAll(IsSettled);
    }

    private void EndWaiting(string reason)
    {
        foreach (var proposal in _proposals.Concat(_orphans))
        {
            proposal.Outcome?.TrySetResult(new(LedgerError.Unknown, default, null, $"the change was not confirmed: {reason}"));
        }

        _proposals.Clear();
        _orphans.Clear();
    }

    /// <summary>Appended records that are not committed yet, and the command that waits for them.</summary>
    private sealed class Proposal(int epoch, TReply? reply, TaskCompletionSource<LedgerOutcome<TReply>>? outcome)
    {
        public int Epoch => epoch;

        public TReply? Reply => reply;

        /// <summary>Null for entries of earlier leaders.</summary>
        public TaskCompletionSource<LedgerOutcome<TReply>>? Outcome => outcome;

        /// <summary>The proposal is done once every entry before this offset is committed.</summary>
        public long End { get; set; }

        public IReadOnlyList<TRecord> Records { get; set; } = [];

        public TImage? After { get; set; }
    }
}
