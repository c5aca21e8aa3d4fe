using Broker.Core.Coordinators;
using Broker.Node.Partitions;
using Kernel;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Records;

namespace Broker.Node.Coordinators;

/// <summary>
/// Writes a coordinator's records in batches. The records of many requests share a batch. Does not compress them, which is also Kafka's default
/// (offsets.topic.compression.codec). Owned by a shard, and used by one thread at a time.
/// </summary>
internal sealed class CoordinatorBatchWriter<TRecord>(ICoordinatorLog log, ICoordinatorCodec<TRecord> codec, ICommitWaiter waiter) : IDisposable
    where TRecord : class
{
    // The largest size of a record's other fields besides its key and value.
    private const int RecordOverheadBytes = 32;

    private readonly RecordBatchBuilder _builder = new();
    private readonly FrameWriter _key = new();
    private readonly FrameWriter _value = new();
    private TransactionalProducer? _producer;
    private long _complete;
    private long _announced;

    /// <summary>Bytes appended since the writer was made.</summary>
    public long AppendedBytes { get; private set; }

    /// <summary>The first error of an append; nothing is written after it.</summary>
    public ErrorCode Error { get; private set; }

    /// <summary>Adds the records of an append to the current batch. Writes a batch when it is full.</summary>
    public void Add(long sequence, IReadOnlyList<TRecord> records, long nowMs)
    {
        foreach (var record in records)
        {
            Add(record, nowMs);
        }

        _complete = sequence;
    }

    /// <summary>Writes the current batch. Once it is committed, the waiter gets the number of the last append whose records are all written.</summary>
    public void Flush()
    {
        if (_builder.RecordCount == 0)
        {
            return;
        }

        // If this batch only has a part of an append's records, the commit of a later batch completes the append.
        var listener = _complete > _announced ? waiter : null;
        _announced = _complete;
        var batch = _builder.Build();
        _builder.Reset();
        if (Error == ErrorCode.None)
        {
            AppendedBytes += batch.Length;
            Error = log.Append(batch, listener, unchecked((int)_complete)).Error;
        }
    }

    public void Dispose()
    {
        _key.Dispose();
        _value.Dispose();
    }

    private void Add(TRecord record, long nowMs)
    {
        // A frame begins with its length, which does not belong to the record.
        _key.BeginFrame();
        codec.WriteKey(record, _key);
        var key = _key.Buffer.Span[sizeof(int)..];
        _value.BeginFrame();
        NullableBytes value = codec.TryWriteValue(record, _value) ? _value.Buffer.Span[sizeof(int)..] : NullableBytes.Null;
        var size = key.Length + value.Span.Length + RecordOverheadBytes;
        var producer = codec.TransactionOf(record);
        if (_builder.RecordCount > 0 && (producer != _producer || _builder.UncompressedSizeBytes + size > Limits.GroupBatchBytes))
        {
            Flush();
        }

        // A batch belongs to one transaction, or to none.
        _producer = producer;
        (_builder.IsTransactional, _builder.ProducerId, _builder.ProducerEpoch) = (producer is not null, producer?.Id ?? -1, producer?.Epoch ?? -1);
        _builder.Append(nowMs, key, value);
    }
}
