using Kernel;
using Kernel.Machines;

namespace Consensus;

/// <summary>The current role of a replica. An observer is unattached or a follower, unless a candidate with an older log needs its vote.</summary>
public enum RaftRole
{
    /// <summary>Knows no leader. A voter waits for its election timeout, an observer asks for the leader.</summary>
    Unattached,

    /// <summary>Asks the voters whether they would vote for it (pre-vote), without a new epoch.</summary>
    Prospective,

    /// <summary>Has a new epoch and asks for votes in it.</summary>
    Candidate,

    /// <summary>Appends to the log. Other replicas fetch from it.</summary>
    Leader,

    /// <summary>Fetches from the leader.</summary>
    Follower,
}

/// <summary>The state that a replica reads from its disk when it starts.</summary>
public sealed record StoredReplica(VoteState Vote, LogPosition Start, QuorumConfig Config, IReadOnlyList<LogEntry> Entries)
{
    /// <summary>Every entry before this offset was acknowledged or committed. If the log ends before it, the disk has lost entries.</summary>
    public long AcknowledgedEnd { get; init; }
}

/// <summary>
/// One replica of a log that is replicated with Raft. As in Kafka (KIP-595), followers fetch from the leader, and a fetch acknowledges all entries before its
/// offset. This class decides who leads, what is committed and who votes. Its host writes, sends and applies.
/// <para>Between steps: a replica votes once in an epoch. Epoch and vote are durable before a message that depends on them is sent. Only durable entries are
/// acknowledged, by a fetch or by the leader's own count. The high watermark never decreases, and no entry below it is truncated.</para>
/// </summary>
public sealed partial class RaftMachine : IReactor<RaftInput, RaftEffect>
{
    private readonly RaftSettings _settings;
    private readonly Voter _self;
    private readonly Prng _random;
    private readonly List<PendingWrite> _pending = [];
    private Outbox<RaftEffect> _outbox = new();
    private Now _now;
    private VoteState _vote;
    private bool _isVoteUnsaved;
    private bool _isStopped;
    private long _lastWrite;
    private long _durableEnd;

    // The disk has lost acknowledged entries before this offset; 0: none.
    private long _lostEnd;

    /// <summary>
    /// Creates a replica from its stored state. The seed chooses the random election timeouts; it must differ between replicas and between starts.
    /// </summary>
    public RaftMachine(RaftSettings settings, Voter self, StoredReplica stored, ulong seed)
    {
        (_settings, _self, _random) = (settings, self, new Prng(seed));
        Log = new RaftLog(stored.Start, stored.Config);
        foreach (var entry in stored.Entries)
        {
            Log.Append(entry);
        }

        // An entry proves that its epoch started, even if this replica did not vote in that epoch.
        _vote = Log.LastEpoch > stored.Vote.Epoch ? new VoteState(Log.LastEpoch, null) : stored.Vote;
        _durableEnd = Log.End;
        _lostEnd = stored.AcknowledgedEnd > Log.End ? stored.AcknowledgedEnd : 0;
        HighWatermark = stored.Start.Offset;
        SnapshotPosition = stored.Start;
        _requestNumber = (long)(_random.NextBits() >> 2);
        (_probeNumber, _relays) = (-2 - _requestNumber, settings.Relays);
        _relay = _relays.IsEmpty ? null : _relays[0];
    }

    /// <summary>The log in memory.</summary>
    public RaftLog Log { get; }

    public RaftRole Role { get; private set; }

    /// <summary>The newest epoch that this replica knows.</summary>
    public int Epoch => _vote.Epoch;

    /// <summary>The leader of the epoch; null if unknown.</summary>
    public Voter? Leader { get; private set; }

    /// <summary>Everything before this offset is committed.</summary>
    public long HighWatermark { get; private set; }

    /// <summary>The newest snapshot that the host has.</summary>
    public LogPosition SnapshotPosition { get; private set; }

    /// <summary>Whether the newest configuration in the log names this replica.</summary>
    public bool IsVoter => Log.Config.Has(_self.Key) || (Has(PlantedBug.DirectoryIsIgnored) && Log.Config.Find(_self.Key.Id) is not null);

