using System.Collections.Immutable;
using System.Net;

namespace Federation.Core.Tenancy.Acls;

/// <summary>
/// The ACLs of one tenant, evaluated like Kafka's authorizer: a principal needs an ACL that allows the operation, and none that denies it.
/// <see cref="Default"/> decides about resources without ACLs. Immutable.
/// </summary>
public sealed class AclSet
{
    public const int MaxAcls = 10_000;
    public const int MaxNameChars = 249;

    /// <summary>A tenant before its first ACL.</summary>
    public static readonly AclSet Empty = new(ImmutableHashSet<Acl>.Empty);

    // Indexed by type, pattern and name, because a tenant may have thousands of ACLs and every request is checked.
    private readonly Dictionary<(AclResource, AclPattern, string), List<Acl>> _byName = [];
    private readonly Dictionary<AclResource, int[]> _prefixLengths = [];

    private AclSet(ImmutableHashSet<Acl> all)
    {
        Stored = all;
        All = all.Except(all.Where(BuiltInAcls.Contains));
        Count = All.Count + all.Count(BuiltInAcls.Closes);
        HasAdmin = Array.TrueForAll(BuiltInAcls.DenyByDefault, all.Contains);
        var isAllClosed = Array.TrueForAll(BuiltInAcls.CloseAll, one => all.Contains(one) || all.Contains(BuiltInAcls.Listed(one)));
        Default = HasAdmin || isAllClosed ? AclDefault.Deny : all.IsEmpty ? null : AclDefault.Allow;
        AllowsAll = Count == 0 && !HasAdmin;
        NamesHosts = all.Any(static acl => acl.Host != Acl.Wildcard);
        foreach (var acl in all)
        {
            var key = (acl.Resource, acl.Pattern, acl.Name);
            if (!_byName.TryGetValue(key, out var acls))
            {
                _byName.Add(key, acls = []);
            }

            acls.Add(acl with { Host = HostOf(acl) });
        }

        foreach (var type in all.Where(static acl => acl.Pattern == AclPattern.Prefixed).GroupBy(static acl => acl.Resource))
        {
            _prefixLengths.Add(type.Key, [.. type.Select(static acl => acl.Name.Length).Distinct()]);
        }
    }

    /// <summary>All ACLs, in no particular order.</summary>
    public ImmutableHashSet<Acl> All { get; }

    /// <summary>What the ledger stores: <see cref="All"/> and the <see cref="BuiltInAcls"/>.</summary>
    public ImmutableHashSet<Acl> Stored { get; }

    /// <summary>Null before the tenant's first ACL: all resources are open, and that ACL will set <see cref="AclDefault.Deny"/>.</summary>
    public AclDefault? Default { get; }

    /// <summary>Whether <see cref="Allows"/> is always true.</summary>
    public bool AllowsAll { get; }

    /// <summary>Whether <see cref="Acl.Admin"/> is a super user. Neither an upgrade nor an import makes it one.</summary>
    internal bool HasAdmin { get; }

    /// <summary>The ACLs and the closed resources, for <see cref="MaxAcls"/>.</summary>
    internal int Count { get; }

    /// <summary>The resources that stay closed although their ACLs were removed, each as an ACL with the same effect.</summary>
    internal IEnumerable<Acl> Closed => Stored.Where(BuiltInAcls.Closes).Select(BuiltInAcls.Listed);

    /// <summary>Whether what a principal may do can depend on the client's address.</summary>
    public bool NamesHosts { get; }

    public AclSet With(IEnumerable<Acl> added) => Changed(Stored.Union(added));

    public AclSet Without(IEnumerable<Acl> removed) => Changed(Stored.Except(removed));

    /// <summary>
    /// Whether a principal may change ACLs, passwords or quotas, with which it could give itself any right. A cluster without ACLs is not
    /// open for that: only <see cref="Acl.Admin"/> may.
    /// </summary>
    public bool AllowsToManage(string principal, string host, AclOperation operation) => About(AclResource.Cluster, Acl.ClusterName).Any()
        ? Allows(principal, host, operation, AclResource.Cluster, Acl.ClusterName)
        : principal == Acl.Admin;

    /// <summary>Whether a principal may do something with a resource.</summary>
    /// <param name="principal">The principal, including "User:".</param>
    /// <param name="host">The client's address.</param>
    /// <param name="otherName">A second name of the resource. ACLs for either name apply.</param>
    public bool Allows(string principal, string host, AclOperation operation, AclResource resource, string name, string? otherName = null)
    {
        if (AllowsAll || (HasAdmin && principal == Acl.Admin))
        {
            return true;
        }

        var isFound = false;
        var isAllowed = false;
        foreach (var acls in otherName is null ? About(resource, name) : About(resource, name).Concat(About(resource, otherName)))
        {
            isFound = true;
            foreach (var acl in acls)
            {
                if ((acl.Principal != principal && acl.Principal != Acl.EveryUser) || (acl.Host != host && acl.Host != Acl.Wildcard))
                {
                    continue;
                }

                if (acl.Permission == AclPermission.Deny && (acl.Operation == operation || acl.Operation == AclOperation.All))
                {
                    return false;
                }

                isAllowed |= acl.Permission == AclPermission.Allow && Implies(acl.Operation, operation);
            }
        }

        return isAllowed || !isFound;
    }

    /// <summary>Whether the ACL's name and pattern match a resource of this name. Does not compare the resource type.</summary>
    public static bool Applies(Acl acl, string name) =>
        acl.Pattern == AclPattern.Prefixed ? name.StartsWith(acl.Name, StringComparison.Ordinal) : acl.Name == name || acl.Name == Acl.Wildcard;

    /// <summary>
    /// The ACL's host as a client's address is written. Kafka writes IPv6 addresses in full, and so do ACLs that were made for it: 0:0:0:0:0:0:0:1 is ::1.
    /// </summary>
    private static string HostOf(Acl acl) => acl.Host.Contains(':') && IPAddress.TryParse(acl.Host, out var address) ? address.ToString() : acl.Host;

    /// <summary>Whether an allowed operation includes another one.</summary>
    private static bool Implies(AclOperation allowed, AclOperation wanted) =>
        allowed == wanted || allowed == AclOperation.All
        || (wanted == AclOperation.Describe && allowed is (AclOperation.Read or AclOperation.Write or AclOperation.Delete or AclOperation.Alter))
        || (wanted == AclOperation.DescribeConfigs && allowed == AclOperation.AlterConfigs);

    private AclSet Changed(ImmutableHashSet<Acl> stored) => stored.Count == Stored.Count ? this : new(stored);

    private IEnumerable<List<Acl>> About(AclResource resource, string name)
    {
        if (_byName.TryGetValue((resource, AclPattern.Literal, name), out var literal))
        {
            yield return literal;
        }

        if (name != Acl.Wildcard && _byName.TryGetValue((resource, AclPattern.Literal, Acl.Wildcard), out var every))
        {
            yield return every;
        }

        foreach (var length in _prefixLengths.GetValueOrDefault(resource) ?? [])
        {
            if (length <= name.Length && _byName.TryGetValue((resource, AclPattern.Prefixed, name[..length]), out var prefixed))
            {
                yield return prefixed;
            }
        }
    }
}
