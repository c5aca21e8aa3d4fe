using System.Buffers.Binary;
using Protocol.Wire;
using Protocol.Wire.Records;
using Protocol.Wire.Records.Compression;
using Snappier;

namespace Tests.Unit.Records;

/// <summary>Batches that are checked while they are decompressed get the verdict that they would get if they were decompressed first.</summary>
public class LargeBatchCheckTests
{
    private const int Records = 3000;

    public static TheoryData<CompressionType> Codecs => [CompressionType.Gzip, CompressionType.Snappy, CompressionType.Lz4, CompressionType.Zstd];

    [Theory]
    [MemberData(nameof(Codecs))]
    public void Valid_batches(CompressionType codec)
    {
        var batch = Compress(codec, Plain());
        var verdict = Check(ErrorCode.None, batch, Batches.Rules());
        Assert.Equal((Records, Batches.Now + Records - 1, Records - 1), (verdict.RecordCount, verdict.MaxTimestamp, verdict.OffsetDeltaOfMaxTimestamp));
        Check(ErrorCode.None, batch, Batches.Rules() with { TimestampType = TimestampType.LogAppendTime });
        Check(ErrorCode.None, batch, Batches.Rules() with { StoredCompression = CompressionType.None });
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public void A_wrong_offset_delta(CompressionType codec)
    {
        var plain = Plain();
        Assert.True(RecordFields.TryRead(plain.AsSpan(RecordBatchHeader.SizeBytes), 0, out var first));

        // The offset delta of the first record is one byte, right before the length of the key, which is one byte, too.
        plain[RecordBatchHeader.SizeBytes + first.KeyAt - 2] = 2;
        Check(ErrorCode.UnknownServerError, Compress(codec, plain), Batches.Rules());
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public void Bad_timestamps_and_missing_keys(CompressionType codec)
    {
        var late = Check(ErrorCode.InvalidTimestamp, Compress(codec, Plain(lastTimestamp: Batches.Now + 4_000_000)), Batches.Rules());
        Assert.Equal(Records - 1, Assert.Single(late.RecordErrors!).BatchIndex);
        var keyless = Check(ErrorCode.InvalidRecord, Compress(codec, Plain(hasLastKey: false)), Batches.Rules() with { IsCompacted = true });
        Assert.Equal(Records - 1, Assert.Single(keyless.RecordErrors!).BatchIndex);
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public void A_cut_last_record_and_bytes_after_it(CompressionType codec)
    {
        var plain = Plain();
        Check(ErrorCode.InvalidRecord, Compress(codec, plain[..^1]), Batches.Rules());
        Check(ErrorCode.InvalidRecord, Compress(codec, [.. plain, 0, 0, 0]), Batches.Rules());

        // One record fewer, and one more, than the header says.
        foreach (var count in new[] { Records + 1, Records - 1 })
        {
            var lying = (byte[])plain.Clone();
            BinaryPrimitives.WriteInt32BigEndian(lying.AsSpan(RecordBatchHeader.RecordCountAt), count);
            BinaryPrimitives.WriteInt32BigEndian(lying.AsSpan(RecordBatchHeader.LastOffsetDeltaAt), count - 1);
            Check(ErrorCode.InvalidRecord, Compress(codec, lying), Batches.Rules());
        }
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public void More_than_may_be_decompressed(CompressionType codec)
    {
        var plain = Plain();
        var size = plain.Length - RecordBatchHeader.SizeBytes;
        var batch = Compress(codec, plain);
        Check(ErrorCode.None, batch, Batches.Rules() with { MaxDecompressedBytes = size });
        Check(ErrorCode.MessageTooLarge, batch, Batches.Rules() with { MaxDecompressedBytes = size - 1 });

        // Even if the records are wrong.
        Check(ErrorCode.MessageTooLarge, Compress(codec, [.. plain, 0]), Batches.Rules() with { MaxDecompressedBytes = size });
    }

    [Theory]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Zstd)]
    public void Two_gzip_members_or_zstd_frames(CompressionType codec)
    {
        // The first one ends in the middle of a record.
        var plain = Plain();
        var middle = plain.Length / 2;
        var first = CompressRecords(codec, plain.AsSpan(RecordBatchHeader.SizeBytes..middle));
        var second = CompressRecords(codec, plain.AsSpan(middle));
        Check(ErrorCode.None, WithRecords(codec, plain, [.. first, .. second]), Batches.Rules());
    }

    [Fact]
    public void One_raw_snappy_block()
    {
        var plain = Plain();
        var block = Snappy.CompressToArray(plain.AsSpan(RecordBatchHeader.SizeBytes));
        Check(ErrorCode.None, WithRecords(CompressionType.Snappy, plain, block), Batches.Rules());
    }

    /// <summary>Such a batch is decompressed whole after all, and checked again from its first record.</summary>
    [Fact]
    public void A_record_that_is_too_large_to_be_read_in_parts()
    {
        var builder = new RecordBatchBuilder(CompressionType.Zstd);
        builder.Append(Batches.Now, "key"u8, "value"u8);
        builder.Append(Batches.Now, "key"u8, new byte[PooledBuffer.MaxUnreadBytes]);
        Check(ErrorCode.None, builder.Build(), Batches.Rules());
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public void Compressed_bytes_without_the_last_one(CompressionType codec)
    {
        var plain = Plain();
        var compressed = CompressRecords(codec, plain.AsSpan(RecordBatchHeader.SizeBytes));
        Check(ErrorCode.InvalidRecord, WithRecords(codec, plain, compressed[..^1]), Batches.Rules());
    }

    /// <summary>In gzip and LZ4, the last byte is the highest one of a length. In zstd, it ends a bit stream and is never 0.</summary>
    [Theory]
    [InlineData(CompressionType.Gzip, (byte)0xFF)]
    [InlineData(CompressionType.Lz4, (byte)0xFF)]
    [InlineData(CompressionType.Zstd, (byte)0)]
    public void Compressed_bytes_with_a_wrong_last_one(CompressionType codec, byte last) =>
        Check(ErrorCode.UnknownServerError, Batches.With(Compress(codec, Plain()), batch => batch[^1] = last), Batches.Rules());

    private static BatchVerdict Check(ErrorCode expected, byte[] batch, BatchRules rules)
    {
        var inParts = BatchCheck.Validate(batch, rules);
        var whole = BatchCheck.Decide(batch, rules, usualBytes: int.MaxValue);
        Assert.Equal(expected, inParts.Error);
        Assert.Equal(whole.RecordErrors, inParts.RecordErrors);
        Assert.Equal(whole with { RecordErrors = null }, inParts with { RecordErrors = null });
        return inParts;
    }

    /// <summary>An uncompressed batch of some 3 MB.</summary>
    private static byte[] Plain(long lastTimestamp = Batches.Now + Records - 1, bool hasLastKey = true)
    {
        var builder = new RecordBatchBuilder();
        var value = new byte[1000];
        for (var i = 0; i < Records - 1; i++)
        {
            builder.Append(Batches.Now + i, "key"u8, value);
        }

        builder.Append(lastTimestamp, hasLastKey ? "key"u8 : NullableBytes.Null, value);
        return builder.Build();
    }

    /// <summary>The same batch with compressed records, whatever they are.</summary>
    private static byte[] Compress(CompressionType codec, byte[] plain) =>
        WithRecords(codec, plain, CompressRecords(codec, plain.AsSpan(RecordBatchHeader.SizeBytes)));

    private static byte[] CompressRecords(CompressionType codec, ReadOnlySpan<byte> records)
    {
        using var compressed = new PooledBuffer(2 * records.Length);
        RecordCodec.Compress(codec, records, compressed);
        return compressed.Written.ToArray();
    }

    /// <summary>The header of an uncompressed batch, changed to fit the compressed records behind it.</summary>
    private static byte[] WithRecords(CompressionType codec, byte[] plain, byte[] compressed) =>
        Batches.With([.. plain[..RecordBatchHeader.SizeBytes], .. compressed], batch =>
        {
            BinaryPrimitives.WriteInt32BigEndian(batch.AsSpan(RecordBatchHeader.LengthAt), batch.Length - RecordBatchHeader.LengthOverheadBytes);
            batch[RecordBatchHeader.AttributesAt + 1] = (byte)codec;
        });
}
