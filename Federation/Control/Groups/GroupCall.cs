using System.Text.Json.Serialization;
using Federation.Core.Consumers;
using Kernel.Ids;
using Microsoft.AspNetCore.Http;

namespace Federation.Control.Groups;

/// <summary>
/// A step of an operator's command about groups or dead letters, which one region carries out on its cluster. Names are the cluster's. A closed hierarchy. It is sent to other
/// regions as JSON, so kinds and members are added, never changed.
/// </summary>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
[JsonDerivedType(typeof(ReadLogs), "readLogs")]
[JsonDerivedType(typeof(ReadRecords), "readRecords")]
[JsonDerivedType(typeof(Append), "append")]
[JsonDerivedType(typeof(StoreDeadLetters), "storeDeadLetters")]
[JsonDerivedType(typeof(SetOffsets), "setOffsets")]
[JsonDerivedType(typeof(Advance), "advance")]
[JsonDerivedType(typeof(Delete), "delete")]
[JsonDerivedType(typeof(RemoveMembers), "removeMembers")]
public abstract record GroupCall
{
    private GroupCall()
    {
    }

    /// <summary>The tenant whose cluster answers a read of shared topics; null for the clusters of the topics' own tenants.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Reader { get; init; }

    /// <summary>Returns <see cref="GroupAnswer.Logs"/>: all partitions of those of the topics that exist.</summary>
    /// <param name="TimeMs">Also find the first offsets with this time or a later one.</param>
    public sealed record ReadLogs(IReadOnlyList<string> Topics, long? TimeMs = null) : GroupCall;

    /// <summary>Returns <see cref="GroupAnswer.Page"/>: the first records from one offset to before another one.</summary>
    /// <param name="WithUncommitted">Include the records of open and aborted transactions.</param>
    public sealed record ReadRecords(TopicPartition Partition, long From, long To, int MaxRecords, bool WithUncommitted = false) : GroupCall;

    /// <summary>Appends records in their order. Returns <see cref="GroupAnswer.Stored"/>; after a failure, with those that were stored before it.</summary>
    public sealed record Append(TopicPartition Partition, IReadOnlyList<LogRecord> Records) : GroupCall;

    /// <summary>Like <see cref="Append"/>, but leaves out the dead letters that the partition has already.</summary>
    /// <param name="OnlyFinds">Append nothing, and return only those that it has.</param>
    public sealed record StoreDeadLetters(TopicPartition Partition, IReadOnlyList<LogRecord> Records, bool OnlyFinds = false) : GroupCall;

    /// <summary>Sets offsets of a group without members, once the region's logs have reached them.</summary>
    public sealed record SetOffsets(string Group, bool IsShare, IReadOnlyList<PartitionOffset> Offsets) : GroupCall;

    /// <summary>Removes a group's members and raises one offset. Returns <see cref="GroupAnswer.Offset"/>, which is higher if the group was further already.</summary>
    /// <param name="From">Refuse if the group's first unread offset is lower than this.</param>
    /// <param name="LedgerVersion">The version with which gateways hold the group.</param>
    public sealed record Advance(string Group, long From, PartitionOffset To, long LedgerVersion) : GroupCall;

    /// <summary>Removes the members that a group has now.</summary>
    public sealed record RemoveMembers(string Group) : GroupCall;

    /// <summary>Deletes a group without members, if the region has it.</summary>
    /// <param name="LedgerVersion">The version with which the region imports none of its earlier commits.</param>
    public sealed record Delete(string Group, long LedgerVersion) : GroupCall;
}

/// <summary>A partition's log.</summary>
/// <param name="Bounds">Null if it has no leader that answers.</param>
/// <param name="AtTime">The first offset with the requested time or a later one; -1 if there is none.</param>
public sealed record PartitionLog(TopicPartition Partition, LogSample? Bounds, long AtTime);

/// <summary>Where a record is stored.</summary>
/// <param name="IsNew">False if it was there before.</param>
public sealed record StoredRecord(long Offset, bool IsNew);

/// <summary>Why a step or a command was not carried out.</summary>
/// <param name="Status">That of the HTTP answer.</param>
public sealed record Refusal(int Status, string Message);

/// <summary>The result of a <see cref="GroupCall"/>.</summary>
public sealed record GroupAnswer
{
    public Refusal? Refusal { get; init; }

    public IReadOnlyList<PartitionLog> Logs { get; init; } = [];

    public RecordPage? Page { get; init; }

    public IReadOnlyList<StoredRecord> Stored { get; init; } = [];

    public long Offset { get; init; }
}

/// <summary>Ends a request with a message for the operator.</summary>
internal sealed class RefusedException(Refusal refusal) : Exception(refusal.Message)
{
    public Refusal Refusal => refusal;

    /// <summary>The ledger's refusal of a command.</summary>
    public static RefusedException Of(Core.Homes.FederationReply reply) => reply.Error switch
    {
        Core.Homes.FederationError.NotFound => NotFound(reply.Message!),
        Core.Homes.FederationError.Conflict => Conflict(reply.Message!),
        _ => Invalid(reply.Message!),
    };

    public static RefusedException Invalid(string message) => new(new(StatusCodes.Status400BadRequest, message));

    public static RefusedException Unauthorized(string message) => new(new(StatusCodes.Status401Unauthorized, message));

    public static RefusedException Forbidden(string message) => new(new(StatusCodes.Status403Forbidden, message));

    public static RefusedException NotFound(string message) => new(new(StatusCodes.Status404NotFound, message));

    public static RefusedException Conflict(string message) => new(new(StatusCodes.Status409Conflict, message));

    public static RefusedException Unavailable(string message) => new(new(StatusCodes.Status503ServiceUnavailable, message));
}
