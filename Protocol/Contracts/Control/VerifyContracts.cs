using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>Body of `POST /v1/mirrors/verify`: compares mirrors with their homes.</summary>
public sealed record VerifyBody
{
    /// <summary>The longest that one request runs.</summary>
    public const int MaxTimeoutMs = 20_000;

    /// <summary>Absent: demo if a topic is named, else all tenants.</summary>
    public string? Tenant { get; init; }

    /// <summary>Absent: all topics with a mirror.</summary>
    public string? Topic { get; init; }

    /// <summary>Instead of tenant and topic: continues with partitions that an earlier answer has left incomplete.</summary>
    public VerifyRange[]? Ranges { get; init; }

    /// <summary>No further range is begun once the regions together have read this much. Absent: no limit.</summary>
    public long? MaxBytes { get; init; }

    /// <summary>Absent: <see cref="MaxTimeoutMs"/>.</summary>
    public int? TimeoutMs { get; init; }
}

/// <summary>The offsets [From, To) of a partition of a mirror.</summary>
/// <param name="Region">The region of the mirror.</param>
/// <param name="To">Absent: up to the end of the mirror.</param>
public sealed record VerifyRange(string Tenant, string Topic, string Region, int Partition, long From, long? To);

/// <summary>Answer of `POST /v1/mirrors/verify`.</summary>
public sealed record VerifyResult(VerifiedPartition[] Partitions);

/// <summary>The comparison of one partition of a mirror with its home.</summary>
/// <param name="Region">The region of the mirror.</param>
/// <param name="State">equal, differs, incomplete (a limit was reached) or failed.</param>
/// <param name="From">The first compared offset.</param>
/// <param name="Next">The logs are equal up to this offset, exclusive. If they differ, it is the first offset that does.</param>
/// <param name="To">Where the comparison ends: the end of the mirror when it began. Absent if it has not begun.</param>
/// <param name="Behind">How many offsets the mirror had not copied yet.</param>
/// <param name="Skipped">The number of batches that compaction has removed or rewritten in one of the logs.</param>
/// <param name="ReadBytes">How much both regions have read.</param>
/// <param name="Reason">How the logs differ, or why the comparison has failed.</param>
public sealed record VerifiedPartition(
    string Tenant, string Topic, string Home, string Region, int Partition, string State, long From, long Next, long? To, long Behind, long Skipped, long ReadBytes, string? Reason);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(VerifyBody))]
[JsonSerializable(typeof(VerifyResult))]
public sealed partial class VerifyJson : JsonSerializerContext;
