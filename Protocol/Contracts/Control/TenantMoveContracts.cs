using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>Body of `POST /v1/tenants/{tenant}/moves`.</summary>
public sealed record MoveTenantBody
{
    /// <summary>The cluster to move to. Absent: the least loaded one in the region of <see cref="From"/>.</summary>
    public string? Cluster { get; init; }

    /// <summary>The cluster to leave. Only without <see cref="Cluster"/>.</summary>
    public string? From { get; init; }

    /// <summary>Only check both clusters.</summary>
    public bool DryRun { get; init; }

    /// <summary>Continue with the topics that the cluster has of the tenant, and copy and delete nothing.</summary>
    public bool? TakeOver { get; init; }

    /// <summary>The target's auto.create.topics.enable and num.partitions apply after the move, instead of the present ones.</summary>
    public bool? TargetDefaults { get; init; }

    /// <summary>First delete the old copy that an earlier move has left on the target.</summary>
    public bool Replace { get; init; }

    /// <summary>Delete only those topics of an old copy on Apache Kafka that cannot be continued.</summary>
    public bool? ReplaceOutdated { get; init; }

    /// <summary>Keep the old copy on Federation's brokers. One on Apache Kafka is always kept.</summary>
    public bool KeepOld { get; init; }

    /// <summary>Abort transactions that stay open, instead of waiting for them. That fences their producers.</summary>
    public bool AbortTransactions { get; init; }

    /// <summary>The longest wait for consumers to commit before the switch, and to join again after it. Absent: 6,000.</summary>
    public long? CommitWaitMs { get; init; }

    /// <summary>After this time, held writes continue on the old cluster, and the move tries again later. Absent: 5,000.</summary>
    public long? MaxPauseMs { get; init; }

    /// <summary>How long the old cluster must stay unchanged while gateways hold the writes. Absent: 500.</summary>
    public long? WatchMs { get; init; }
}

/// <summary>A tenant's move to another cluster of a region.</summary>
/// <param name="State">planned, preparing, copying, committing, draining, holding, switching, rejoining, done, cancelling or cancelled.</param>
public sealed record TenantMoveResource(string Tenant, string Region, string From, string To, string State)
{
    /// <summary>Identifies the move; absent if it is only planned.</summary>
    public long? Number { get; init; }

    public int? Topics { get; init; }

    /// <summary>The offsets between the starts and the ends of all logs.</summary>
    public long? Records { get; init; }

    /// <summary>Those that the target lacks.</summary>
    public long? LeftRecords { get; init; }

    /// <summary>After the switch: for how long gateways have held the writes.</summary>
    public long? HeldMs { get; init; }

    /// <summary>Why the move does not go on, or was cancelled.</summary>
    public string? Problem { get; init; }

    /// <summary>What the operator should know before the move; later, which transactions it has aborted.</summary>
    public string[]? Notes { get; init; }
}

/// <summary>The topics and groups that a tenant has left on a cluster.</summary>
/// <param name="State">kept, deleting, in-use if clients have used it since, or last-copy if the tenant's cluster lacks records.</param>
public sealed record OldCopyResource(string Tenant, string Region, string Cluster, int Topics, string State)
{
    public string? Problem { get; init; }
}

/// <summary>Answer of `GET /v1/tenant-moves`: each tenant's running or last move in each region.</summary>
public sealed record TenantMoveList(TenantMoveResource[] Moves, OldCopyResource[] OldCopies);

/// <summary>The JSON of tenants' moves: camelCase, nulls left out.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(MoveTenantBody))]
[JsonSerializable(typeof(TenantMoveList))]
public sealed partial class TenantMoveJson : JsonSerializerContext;
