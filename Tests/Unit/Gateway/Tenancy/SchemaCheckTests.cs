using Federation.Core.Tenancy.Policies;
using Protocol.Wire.Records;

namespace Tests.Unit.Tenancy;

/// <summary>
/// Which records of a batch are refused because of their schema. Tenant acme has registered the schema with id 1, and one with a GUID. It is not known whether the schema with
/// id 9 is registered.
/// </summary>
public sealed class SchemaCheckTests
{
    private static readonly SchemaId WithGuid = new(null, new Guid("00112233-4455-6677-8899-aabbccddeeff"));

    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Zstd)]
    public void The_records_without_a_registered_schema_are_named(CompressionType compression)
    {
        var builder = new RecordBatchBuilder(compression);
        builder.Append(1, "k"u8, Framed(1));
        builder.Append(1, "k"u8, Framed(2));
        builder.Append(1, "k"u8, "text"u8);
        builder.Append(1, "k"u8, NullableBytes.Null);
        var check = Run(new(ValueSchema: true), builder.Build());
        Assert.Equal([1, 2], check.Refused.Select(static record => record.BatchIndex));
        Assert.Equal(
            "The record's value has schema id 2, which tenant acme has not registered: check schema.registry.url of the producer. "
            + "An operator can change this rule with `fed policy set acme/orders value-schema=any`.",
            check.Refused[0].Message);
        Assert.StartsWith("The record's value has no schema id: ", check.Refused[1].Message, StringComparison.Ordinal);
        Assert.Empty(check.Unknown);
    }

    [Fact]
    public void A_header_can_have_the_schema()
    {
        byte[] known = [1, .. WithGuid.Guid.ToByteArray(bigEndian: true)];
        byte[] other = [1, .. new byte[16]];
        var builder = new RecordBatchBuilder();
        builder.Append(1, "k"u8, "text"u8, [new("__value_schema_id", known)]);
        builder.Append(1, "k"u8, "text"u8, [new("__key_schema_id", known)]);
        builder.Append(1, "k"u8, Framed(1), [new("__value_schema_id", known), new("__value_schema_id", other)]);
        builder.Append(1, "k"u8, Framed(1), [new("__value_schema_id", null)]);
        Assert.Equal([1, 2], Run(new(ValueSchema: true), builder.Build()).Refused.Select(static record => record.BatchIndex));
    }

    [Fact]
    public void Schemas_of_keys_are_looked_up_once()
    {
        var builder = new RecordBatchBuilder();
        builder.Append(1, Framed(9), "text"u8);
        builder.Append(1, Framed(9), "text"u8);
        builder.Append(1, NullableBytes.Null, "text"u8);
        var check = Run(new(KeySchema: true), builder.Build());
        Assert.Empty(check.Refused);
        Assert.Equal((new SchemaId(9, Guid.Empty), true), Assert.Single(check.Unknown.Select(static unknown => (unknown.Key, unknown.Value))));
    }

    [Fact]
    public void A_batch_that_cannot_be_read_is_refused_and_a_damaged_one_is_left_to_the_cluster()
    {
        var builder = new RecordBatchBuilder();
        builder.Append(1, "k"u8, Framed(1));
        var batch = builder.Build();
        batch[^1] ^= 1;
        Assert.Empty(Run(new(ValueSchema: true), batch).Refused);
        RecordBatch.WriteCrc(batch);
        Assert.StartsWith("The batch cannot be decompressed and read", Assert.Single(Run(new(ValueSchema: true), batch).Refused).Message, StringComparison.Ordinal);
    }

    /// <summary>Clusters accept one batch for each partition.</summary>
    [Fact]
    public void The_check_ends_after_the_first_batch_or_at_the_limit_of_refused_records()
    {
        var builder = new RecordBatchBuilder();
        builder.Append(1, "k"u8, "text"u8);
        builder.Append(1, "k"u8, "text"u8);
        var batch = builder.Build();
        Assert.Equal([0, 1], Run(new(ValueSchema: true), [.. batch, .. batch]).Refused.Select(static record => record.BatchIndex));
        var limited = new SchemaCheck(new(ValueSchema: true), "acme", "orders", static _ => null) { MaxRefused = 1 };
        limited.Run(batch);
        Assert.Single(limited.Refused);
    }

    [Fact]
    public void A_batch_that_decompresses_to_many_bytes_is_not_checked_at_once()
    {
        var builder = new RecordBatchBuilder(CompressionType.Zstd);
        builder.Append(1, "k"u8, new byte[100_000]);
        var batch = builder.Build();
        var check = NewCheck(new(ValueSchema: true));
        Assert.False(check.TryRun(batch, batch.Length - 1));
        Assert.False(check.TryRun(batch, 90_000));
        Assert.Empty(check.Refused);
        check.Run(batch);
        Assert.Single(check.Refused);
    }

    private static byte[] Framed(int id) => SchemaFrame.Wrap(id, [7]);

    private static SchemaCheck NewCheck(TopicPolicy policy) =>
        new(policy, "acme", "orders", static schema => schema.Number == 9 ? null : schema.Number == 1 || schema == WithGuid);

    /// <summary>Checks a batch in both ways, which have the same result.</summary>
    private static SchemaCheck Run(TopicPolicy policy, byte[] records)
    {
        var (check, other) = (NewCheck(policy), NewCheck(policy));
        Assert.True(check.TryRun(records, 1_000_000));
        other.Run(records);
        Assert.Equal(check.Refused, other.Refused);
        Assert.Equal(check.Unknown, other.Unknown);
        return check;
    }
}
