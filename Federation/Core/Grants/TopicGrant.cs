using System.Text.Json.Serialization;
using Kernel.Ids;

namespace Federation.Core.Grants;

/// <summary>A tenant lets another one read a topic. The grant ends with the topic, and with either tenant. Immutable.</summary>
/// <param name="Owner">The topic's tenant.</param>
/// <param name="Topic">The owner's name for it.</param>
/// <param name="TopicId">Its <see cref="Homes.FederatedTopic.HomeId"/>.</param>
/// <param name="Reader">The tenant that may read it.</param>
public sealed record TopicGrant(string Owner, string Topic, Guid TopicId, string Reader)
{
    /// <summary>The reader's name for the topic; null until the reader attaches it.</summary>
    public string? Alias { get; init; }

    /// <summary>The ledger's version at which the reader has attached it; otherwise 0.</summary>
    public long AttachedAt { get; init; }

    /// <summary>The topic's name on all clusters, also on the reader's.</summary>
    [JsonIgnore]
    public string ClusterName => QualifiedName.Of(Owner, Topic);
}
