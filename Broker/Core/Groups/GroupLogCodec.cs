using Broker.Core.Coordinators;
using Protocol.Wire.Codec;

namespace Broker.Core.Groups;

/// <summary>The records of __consumer_offsets for the coordinator runtime. <see cref="GroupRecordCodec"/> has their formats.</summary>
public sealed class GroupLogCodec : ICoordinatorCodec<GroupRecord>
{
    /// <summary>The codec has no state.</summary>
    public static readonly GroupLogCodec Instance = new();

    /// <inheritdoc />
    public void WriteKey(GroupRecord record, FrameWriter to) => GroupRecordCodec.WriteKey(record, to);

    /// <inheritdoc />
    public bool TryWriteValue(GroupRecord record, FrameWriter to) => GroupRecordCodec.TryWriteValue(record, to);

    /// <inheritdoc />
    public GroupRecord? Read(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value) => GroupRecordCodec.Read(key, value);

    /// <inheritdoc />
    public TransactionalProducer? TransactionOf(GroupRecord record) => (record as GroupRecord.OffsetStored)?.Producer;

    /// <inheritdoc />
    public GroupRecord InTransaction(GroupRecord record, TransactionalProducer producer)
        => record is GroupRecord.OffsetStored stored ? stored with { Producer = producer } : record;
}
