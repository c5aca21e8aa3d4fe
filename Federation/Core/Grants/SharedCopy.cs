using System.Collections.Immutable;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Grants;

/// <summary>The states of a <see cref="SharedCopy"/>. The control ledger stores the numbers.</summary>
public enum SharedCopyState
{
    /// <summary>The cluster may not have the topic yet.</summary>
    Creating,

    /// <summary>It has not caught up yet. Readers wait, because their offsets may be beyond its end.</summary>
    Filling,

    /// <summary>Readers use it.</summary>
    Ready,

    /// <summary>Another place has all its records, and the region deletes it.</summary>
    Deleting,
}

/// <summary>
/// The read-only copy of a shared topic on a cluster that has readers, but not the owner. The ledger knows it before it is created, and
/// until it is deleted. Immutable.
/// </summary>
/// <param name="Topic">The owner's qualified name for the topic, which the copy has too.</param>
/// <param name="TopicId">The topic's <see cref="FederatedTopic.HomeId"/>.</param>
public sealed record SharedCopy(string Cluster, string Topic, Guid TopicId, bool IsOnKafka)
{
    /// <summary>The ledger's version at its last change; 0 for a new one. A note about an earlier version is refused.</summary>
    public long Version { get; init; }

    public SharedCopyState State { get; init; }

    /// <summary>Its id on Apache Kafka; null if it has none yet, or is on Federation's brokers.</summary>
    public Guid? KafkaId { get; init; }

    /// <summary>The topic's last fencing epoch in which the copy was known to have only records of the topic.</summary>
    public long FencingEpoch { get; init; }

    /// <summary>The owner's cluster with which it was compared in that epoch; null if it has to be compared again.</summary>
    public string? Source { get; init; }

    /// <summary>The readers' offsets while a copy on Apache Kafka is replaced. Kafka deletes them with the topic.</summary>
    public ImmutableArray<SavedOffset> Offsets { get; init; } = [];

    /// <summary>From where it has last had other records than its topic; null if it never had.</summary>
    public ReplicaCut? Cut { get; init; }

    /// <summary>Its key in <see cref="FederationImage.SharedCopies"/>.</summary>
    internal string Key => KeyOf(Cluster, Topic);

    /// <summary>Its id on its cluster; null if it has none yet.</summary>
    internal Guid? Id => IsOnKafka ? KafkaId : TopicId;

    internal TenantId Owner => new(QualifiedName.Parse(Topic).Tenant);

    internal static string KeyOf(string cluster, string topic) => $"{cluster}/{topic}";
}

/// <summary>A group's committed offset in a partition, or the start offset of a share group.</summary>
/// <param name="Group">Its qualified name.</param>
public sealed record SavedOffset(string Group, bool IsShare, int Partition, long Offset, string? Metadata);
