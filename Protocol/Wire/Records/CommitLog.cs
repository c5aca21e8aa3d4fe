using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Protocol.Wire.Records;

/// <summary>The name and the format of a bundle's commit log, which brokers write and control reads. Each batch has one record, without a key.</summary>
public static class CommitLog
{
    /// <summary>A tenant's name for a commit log is this text, followed by the bundle's prefix.</summary>
    public const string NamePrefix = "__bundle_commits.";

    private const short Version = 0;

    /// <summary>The value of a record.</summary>
    public static byte[] Encode(CommitLogValue value)
    {
        using var writer = new FrameWriter();
        writer.WriteInt16(Version);
        value.Write(writer, Version);
        return writer.ToArray();
    }

    /// <summary>The batch with an encoded value, at offset 0.</summary>
    public static byte[] ToBatch(ReadOnlySpan<byte> value, long timestampMs)
    {
        var builder = new RecordBatchBuilder();
        builder.Append(timestampMs, NullableBytes.Null, new NullableBytes(value));
        return builder.Build();
    }

    /// <summary>Reads the record of a complete batch. Throws <see cref="WireFormatException"/> if it is damaged or has a later version.</summary>
    public static CommitLogValue Read(ReadOnlySpan<byte> batch)
    {
        using var record = new RecordReader(batch);
        if (!record.MoveNext())
        {
            throw new WireFormatException("a batch of the commit log has no record");
        }

        var value = new CommitLogValue();
        var fields = new WireReader(record.Value.Span.ToArray());
        if (fields.ReadInt16() is var version and not Version)
        {
            throw new WireFormatException($"a record of the commit log has the unknown version {version}");
        }

        value.Read(ref fields, Version);
        return value;
    }
}
