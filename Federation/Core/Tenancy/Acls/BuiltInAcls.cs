namespace Federation.Core.Tenancy.Acls;

/// <summary>What the principals of a tenant may do with a resource that has no ACL.</summary>
public enum AclDefault
{
    /// <summary>Everything, as with Kafka's allow.everyone.if.no.acl.found=true.</summary>
    Allow,

    /// <summary>Nothing.</summary>
    Deny,
}

/// <summary>
/// The entries with which the ledger stores a tenant's <see cref="AclDefault"/> and its closed resources. They have the form of ACLs, so
/// that gateways of release d0d43aa enforce them too. They are invalid as ACLs, so no user can have added one, and they are not listed.
/// </summary>
internal static class BuiltInAcls
{
    /// <summary>The principal of the ACLs with which an import closes resources. They deny, so a client gains nothing by it.</summary>
    public const string Nobody = Acl.UserPrefix + "deny-if-no-acl-found";

    private const string Closer = "Federation:closed";

    /// <summary>The resource types that gateways check.</summary>
    public static readonly AclResource[] Types = [AclResource.Topic, AclResource.Group, AclResource.TransactionalId, AclResource.Cluster];

    /// <summary><see cref="AclDefault.Deny"/>. The empty prefix gives every resource an ACL, which allows only the administrator.</summary>
    public static readonly Acl[] DenyByDefault = Array.ConvertAll(
        Types, static type => new Acl(type, "", AclPattern.Prefixed, Acl.Admin, Acl.Wildcard, AclOperation.All, AclPermission.Allow));

    /// <summary><see cref="AclDefault.Allow"/> for a tenant without other entries. It applies to nothing.</summary>
    public static readonly Acl AllowByDefault = Closing(AclResource.DelegationToken, "", AclPattern.Literal);

    /// <summary>These deny by default too, but give `admin` no rights. On an imported cluster, it may be an ordinary user.</summary>
    public static readonly Acl[] CloseAll = Array.ConvertAll(
        Types, static type => Closing(type, type == AclResource.Cluster ? Acl.ClusterName : Acl.Wildcard, AclPattern.Literal));

    public static bool Contains(Acl acl) => acl.Name.Length == 0 || acl.Principal == Closer;

    /// <summary>The entry that keeps the resources of an ACL closed after its removal.</summary>
    public static Acl Closing(Acl acl) => Closing(acl.Resource, acl.Name, acl.Pattern);

    /// <summary>An ACL with the same effect as an entry that closes resources.</summary>
    public static Acl Listed(Acl closing) => closing with { Principal = Nobody };

    public static bool Closes(Acl acl) => acl.Principal == Closer && acl != AllowByDefault;

    private static Acl Closing(AclResource type, string name, AclPattern pattern) =>
        new(type, name, pattern, Closer, Acl.Wildcard, AclOperation.All, AclPermission.Deny);
}
