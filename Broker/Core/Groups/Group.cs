using Kernel.Machines;

namespace Broker.Core.Groups;

/// <summary>A live group of any type. Owned by the <see cref="GroupTable"/>.</summary>
internal abstract class Group(string groupId)
{
    public string GroupId { get; } = groupId;

    /// <summary>The last append of the machine that has records of this group.</summary>
    public long LastAppend { get; set; }

    /// <inheritdoc cref="GroupListing.ExpiredMembers"/>
    public int ExpiredMembers { get; set; }

    /// <summary>The latest time among the commits of other regions that it has refused. Its own next commits come after them.</summary>
    public long RefusedMs { get; set; }

    /// <summary>Another region's commits have arrived since it last had members here. Not stored: it only saves a delay.</summary>
    public bool HasRunElsewhere { get; set; }

    public abstract GroupType Type { get; }

    /// <summary>Whether the group has no members.</summary>
    public abstract bool IsEmpty { get; }

    /// <summary>The group as ListGroups shows it.</summary>
    public abstract GroupListing Listing { get; }

    /// <summary>Whether a member may be reading the topic, so that its committed offsets must stay.</summary>
    public abstract bool IsSubscribedTo(string topic);

    /// <summary>Whether a member that has partitions still sends heartbeats. One that is gone is a member until its session ends.</summary>
    public abstract bool IsConsuming(Instant now);
}

/// <summary>The protocol that the members of a group use. ListGroups returns these names in lower case.</summary>
public enum GroupType
{
    /// <summary>JoinGroup and SyncGroup: a member assigns the partitions.</summary>
    Classic,

    /// <summary>ConsumerGroupHeartbeat (KIP-848). The group may have classic members too.</summary>
    Consumer,

    /// <summary>ShareGroupHeartbeat (KIP-932).</summary>
    Share,
}