    /// <summary>
    /// Whether this replica's disk has lost entries that it acknowledged. They may be committed because of that, so without them it must not help to elect a leader that
    /// does not have them. It neither votes nor leads until a leader has sent it as many entries as it had. That leader was elected without its vote, or before the loss,
    /// and so has every committed entry.
    /// </summary>
    public bool HasLostEntries => _lostEnd > 0;

    /// <summary>
    /// Whether this replica starts elections by itself: if it is a voter, or until its own removal is committed. It may be the only replica with the entry that
    /// removes it, and then no other replica could win an election.
    /// </summary>
    private bool MayLead => !HasLostEntries && (IsVoter || (Log.ConfigEnd > HighWatermark && Log.PreviousConfig.Has(_self.Key)));

    /// <summary>Whether this replica is the whole quorum.</summary>
    private bool IsWholeQuorum => _settings.IsAlone && Log.Config.Voters.Length == 1 && IsVoter;

    /// <summary>Whether this replica leads and has committed an entry of its epoch. Then its log has every committed entry.</summary>
    public bool IsEstablishedLeader => Role == RaftRole.Leader && HighWatermark > _epochStart;

    /// <summary>
    /// Whether this replica has applied every entry that the quorum has committed, as far as it has heard in this epoch. A new leader may know an old high watermark
    /// until it commits an entry of its epoch, so a follower must have applied such an entry. A relay's word is not enough.
    /// </summary>
    public bool IsCurrent => IsEstablishedLeader ||
        (Role == RaftRole.Follower && _confirmedHighWatermark > 0 && HighWatermark >= _confirmedHighWatermark
            && Log.PositionAt(HighWatermark).Epoch == Epoch);

    /// <inheritdoc/>
    public Instant? Deadline => _isStopped ? null : Role switch
    {
        RaftRole.Leader => LeaderDeadline,
        RaftRole.Follower => Earlier(Earlier(_fetchBy, _requestAt), Earlier(ProbeDeadline, _heldUntil)),
        RaftRole.Unattached when !MayLead => _requestAt,
        _ => _electionAt,
    };

    /// <inheritdoc/>
    public void Step(RaftInput input, Now now, Outbox<RaftEffect> outbox)
    {
        if (_isStopped)
        {
            return;
        }

        (_now, _outbox) = (now, outbox);
        switch (input)
        {
            case RaftInput.Started started:
                MoveHighWatermark(started.HighWatermark);
                Start();
                break;
            case RaftInput.DeadlineReached:
                OnDeadline();
                break;
            case RaftInput.Received received:
                Receive(received.From, received.Message);
                break;
            case RaftInput.Undelivered undelivered:
                OnUndelivered(undelivered.Request);
                break;
            case RaftInput.Propose propose:
                Ensure.That(Role == RaftRole.Leader, "only a leader appends");
                Append(new LogEntry(Epoch, EntryKind.Records, propose.Payload));
                break;
            case RaftInput.Written written:
                OnWritten(written.Number);
                break;
            case RaftInput.WriteRefused refused:
                OnWriteRefused(refused.Number);
                break;
            case RaftInput.SnapshotTaken taken:
                OnSnapshotTaken(taken);
                break;
            case RaftInput.SnapshotInstalled installed:
                OnSnapshotInstalled(installed);
                break;
            case RaftInput.AddVoter add:
                AddVoter(add);
                break;
            case RaftInput.RemoveVoter remove:
                RemoveVoter(remove);
                break;
            case RaftInput.RelaysChanged changed:
                _relays = changed.Relays;
                break;
            case RaftInput.Resign when Role == RaftRole.Leader:
                Resign();
                break;
            case RaftInput.Resign:
                break;
            default:
                throw new InvariantBrokenException($"unknown input {input.GetType().Name}");
        }

        if (Role == RaftRole.Follower && _replicas.Count > 0)
        {
            // A relay passes on what this step has brought. It remembers an observer only while it holds its fetch.
            AnswerFetches();
            _replicas.RemoveAll(static replica => replica.Held is null);
        }

        SaveVoteIfChanged();
    }

