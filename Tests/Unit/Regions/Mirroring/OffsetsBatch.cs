using Broker.Core.Groups;
using Protocol.Wire.Codec;
using Protocol.Wire.Records;

namespace Tests.Unit.Mirroring;

/// <summary>Records of __consumer_offsets, as our brokers write them.</summary>
internal static class OffsetsBatch
{
    public const int LeaderEpoch = 7;

    public static WireRecords Of(long appendedMs, params GroupRecord[] records)
    {
        var builder = new RecordBatchBuilder { PartitionLeaderEpoch = LeaderEpoch };
        foreach (var record in records)
        {
            using var key = new FrameWriter();
            using var value = new FrameWriter();
            GroupRecordCodec.WriteKey(record, key);
            builder.Append(appendedMs, key.ToArray(), GroupRecordCodec.TryWriteValue(record, value) ? value.ToArray() : null);
        }

        return new(builder.Build());
    }

    public static GroupRecord Commit(string group, string topic, long committedMs, Guid topicId = default) =>
        new GroupRecord.OffsetStored(group, topic, 0, new CommittedOffset(5, -1, "", committedMs, -1, topicId));
}
