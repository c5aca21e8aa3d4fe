using Broker.Core.Coordinators;
using Microsoft.Extensions.Logging;
using Protocol.Wire.Codec;
using Protocol.Wire.Records;

namespace Broker.Node.Coordinators;

/// <summary>Receives a record of a coordinator's log, with the header of its batch.</summary>
internal delegate void RecordVisitor<in TRecord>(TRecord record, in RecordBatchHeader batch);

/// <summary>Receives the marker that ends a producer's transaction in a coordinator's log.</summary>
internal delegate void MarkerVisitor(long producerId, TransactionMarker marker);

/// <summary>Replays a shard's log. Used once per load.</summary>
internal sealed partial class CoordinatorLogReader<TRecord>(
    ICoordinatorCodec<TRecord> codec, RecordVisitor<TRecord> onRecord, MarkerVisitor? onMarker, string logName, ILogger logger)
    where TRecord : class
{
    /// <summary>Bytes of all batches that were read.</summary>
    public long ReadBytes { get; private set; }

    /// <summary>Reads everything from the log's start on.</summary>
    public void Read(ICoordinatorLog log) => log.ReadCommitted(log.LogStartOffset, ReadBatches);

    private void ReadBatches(ReadOnlySpan<byte> batches)
    {
        ReadBytes += batches.Length;
        var reader = new RecordBatchReader(batches);
        while (reader.MoveNext())
        {
            if (!reader.Header.IsControl)
            {
                ReadBatch(reader.Current);
            }
            else if (TransactionMarker.TryRead(reader.Current, out var marker))
            {
                onMarker?.Invoke(reader.Header.ProducerId, marker);
            }
        }
    }

    private void ReadBatch(ReadOnlySpan<byte> batch)
    {
        var header = new RecordBatchHeader(batch);
        using var records = new RecordReader(batch);
        while (records.MoveNext())
        {
            try
            {
                if (records.Key.ToArray() is { } key && codec.Read(key, ValueOf(records)) is { } record)
                {
                    onRecord(header.IsTransactional ? codec.InTransaction(record, new(header.ProducerId, header.ProducerEpoch)) : record, in header);
                }
            }
            catch (WireFormatException e)
            {
                // The checksum is valid, so the record was written like this. Skip it, so that all other records can be loaded.
                LogUnreadable(logger, logName, records.Offset, e.Message);
            }
        }

        if (records.IsMalformed)
        {
            LogUnreadable(logger, logName, header.BaseOffset, "the batch does not hold the records that it announces");
        }
    }

    /// <summary>The value; null for a tombstone. A direct conversion would turn null into an empty value, which is not a tombstone.</summary>
    private static ReadOnlyMemory<byte>? ValueOf(in RecordReader records)
        => records.Value.ToArray() is { } value ? new ReadOnlyMemory<byte>(value) : (ReadOnlyMemory<byte>?)null;

    [LoggerMessage(LogLevel.Error, "{Log}: the record at offset {Offset} cannot be read and is skipped: {Why}")]
    private static partial void LogUnreadable(ILogger logger, string log, long offset, string why);
}
