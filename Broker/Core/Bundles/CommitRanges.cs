using Broker.Core.Append;
using Broker.Core.Replication;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Core.Bundles;

/// <summary>What the leader of a partition adds to the answer to a <see cref="DescribeRangesRequest"/>. Pure.</summary>
public sealed record CommitRanges(string Topic, Guid TopicId, int Index, LeaderEpochs Epochs, DescribeRangesResponse Answer)
{
    /// <summary>The error if a later coordinator has ended one of the producer's transactions here, so that the open one may not be the one that was asked for.</summary>
    public static ErrorCode CheckCoordinator(ActiveProducer? producer, int coordinatorEpoch) =>
        producer?.CoordinatorEpoch > coordinatorEpoch ? ErrorCode.TransactionCoordinatorFenced : ErrorCode.None;

    /// <summary>Adds the records of a producer's open transaction, and returns where they end; 0 if there are none.</summary>
    /// <param name="highWatermark">An election may remove records above it. The commit log would then wait for them for ever.</param>
    public long AddWritten(ActiveProducer? producer, long highWatermark) =>
        producer is { OpenTransactionOffset: >= 0 and var first } && first < highWatermark ? Add(first, Math.Min(EndOf(producer.Value), highWatermark)) : 0;

    /// <summary>Adds the records that a transaction has consumed, and returns where they end. A client may commit any offset, also one that the log never reaches.</summary>
    public long AddRead(long offset, long highWatermark) => Add(-1, Math.Min(offset, highWatermark));

    /// <summary>Adds a checkpoint's range, the leader epochs, and the open transactions.</summary>
    /// <param name="stableOffset">Read it before the high watermark. Then each transaction whose marker is above that has all its records above this.</param>
    public void AddSample(long stableOffset, long highWatermark, IEnumerable<ActiveProducer> producers)
    {
        Add(stableOffset, highWatermark);
        Answer.Epochs.AddRange(Epochs.Entries.Select(entry => new DescribeRangesResponse.PartitionEpoch
        {
            TopicId = TopicId, Index = Index, LeaderEpoch = entry.Epoch, StartOffset = entry.StartOffset,
        }));
        Answer.Open.AddRange(producers.Where(static producer => producer.OpenTransactionOffset >= 0).Select(producer => new DescribeRangesResponse.OpenTransaction
        {
            TopicId = TopicId,
            Index = Index,
            ProducerId = producer.ProducerId,
            ProducerEpoch = producer.Epoch,
            CoordinatorEpoch = producer.CoordinatorEpoch,
            First = producer.OpenTransactionOffset,
            End = EndOf(producer),
        }));
    }

    private static long EndOf(ActiveProducer producer) => Math.Max(producer.OpenTransactionOffset, producer.LastOffset) + 1;

    private long Add(long first, long end)
    {
        Answer.Ranges.Add(new() { Topic = Topic, TopicId = TopicId, Index = Index, First = first, End = end, LeaderEpoch = Epochs.At(end - 1) });
        return end;
    }
}
