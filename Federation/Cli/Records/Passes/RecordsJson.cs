using System.Text.Json;
using System.Text.Json.Serialization;

namespace Federation.Cli.Records.Passes;

// The JSON below /kafka in the format `binary`, as far as `fed` uses it.

/// <summary>A header of a record.</summary>
internal sealed record HttpHeader(string Key, byte[]? Value);

/// <summary>A record that was read, or is to be written.</summary>
internal sealed record HttpRecord(byte[]? Key, byte[]? Value, int? Partition, long? Offset, long? Timestamp, HttpHeader[] Headers)
{
    public static HttpRecord Of(TopicRecord record) => new(
        record.Key, record.Value, record.Partition, Offset: null, record.Timestamp,
        [.. record.Headers.Select(static header => new HttpHeader(header.Name, header.Value))]);

    public TopicRecord ToRecord() => new(Key, Value)
    {
        Partition = Partition, Offset = Offset, Timestamp = Timestamp,
        Headers = [.. Headers.Select(static header => new RecordHeader(header.Key, header.Value))],
    };
}

/// <summary>Records. Those that were read have the cursor that continues after them.</summary>
internal sealed record HttpPage(HttpRecord[] Records, string? Cursor = null, bool? Done = null);

/// <summary>Where a record is stored, or why it is not.</summary>
internal sealed record HttpOffset(int? Partition, long? Offset, string? Error);

/// <summary>An error, the results of a write, or both.</summary>
internal sealed record HttpOutcome(string? Message, bool MayBeWritten = false, string? Reason = null, HttpOffset[]? Offsets = null)
{
    /// <summary>The exit code for the answer's status.</summary>
    [JsonIgnore]
    public int Code { get; init; }
}

/// <summary>A topic. It has no settings if the operator may not see them.</summary>
internal sealed record HttpTopic(Dictionary<string, string?> Configs, JsonElement[] Partitions);

/// <summary>The first offset of a partition, and the one after its last.</summary>
internal sealed record HttpRange(long BeginningOffset, long EndOffset);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(HttpPage))]
[JsonSerializable(typeof(HttpOutcome))]
[JsonSerializable(typeof(HttpTopic))]
[JsonSerializable(typeof(HttpRange))]
[JsonSerializable(typeof(string[]))]
internal sealed partial class RecordsJson : JsonSerializerContext;
