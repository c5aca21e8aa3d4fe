using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>Body of `POST /v1/moves`: moves the homes of topics to another region. Absent members do not restrict the selection.</summary>
public sealed record MoveBody
{
    /// <summary>Topic names; '*' matches any characters. Absent: all topics.</summary>
    public string[]? Topics { get; init; }

    /// <summary>The name of a bundle, instead of <see cref="Topics"/>. A request for a tenant or a region moves its bundles, too.</summary>
    public string? Bundle { get; init; }

    /// <summary>The topics' tenant. Absent: demo if topics or a bundle are named, else all tenants.</summary>
    public string? Tenant { get; init; }

    /// <summary>Only topics whose home is this region. Required for a failover.</summary>
    public string? From { get; init; }

    /// <summary>Only topics whose tenants live on this cluster of <see cref="From"/>.</summary>
    public string? Cluster { get; init; }

    /// <summary>The new home. Absent: for each topic, the region with the most complete replica.</summary>
    public string? To { get; init; }

    /// <summary>Do not wait for the old home, which may be lost. If the old home is unreachable, this also needs <see cref="AcceptLoss"/>.</summary>
    public bool Failover { get; init; }

    /// <summary>Accept that acknowledged records may be lost if only the old home has them.</summary>
    public bool AcceptLoss { get; init; }

    /// <summary>
    /// Accept that a new home on Apache Kafka may store a producer's last batches again, and that a bundle with Kafka is not cut
    /// atomically. Absent: it is refused.
    /// </summary>
    public bool? AcceptDuplicates { get; init; }

    /// <summary>
    /// Move homes even if the new home's mirror lacks many records, or receives none at present. Producers wait until it has them all. Absent: such moves are refused.
    /// </summary>
    public bool? AcceptWait { get; init; }

    /// <summary>
    /// How many milliseconds the move waits for open transactions, while new ones wait for the move. Absent: 15,000, or 750 if it may
    /// abort them.
    /// </summary>
    public long? MaxPauseMs { get; init; }

    /// <summary>Abort the transactions that are still open after <see cref="MaxPauseMs"/>. Absent: the move is refused then.</summary>
    public bool? AbortTransactions { get; init; }

    /// <summary>Only the topics that drains and failovers have taken from <see cref="To"/>.</summary>
    public bool? Back { get; init; }

    /// <summary>With <see cref="Back"/>: change nothing. Each move has the state ready, or waiting with a reason.</summary>
    public bool? DryRun { get; init; }
}

/// <summary>One topic's move.</summary>
public sealed record MoveResource
{
    public required string Tenant { get; init; }
    public required string Topic { get; init; }
    public required string From { get; init; }
    public required string To { get; init; }

    /// <summary>
    /// fencing, draining, promoting, cancelling, done, or refused with a reason; altering while the home has not confirmed a new failover mode.
    /// </summary>
    public required string State { get; init; }

    /// <summary>
    /// A message for the operator. It says what the move waits for, why the control node has refused it, or which open transactions the
    /// old home has aborted. If an operator has accepted that records are lost, a request with `?evidence=true` also gets that
    /// operator's name here.
    /// </summary>
    public string? Reason { get; init; }

    /// <summary>Why control moved the home without an operator's request; absent if there was one.</summary>
    public string? Cause { get; init; }

    /// <summary>Milliseconds until the new home accepted writes; absent until then.</summary>
    public long? TookMs { get; init; }

    /// <summary>
    /// Set once the move is done. "none": no acknowledged record is known to be missing; after a failover, <see cref="Evidence"/> says how certain that is.
    /// "possible": <see cref="AtRisk"/>, <see cref="SilentMs"/> and <see cref="Evidence"/> show
    /// what is known. "lost": the old home has returned, but not with the records in <see cref="AtRisk"/>. "kept": the old home has returned, and
    /// <see cref="AtRisk"/> is exactly what it had beyond the new home's log. "reconciled": these records were appended to the topic. "discarded": an operator has
    /// deleted them. "closed": an operator has accepted that records may be missing.
    /// </summary>
    public string? Loss { get; init; }

    /// <summary>
    /// How <see cref="AtRisk"/> is known, if records are possibly missing and there is no <see cref="SilentMs"/>. "fence": the old home had stopped accepting writes,
    /// and reported its end offsets. "return": it has returned with an empty or an old disk. With the loss "none", "return" says that only its disks
    /// show this: if they are from a backup, they lack what it acknowledged later. Else absent.
    /// </summary>
    public string? Evidence { get; init; }

    /// <summary>After a failover, for each partition: the first offset that may be missing, and the old home's last known end offset.</summary>
    public AtRiskResource[]? AtRisk { get; init; }

    /// <summary>
    /// Which evidence <see cref="AtRisk"/> lacks, and why; absent if none. Only requests with `?evidence=true` get this member and <see cref="AtRiskResource.Evidence"/>.
    /// </summary>
    public string[]? Unknown { get; init; }

    /// <summary>The read-only topic that keeps the missing records at their offsets, in the old home's region. On Apache Kafka, only their name: they stay in the topic.</summary>
    public string? Fork { get; init; }

    /// <summary>
    /// After a failover: milliseconds since the last message from the old home; -1 if there was none. Records that it acknowledged later are not in
    /// <see cref="AtRisk"/>.
    /// </summary>
    public long? SilentMs { get; init; }
}

