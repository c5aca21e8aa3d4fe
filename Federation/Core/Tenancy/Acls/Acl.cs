namespace Federation.Core.Tenancy.Acls;

/// <summary>The operation that an ACL allows or denies, with Kafka's numbers.</summary>
public enum AclOperation : sbyte
{
    Unknown = 0,

    /// <summary>In filters: every operation.</summary>
    Any = 1,
    All = 2,
    Read = 3,
    Write = 4,
    Create = 5,
    Delete = 6,
    Alter = 7,
    Describe = 8,
    ClusterAction = 9,
    DescribeConfigs = 10,
    AlterConfigs = 11,
    IdempotentWrite = 12,
    CreateTokens = 13,
    DescribeTokens = 14,
    TwoPhaseCommit = 15,
}

/// <summary>Whether an ACL allows or denies, with Kafka's numbers.</summary>
public enum AclPermission : sbyte
{
    Unknown = 0,

    /// <summary>In filters: both.</summary>
    Any = 1,
    Deny = 2,
    Allow = 3,
}

/// <summary>How the name in an ACL selects resources, with Kafka's numbers.</summary>
public enum AclPattern : sbyte
{
    Unknown = 0,

    /// <summary>In filters: literal and prefixed ACLs with exactly this name.</summary>
    Any = 1,

    /// <summary>In filters: every ACL that applies to a resource of this name.</summary>
    Match = 2,

    /// <summary>The resource with this name; "*" is every resource of the type.</summary>
    Literal = 3,

    /// <summary>The resources whose names begin with this one.</summary>
    Prefixed = 4,
}

/// <summary>The resource type of an ACL, with Kafka's numbers.</summary>
public enum AclResource : sbyte
{
    Unknown = 0,

    /// <summary>In filters: every kind.</summary>
    Any = 1,
    Topic = 2,
    Group = 3,

    /// <summary>The virtual cluster as a whole; its name is "kafka-cluster".</summary>
    Cluster = 4,
    TransactionalId = 5,
    DelegationToken = 6,
    User = 7,
}

/// <summary>One ACL of a tenant: allows or denies a principal an operation on some of the tenant's resources. Names are without the tenant's prefix.</summary>
/// <param name="Name">The resource's name or prefix, depending on <paramref name="Pattern"/>.</param>
/// <param name="Principal">"User:" and the principal's name; "User:*" is every principal of the tenant.</param>
/// <param name="Host">The client's address, or "*".</param>
public sealed record Acl(
    AclResource Resource, string Name, AclPattern Pattern, string Principal, string Host, AclOperation Operation, AclPermission Permission)
{
    public const string Wildcard = "*";
    public const string UserPrefix = "User:";
    public const string EveryUser = "User:*";
    public const string ClusterName = "kafka-cluster";

    /// <summary>The principal of a tenant's first credential.</summary>
    public const string Admin = "User:admin";

    /// <summary>The ACL in one line, for operators.</summary>
    public string Describe() => $"{Permission} {Principal} {Operation} {Resource} {Name}{(Pattern == AclPattern.Prefixed ? "*" : "")}{(Host == Wildcard ? "" : $" from {Host}")}";

    /// <summary>The reason why the ACL is invalid; null if it is valid.</summary>
    public string? WhyInvalid() =>
        Resource is <= AclResource.Any or > AclResource.User ? $"ACLs are not about resource type {(sbyte)Resource}"
        : Pattern is not (AclPattern.Literal or AclPattern.Prefixed) ? "The pattern type of an ACL is literal or prefixed"
        : Operation is <= AclOperation.Any or > AclOperation.TwoPhaseCommit ? $"There is no operation {(sbyte)Operation}"
        : Permission is not (AclPermission.Allow or AclPermission.Deny) ? "An ACL allows or denies"
        : Name.Length is 0 or > AclSet.MaxNameChars ? $"The name of a resource has 1 to {AclSet.MaxNameChars} characters"
        : Resource == AclResource.Cluster && Name != ClusterName ? $"The only valid name for the CLUSTER resource is {ClusterName}"
        : !Principal.StartsWith(UserPrefix, StringComparison.Ordinal) || Principal.Length > AclSet.MaxNameChars ? "A principal is 'User:' and a name"
        : Host.Length is 0 or > AclSet.MaxNameChars ? "The host of an ACL is an address or *"
        : null;
}

/// <summary>Selects ACLs, as Kafka's DescribeAcls and DeleteAcls do. Null matches everything.</summary>
public sealed record AclFilter(
    AclResource Resource, string? Name, AclPattern Pattern, string? Principal, string? Host, AclOperation Operation, AclPermission Permission)
{
    public bool Matches(Acl acl) =>
        (Resource == AclResource.Any || Resource == acl.Resource)
        && (Operation == AclOperation.Any || Operation == acl.Operation)
        && (Permission == AclPermission.Any || Permission == acl.Permission)
        && (Principal is null || Principal == acl.Principal)
        && (Host is null || Host == acl.Host)
        && MatchesName(acl);

    private bool MatchesName(Acl acl) => Pattern switch
    {
        AclPattern.Any => Name is null || Name == acl.Name,
        AclPattern.Match => Name is null || AclSet.Applies(acl, Name),
        _ => Pattern == acl.Pattern && (Name is null || Name == acl.Name),
    };
}
