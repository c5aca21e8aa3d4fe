using System.Text.Json.Serialization;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Federation.Core.Tenancy.Policies;

namespace Federation.Core.Homes;

public abstract partial record FederationRecord
{
    /// <summary>A record about a tenant. <see cref="TenantRules"/> applies all of them.</summary>
    /// <param name="Tenant">The tenant's name.</param>
    [JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
    [JsonDerivedType(typeof(TenantCreated), "created")]
    [JsonDerivedType(typeof(TenantChanged), "changed")]
    [JsonDerivedType(typeof(TenantStateChanged), "state")]
    [JsonDerivedType(typeof(TenantRemoved), "removed")]
    [JsonDerivedType(typeof(CredentialCreated), "credentialCreated")]
    [JsonDerivedType(typeof(CredentialRotated), "credentialRotated")]
    [JsonDerivedType(typeof(CredentialRevoked), "credentialRevoked")]
    [JsonDerivedType(typeof(PasswordImported), "passwordImported")]
    [JsonDerivedType(typeof(AclsChanged), "acls")]
    [JsonDerivedType(typeof(LocalLossClosed), "localLossClosed")]
    [JsonDerivedType(typeof(PolicySet), "policy")]
    [JsonDerivedType(typeof(GroupChanged), "group")]
    [JsonDerivedType(typeof(ClientsRouted), "clients")]
    [JsonDerivedType(typeof(DrillBegun), "drillBegun")]
    [JsonDerivedType(typeof(DrillAdvanced), "drillAdvanced")]
    [JsonDerivedType(typeof(DrillStopped), "drillStopped")]
    public abstract record OfTenant(string Tenant) : FederationRecord;

    /// <summary>The routes of a tenant's clients have changed, or are about to.</summary>
    public sealed record ClientsRouted(string Tenant, Clients.ClientRouting Routing) : OfTenant(Tenant)
    {
        internal override bool NeedsSafeDefaults => Routing.Change is { IsAnnounced: true }
            || Routing.Routes.Standbys.Concat(Routing.Change?.Next.Standbys ?? []).Any(static rule => rule.IsDefault);
    }

    /// <summary>A tenant was created.</summary>
    public sealed record TenantCreated(string Tenant, IReadOnlyList<string> Regions, string? Plan) : OfTenant(Tenant)
    {
        /// <inheritdoc cref="TenantAccount.CreatedMs"/>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public long CreatedMs { get; init; }

        /// <inheritdoc cref="TenantAccount.IsNumbered"/>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsNumbered { get; init; }

        internal override bool NeedsSafeDefaults => IsNumbered;
    }

    /// <summary>A tenant may use other regions, or has another plan.</summary>
    public sealed record TenantChanged(string Tenant, IReadOnlyList<string> Regions, string? Plan) : OfTenant(Tenant);

    /// <summary>A tenant was suspended, made read-only, resumed or deleted.</summary>
    public sealed record TenantStateChanged(string Tenant, TenantState State) : OfTenant(Tenant)
    {
        /// <summary>For a deletion: the regions that remove nothing, because their cluster is released; null for none.</summary>
        public IReadOnlyList<string>? KeptIn { get; init; }
    }

    /// <summary>A region has removed a deleted tenant's topics and groups from its cluster: this many.</summary>
    public sealed record TenantRemoved(string Tenant, string Region, int Topics, int Groups) : OfTenant(Tenant);

    /// <summary>A tenant has a new credential.</summary>
    public sealed record CredentialCreated(string Tenant, string Name, string Principal, CredentialSecrets Secrets) : OfTenant(Tenant);

    /// <summary>A credential has a new password; the previous one works until the given time.</summary>
    public sealed record CredentialRotated(string Tenant, string Name, CredentialSecrets Secrets, long PreviousUntilMs) : OfTenant(Tenant)
    {
        /// <summary>Whether clients that signed in with the previous password stay connected.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool KeepsSessions { get; init; }
    }

    /// <summary>A credential also has the password of an earlier cluster.</summary>
    public sealed record PasswordImported(string Tenant, string Name, ImportedPassword Password) : OfTenant(Tenant);

    /// <summary>A credential was revoked.</summary>
    public sealed record CredentialRevoked(string Tenant, string Name) : OfTenant(Tenant);

    /// <summary>Entries of a tenant's <see cref="AclSet.Stored"/> were added and removed.</summary>
    public sealed record AclsChanged(string Tenant, IReadOnlyList<Acl> Added, IReadOnlyList<Acl> Removed) : OfTenant(Tenant);

    /// <summary>An operator has closed the loss reports of a topic that is not federated.</summary>
    public sealed record LocalLossClosed(string Tenant, string Topic, string Region) : OfTenant(Tenant)
    {
        internal override bool NeedsSafeDefaults => true;
    }

    /// <summary>The rules for one topic of a tenant, or with the empty name for all its topics, are now these.</summary>
    public sealed record PolicySet(string Tenant, string Topic, TopicPolicy Policy) : OfTenant(Tenant);

    /// <summary>What the ledger has about one of a tenant's consumer groups is now this.</summary>
    public sealed record GroupChanged(string Tenant, string Group, Consumers.GroupEntry Entry) : OfTenant(Tenant);

    /// <summary>Tenants were used on a day. Earlier uses of the same kind by the same principals and groups are forgotten.</summary>
    /// <param name="Day">In days since the Unix epoch.</param>
    public sealed record TenantsUsed(int Day, IReadOnlyList<TenantUse> Uses) : FederationRecord;
}
