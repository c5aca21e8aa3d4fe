using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>Body of `POST /v1/restore`, which rebuilds topics of the region that gets the request from its bucket.</summary>
public sealed record RestoreBody
{
    /// <summary>Names or ids; absent or empty for all topics.</summary>
    public string[]? Topics { get; init; }

    /// <summary>Only this tenant's topics. Names without it are those of the tenant demo.</summary>
    public string? Tenant { get; init; }

    /// <summary>The cluster to rebuild, from its own bucket. Absent: that of <see cref="Tenant"/>, or the region's default cluster.</summary>
    public string? Cluster { get; init; }

    /// <summary>Only says what the bucket has, and what would happen.</summary>
    public bool DryRun { get; init; }

    /// <summary>Makes the bucket this cluster's if it belongs to another one, which must be lost for good.</summary>
    public bool TakeOver { get; init; }

    /// <summary>Also restores topics with transactions, although the bucket may have only a part of the last ones.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool SplitTransactions { get; init; }
}

/// <summary>Answer of `POST /v1/restore`.</summary>
/// <param name="OtherOwner">The id of the cluster that owned the bucket before the request; absent if it was this one.</param>
public sealed record RestoreReport(string Region, string? OtherOwner, RestoredTopic[] Topics)
{
    /// <summary>Topics that clients had created, and that neither the cluster nor the bucket has; absent if none is known.</summary>
    public MissingTopic[]? Missing { get; init; }
}

/// <summary>A topic that is lost, unless a client has deleted it since it was last seen.</summary>
/// <param name="Records">How many it had then; absent if unknown.</param>
public sealed record MissingTopic(string Tenant, string Name, long? Records, long SeenMs);

/// <summary>A topic that the bucket has, or that the region has lost.</summary>
/// <param name="Id">Its objects are below topics/ID/ in the bucket.</param>
/// <param name="State">
/// restorable (in a dry run), restoring or restored; present: the cluster has it; elsewhere: another region has newer records; deleted; refused; lost: the bucket lacks it.
/// </param>
public sealed record RestoredTopic(string Tenant, string Name, string Id, string State, string? Reason, RestoredPartition[] Partitions);

/// <summary>What the bucket has of a partition. Records that the region had from <paramref name="EndOffset"/> on were not uploaded; usually their number is unknown.</summary>
/// <param name="LastTimestampMs">The highest timestamp among the records; absent if there are none.</param>
/// <param name="Missing">The ranges that are known to be missing: their objects are gone, or the control ledger knows a later end offset.</param>
public sealed record RestoredPartition(int Partition, long StartOffset, long EndOffset, long Bytes, long? LastTimestampMs, MissingOffsets[] Missing);

/// <summary>The offsets from <paramref name="From"/> to before <paramref name="To"/>.</summary>
public sealed record MissingOffsets(long From, long To);

/// <summary>The JSON of restores: camelCase, nulls left out.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(RestoreBody))]
[JsonSerializable(typeof(RestoreReport))]
public sealed partial class RestoreJson : JsonSerializerContext;
