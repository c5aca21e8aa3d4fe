using System.Text.Json;
using System.Text.Json.Serialization;

namespace Federation.Bridge.Http;

// The JSON below /kafka, for the OpenAPI document. Bodies with records are read and written without these types, because that is much faster.

/// <summary>An error. For a write, it can have the result of each record.</summary>
/// <param name="Cursor">The nearest position at which a reader can continue.</param>
public sealed record ErrorAnswer(int ErrorCode, string Message, string Reason, bool? MayBeWritten = null, string? Cursor = null, IReadOnlyList<OffsetAnswer>? Offsets = null);

/// <summary>A header of a record.</summary>
public sealed record HeaderJson(string Key, string? Value = null, string? ValueBase64 = null);

/// <summary>A record for the API v2. The values of its headers are in base64.</summary>
public sealed record V2Record(JsonElement? Key = null, JsonElement? Value = null, int? Partition = null, long? Timestamp = null, IReadOnlyList<V2Header>? Headers = null);

/// <summary>A header for the API v2.</summary>
public sealed record V2Header(string Key, string? Value = null);

/// <summary>A produce request of the API v2.</summary>
public sealed record V2Request(IReadOnlyList<V2Record> Records, string? KeySchema = null, int? KeySchemaId = null, string? ValueSchema = null, int? ValueSchemaId = null)
{
    /// <summary>PLAIN: a string for an Avro decimal has its digits. AVRO: it has its bytes.</summary>
    public string? Notation { get; init; }
}

/// <summary>Where a record is stored, or why it is not.</summary>
public sealed record OffsetAnswer(int? Partition, long? Offset, int? ErrorCode, string? Error);

/// <summary>The answer to a produce request of the API v2.</summary>
public sealed record V2Answer(IReadOnlyList<OffsetAnswer> Offsets, int? KeySchemaId, int? ValueSchemaId);

/// <summary>A key or a value for the API v3.</summary>
public sealed record V3Data(
    string? Type = null, JsonElement? Data = null, string? Schema = null, int? SchemaId = null, int? SchemaVersion = null,
    string? Subject = null, string? SubjectNameStrategy = null)
{
    /// <summary>PLAIN: a string for an Avro decimal has its digits. AVRO: it has its bytes. TEXT: as PLAIN, for typed text.</summary>
    public string? Notation { get; init; }
}

/// <summary>A header for the API v3, with its value in base64.</summary>
public sealed record V3Header(string Name, string? Value = null);

/// <summary>A record for the API v3.</summary>
/// <param name="Id">Only in a batch.</param>
public sealed record V3Record(string? Id = null, int? PartitionId = null, string? Timestamp = null, IReadOnlyList<V3Header>? Headers = null, V3Data? Key = null, V3Data? Value = null);

/// <summary>A batch for the API v3.</summary>
public sealed record V3Batch(IReadOnlyList<V3Record> Entries);

/// <summary>How a key or a value was stored.</summary>
public sealed record V3DataReport(string? Type, int Size, string? Subject = null, int? SchemaId = null, int? SchemaVersion = null);

/// <summary>What has become of a record of the API v3. Its error code is 200 if it is stored.</summary>
public sealed record V3Report(
    int ErrorCode, string? Id = null, string? Message = null, string? Reason = null, bool? MayBeWritten = null, string? ClusterId = null, string? TopicName = null, int? PartitionId = null,
    long? Offset = null, string? Timestamp = null, V3DataReport? Key = null, V3DataReport? Value = null);

/// <summary>The answer to a batch of the API v3.</summary>
public sealed record V3BatchAnswer(IReadOnlyList<V3Report> Successes, IReadOnlyList<V3Report> Failures);

/// <summary>The address of a resource of the API v3.</summary>
public sealed record V3Metadata(string Self);

/// <summary>The tenant's cluster in the API v3.</summary>
public sealed record V3Cluster(string Kind, V3Metadata Metadata, string ClusterId);

/// <summary>A list with the tenant's cluster.</summary>
public sealed record V3ClusterList(string Kind, V3Metadata Metadata, IReadOnlyList<V3Cluster> Data);

/// <summary>Where a body is stored.</summary>
public sealed record WrittenAnswer(string Topic, int Partition, long Offset, long Timestamp);

/// <summary>A record that was read. If its key or its value does not have the requested format, another member has it.</summary>
public sealed record ReadRecord(
    int Partition, long Offset, long Timestamp, IReadOnlyList<HeaderJson> Headers,
    JsonElement? Key = null, string? KeyText = null, string? KeyBase64 = null, int? KeySchemaId = null, string? KeyError = null,
    JsonElement? Value = null, string? ValueText = null, string? ValueBase64 = null, int? ValueSchemaId = null, string? ValueError = null);

/// <summary>Records, and the cursor that continues after them.</summary>
/// <param name="Done">Whether the cursor has reached the ends that `until=end` has put into it.</param>
public sealed record ReadAnswer(IReadOnlyList<ReadRecord> Records, string Cursor, bool Done);

/// <summary>A ticket with which a browser can read a topic.</summary>
public sealed record TicketAnswer(string Ticket, DateTimeOffset ExpiresAt);

/// <summary>The ids of the brokers that clients see: the region's gateways.</summary>
public sealed record BrokersAnswer(IReadOnlyList<int> Brokers);

/// <summary>A replica of a partition.</summary>
public sealed record ReplicaAnswer(int Broker, bool Leader, bool InSync);

/// <summary>A partition of a topic.</summary>
public sealed record PartitionAnswer(int Partition, int Leader, IReadOnlyList<ReplicaAnswer> Replicas);

/// <summary>A topic. It has no settings if the client may not see them.</summary>
public sealed record TopicAnswer(string Name, IReadOnlyDictionary<string, string?> Configs, IReadOnlyList<PartitionAnswer> Partitions);

/// <summary>The first offset of a partition in this region, and the one after its last.</summary>
public sealed record OffsetsAnswer(long BeginningOffset, long EndOffset);

/// <summary>The gateway's other addresses.</summary>
/// <param name="Grpc">Null if it does not serve gRPC.</param>
public sealed record EndpointsAnswer(string? Grpc);

/// <summary>The JSON form of these types.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(ErrorAnswer))]
[JsonSerializable(typeof(V2Request))]
[JsonSerializable(typeof(V2Answer))]
[JsonSerializable(typeof(V3Batch))]
[JsonSerializable(typeof(V3BatchAnswer))]
[JsonSerializable(typeof(V3ClusterList))]
[JsonSerializable(typeof(WrittenAnswer))]
[JsonSerializable(typeof(ReadAnswer))]
[JsonSerializable(typeof(TicketAnswer))]
[JsonSerializable(typeof(BrokersAnswer))]
[JsonSerializable(typeof(TopicAnswer))]
[JsonSerializable(typeof(OffsetsAnswer))]
[JsonSerializable(typeof(EndpointsAnswer))]
[JsonSerializable(typeof(string[]))]
public sealed partial class BridgeJson : JsonSerializerContext;
