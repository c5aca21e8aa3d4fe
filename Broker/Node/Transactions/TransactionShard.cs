using Broker.Core.Metadata;
using Broker.Core.Transactions;
using Broker.Node.Bundles;
using Broker.Node.Coordinators;
using Broker.Node.Partitions;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Broker.Node.Transactions;

/// <summary>Runs the <see cref="TransactionMachine"/> of one partition of __transaction_state during one leader epoch, and has its markers sent.</summary>
/// <param name="expiryClock">The clock by which transactional ids expire.</param>
internal sealed partial class TransactionShard(
    ShardContext context, TransactionSettings settings, MarkerSender sender, CommitRecorder recorder, TransactionCounts metrics, ExpiryClock expiryClock)
    : CoordinatorShard<TransactionInput, TransactionRecord, TransactionReply>(context, TransactionRecordCodec.Instance)
{
    private readonly Outbox<TransactionEffect> _outbox = new();
    private TransactionLedger? _loading = new(settings);
    private volatile TransactionMachine? _machine;

    /// <summary>The numbers of ids, of ongoing transactions, and of those that wait for markers. Any thread may read them, for metrics.</summary>
    public (int Ids, int Ongoing, int Prepared) Counts
        => _machine is { } machine ? (machine.Ledger.Transactions.Count, machine.OngoingCount, machine.PreparedCount) : default;

    protected override Instant? Deadline => _machine?.Deadline;

    protected override void Replay(TransactionRecord record, in RecordBatchHeader batch) => _loading!.Apply(record);

    protected override void Serve(Now now)
    {
        (_machine, _loading) = (new TransactionMachine(_loading!, settings, Log.LeaderEpoch, now), null);
        Step(Committed(0), now);
    }

    protected override void Step(TransactionInput input, Now now)
    {
        _machine!.Step(input, now, _outbox);
        foreach (var effect in _outbox.Effects)
        {
            switch (effect)
            {
                case TransactionEffect.Append append:
                    Append(append.Sequence, append.Records);
                    break;
                case TransactionEffect.Answer answer:
                    Answer(answer.Request, answer.Reply);
                    break;
                case TransactionEffect.WriteMarkers write:
                    _ = WriteAsync(write.Markers);
                    break;
                case TransactionEffect.TimedOut timedOut:
                    metrics.CountTimeout();
                    LogTimedOut(Logger, timedOut.TransactionalId, timedOut.TimeoutMs);
                    break;
            }
        }

        _outbox.Clear();
    }

    protected override TransactionInput Committed(long sequence) => new TransactionInput.Committed(sequence);

    protected override TransactionInput Tick() => new TransactionInput.Tick(expiryClock.NowMs);

    protected override TransactionReply Refuse(ErrorCode error) => new TransactionReply.Plain(error);

    protected override void Unload()
    {
        (_machine, _loading) = (null, null);
        _outbox.Clear();
    }

    private async Task WriteAsync(TransactionMarkers markers)
    {
        var result = markers.Marker.IsCommit ? await recorder.RecordAsync(markers, () => HasStopped).ConfigureAwait(false) : ErrorCode.None;
        result = result == ErrorCode.None ? await SendAsync(markers).ConfigureAwait(false) : result;

        // The new home of a bundle needs no markers: it has the commit log.
        if (result == ErrorCode.ProducerFenced || (result == ErrorCode.PolicyViolation && recorder.HomeSince(markers.TransactionalId) is null))
        {
            Post(new TransactionInput.MarkersRefused(markers));
        }
        else if (result is ErrorCode.None or ErrorCode.PolicyViolation)
        {
            metrics.CountCompleted(markers.Marker.IsCommit);
            Post(new TransactionInput.MarkersWritten(markers));
        }
    }

    /// <summary>
    /// Once a bundle has had another home, that home has ended the transaction in its topics, and only the pending offsets are left. After a restore from an old disk, the topics
    /// could refuse this coordinator's markers for ever.
    /// </summary>
    private async Task<ErrorCode> SendAsync(TransactionMarkers markers)
    {
        var result = await sender.SendAsync(markers, () => HasStopped || recorder.HomeSince(markers.TransactionalId) > markers.HomeSince).ConfigureAwait(false);
        return result != ErrorCode.NotCoordinator ? result
            : await sender.SendAsync(markers with { Partitions = [.. markers.Partitions.Where(static written => written.Topic == TopicNames.ConsumerOffsets)] }, () => HasStopped)
                .ConfigureAwait(false);
    }

    [LoggerMessage(LogLevel.Information, "The transaction of {TransactionalId} is aborted, because its producer has not ended it within {TimeoutMs} ms")]
    private static partial void LogTimedOut(ILogger logger, string transactionalId, int timeoutMs);
}
