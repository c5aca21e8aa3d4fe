using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>A topic whose name is usual for dead letters.</summary>
/// <param name="Region">Its home, or the region that has it.</param>
/// <param name="Records">The offsets in all its partitions; -1 if unknown.</param>
public sealed record DeadLetterTopic(string Tenant, string Name, string Region, long Records);

/// <summary>Answer of `GET /v1/dead-letters`.</summary>
/// <param name="Troubles">Messages about regions that could not be reached.</param>
public sealed record DeadLetterTopicList(DeadLetterTopic[] Topics, string[] Troubles)
{
    /// <inheritdoc cref="PageResource"/>
    public PageResource? Page { get; init; }
}

/// <summary>Where a record is in a dead-letter topic.</summary>
public sealed record DeadLetterPosition([property: JsonRequired] int Partition, [property: JsonRequired] long Offset)
{
    public override string ToString() => $"{Partition}:{Offset}";
}

/// <summary>Where a dead letter comes from, as its headers say. A part is absent if its header is missing or invalid.</summary>
/// <param name="Format">kip-1191, connect, streams, spring, spring-retry, spring-cloud-stream, quarkus or quarkus-retry.</param>
public sealed record DeadLetterSource(string Format, string? Topic, int? Partition, long? Offset, string? Group, int? DeliveryCount, string? Message);

/// <summary>A record of a dead-letter topic, without its content.</summary>
/// <param name="TimestampMs">In milliseconds since the Unix epoch.</param>
/// <param name="Source">Absent if it has no known headers.</param>
/// <param name="Bytes">The size of its key and value.</param>
public sealed record DeadLetterResource(int Partition, long Offset, long TimestampMs, DeadLetterSource? Source, int Bytes);

/// <summary>Answer of `GET /v1/dead-letters/TOPIC`, sorted by partition and offset.</summary>
/// <param name="Next">Where the next page begins; absent at the end.</param>
public sealed record DeadLetterList(DeadLetterResource[] DeadLetters, DeadLetterPosition? Next);

/// <summary>A header of a record. In JSON, the value is Base64.</summary>
public sealed record DeadLetterHeader(string Name, byte[]? Value);

/// <summary>Answer of `POST /v1/dead-letters/TOPIC/read`. In JSON, key and value are Base64, and absent if they are null.</summary>
public sealed record DeadLetterContent(DeadLetterResource DeadLetter, byte[]? Key, byte[]? Value, DeadLetterHeader[] Headers);

/// <summary>Body of `POST /v1/dead-letters/TOPIC/replay`.</summary>
/// <param name="To">The topic to write to. Absent: the one that each dead letter comes from.</param>
public sealed record ReplayBody(DeadLetterPosition[]? Positions, string? To = null, bool DryRun = false)
{
    /// <summary>Topics to which dead letters may return, besides the one after which their topic is named.</summary>
    public string[]? Origins { get; init; }
}

/// <summary>A dead letter that was written to a topic again.</summary>
/// <param name="Offset">Its new offset; absent in a dry run.</param>
public sealed record ReplayedRecord(DeadLetterPosition DeadLetter, string Topic, int Partition, long? Offset);

/// <summary>Answer of `POST /v1/dead-letters/TOPIC/replay`.</summary>
/// <param name="Records">In the order of the request.</param>
/// <param name="Failure">Why the remaining ones were not written. If there is one, the status is 202.</param>
public sealed record ReplayResult(ReplayedRecord[] Records, string? Failure = null);

/// <summary>The JSON of dead letters: camelCase, nulls left out.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(DeadLetterTopicList))]
[JsonSerializable(typeof(DeadLetterList))]
[JsonSerializable(typeof(DeadLetterContent))]
[JsonSerializable(typeof(ReplayBody))]
[JsonSerializable(typeof(ReplayResult))]
public sealed partial class DeadLetterJson : JsonSerializerContext;
