using Consensus;
using Hosting.Durability;
using Kernel.Machines;
using Microsoft.Extensions.Logging;

namespace Hosting.Ledgers;

/// <summary>
/// One replica of a ledger whose log is replicated with Raft. The leader decides each command on top of all earlier changes, and replies once the command's
/// changes are committed. Every replica applies and publishes committed changes in the order of the log. Commands that arrive while the disk is busy share one
/// fdatasync. If there is only one voter, it elects itself at once. Without other replicas (<see cref="NoPeers"/>), it then writes nothing before the first change,
/// so it can also start on a full disk.
/// <para>All members may be called from any thread. <see cref="Image"/> holds committed changes only.</para>
/// </summary>
public sealed partial class LedgerHost<TCommand, TRecord, TReply, TImage> : ILogWriterOwner, IDisposable
    where TImage : class
{
    // Guards the machine, the ledger and all derived state. Handlers, sends and log writes run outside the lock; only the vote is saved inside it.
    private readonly Lock _gate = new();
    private readonly LedgerOptions _options;
    private readonly IImageLedger<TCommand, TRecord, TReply, TImage> _ledger;
    private readonly ILedgerCodec<TRecord, TImage> _codec;
    private readonly ILedgerPeers _peers;
    private readonly Clock _clock;
    private readonly ILogger _logger;
    private readonly RaftMachine _machine;
    private readonly Outbox<RaftEffect> _outbox = new();
    private readonly VoteFile _vote;
    private readonly LogFile _file;
    private readonly LogWriter _writer;
    private readonly OffsetMark _mark;
    private readonly DeadlineTimer _timer;
    private readonly CancellationTokenSource _closing = new();
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<Exception> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Exception? _failure;
    private string? _refusal;
    private bool _isClosed;

    // Set while closing: the messages that ask another voter to take over.
    private List<Task>? _farewells;

    private LedgerHost(
        LedgerOptions options,
        IImageLedger<TCommand, TRecord, TReply, TImage> ledger,
        ILedgerCodec<TRecord, TImage> codec,
        ILedgerPeers peers,
        Clock clock,
        ILogger logger,
        VoteFile vote,
        LogFile file,
        StoredLog stored)
    {
        (_options, _ledger, _codec, _peers, _clock, _logger, _vote, _file) = (options, ledger, codec, peers, clock, logger, vote, file);
        _writer = new LogWriter(file, this);
        _mark = new OffsetMark(options.Folder, OffsetMark.Applied);
        _timer = new DeadlineTimer(clock, _gate, () => Step(new RaftInput.DeadlineReached()));
        if (!stored.Image.IsEmpty)
        {
            ledger.Return(codec.ReadImage(stored.Image.Span));
        }

        (_image, _committed, _applied) = (ledger.Image, ledger.Image, stored.Start.Offset);
        var self = new Voter(vote.Identity.Key, options.Endpoint);
        var replica = new StoredReplica(vote.Vote, stored.Start, stored.Config, stored.Entries) { AcknowledgedEnd = stored.AcknowledgedEnd };
        var raft = options.Raft with { Level = codec.Level, OldestLevel = codec.OldestLevel };
        _machine = new RaftMachine(raft, self, replica, (ulong)Random.Shared.NextInt64());
        _since = clock.Now;
    }

    /// <summary>
    /// Opens the replica in a folder, or creates one according to <see cref="LedgerOptions.Forms"/>. If it is the only voter, it leads and shows every
    /// committed change when this returns. Throws <see cref="InvalidDataException"/> or <see cref="IOException"/> with the cause and a remedy.
    /// </summary>
    /// <param name="ledger">An empty ledger; for a new folder, the ledger to start with. The host owns it from now on.</param>
    public static LedgerHost<TCommand, TRecord, TReply, TImage> Open(
        LedgerOptions options,
        IImageLedger<TCommand, TRecord, TReply, TImage> ledger,
        ILedgerCodec<TRecord, TImage> codec,
        ILedgerPeers peers,
        Clock clock,
        ILogger logger) => Open(options, ledger, codec, peers, clock, logger, RandomAccess.Write);

    internal static LedgerHost<TCommand, TRecord, TReply, TImage> Open(
        LedgerOptions options,
        IImageLedger<TCommand, TRecord, TReply, TImage> ledger,
        ILedgerCodec<TRecord, TImage> codec,
        ILedgerPeers peers,
        Clock clock,
        ILogger logger,
        LogFile.WriteAt write)
    {
        options = options with { Raft = options.Raft with { IsAlone = peers is NoPeers } };
        var (vote, file, stored) = LedgerFolder.Open(options, codec.Level, () => LedgerFolder.Encode(codec, ledger.Image), write);
        if (stored.LacksEntries)
        {
            LedgerLog.Lost(logger, options.Name, options.Folder, stored.End, stored.AcknowledgedEnd);
        }
        else if (stored.CutBytes > 0)
        {
            LedgerLog.Cut(logger, options.Name, stored.CutBytes);
        }

        LedgerHost<TCommand, TRecord, TReply, TImage>? host = null;
        try
        {
            host = new LedgerHost<TCommand, TRecord, TReply, TImage>(options, ledger, codec, peers, clock, logger, vote, file, stored);
            host.Step(new RaftInput.Started(host._mark.Offset));
            if (stored.NewestConfig.Voters is [var only] && only.Key == host.Key)
            {
                host.Ready.GetAwaiter().GetResult();
            }

            return host;
        }
        catch
        {
            host?.Dispose();
            file.Dispose();
            vote.Dispose();
            throw;
        }
    }

    /// <summary>The quorum's id: the same on all its nodes. A recovery creates a new one.</summary>
    public Guid QuorumId => _vote.Identity.Quorum;

    /// <summary>This replica's identity.</summary>
    public ReplicaKey Key => _vote.Identity.Key;

    /// <summary>Completes once this replica has every change that was committed before it was opened, as far as it learned from the leader.</summary>
    public Task Ready => _ready.Task;

    /// <summary>
    /// Completes with the cause when this replica has stopped because of an error, for example a failed sync. From then on <see cref="Image"/> gets no changes.
    /// The replica continues after it was closed and opened again.
    /// </summary>
    public Task<Exception> Failed => _failed.Task;

    /// <summary>Hands leadership over if another voter can take it, finishes pending writes, and closes the files. Waiting commands get an outcome.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return;
            }

            if (_machine.Log.Config.Voters.Length > 1)
            {
                _farewells = [];
                StepInside(new RaftInput.Resign());
            }

            _isClosed = true;
            _timer.Dispose();
        }

        _writer.Dispose();
        Task.WaitAll([.. _farewells ?? []], _options.Raft.RequestTimeout);
        _closing.Cancel();
        lock (_gate)
        {
            EndWaiting($"the {_options.Name} is closed");
            _vote.Dispose();
            _mark.Dispose();
        }

        Publish();
        _ready.TrySetCanceled();
    }

    void ILogWriterOwner.OnWritten(long number)
    {
        lock (_gate)
        {
            if (_refusal is not null)
            {
                _refusal = null;
                LedgerLog.Taken(_logger, _options.Name);
            }
        }

        Step(new RaftInput.Written(number));
    }

    void ILogWriterOwner.OnRefused(long number, WriteRefusedException refused)
    {
        lock (_gate)
        {
            if (_refusal is null)
            {
                LedgerLog.Refused(_logger, _options.Name, refused.Message);
            }

            _refusal = refused.Message;
            if (!_isCurrent && _machine.Role == RaftRole.Leader && _machine.Log.Config.Voters.Length == 1)
            {
                // If other replicas can connect, the only voter cannot start without its first entry, and the caller of Open waits for that.
                _ready.TrySetException(refused);
            }

            _writer.DropWaiting(refused);
            StepInside(new RaftInput.WriteRefused(number));
        }

        Publish();
    }

    void ILogWriterOwner.OnFailed(Exception failure)
    {
        lock (_gate)
        {
            Stop(failure);
        }

        Publish();
    }

    private void Step(RaftInput input)
    {
        lock (_gate)
        {
            StepInside(input);
        }

        Publish();
    }

    private void StepInside(RaftInput input)
    {
        if (_failure is not null || (_isClosed && input is not RaftInput.Written))
        {
            return;
        }

        try
        {
            _machine.Step(input, _clock.Now, _outbox);
            foreach (var effect in _outbox.Effects)
            {
                Perform(effect);
            }

            _outbox.Clear();
            FollowRole();
        }
        catch (Exception e)
        {
            // A broken invariant, an unreadable record, or a vote that could not be saved: this replica must not send any message from now on.
            _outbox.Clear();
            Stop(e);
            return;
        }

        if (!_isClosed)
        {
            _timer.Arm(_machine.Deadline);
        }
    }

    private void Perform(RaftEffect effect)
    {
        switch (effect)
        {
            case RaftEffect.SaveVote save:
                _vote.Save(save.State);
                break;
            case RaftEffect.WriteLog write:
                _writer.Write(write);
                break;
            case RaftEffect.Commit commit:
                Apply(commit.HighWatermark);
                break;
            case RaftEffect.Send send:
                var asking = Task.Run(() => AskAsync(send));
                _farewells?.Add(asking);
                break;
            case RaftEffect.Respond respond:
                Respond(respond.To, respond.Message);
                break;
            case RaftEffect.SendSnapshot send:
                SendSnapshot(send);
                break;
            case RaftEffect.KeepSnapshot keep:
                Keep(keep);
                break;
            case RaftEffect.InstallSnapshot install:
                Install(install.Snapshot);
                break;
            case RaftEffect.VotersAnswered answered:
                OnVotersAnswered(answered);
                break;
            case RaftEffect.LevelTooNew:
                throw new InvalidDataException(
                    $"the {_options.Name} holds records that this version cannot read (it reads feature level {_codec.Level}): start a newer version of this node");
            case RaftEffect.LevelTooOld:
                throw new InvalidDataException(
                    $"the leader of the {_options.Name} holds an old feature level, or {Kernel.Releases.TooOld}");
            default:
                throw new Kernel.InvariantBrokenException($"unknown effect {effect.GetType().Name}");
        }
    }

    /// <summary>Stops this replica: it sends, writes and commits nothing more. Another voter takes over.</summary>
    private void Stop(Exception failure)
    {
        if (_failure is null)
        {
            _failure = failure;
            LedgerLog.Stopped(_logger, failure, _options.Name);
            EndWaiting(failure.Message);
            _timer.Dispose();
            _ready.TrySetException(failure);
            _failed.TrySetResult(failure);
        }
    }
}
