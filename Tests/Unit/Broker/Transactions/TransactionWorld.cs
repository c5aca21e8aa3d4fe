using Broker.Core.Transactions;
using Kernel.Ids;
using Kernel.Machines;

namespace Tests.Unit.Transactions;

/// <summary>A coordinator's machine whose log, markers and time a test moves by hand.</summary>
internal sealed class TransactionWorld
{
    public const string Id = "acme.billing";
    public const int TimeoutMs = 10_000;

    private readonly TransactionSettings _settings;
    private readonly List<TransactionRecord> _log = [];
    private readonly Dictionary<long, TransactionReply> _replies = [];
    private TransactionMachine _machine = null!;
    private long _sequence;
    private long _requests;
    private long _nowMs;
    private int _epoch;

    public TransactionWorld(TransactionSettings? settings = null, TransactionMetadata? stored = null)
    {
        _settings = settings ?? new();
        _log.Add(new(Id, stored));
        Reload();
    }

    /// <summary>The markers that were asked for and are not written yet.</summary>
    public List<TransactionMarkers> Markers { get; } = [];

    public TransactionMetadata? Stored => _machine.Ledger.Transactions.GetValueOrDefault(Id);

    public Instant? Deadline => _machine.Deadline;

    private Now Now => new(new(_nowMs * TimeSpan.TicksPerMillisecond), 1_000_000 + _nowMs);

    /// <summary>The reply to a request; null if it has none yet.</summary>
    public TransactionReply? this[long request] => _replies.GetValueOrDefault(request);

    public long Submit(TransactionCommand command)
    {
        Step(new TransactionInput.Submit(++_requests, command));
        return _requests;
    }

    /// <summary>Submits a command, with a new producer id if it needs one, and commits its records.</summary>
    public TransactionReply Run(TransactionCommand command)
    {
        var request = Submit(command);
        Commit();
        return _replies[request] is TransactionReply.NeedsProducerId ? Run(command with { NewProducerId = 1000 + request }) : _replies[request];
    }

    public TransactionReply Init(ProducerSession? own = null, string id = Id) => Run(new TransactionCommand.Init(id, TimeoutMs, own ?? ProducerSession.None));

    public TransactionReply Add(ProducerSession producer, params TopicPartition[] partitions) => Run(new TransactionCommand.Add(Id, producer, partitions));

    public TransactionReply End(ProducerSession producer, bool isCommit, bool bumps) => Run(new TransactionCommand.EndTransaction(Id, producer, isCommit, bumps));

    public void Commit() => Step(new TransactionInput.Committed(_sequence));

    public TransactionMarkers WriteMarkers()
    {
        var markers = Assert.Single(Markers);
        Markers.Clear();
        Step(new TransactionInput.MarkersWritten(markers));
        Commit();
        return markers;
    }

    public void Advance(long ms)
    {
        _nowMs += ms;
        Step(new TransactionInput.Tick(Now.WallMs));
        Commit();
    }

    /// <summary>Another coordinator takes over, with all records.</summary>
    public void Reload()
    {
        var ledger = new TransactionLedger(_settings);
        _log.ForEach(ledger.Apply);
        (_machine, _sequence) = (new TransactionMachine(ledger, _settings, ++_epoch, Now), 0);
        Markers.Clear();
        Commit();
    }

    private void Step(TransactionInput input)
    {
        var outbox = new Outbox<TransactionEffect>();
        _machine.Step(input, Now, outbox);
        foreach (var effect in outbox.Effects)
        {
            switch (effect)
            {
                case TransactionEffect.Append append:
                    Assert.Equal(++_sequence, append.Sequence);
                    _log.AddRange(append.Records);
                    break;
                case TransactionEffect.Answer answer:
                    _replies.Add(answer.Request, answer.Reply);
                    break;
                case TransactionEffect.WriteMarkers write:
                    Markers.Add(write.Markers);
                    break;
            }
        }
    }
}
