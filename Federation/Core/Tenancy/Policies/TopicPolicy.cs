using System.Collections.Immutable;
using System.Globalization;
using System.IO.Enumeration;
using System.Text.Json.Serialization;
using Kernel;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Federation.Core.Tenancy.Policies;

/// <summary>
/// An operator's rules for a tenant's topics. Clients have to follow them and cannot change them. A rule that is null is not set. Immutable.
/// </summary>
/// <param name="AllAcks">Whether producers have to use acks=all.</param>
/// <param name="Idempotence">Whether producers have to be idempotent.</param>
/// <param name="MaxBatchBytes">The largest record batch, in bytes as the producer sends it.</param>
/// <param name="MaxRetentionMs">The largest retention.ms of topics that clients create or change, in milliseconds; <see cref="AnyRetention"/>: no limit.</param>
/// <param name="Names">The names that clients can give to new topics, separated by commas; * stands for any characters.</param>
/// <param name="KeySchema">Whether the keys of records need a schema that the tenant has registered. See <see cref="SchemaCheck"/>.</param>
/// <param name="ValueSchema">The same for the values.</param>
/// <param name="MaxRecordBytes">The largest record, in uncompressed bytes with its key and headers. Compressed batches are decompressed to find it.</param>
public sealed record TopicPolicy(
    bool? AllAcks = null, bool? Idempotence = null, long? MaxBatchBytes = null, long? MaxRetentionMs = null, string? Names = null, bool? KeySchema = null, bool? ValueSchema = null,
    long? MaxRecordBytes = null)
{
    public const string AllAcksRule = "acks";
    public const string IdempotenceRule = "idempotence";
    public const string MaxBatchRule = "max-batch";
    public const string MaxRecordRule = "max-record";
    public const string MaxRetentionRule = "max-retention";
    public const string NamesRule = "topic-names";
    public const string KeySchemaRule = "key-schema";
    public const string ValueSchemaRule = "value-schema";
    internal const string MirrorsRule = "mirrors";
    internal const string DataRegionsRule = "data-regions";
    internal const string SharingRule = "sharing";

    /// <summary>The <see cref="MaxRetentionMs"/> of a topic without a limit, whose tenant has one.</summary>
    public const long AnyRetention = long.MaxValue;

    private const short AllInSync = -1;

    /// <summary>A policy without rules.</summary>
    public static readonly TopicPolicy None = new();

    /// <summary>The names of all rules.</summary>
    public static ImmutableArray<string> Rules { get; } =
    [
        AllAcksRule, IdempotenceRule, MaxBatchRule, MaxRecordRule, MaxRetentionRule, NamesRule, KeySchemaRule, ValueSchemaRule,
        MirrorsRule, DataRegionsRule, SharingRule,
    ];

    /// <summary>The regions in which new topics get mirrors, separated by commas. Empty exempts a topic from its tenant's rule.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Mirrors { get; init; }

    /// <summary>The only regions that may store the tenant's records and schemas, separated by commas.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? DataRegions { get; init; }

    /// <summary>Whether the tenant may grant topics to other tenants, and attach theirs.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? Sharing { get; init; }

    /// <summary>The rules of this policy, and those of the other one that this policy does not have.</summary>
    public TopicPolicy Or(TopicPolicy other) => new(
        AllAcks ?? other.AllAcks, Idempotence ?? other.Idempotence, MaxBatchBytes ?? other.MaxBatchBytes, MaxRetentionMs ?? other.MaxRetentionMs, Names ?? other.Names,
        KeySchema ?? other.KeySchema, ValueSchema ?? other.ValueSchema, MaxRecordBytes ?? other.MaxRecordBytes)
    {
        Mirrors = Mirrors ?? other.Mirrors,
        DataRegions = DataRegions ?? other.DataRegions,
        Sharing = Sharing ?? other.Sharing,
    };

    /// <summary>The policy without one of its rules.</summary>
    public TopicPolicy Without(string rule) => rule switch
    {
        AllAcksRule => this with { AllAcks = null },
        IdempotenceRule => this with { Idempotence = null },
        MaxBatchRule => this with { MaxBatchBytes = null },
        MaxRecordRule => this with { MaxRecordBytes = null },
        MaxRetentionRule => this with { MaxRetentionMs = null },
        NamesRule => this with { Names = null },
        KeySchemaRule => this with { KeySchema = null },
        ValueSchemaRule => this with { ValueSchema = null },
        MirrorsRule => this with { Mirrors = null },
        DataRegionsRule => this with { DataRegions = null },
        SharingRule => this with { Sharing = null },
        _ => this,
    };

    /// <summary>
    /// The error for a record batch that clients may not write, and the reason with the way to change that; null if they may. This does not look at the records:
    /// <see cref="TryCheckSizes"/> and <see cref="WhyRecordTooLarge"/> do.
    /// </summary>
    /// <param name="topic">The topic's name; null if it is unknown.</param>
    /// <param name="acks">The acks of the produce request.</param>
    /// <param name="batch">The batch as the producer sent it.</param>
    public (ErrorCode Error, string Reason)? WhyRefused(string tenant, string? topic, short acks, ReadOnlySpan<byte> batch)
    {
        if (AllAcks == true && acks != AllInSync)
        {
            return (ErrorCode.PolicyViolation, Reason(tenant, topic, $"Producers have to set acks=all, not acks={acks}.", $"{AllAcksRule}=any"));
        }

        if (batch.Length > MaxBatchBytes)
        {
            return (ErrorCode.MessageTooLarge, Reason(
                tenant, topic, $"A record batch can have {MaxBatchBytes} bytes, and this one has {batch.Length}: send smaller records or batches.", $"{MaxBatchRule}={batch.Length}"));
        }

        // The cluster refuses bytes that are not a record batch.
        return Idempotence == true && batch.Length >= RecordBatchHeader.SizeBytes && !new RecordBatchHeader(batch).HasProducerId
            ? (ErrorCode.PolicyViolation, Reason(tenant, topic, "Producers have to set enable.idempotence=true.", $"{IdempotenceRule}=any"))
            : null;
    }

    /// <summary>
    /// Compares the sizes of a batch's records with <see cref="MaxRecordBytes"/> if the batch is not compressed, or decompresses to few bytes. Otherwise returns false:
    /// <see cref="WhyRecordTooLarge"/> compares them, and can take much longer.
    /// </summary>
    /// <param name="records">What the producer sent for one partition.</param>
    /// <param name="maxBytes">The most bytes to decompress.</param>
    /// <param name="refusal">The same as the result of <see cref="WhyRefused"/>.</param>
    public bool TryCheckSizes(string tenant, string? topic, ReadOnlySpan<byte> records, int maxBytes, out (ErrorCode Error, string Reason)? refusal)
    {
        refusal = null;
        if (MaxRecordBytes is not { } most || RecordBatch.WholeLengthBytes(records) is not (> 0 and var length))
        {
            return true;
        }

        var batch = records[..length];
        var isCompressed = new RecordBatchHeader(batch).Compression != CompressionType.None;
        if (isCompressed && length > maxBytes)
        {
            return false;
        }

        // An uncompressed record is smaller than its batch, so most batches need no look at their records.
        if (!isCompressed && length <= most)
        {
            return true;
        }

        using var reader = new RecordReader(batch, maxBytes);
        if (reader.IsTooLarge)
        {
            return false;
        }

        var largeBytes = 0;
        while (largeBytes == 0 && reader.MoveNext())
        {
            largeBytes = reader.SizeBytes > most ? reader.SizeBytes : 0;
        }

        refusal = RefuseSizes(tenant, topic, batch, largeBytes, reader.IsMalformed);
        return true;
    }

    /// <summary>
    /// The error for a batch with a record that is larger than <see cref="MaxRecordBytes"/>, as of <see cref="WhyRefused"/>. Takes little memory for a batch of any size.
    /// </summary>
    /// <param name="records">What the producer sent for one partition.</param>
    public (ErrorCode Error, string Reason)? WhyRecordTooLarge(string tenant, string? topic, ReadOnlyMemory<byte> records)
    {
        if (MaxRecordBytes is not { } most || RecordBatch.WholeLengthBytes(records.Span) is not (> 0 and var length))
        {
            return null;
        }

        var batch = records[..length];
        var stream = new RecordStream(most);
        stream.Run(batch);
        return RefuseSizes(tenant, topic, batch.Span, stream.TooLargeBytes, stream.IsMalformed);
    }

    /// <summary>The reason why clients may not create a topic with this name; null if they may.</summary>
    public string? WhyMisnamed(string tenant, string topic) =>
        Names is null || Names.Split(',').Any(pattern => FileSystemName.MatchesSimpleExpression(pattern, topic, ignoreCase: false)) ? null
        : Reason(tenant, null, $"Topic '{topic}' needs another name: new topics are named {Names.Replace(",", " or ", StringComparison.Ordinal)}.", $"{NamesRule}=none");

    /// <summary>The reason why clients may not set a topic's retention.ms to this value; null if they may, and for a value that only the cluster can refuse.</summary>
    public string? WhyKeptTooLong(string tenant, string topic, string? retentionMs) =>
        MaxRetentionMs is { } most && TryRead(retentionMs, out var wanted) && (wanted < 0 || wanted > most)
            ? Reason(tenant, topic, $"retention.ms can be at most {most}, not {wanted}.", $"{MaxRetentionRule}=any")
            : null;

    /// <summary>Reads a number as clusters do: they ignore white space and control characters around it, and Apache Kafka accepts the digits of all scripts.</summary>
    private static bool TryRead(string? text, out long number)
    {
        var plain = string.Concat((text ?? "").Select(
            static c => char.IsDigit(c) ? (char)('0' + (int)char.GetNumericValue(c)) : char.IsControl(c) || char.IsWhiteSpace(c) ? ' ' : c));
        return long.TryParse(plain, NumberStyles.Integer, CultureInfo.InvariantCulture, out number);
    }

    /// <param name="largeBytes">The size of a record that is too large; 0 if none was found.</param>
    private (ErrorCode Error, string Reason)? RefuseSizes(string tenant, string? topic, ReadOnlySpan<byte> batch, long largeBytes, bool isMalformed)
    {
        // The cluster refuses damaged bytes, and the client sends the batch again.
        if ((largeBytes == 0 && !isMalformed) || !RecordBatch.HasValidCrc(batch))
        {
            return null;
        }

        // After MESSAGE_TOO_LARGE, Java's client splits the batch by its batch.size. Many versions then make and send the same batch again, without end (KAFKA-8350).
        var (why, change) = largeBytes > 0
            ? ($"A record can have {MaxRecordBytes} bytes without compression, and one has {largeBytes}: send smaller records.", $"{largeBytes}")
            : ("The batch cannot be decompressed and read, so the sizes of its records are unknown.", "none");
        return (ErrorCode.InvalidRecord, Reason(tenant, topic, why, $"{MaxRecordRule}={change}"));
    }

    /// <summary>The names in <see cref="Mirrors"/> or <see cref="DataRegions"/>.</summary>
    internal static string[] RegionsIn(string? rule) => string.IsNullOrEmpty(rule) ? [] : rule.Split(',');

    /// <summary>An error message: the reason, and the command that changes the rule.</summary>
    /// <param name="topic">The topic's name; null if it is unknown or does not matter.</param>
    /// <param name="change">The rule with the value that would allow the request.</param>
    internal static string Reason(string tenant, string? topic, string why, string change) =>
        $"{why} An operator can change this rule with `fed policy set {tenant}{(topic is null || topic.Length > Limits.MaxTopicNameChars ? "" : $"/{topic}")} {change}`.";
}
