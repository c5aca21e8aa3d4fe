using System.Text.Json.Serialization;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Federation.Core.Tenancy.Policies;

namespace Federation.Core.Homes;

public abstract partial record FederationCommand
{
    /// <summary>A command about one tenant. <see cref="TenantRules"/> decides all of them.</summary>
    /// <param name="Tenant">The tenant's name.</param>
    [JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
    [JsonDerivedType(typeof(CreateTenant), "create")]
    [JsonDerivedType(typeof(ChangeTenant), "change")]
    [JsonDerivedType(typeof(AddTenantRegion), "addRegion")]
    [JsonDerivedType(typeof(SuspendTenant), "suspend")]
    [JsonDerivedType(typeof(ResumeTenant), "resume")]
    [JsonDerivedType(typeof(RefuseWrites), "refuseWrites")]
    [JsonDerivedType(typeof(DeleteTenant), "delete")]
    [JsonDerivedType(typeof(NoteTenantRemoved), "noteRemoved")]
    [JsonDerivedType(typeof(CreateCredential), "createCredential")]
    [JsonDerivedType(typeof(RotateCredential), "rotateCredential")]
    [JsonDerivedType(typeof(RevokeCredential), "revokeCredential")]
    [JsonDerivedType(typeof(ImportPassword), "importPassword")]
    [JsonDerivedType(typeof(ChangeAcls), "changeAcls")]
    [JsonDerivedType(typeof(SetPolicy), "setPolicy")]
    [JsonDerivedType(typeof(SetLagLimits), "setLagLimits")]
    [JsonDerivedType(typeof(HoldGroup), "holdGroup")]
    [JsonDerivedType(typeof(DeleteGroup), "deleteGroup")]
    public abstract record OfTenant(string Tenant) : FederationCommand;

    /// <summary>Adds a tenant.</summary>
    /// <param name="Regions">The regions where its clients may connect; empty for all regions, including those that join later.</param>
    /// <param name="Plan">The plan that sets its limits; null: none.</param>
    public sealed record CreateTenant(string Tenant, IReadOnlyList<string> Regions, string? Plan) : OfTenant(Tenant)
    {
        /// <summary>The clusters on which it is to live, at most one of each region. In the other regions, it gets the least loaded one.</summary>
        public IReadOnlyList<string> Clusters { get; init; } = [];

        /// <summary>A cluster without tenants whose <see cref="FederatedCluster.Owner"/> it becomes; null for none.</summary>
        public string? Imports { get; init; }

        /// <summary>With <see cref="Imports"/>: its own clusters in other regions.</summary>
        internal IReadOnlyList<AddMirrorCluster> MirrorClusters { get; init; } = [];
    }

    /// <summary>Adds a tenant that is a whole, existing cluster, together with its ACLs and quotas. <see cref="Importing.ImportRules"/> decides it.</summary>
    /// <param name="Cluster">See <see cref="CreateTenant.Imports"/>.</param>
    public sealed record ImportTenant(string Tenant, string Cluster, IReadOnlyList<Acl> Acls, IReadOnlyList<SetQuotas> Quotas)
        : FederationCommand
    {
        /// <summary>The tenant's own clusters in other regions.</summary>
        public IReadOnlyList<AddMirrorCluster> MirrorClusters { get; init; } = [];

        /// <summary>Whether the cluster has allow.everyone.if.no.acl.found=true.</summary>
        public bool AllowsEveryone { get; init; }

        /// <inheritdoc cref="FederatedCluster.Excluded"/>
        public string? Excluded { get; init; }
    }

    /// <summary>Changes a tenant's regions or plan. Clients are disconnected in regions that the tenant may no longer use. Changing the plan does not change the limits.</summary>
    public sealed record ChangeTenant(string Tenant, IReadOnlyList<string> Regions, string? Plan) : OfTenant(Tenant);

    /// <summary>Lets a tenant use one more region. Changes nothing if it may use it already.</summary>
    public sealed record AddTenantRegion(string Tenant, string Region) : OfTenant(Tenant);

    /// <summary>Stops all credentials of a tenant from working until it is resumed.</summary>
    public sealed record SuspendTenant(string Tenant) : OfTenant(Tenant);

    /// <summary>Ends a suspension, and accepts writes again after <see cref="RefuseWrites"/>.</summary>
    public sealed record ResumeTenant(string Tenant) : OfTenant(Tenant);

    /// <summary>Refuses a tenant's writes until it is resumed or deleted. A suspended tenant stays suspended.</summary>
    public sealed record RefuseWrites(string Tenant) : OfTenant(Tenant);

    /// <summary>Deletes a tenant with its credentials, ACLs and quotas. All regions remove its topics and groups from their clusters, except from an imported one.</summary>
    /// <param name="WithTopics">Whether to delete its federated topics and their records too. If false, a tenant with topics is not deleted.</param>
    public sealed record DeleteTenant(string Tenant, bool WithTopics = false) : OfTenant(Tenant);

    /// <summary>A region has removed all topics and groups of a deleted tenant from its cluster.</summary>
    public sealed record NoteTenantRemoved(string Tenant, string Region, int Topics, int Groups) : OfTenant(Tenant);

    /// <summary>A command about one credential.</summary>
    /// <param name="Name">The credential's name within the tenant.</param>
    public abstract record OfCredential(string Tenant, string Name) : OfTenant(Tenant)
    {
        /// <summary>
        /// The change from which the sender derived the command; null if there is none. The ledger then applies this change to the present credential instead, so that
        /// concurrent changes do not undo each other.
        /// </summary>
        public ScramChange? Scram { get; init; }
    }

    /// <summary>Adds a credential. The host generates the password, and passes only the keys derived from it.</summary>
    public sealed record CreateCredential(string Tenant, string Name, string Principal, CredentialSecrets Secrets) : OfCredential(Tenant, Name);

    /// <summary>Replaces a credential's password.</summary>
    /// <param name="OverlapMs">For how long the previous password still works.</param>
    public sealed record RotateCredential(string Tenant, string Name, CredentialSecrets Secrets, long OverlapMs) : OfCredential(Tenant, Name)
    {
        /// <summary>Whether the password from before the last rotation may end earlier than promised. No overlap implies that.</summary>
        public bool EndsPrevious { get; init; }
    }

    /// <summary>Removes a credential. Connections that signed in with it are closed.</summary>
    public sealed record RevokeCredential(string Tenant, string Name) : OfCredential(Tenant, Name);

    /// <summary>Lets a user keep the password of an earlier cluster. Connected clients stay connected.</summary>
    public sealed record ImportPassword(string Tenant, string Name, ImportedPassword Password) : OfTenant(Tenant)
    {
        /// <summary>The secrets of a new credential, if the user has none; null: such a user is refused.</summary>
        public CredentialSecrets? IfMissing { get; init; }

        /// <summary>If a gateway has learned the password: the credential's generation when the cluster accepted it.</summary>
        public long? CheckedGeneration { get; init; }
    }

    /// <summary>Adds and removes ACLs of a tenant. Adding an ACL that exists, or removing one that does not, changes nothing.</summary>
    public sealed record ChangeAcls(string Tenant, IReadOnlyList<Acl> Added, IReadOnlyList<Acl> Removed) : OfTenant(Tenant)
    {
        /// <summary>The tenant's new default. Null: it stays, and the tenant's first ACL sets <see cref="AclDefault.Deny"/>.</summary>
        public AclDefault? Default { get; init; }
    }

    /// <summary>Sets and removes rules for a tenant's topics: all of them or none.</summary>
    /// <param name="Topic">The topic; empty: all topics that do not have the same rule themselves.</param>
    /// <param name="Rules">The new rules.</param>
    /// <param name="Removed">The names of rules to remove.</param>
    public sealed record SetPolicy(string Tenant, string Topic, TopicPolicy Rules, IReadOnlyList<string> Removed) : OfTenant(Tenant);

    /// <summary>Tenants were used on a day. <see cref="UseRules"/> decides which of these uses the ledger does not have yet.</summary>
    /// <param name="Day">In days since the Unix epoch.</param>
    /// <param name="Uses">At most <see cref="TenantLimits.MaxUsesPerCommand"/>.</param>
    public sealed record NoteUses(int Day, IReadOnlyList<TenantUse> Uses) : FederationCommand;
}
