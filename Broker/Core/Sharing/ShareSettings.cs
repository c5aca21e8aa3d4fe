using Broker.Core.Configs;
using Broker.Core.Groups;
using Protocol.Wire.Records;

namespace Broker.Core.Sharing;

/// <summary>The effective settings with which partitions deliver records to one share group. Immutable.</summary>
public sealed record ShareSettings
{
    /// <summary>share.record.lock.duration.ms.</summary>
    public int LockMs { get; init; } = 30_000;

    /// <summary>share.delivery.count.limit.</summary>
    public int DeliveryLimit { get; init; } = 5;

    /// <summary>share.partition.max.record.locks: while so many records were delivered and are not done, no new ones are delivered.</summary>
    public int MaxInFlight { get; init; } = 2000;

    /// <summary>share.renew.acknowledge.enable.</summary>
    public bool AllowsRenewal { get; init; } = true;

    /// <summary>share.isolation.level is read_committed.</summary>
    public bool ReadsCommitted { get; init; }

    /// <summary>share.auto.offset.reset: how far back a new group begins. 0 for the latest record, and the largest number for the earliest.</summary>
    public long StartsBackMs { get; init; }

    /// <summary>The dead-letter topic; empty for none.</summary>
    public string DeadLetterTopic { get; init; } = "";

    /// <summary>The group has chosen to drop records at the delivery limit, with an empty name for its dead-letter topic.</summary>
    public bool DropsAtLimit { get; init; }

    /// <summary>Whether dead letters have the key, value and headers of their records.</summary>
    public bool CopiesRecords { get; init; } = true;

    internal ShareBug Bug { get; init; }

    /// <summary>The settings of a group.</summary>
    public static ShareSettings Of(GroupCluster cluster, string groupId) => new()
    {
        LockMs = cluster.Number(groupId, "share.record.lock.duration.ms"),
        DeliveryLimit = cluster.Number(groupId, "share.delivery.count.limit"),
        MaxInFlight = cluster.Number(groupId, "share.partition.max.record.locks"),
        AllowsRenewal = cluster.Setting(groupId, "share.renew.acknowledge.enable") == "true",
        ReadsCommitted = cluster.Setting(groupId, "share.isolation.level") == "read_committed",
        StartsBackMs = cluster.Setting(groupId, "share.auto.offset.reset") is var reset && reset == "earliest" ? long.MaxValue : OffsetResetDuration.Read(reset) ?? 0,
        DeadLetterTopic = cluster.Setting(groupId, DeadLetter.TopicSetting),
        DropsAtLimit = cluster.IsSet(groupId, DeadLetter.TopicSetting) && cluster.Setting(groupId, DeadLetter.TopicSetting).Length == 0,
        CopiesRecords = cluster.Setting(groupId, DeadLetter.CopySetting) == "true",
    };

    /// <summary>
    /// Whether a record is done without a dead letter. A member gives a record up by rejecting it. But a record also reaches the limit
    /// when members crash or their database is down, so it waits unless the group has chosen otherwise.
    /// </summary>
    public bool Drops(RecordState state) =>
        DeadLetterTopic.Length == 0 && (state == RecordState.Rejected || (state == RecordState.Exhausted && DropsAtLimit));
}

/// <summary>Bugs that tests switch on, to show that the simulator finds them. Production code never sets one.</summary>
internal enum ShareBug
{
    None,

    /// <summary>An acknowledgement is answered before it is stored.</summary>
    AnsweredBeforeStored,

    /// <summary>A record is done although its dead letter was not stored.</summary>
    SkippedBeforeParked,

    /// <summary>A member may acknowledge records that another one has acquired.</summary>
    AnyMemberAcknowledges,

    /// <summary>Locks never expire.</summary>
    LocksStay,

    /// <summary>Acquired records are stored as done.</summary>
    AcquiredStoredAsDone,

    /// <summary>The last attempt is made together with other records.</summary>
    LastAttemptInBatch,
}
