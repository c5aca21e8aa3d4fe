using Kernel.Machines;

namespace Consensus;

// Elections: pre-votes, votes, and following the elected leader.
public sealed partial class RaftMachine
{
    private readonly List<ReplicaKey> _granted = [];
    private Instant _electionAt;

    // The leader that stopped answering, and until when this replica ignores other voters that still name it as the leader.
    private ReplicaKey? _lost;
    private Instant _lostUntil;

    // The end of RaftSettings.StartWait; null once this replica has had a leader.
    private Instant? _awaitsAllUntil;

    private void BecomeUnattached(int epoch)
    {
        if (epoch != Epoch)
        {
            SetVote(new VoteState(epoch, null));
        }

        LeaveRole();
        Role = RaftRole.Unattached;
        (Leader, _leadersHighWatermark, _confirmedHighWatermark, _dueHighWatermark) = (null, 0, 0, 0);
        _electionAt = _now.Monotonic + RandomElectionTimeout();
        _requestAt = _now.Monotonic + _settings.RetryBackoff;
    }

    private void BecomeFollower(int epoch, Voter leader)
    {
        if (Role == RaftRole.Follower && epoch == Epoch && leader.Key == Leader?.Key)
        {
            return;
        }

        Kernel.Ensure.That(epoch != Epoch || Leader is null || Leader.Key == leader.Key, "an epoch has one leader");
        BecomeUnattached(epoch);
        Role = RaftRole.Follower;
        (Leader, _awaitsAllUntil) = (leader, null);
        (_probeAt, _leaderHeardAt) = (_now.Monotonic, _now.Monotonic);
        _fetchBy = _now.Monotonic + _settings.FetchTimeout;
        Fetch();
    }

    /// <summary>Takes over the epoch and the leader from a response. Returns false if this replica knows a newer epoch.</summary>
    private bool Follow(int epoch, Voter? leader)
    {
        if (epoch < Epoch && !Has(PlantedBug.FollowsAnOlderEpoch))
        {
            return false;
        }

        if (leader is not null && leader.Key != _self.Key)
        {
            if (Role != RaftRole.Leader || epoch > Epoch)
            {
                BecomeFollower(epoch, leader);
            }
        }
        else if (epoch > Epoch)
        {
            BecomeUnattached(epoch);
        }

        return true;
    }

    /// <summary>
    /// Starts with a pre-vote, which asks whether this replica could win. So a replica that was disconnected does not disturb a working leader (KIP-996).
    /// </summary>
    private void StartElection()
    {
        if (_isInstalling || HasLostEntries)
        {
            // The log is about to be replaced, or lacks entries that may be committed.
            BecomeUnattached(Epoch);
            return;
        }

        LeaveRole();
        Role = RaftRole.Prospective;
        Leader = null;
        AskForVotes();
        if (HasMajority())
        {
            BecomeCandidate();
        }
    }

    private void BecomeCandidate()
    {
        Role = RaftRole.Candidate;
        SetVote(new VoteState(Math.Max(Epoch + 1, _settings.MinEpoch), _self.Key));
        AskForVotes();
        if (HasMajority())
        {
            BecomeLeader();
        }
    }

    private void AskForVotes()
    {
        _electionAt = _now.Monotonic + RandomElectionTimeout();
        _granted.Clear();
        _granted.Add(_self.Key);
        foreach (var voter in Log.Config.Voters)
        {
            if (voter.Key != _self.Key)
            {
                var request = new RaftMessage.VoteRequest(_self.Key, voter.Key, Epoch, Log.LastEpoch, Log.End, Role == RaftRole.Prospective);
                Send(voter.Key.Id, voter.Endpoint, request);
            }
        }
    }

    private bool HasMajority()
    {
        var votes = 0;
        foreach (var key in _granted)
        {
            votes += Log.Config.Has(key) || Has(PlantedBug.CountsVotesOfObservers) || Has(PlantedBug.DirectoryIsIgnored) ? 1 : 0;
        }

        return votes >= MajorityOf(Log.Config);
    }

    private bool AwaitsMoreVoters() => _awaitsAllUntil is { } until && _now.Monotonic < until && !Log.Config.Voters.All(voter => _granted.Contains(voter.Key));

    private int MajorityOf(QuorumConfig config) =>
        Has(PlantedBug.HalfIsAMajority) ? (config.Voters.Length + 1) / 2
        : Has(PlantedBug.RemovedLeaderCountsItself) && Role == RaftRole.Leader && !IsVoter ? Math.Max(1, config.Majority - 1)
        : config.Majority;

