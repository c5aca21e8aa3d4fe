using Kernel;

namespace Federation.Core.Tenancy.Acls;

/// <summary>Something that ACLs do not let a client do. The default value stands for a topic whose id is unknown.</summary>
/// <param name="Principal">The client's principal, including "User:".</param>
/// <param name="Name">The resource's name; empty if the client must not learn it.</param>
internal readonly record struct Denial(string Principal, AclOperation Operation, AclResource Resource, string Name)
{
    /// <summary>The resource is another tenant's topic, so no ACL would help.</summary>
    public bool IsShared { get; init; }

    /// <summary>The reason for the client; null for an unknown topic.</summary>
    public string? Why => IsShared
        ? $"{(Name.Length > 0 ? $"Topic '{Name}'" : "The topic")} is shared by another tenant, and can only be read."
        : MissingAcl;

    private string? MissingAcl => Operation == AclOperation.Unknown ? null
        : $"{Principal} needs an ACL that allows {Operation} on {Resource}{(Name.Length is > 0 and <= Limits.MaxTopicNameChars ? $" '{Name}'" : "")}, and none that denies it: "
            + "`kafka-acls.sh --add` or `fed acl add` adds one.";
}