/// <summary>The offsets [From, To) of a partition that are missing or may be missing.</summary>
public sealed record AtRiskResource(int Partition, long From, long To)
{
    /// <summary>
    /// How <see cref="To"/> is known, if the old home may have had more records. "heartbeat": from its last message to the mirror. "acknowledgement": it acknowledged a
    /// write that a gateway of another region had forwarded. "sequences": from gaps in the sequences of producers that continue at the new home.
    /// </summary>
    public string? Evidence { get; init; }
}

/// <summary>Answer of `POST /v1/moves` and `GET /v1/moves`.</summary>
public sealed record MoveList(MoveResource[] Moves)
{
    /// <summary>
    /// The topics that keep records of earlier and of the last failovers, until an operator discards them. Only `GET /v1/moves?evidence=true` has this member.
    /// </summary>
    public ForkResource[]? Forks { get; init; }

    /// <summary>The topics that keep their home in the region `from`, because they have no mirror. Only `POST /v1/moves?staying=true` has this member, and only if there are some.</summary>
    public StayingTopic[]? Staying { get; init; }

    /// <summary>Why <see cref="Staying"/> may be incomplete; absent if it is complete.</summary>
    public string[]? Unknown { get; init; }

    /// <inheritdoc cref="PageResource"/>
    public PageResource? Page { get; init; }
}

/// <summary>A topic that a drain or a failover of its home's region has not moved.</summary>
public sealed record StayingTopic(string Tenant, string Topic)
{
    /// <summary>How many records it has, or had at the region's last answer; absent if unknown.</summary>
    public long? Records { get; init; }
}

/// <summary>Answer of `GET /v1/moves/plan`: what a failover of a region would do now.</summary>
/// <param name="Groups">The groups that would read records again.</param>
/// <param name="Clients">The clients that are connected to the region's gateways.</param>
/// <param name="Unknown">What the forecast lacks, and why.</param>
public sealed record FailoverPlan(
    string Region, PlannedFailover[] Topics, PlannedGroup[] Groups, PlannedClients[] Clients, string[] Unknown)
{
    /// <summary>The region's applications, and whether they would follow. Absent if the region does not answer.</summary>
    public ApplicationResource[]? Applications { get; init; }
}

/// <summary>What a failover would do to a topic.</summary>
/// <param name="To">The new home; absent if no other region has a usable replica, so that the topic would accept no writes.</param>
/// <param name="Records">How many records the new home would lack, as far as it knows; without a mirror, all; -1 if unknown.</param>
/// <param name="LagMs">The oldest of these records is this old; 0 if there are none, -1 if unknown.</param>
/// <param name="AtRisk">The offsets of these records.</param>
public sealed record PlannedFailover(string Tenant, string Topic, string? To, long Records, long LagMs, AtRiskResource[] AtRisk)
{
    /// <summary>
    /// The home is not heard from, and may have acknowledged further records. So <see cref="Records"/> and
    /// <see cref="LagMs"/> are only lower bounds.
    /// </summary>
    public bool MayLackMore { get; init; }

    /// <summary>Why a policy does not let the topic's mirror become its home; otherwise absent.</summary>
    public string? Refusal { get; init; }
}

/// <summary>A consumer group that would read records again in the new home.</summary>
/// <param name="Records">How many, counted from the group's last commit; -1 if its commits have not reached the new home, so that its `auto.offset.reset` decides.</param>
public sealed record PlannedGroup(string Tenant, string Group, string Topic, string To, long Records);

/// <summary>Clients that would lose their gateways.</summary>
/// <param name="Software">The client's library; empty if the client does not name it.</param>
/// <param name="NeedRestart">Whether such a client, with its default settings, has to be restarted to connect to another region; absent if unknown.</param>
public sealed record PlannedClients(string Tenant, string Software, string Version, int Connections, bool? NeedRestart)
{
    /// <summary>Their tenant's rules take all their applications to another region, and they would work there.</summary>
    public bool Follow { get; init; }
}

/// <summary>Records that a failover left out of a topic, and that the old home's region keeps.</summary>
/// <param name="Fork">The read-only topic that keeps them.</param>
/// <param name="Region">The region that has this topic.</param>
/// <param name="State">kept; reconciling, reconciled: they are appended to the topic; discarding, discarded: the read-only topic is deleted; lost: the region no longer has them.</param>
/// <param name="Records">How many there are.</param>
/// <param name="Appended">How many were appended to the topic.</param>
/// <param name="Present">How many the topic already had, because their producers had sent them again.</param>
/// <param name="Partitions">How many partitions they are in.</param>
/// <param name="PartitionsDone">How many of these partitions are reconciled.</param>
public sealed record ForkResource(
    string Tenant, string Topic, string Fork, string Region, string State, long Records, long Appended, long Present, int Partitions,
    int PartitionsDone)
{
    /// <summary>In the answer to a request to reconcile: nothing was appended, and the counts are those of an earlier request.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool WasReconciled { get; init; }
}

/// <summary>Answer of `GET /v1/differences`: the guarantees that new mirrors or a move would lack on Apache Kafka, one sentence each.</summary>
public sealed record DifferenceList(string[] Differences);

/// <summary>The JSON of moves: camelCase, nulls left out.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(MoveBody))]
[JsonSerializable(typeof(MoveList))]
[JsonSerializable(typeof(ForkResource))]
[JsonSerializable(typeof(FailoverPlan))]
[JsonSerializable(typeof(DifferenceList))]
public sealed partial class MoveJson : JsonSerializerContext;
