using System.Collections.Immutable;
using Federation.Core.Tenancy;

namespace Federation.Gateway.Grants;

/// <summary>A connection's names and topic ids, together with some attached topics. A request and its answer use the same one.</summary>
/// <param name="swaps">See <see cref="ShownIds.SwapsIn"/>.</param>
internal sealed class Translation(TenantView own, TopicIdTable ids, ImmutableDictionary<Guid, Guid> swaps, AttachedTopics attached)
{
    public TenantView View { get; } = attached.IsEmpty ? own : own with { Names = own.Names.With(attached) };

    public AnswerFilter Filter => field ??= new(View);

    /// <summary>What a session with a broker depends on. When that changes, the session has to name its partitions again.</summary>
    public (ImmutableDictionary<Guid, Guid> Swaps, AttachedTopics Attached) Topics => (swaps, attached);

    /// <summary>Converts the cluster's id to the tenant's.</summary>
    public Func<Guid, Guid> IdToTenant => field ??= id => ids.Encrypt(attached.ByClusterId(id)?.AliasId ?? Swap(id));

    /// <summary>Converts the tenant's id to the cluster's.</summary>
    public Func<Guid, Guid> IdToCluster => field ??= id =>
    {
        var shown = ids.Decrypt(id);
        return attached.ByAliasId(shown)?.ClusterId ?? Swap(shown);
    };

    public Translation With(AttachedTopics others) => new(own, ids, swaps, others);

    private Guid Swap(Guid id) => swaps.TryGetValue(id, out var other) ? other : id;
}
