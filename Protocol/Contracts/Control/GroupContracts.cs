using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>A consumer group in all regions that have it.</summary>
public sealed record GroupResource
{
    public required string Tenant { get; init; }
    public required string Name { get; init; }

    /// <summary>
    /// Whether the group has members in more than one region. If so, each region keeps its own offsets. If not, the most recent commit applies in all regions.
    /// </summary>
    public required bool IsActiveInSeveralRegions { get; init; }
    public required GroupInRegion[] Regions { get; init; }

    /// <summary>The lag above which alerts fire. Only with `?lag=true`.</summary>
    public GroupLimits? Limits { get; init; }
}

/// <summary>A consumer group in one region's cluster.</summary>
public sealed record GroupInRegion
{
    public required string Region { get; init; }

    /// <summary>Kafka's name for the group's state: Stable, Empty and so on.</summary>
    public required string State { get; init; }
    public required int Members { get; init; }

    /// <summary>Records between the group's offsets and the ends of the partitions in this region; -1 if unknown.</summary>
    public required long Lag { get; init; }
    public required GroupPosition[] Positions { get; init; }

    /// <summary>Only with `?lag=true`.</summary>
    public GroupDetails? Details { get; init; }

    /// <summary>The <see cref="Positions"/>, and the partitions in which the group has lag but no offset.</summary>
    public IEnumerable<GroupPosition> AllPartitions() => Positions.Concat(Details?.Uncommitted ?? []);
}

/// <summary>What a region has observed of a group.</summary>
/// <param name="Type">classic, consumer (KIP-848) or share.</param>
/// <param name="Topics">Those that the group has offsets for, or that were recently assigned to a member.</param>
/// <param name="Lag">In all partitions. Absent if the group has no offsets, if a partition has no leader, and outside the home of the group's bundle.</param>
/// <param name="CrashLoops">The partitions in which one member after the other has ended without committing.</param>
public sealed record GroupDetails(string Type, string[] Topics, LagResource? Lag, SuspectOffsets[] CrashLoops)
{
    /// <summary>standby if the group has members only in other regions; else the status of <see cref="Lag"/>, if known.</summary>
    public string? Status { get; init; }

    /// <summary>The partitions without a committed offset in which records may wait. Their offset is -1.</summary>
    public GroupPosition[]? Uncommitted { get; init; }
}

/// <summary>The offsets of which one probably crashes a group's members.</summary>
/// <param name="To">The last of them.</param>
/// <param name="Members">How many members have ended there.</param>
public sealed record SuspectOffsets(string Topic, int Partition, long From, long To, int Members);

/// <summary>How far a group is behind. Also the answer of `GET /v1/groups/NAME/lag`.</summary>
/// <param name="Status">ok, rewound, falling-behind, blocked, stalled, stopped, or standby: the members are in another region.</param>
/// <param name="LagSeconds">How long the first unread record has waited.</param>
/// <param name="CatchUpSeconds">When the lag will be 0 at the present rates; absent if it does not shrink.</param>
/// <param name="RetentionSeconds">When retention may delete the first unread record; absent if it will not.</param>
/// <param name="DeletedRecords">The records that were deleted before the group had committed them.</param>
public sealed record LagResource(string Status, long LagRecords, double LagSeconds, double? CatchUpSeconds, double? RetentionSeconds, long DeletedRecords);

/// <summary>The lag above which the alerts for a group fire. An absent one means no limit. Body and answer of `/v1/groups/NAME/limits`.</summary>
public sealed record GroupLimits(long? Records, long? Seconds);

/// <summary>The next offset that a group reads from a partition, and the partition's end in the region; -1 if unknown.</summary>
public sealed record GroupPosition(string Topic, int Partition, long Offset, long LogEnd)
{
    /// <summary>Only with `?lag=true`, and if the end is known.</summary>
    public LagResource? Lag { get; init; }

    /// <summary>Only with `?lag=true`: the open transaction that begins at the first unread record.</summary>
    public OpenTransactionResource? Transaction { get; init; }
}

/// <summary>A transaction for whose end consumers with read_committed wait.</summary>
/// <param name="TransactionalId">Absent if no coordinator of the region has it, as in a mirror.</param>
public sealed record OpenTransactionResource(long ProducerId, string? TransactionalId)
{
    /// <summary>The transaction in a sentence. A client has chosen its id.</summary>
    public string Describe() => TransactionalId is null ? $"transaction of producer {ProducerId}" : $"transaction '{TransactionalId}'";
}

/// <summary>Answer of `GET /v1/groups` and `GET /v1/groups/NAME`.</summary>
/// <param name="Troubles">Messages about regions that could not be reached.</param>
public sealed record GroupList(GroupResource[] Groups, string[] Troubles)
{
    /// <inheritdoc cref="PageResource"/>
    public PageResource? Page { get; init; }

    /// <summary>With `limit`: how many milliseconds ago the groups were read. Many groups are not read again for each request.</summary>
    public long? AgeMs { get; init; }

    /// <summary>With `GET /v1/groups/NAME?members=true`: the group's members in all regions.</summary>
    public MemberResource[]? Members { get; init; }
}

/// <summary>A member of a group.</summary>
/// <param name="Host">The address from which a gateway has its connection; absent if no gateway reports it.</param>
/// <param name="Assignment">Absent while the group rebalances, and for members that are not consumers.</param>
public sealed record MemberResource(
    string Region, string MemberId, string? InstanceId, string ClientId, string? Host, AssignedPartitions[]? Assignment)
{
    /// <summary>Its partitions, as "orders:0,1 payments:2".</summary>
    public string DescribeAssignment() => Assignment switch
    {
        null => "unknown",
        [] => "none",
        _ => string.Join(' ', Assignment.Select(static one => $"{one.Topic}:{string.Join(',', one.Partitions)}")),
    };
}

/// <summary>A member's partitions of one topic.</summary>
public sealed record AssignedPartitions(string Topic, int[] Partitions);

/// <summary>The JSON of groups: camelCase, nulls left out.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(GroupList))]
[JsonSerializable(typeof(ResetGroupBody))]
[JsonSerializable(typeof(GroupReset))]
[JsonSerializable(typeof(GroupDeletion))]
[JsonSerializable(typeof(ParkBody))]
[JsonSerializable(typeof(ParkResult))]
public sealed partial class GroupJson : JsonSerializerContext;