    private void OnVoteRequest(int from, RaftMessage.VoteRequest request)
    {
        // The request is for a replica on a disk that this node had before.
        if (request.Voter != _self.Key && !Has(PlantedBug.DirectoryIsIgnored))
        {
            return;
        }

        if (request.Epoch > Epoch)
        {
            BecomeUnattached(request.Epoch);
        }

        var isGranted = !HasLostEntries && request.Epoch == Epoch && IsUpToDate(request) && (request.IsPreVote ? WouldVote : MayVoteFor(request.Candidate));
        if (isGranted && !request.IsPreVote)
        {
            SetVote(new VoteState(Epoch, request.Candidate));
            BecomeUnattached(Epoch);
        }
        else if (isGranted && _settings.IsDistant && Role == RaftRole.Prospective && request.Candidate.Id < _self.Key.Id)
        {
            // Both have lost the leader at the same time. If both continued, they would split the votes.
            BecomeUnattached(Epoch);
        }

        Respond(from, new RaftMessage.VoteResponse(_self.Key, Epoch, Leader, isGranted, request.IsPreVote));
        if (IsNeededAsLeader(request))
        {
            StartElection();
        }
    }

    /// <summary>
    /// Whether this observer must ask for votes itself. The candidate's log names it as a voter, but this log is newer and does not. If the leader that wrote the newer
    /// entries is lost, perhaps no voter has them. Then the candidate cannot get a vote that it needs, and only this observer can win.
    /// <para>The observer first waits for an election timeout. Usually the voters elect one of themselves in that time, and a replica that was removed from the quorum
    /// must not get ahead of them.</para>
    /// <para>This is as safe as any election. The observer needs the votes of a majority of the voters in its log, and does not count itself. It resigns once its log
    /// is committed. In Raft, a replica that is no voter can lead for this reason (Ongaro's thesis, 4.2.2). Kafka's observers never ask for votes: such a quorum has no
    /// leader until the lost one returns.</para>
    /// </summary>
    private bool IsNeededAsLeader(RaftMessage.VoteRequest request) =>
        Role == RaftRole.Unattached && !MayLead && _now.Monotonic >= _electionAt && !IsUpToDate(request);

    /// <summary>A leader grants no pre-vote. Neither does a follower whose leader answers.</summary>
    private bool WouldVote => Role != RaftRole.Leader && !(Role == RaftRole.Follower && _hasFetched);

    private bool MayVoteFor(ReplicaKey candidate) =>
        Has(PlantedBug.VotesTwiceInAnEpoch) || (_vote.VotedFor is { } voted ? voted == candidate : Leader is null);

    /// <summary>Whether the candidate's log is at least as new as this one. Only such a log is certain to have every committed entry.</summary>
    private bool IsUpToDate(RaftMessage.VoteRequest request) =>
        Has(PlantedBug.VotesForAShorterLog)
        || request.LastEpoch > Log.LastEpoch
        || (request.LastEpoch == Log.LastEpoch && request.LastOffset >= Log.End);

    private void OnVoteResponse(RaftMessage.VoteResponse response)
    {
        if (response.Epoch > Epoch || (response is { IsGranted: false, Leader: { } leader } && response.Epoch == Epoch && !IsLost(leader, response.Voter)))
        {
            Follow(response.Epoch, response.Leader);
            return;
        }

        var isExpected = Role == (response.IsPreVote ? RaftRole.Prospective : RaftRole.Candidate) && response.Epoch == Epoch;
        if (!isExpected || !response.IsGranted || (_granted.Contains(response.Voter) && !Has(PlantedBug.CountsRepeatedVotes)))
        {
            return;
        }

        _granted.Add(response.Voter);
        if (HasMajority() && !(response.IsPreVote && AwaitsMoreVoters()))
        {
            if (response.IsPreVote)
            {
                BecomeCandidate();
            }
            else
            {
                BecomeLeader();
            }
        }
    }

    /// <summary>
    /// Whether the named leader has stopped answering this replica, and the other voter has not noticed it yet. Following that leader again would delay the
    /// election by a whole timeout.
    /// </summary>
    private bool IsLost(Voter leader, ReplicaKey informant) => leader.Key == _lost && informant != leader.Key && _now.Monotonic < _lostUntil;

    private void OnBeginQuorumEpoch(int from, RaftMessage.BeginQuorumEpochRequest request)
    {
        if (request.Voter == _self.Key)
        {
            Follow(request.Epoch, request.Leader);
        }

        Respond(from, new RaftMessage.BeginQuorumEpochResponse(Epoch, Leader));
    }

    /// <summary>The leader resigns. The candidates start elections one after the other; the one with the longest log starts at once.</summary>
    private void OnEndQuorumEpoch(RaftMessage.EndQuorumEpochRequest request)
    {
        if (request.Epoch < Epoch || (Leader is not null && Leader.Key != request.Leader) || Role is RaftRole.Leader or RaftRole.Candidate)
        {
            return;
        }

        BecomeUnattached(request.Epoch);
        var turn = request.PreferredCandidates.IndexOf(_self.Key);
        if (turn == 0 && IsVoter)
        {
            StartElection();
        }
        else if (turn > 0)
        {
            _electionAt = _now.Monotonic + (turn * _settings.ElectionTimeout);
        }
    }

    private TimeSpan RandomElectionTimeout() => _settings.ElectionTimeout * (1 + _random.NextDouble());
}
