using Broker.Core.Append;
using Broker.Core.Coordinators;
using Broker.Core.Groups;
using Broker.Node.Coordinators;
using Broker.Node.Partitions;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Broker.Node.Groups;

/// <summary>Runs the <see cref="GroupMachine"/> for the groups of one partition of __consumer_offsets.</summary>
/// <param name="expiryClock">The clock by which committed offsets expire.</param>
/// <param name="topicExists">Whether a topic exists. Offsets of other topics are removed.</param>
/// <param name="cluster">The cluster as of now; null for one without topics.</param>
internal sealed partial class GroupShard(
    ShardContext context, GroupSettings settings, ExpiryClock expiryClock, Func<TopicKey, bool> topicExists, Func<GroupCluster>? cluster = null)
    : CoordinatorShard<GroupInput, GroupRecord, GroupReply>(context, GroupLogCodec.Instance)
{
    private readonly Outbox<GroupEffect> _outbox = new();
    private GroupLedger? _ledger = new(settings);
    private GroupMachine? _machine;
    private GroupCluster _cluster = GroupCluster.Empty;
    private long _lastRecordMs;

    /// <inheritdoc cref="BrokerOptions.ReturnedMs"/>
    public Func<long?> ReturnedMs { get; init; } = static () => 0;

    protected override bool MayLoad => ReturnedMs() is not null;

    protected override Instant? Deadline => _machine!.Deadline;

    /// <summary>Removes offsets of topics that no longer exist. Another thread does this.</summary>
    public void PostReconcile() => PostAction(Reconcile);

    protected override void Replay(GroupRecord record, in RecordBatchHeader batch)
    {
        _ledger!.Apply(record);
        _lastRecordMs = batch.MaxTimestamp;
    }

    protected override void ReplayMarker(long producerId, TransactionMarker marker) => _ledger!.Apply(new GroupRecord.TransactionEnded(producerId, marker.IsCommit));

    protected override void Serve(Now now)
    {
        _machine = new GroupMachine(_ledger!, settings, _cluster = cluster?.Invoke() ?? _cluster, now);
        if (_machine.GroupCount > 0)
        {
            LogLoaded(Logger, Name, _machine.GroupCount, _machine.Ledger.OffsetCount, LoadedBytes);
        }

        if (_lastRecordMs < ReturnedMs())
        {
            Run(new GroupInput.RolledBack(), now);
        }

        Reconcile();
    }

    protected override void Step(GroupInput input, Now now)
    {
        if (cluster?.Invoke() is { } changed && changed != _cluster)
        {
            Run(new GroupInput.ClusterChanged(_cluster = changed), now);
        }

        switch (input)
        {
            case GroupInput.CommitOffsets { Producer: { } producer } commit when Check(producer, commit.Guard) is var error and not ErrorCode.None:
                Answer(commit.Request, Refuse(error));
                return;
            case GroupInput.EndTransaction end when AppendMarker(end.Marker) is var error and not ErrorCode.None:
                Answer(end.Request, Refuse(error));
                return;
        }

        Run(input, now);
    }

    protected override GroupInput Committed(long sequence) => new GroupInput.Committed(sequence);

    protected override GroupInput Tick() => new GroupInput.Tick(expiryClock.NowMs);

    protected override GroupReply Refuse(ErrorCode error) => new GroupReply.Plain(error);

    protected override void Unload()
    {
        (_ledger, _machine) = (null, null);
        _outbox.Clear();
    }

    private void Run(GroupInput input, Now now)
    {
        _machine!.Step(input, now, _outbox);
        foreach (var effect in _outbox.Effects)
        {
            switch (effect)
            {
                case GroupEffect.Append append:
                    Append(append.Sequence, append.Records);
                    break;
                case GroupEffect.Answer answer:
                    Answer(answer.Request, answer.Reply);
                    break;
            }
        }

        _outbox.Clear();
    }

    /// <summary>
    /// The machine applies offsets before they are appended, so the partition is asked now. Its answer holds, because markers go through this shard too.
    /// </summary>
    private ErrorCode Check(TransactionalProducer producer, in VerificationGuard guard)
    {
        Writer.Flush();
        return Log.CheckVerified(producer, guard) switch
        {
            ErrorCode.None => ErrorCode.None,
            ErrorCode.InvalidProducerEpoch => ErrorCode.InvalidProducerEpoch,

            // A marker or another leader came in between. The client repeats its request, and the next verification decides.
            _ => ErrorCode.CoordinatorLoadInProgress,
        };
    }

    private ErrorCode AppendMarker(in MarkerWrite marker)
    {
        Writer.Flush();
        return Writer.Error != ErrorCode.None ? Writer.Error : Log.AppendMarker(marker, this, unchecked((int)_machine!.NextSequence)).Error;
    }

    private void Reconcile()
    {
        if (_ledger!.Topics().Where(topic => !topicExists(topic)).ToList() is { Count: > 0 } gone)
        {
            Step(new GroupInput.RemoveTopics(gone), Clock.Now);
        }
    }

    [LoggerMessage(LogLevel.Information, "{Shard}: {Groups} groups and {Offsets} offsets loaded from {Bytes} bytes")]
    private static partial void LogLoaded(ILogger logger, string shard, int groups, int offsets, long bytes);
}
