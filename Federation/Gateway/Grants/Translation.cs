using Federation.Core.Tenancy;

namespace Federation.Gateway.Grants;

/// <summary>A connection's names and topic ids, together with some attached topics. A request and its answer use the same one.</summary>
internal sealed class Translation(TenantView own, TopicIdTable ids, AttachedTopics attached)
{
    public TenantView View { get; } = attached.IsEmpty ? own : own with { Names = own.Names.With(attached) };

    public AnswerFilter Filter => field ??= new(View);

    /// <inheritdoc cref="TopicIdTable.ToTenant"/>
    public Func<Guid, Guid> IdToTenant { get; } =
        attached.IsEmpty ? ids.ToTenant : id => ids.ToTenant(attached.ByClusterId(id)?.AliasId ?? id);

    /// <inheritdoc cref="TopicIdTable.ToCluster"/>
    public Func<Guid, Guid> IdToCluster { get; } = attached.IsEmpty ? ids.ToCluster : id =>
    {
        var decrypted = ids.ToCluster(id);
        return attached.ByAliasId(decrypted)?.ClusterId ?? decrypted;
    };
}
