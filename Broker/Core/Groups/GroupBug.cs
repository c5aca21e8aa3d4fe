namespace Broker.Core.Groups;

/// <summary>Bugs that tests switch on, to show that the simulator finds them. Production code never sets one.</summary>
internal enum GroupBug
{
    None,

    /// <summary>A member gets a partition that another member has not revoked yet.</summary>
    AssignsBeforeRevocation,

    /// <summary>A heartbeat without partitions counts as a revocation.</summary>
    SilenceRevokes,

    /// <summary>A member learns its assignment before that is committed.</summary>
    HeartbeatBeforeCommit,

    /// <summary>Offsets are accepted with any earlier member epoch.</summary>
    StaleCommitsAccepted,

    /// <summary>The group epoch stays when a member leaves.</summary>
    LeavingKeepsEpoch,

    /// <summary>An upgrade forgets the partitions that cooperative members are still revoking.</summary>
    UpgradeForgetsOwned,

    /// <summary>New partitions of a subscribed topic cause no new assignment.</summary>
    PartitionCountIgnored,

    /// <summary>A share group's state is written by a leader that another one has replaced.</summary>
    StateEpochIgnored,

    /// <summary>A late write of a share group's state replaces a newer one.</summary>
    RevisionIgnored,

    /// <summary>All partitions of a share group make last attempts at the same time.</summary>
    TurnForAll,
}
