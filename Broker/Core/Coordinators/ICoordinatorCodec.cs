using Protocol.Wire.Codec;

namespace Broker.Core.Coordinators;

/// <summary>The keys and values in which a coordinator stores its records in its internal topic.</summary>
public interface ICoordinatorCodec<TRecord>
    where TRecord : class
{
    /// <summary>Writes the record's key.</summary>
    void WriteKey(TRecord record, FrameWriter to);

    /// <summary>Writes the record's value. Returns false and writes nothing for a tombstone.</summary>
    bool TryWriteValue(TRecord record, FrameWriter to);

    /// <summary>Reads a record; null if its kind is unknown. Throws <see cref="WireFormatException"/> if it is malformed.</summary>
    /// <param name="value">Null for a tombstone.</param>
    TRecord? Read(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value);

    /// <summary>The producer in whose transaction the record is written; null for a record that counts at once.</summary>
    TransactionalProducer? TransactionOf(TRecord record) => null;

    /// <summary>The record that <see cref="Read"/> has returned, with the producer of its transactional batch.</summary>
    TRecord InTransaction(TRecord record, TransactionalProducer producer) => record;
}

/// <summary>The producer of a transaction.</summary>
public readonly record struct TransactionalProducer(long Id, short Epoch);