    private void Start()
    {
        // The only voter needs no other votes.
        if (IsVoter && Log.Config.Voters.Length == 1)
        {
            StartElection();
            return;
        }

        BecomeUnattached(Epoch);
        (_requestAt, _awaitsAllUntil) = (_now.Monotonic, _now.Monotonic + _settings.StartWait);
    }

    private void OnDeadline()
    {
        var at = _now.Monotonic;
        switch (Role)
        {
            case RaftRole.Leader:
                OnLeaderDeadline();
                break;
            case RaftRole.Follower when at >= _fetchBy && !_isInstalling:
                LoseLeader();
                break;
            case RaftRole.Follower when at >= _fetchBy:
                _fetchBy = at + _settings.FetchTimeout;
                break;
            case RaftRole.Follower when at >= _requestAt:
                FetchAgain();
                break;
            case RaftRole.Follower when at >= ProbeDeadline:
                Probe();
                break;
            case RaftRole.Follower:
                // The host's timer may fire before the deadline.
                break;
            case RaftRole.Unattached when !MayLead:
                if (at >= _requestAt)
                {
                    AskForLeader();
                }

                break;
            default:
                if (at >= _electionAt && MayLead)
                {
                    StartElection();
                }
                else if (at >= _electionAt)
                {
                    // An observer that was not elected looks for the leader again.
                    BecomeUnattached(Epoch);
                }

                break;
        }
    }

    private void Receive(int from, RaftMessage message)
    {
        switch (message)
        {
            case RaftMessage.VoteRequest vote:
                OnVoteRequest(from, vote);
                break;
            case RaftMessage.VoteResponse vote:
                OnVoteResponse(vote);
                break;
            case RaftMessage.BeginQuorumEpochRequest begin:
                OnBeginQuorumEpoch(from, begin);
                break;
            case RaftMessage.BeginQuorumEpochResponse begin:
                Follow(begin.Epoch, begin.Leader);
                break;
            case RaftMessage.EndQuorumEpochRequest end:
                OnEndQuorumEpoch(end);
                break;
            case RaftMessage.FetchRequest fetch:
                OnFetchRequest(from, fetch);
                break;
            case RaftMessage.FetchResponse { Number: < 0 } probe:
                OnProbeResponse(probe);
                break;
            case RaftMessage.FetchResponse fetch:
                OnFetchResponse(fetch);
                break;
            case RaftMessage.FetchSnapshotRequest fetch:
                OnFetchSnapshotRequest(from, fetch);
                break;
            case RaftMessage.FetchSnapshotResponse fetch:
                OnFetchSnapshotResponse(fetch);
                break;
            default:
                throw new InvariantBrokenException($"unknown message {message.GetType().Name}");
        }
    }

    private bool Has(PlantedBug bug) => _settings.Planted == bug;

    private static Instant Earlier(Instant a, Instant b) => a < b ? a : b;

    private void Send(int to, string endpoint, RaftMessage request)
    {
        SaveVoteIfChanged();
        _outbox.Add(new RaftEffect.Send(to, endpoint, request));
    }

    private void Respond(int to, RaftMessage response)
    {
        if (!Has(PlantedBug.VoteIsSavedAfterTheResponse))
        {
            SaveVoteIfChanged();
        }

        _outbox.Add(new RaftEffect.Respond(to, response));
    }

    /// <summary>
    /// Requests a durable write of the epoch and the vote before the first effect that depends on them. One write is enough, even if they changed several times
    /// in this step. If this replica is the whole quorum, no vote is saved: no other replica learns the epoch, and after a restart the entries on disk prove it.
    /// </summary>
    private void SaveVoteIfChanged()
    {
        if (_isVoteUnsaved && !IsWholeQuorum)
        {
            _isVoteUnsaved = false;
            if (!Has(PlantedBug.VoteIsNotSaved))
            {
                _outbox.Add(new RaftEffect.SaveVote(_vote));
            }
        }
    }

    private void SetVote(VoteState vote)
    {
        Ensure.That(vote.Epoch >= _vote.Epoch || Has(PlantedBug.FollowsAnOlderEpoch), "epochs never decrease");
        _isVoteUnsaved |= vote != _vote;
        _vote = vote;
    }
}
