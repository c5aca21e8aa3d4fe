using System.Text.Json;

namespace Federation.WebConsole.Records;

// The JSON below /kafka, as far as the console uses it.

/// <summary>A header of a record. Its value is in Base64 if it is not text.</summary>
public sealed record ReadHeader(string Key, string? Value = null, string? ValueBase64 = null)
{
    internal Payload Payload => new(null, Value, ValueBase64, null, null);
}

/// <summary>A record that was read with `format=json`.</summary>
public sealed record ReadRecord(
    int Partition, long Offset, long Timestamp, ReadHeader[] Headers,
    JsonElement? Key = null, string? KeyText = null, string? KeyBase64 = null, int? KeySchemaId = null, string? KeyError = null,
    JsonElement? Value = null, string? ValueText = null, string? ValueBase64 = null, int? ValueSchemaId = null, string? ValueError = null)
{
    internal Payload KeyPayload => new(Key, KeyText, KeyBase64, KeySchemaId, KeyError);

    internal Payload ValuePayload => new(Value, ValueText, ValueBase64, ValueSchemaId, ValueError);
}

/// <summary>Records, and the cursor that continues after them.</summary>
/// <param name="Done">Whether the cursor has reached the ends that `until=end` has put into it.</param>
internal sealed record ReadPage(ReadRecord[] Records, string Cursor, bool Done);

/// <summary>The first offset of a partition in this region, and the one after its last.</summary>
internal sealed record PartitionOffsets(long BeginningOffset, long EndOffset);

/// <summary>Answer of `GET /kafka/v3/clusters`.</summary>
internal sealed record KafkaClusters(KafkaCluster[] Data);

/// <summary>The tenant's cluster.</summary>
internal sealed record KafkaCluster(string ClusterId);

/// <summary>What has become of a record that was written. Its error code is 200 if it is stored.</summary>
internal sealed record ProduceReport(int ErrorCode, string? Message, bool MayBeWritten, int PartitionId, long Offset)
{
    /// <summary>The error code is an HTTP status, with or without two further digits.</summary>
    public int Status => ErrorCode >= 1000 ? ErrorCode / 100 : ErrorCode;
}
