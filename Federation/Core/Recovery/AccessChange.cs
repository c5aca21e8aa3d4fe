using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.SignOn;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Kernel;
using Kernel.Ids;

namespace Federation.Core.Recovery;

/// <summary>What a change of access is about. The control ledger stores the numbers.</summary>
public enum AccessKind
{
    Tenant,
    Credential,
    Acl,
    Grant,
    SignInRule,
}

/// <summary>One thing that gives access.</summary>
/// <param name="Tenant">For a grant, its reader. Empty for a rule.</param>
/// <param name="Incarnation">See <see cref="TenantAccount.Incarnation"/>.</param>
/// <param name="Name">That of the credential or the rule, or the granted topic's name on the clusters.</param>
public sealed record AccessSubject(AccessKind Kind, string Tenant, int Incarnation, string Name = "", Acl? Acl = null);

/// <summary>
/// A change that may have taken access away. Each copy of the ledger remembers the last ones, so that it can give them to a ledger that
/// has lost them (<see cref="LostChanges"/>). Immutable.
/// </summary>
public sealed record AccessChange(LedgerStamp At, AccessSubject Subject)
{
    /// <summary>The tenant's new state.</summary>
    public TenantState State { get; init; }

    /// <summary>The ACL was added. That can close a resource, or keep it closed when another ACL is removed.</summary>
    public bool IsAdded { get; init; }

    /// <summary>The new rule; null if it was removed.</summary>
    public SignInRule? Rule { get; init; }

    /// <summary>The credential at the end of the lost changes; null if it was revoked. An image does not store it.</summary>
    public Credential? Credential { get; init; }

    /// <summary>Remembers the changes of a record. Call it before the record is applied, and after the version has risen.</summary>
    internal static FederationImage Remember(FederationImage image, FederationRecord record) =>
        // Before the first generation, processes of release d0d43aa may run. Their snapshots would lack the changes.
        !image.Generations.IsEmpty && Of(image, record) is { } changes ? Add(image, changes) : image;

    internal static FederationImage Add(FederationImage image, IEnumerable<AccessChange> changes) => changes.ToList() is [_, ..] added
        ? image with { AccessChanges = [.. image.AccessChanges.Concat(added).TakeLast(Limits.MaxLedgerAccessChanges)] }
        : image;

    private static IEnumerable<AccessChange>? Of(FederationImage image, FederationRecord record) => record switch
    {
        FederationRecord.TenantStateChanged changed => [Of(image, AccessKind.Tenant, changed.Tenant) with { State = changed.State }],
        FederationRecord.CredentialRevoked revoked => [Of(image, AccessKind.Credential, revoked.Tenant, revoked.Name)],
        FederationRecord.CredentialRotated rotated => [Of(image, AccessKind.Credential, rotated.Tenant, rotated.Name)],
        FederationRecord.AclsChanged acls => OfAcls(image, acls),
        FederationRecord.GrantEnded ended => OfGrants(image, [ended.Grant]),
        FederationRecord.TopicLeaving topic => OfGrants(image, image.GrantsOf(QualifiedName.Of(topic.Tenant, topic.Name))),
        FederationRecord.SignInRulesChanged rules => OfRules(image, rules),
        _ => null,
    };

    private static IEnumerable<AccessChange> OfAcls(FederationImage image, FederationRecord.AclsChanged acls) =>
        acls.Removed.Select(acl => Of(image, AccessKind.Acl, acls.Tenant, acl: acl))
            .Concat(acls.Added.Select(acl => Of(image, AccessKind.Acl, acls.Tenant, acl: acl) with { IsAdded = true }));

    private static IEnumerable<AccessChange> OfGrants(FederationImage image, IEnumerable<TopicGrant> ended) =>
        ended.Select(grant => Of(image, AccessKind.Grant, grant.Reader, grant.ClusterName));

    private static IEnumerable<AccessChange> OfRules(FederationImage image, FederationRecord.SignInRulesChanged rules) =>
        rules.Removed.Select(name => Of(image, AccessKind.SignInRule, "", name))
            .Concat(rules.Set.Select(rule => Of(image, AccessKind.SignInRule, "", rule.Name) with { Rule = rule }));

    private static AccessChange Of(FederationImage image, AccessKind kind, string tenant, string name = "", Acl? acl = null) =>
        new(LedgerHistory.Of(image).Last(), new(kind, tenant, image.Tenants.Find(tenant)?.Incarnation ?? 0, name, acl));
}
