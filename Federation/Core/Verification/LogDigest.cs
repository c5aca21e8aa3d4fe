using System.Buffers;
using Federation.Core.Mirroring;
using Kernel;
using Protocol.Wire.Records;

namespace Federation.Core.Verification;

/// <summary>Asks a region for the digest of the offsets [From, To) of a partition. If both are equal, it asks only where the log starts and ends.</summary>
/// <param name="Topic">The topic's name on the clusters.</param>
/// <param name="MaxBytes">The region stops after the batch with which it has read this many bytes.</param>
/// <param name="ListsBatches">Also return <see cref="LogDigest.Batches"/> and <see cref="LogDigest.IsCompacted"/>.</param>
public sealed record DigestRequest(string Topic, int Partition, long From, long To, int MaxBytes, bool ListsBatches = false)
{
    /// <summary>The <see cref="MaxBytes"/> with which a comparison begins.</summary>
    public const int MaxBytesLimit = 4 * 1024 * 1024;

    /// <summary>The largest <see cref="MaxBytes"/> that a region accepts.</summary>
    internal const int LongRangeBytes = 16 * MaxBytesLimit;

    /// <summary>A digest lists at most this many batches. Without a list, it covers as many for each 4 MiB of a long range.</summary>
    public const int MaxBatches = 10_000;

    /// <summary>A digest that lists records ends with the batch with which it has this many. If that batch has more than this, it lists none.</summary>
    public const int MaxRecords = 75_000;

    /// <summary>Also return <see cref="LogDigest.Records"/>.</summary>
    public bool ListsRecords { get; init; }

    /// <summary>The digests of records cover their headers too, because the batches cannot be compared.</summary>
    public bool WithHeaders { get; init; }

    public bool IsValid => Partition >= 0 && From >= 0 && To >= From && MaxBytes is > 0 and <= LongRangeBytes;
}

/// <summary>A batch without its records. Verification leaves out the leader epoch: each cluster may have its own.</summary>
/// <param name="Crc">Computed from the bytes that were read, not taken from the header.</param>
/// <param name="IsDamaged">The bytes do not have the checksum in the header, or are not a batch.</param>
/// <param name="IsCleaned">Compaction has rewritten the batch.</param>
public readonly record struct BatchDigest(long BaseOffset, long NextOffset, int Records, uint Crc, bool IsDamaged, bool IsCleaned)
{
    /// <summary>Who wrote the batch. Only a <see cref="LogProbe"/> has it.</summary>
    internal (int LeaderEpoch, long ProducerId, int Sequence) Origin { get; init; }

    /// <summary>Trusts the header's checksum.</summary>
    internal static BatchDigest Of(RecordBatchHeader header) => new(
        header.BaseOffset, header.NextOffset, header.RecordCount, header.Crc, IsDamaged: false,
        IsCleaned: header.HasDeleteHorizon || header.RecordCount <= header.LastOffsetDelta);

    /// <summary>Whether both are the same batch. Compaction keeps the offsets and the origin of a batch that it rewrites.</summary>
    internal bool Matches(BatchDigest other, bool isCompacted)
    {
        var mayBeRewritten = isCompacted && (IsCleaned || other.IsCleaned);
        return !IsDamaged && !other.IsDamaged && (BaseOffset, NextOffset, Origin) == (other.BaseOffset, other.NextOffset, other.Origin)
            && (Crc == other.Crc || mayBeRewritten);
    }
}

/// <summary>A record without its bytes. Two records are the same if their digests are equal.</summary>
/// <param name="Key">A hash of the key, or <see cref="NoKey"/>.</param>
/// <param name="Value">A hash of the value and the timestamp.</param>
public readonly record struct RecordDigest(long Offset, ulong Key, uint Value, bool IsTombstone)
{
    /// <summary>The <see cref="Key"/> of a record without one.</summary>
    public const ulong NoKey = 0;

    /// <param name="headers">A buffer that is overwritten; null to leave out the record's headers.</param>
    internal static RecordDigest Of(in RecordReader record, ArrayBufferWriter<byte>? headers)
    {
        var key = record.Key.IsNull ? NoKey : (ulong)SipHash.Of(record.Key.Span, secret: 0) | 1;
        var value = Crc32C.Compute(record.Value.Span) ^ unchecked((uint)record.Timestamp);
        if (headers is not null)
        {
            headers.ResetWrittenCount();
            RecordComparison.WriteHeaders(record.Headers, headers);
            value ^= Crc32C.Compute(headers.WrittenSpan);
        }

        return new(record.Offset, key, value, record.Value.IsNull);
    }
}

/// <summary>A region's answer to a <see cref="DigestRequest"/>. It covers the batches that a consumer with read_committed gets.</summary>
/// <param name="Start">The log start offset. If it is above the requested offset, the digest covers nothing.</param>
/// <param name="End">The last stable offset.</param>
/// <param name="Next">The digest covers the offsets from the requested one up to this one, exclusive.</param>
/// <param name="Hash">SHA-256 of the digests of the batches; empty if one of them is damaged.</param>
/// <param name="ReadBytes">How much the region has read.</param>
public sealed record LogDigest(long Start, long End, long Next, ReadOnlyMemory<byte> Hash, long ReadBytes)
{
    /// <summary>The batches, if the request asks for them.</summary>
    public IReadOnlyList<BatchDigest> Batches { get; init; } = [];

    /// <summary>The records, without markers. Null if the request does not ask for them, or if they cannot be read.</summary>
    public IReadOnlyList<RecordDigest>? Records { get; init; }

    /// <summary>Whether the topic's cleanup.policy has compact, if the request asks for the batches.</summary>
    public bool IsCompacted { get; init; }
}
