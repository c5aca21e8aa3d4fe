using System.Net;
using Federation.Core.Tenancy.Acls;

namespace Federation.Core.Importing;

/// <summary>
/// Turns the ACLs of a Kafka cluster into a tenant's, so that no principal gains a right. If resources without ACLs are open, leaving
/// out an ACL is not enough: its resource has to stay closed, and a Deny has to be replaced by a wider one. Pure.
/// </summary>
internal sealed class AclImport(string tenant, AuthorizerSettings settings, ImportNotes notes)
{
    private readonly List<Acl> _acls = [];

    /// <summary>The tenant's ACLs.</summary>
    public IReadOnlyList<Acl> Plan(ClusterContents contents)
    {
        if (contents.Acls is null)
        {
            notes.Add(
                null, "The cluster has no authorizer, so the tenant has no ACLs, and each of its credentials may use all topics and groups.",
                $"`fed acl add --tenant {tenant}` restricts them.");
            return [];
        }

        NoteSettings(contents);
        _acls.AddRange(settings.AllowsEveryone ? [] : BuiltInAcls.Types.Select(static type => Closing(Every(type))));
        foreach (var acl in contents.Acls)
        {
            Add(acl);
        }

        AddSuperUsers();
        foreach (var acl in _acls.Where(static acl => acl.Host != Acl.Wildcard))
        {
            notes.Add(
                Text(acl), "ACLs for a host apply to the address from which a client reaches the gateway.",
                "If a load balancer is in between, let it send the PROXY protocol, or change these ACLs.");
        }

        return [.. _acls.Distinct()];
    }

    private static string Text(Acl acl) => $"ACL {acl.Describe()}";

    private static Acl Closing(Target target) => target.Grant(BuiltInAcls.Nobody, AclPermission.Deny);

    private static Target Every(AclResource type) => new(type, type == AclResource.Cluster ? Acl.ClusterName : Acl.Wildcard, AclPattern.Literal);

    /// <summary>The resources of an ACL, or more of them if a tenant's ACL cannot name these.</summary>
    private static Target TargetOf(Acl acl) =>
        acl.Resource == AclResource.Cluster || acl.Name.Length == 0 || acl.Pattern is not (AclPattern.Literal or AclPattern.Prefixed) ? Every(acl.Resource)
        : acl.Name.Length <= AclSet.MaxNameChars ? new(acl.Resource, acl.Name, acl.Pattern)
        : new(acl.Resource, acl.Name[..(AclSet.MaxNameChars - (char.IsHighSurrogate(acl.Name[AclSet.MaxNameChars - 1]) ? 1 : 0))], AclPattern.Prefixed);

    private static bool IsRange(string host) => host.Contains('/', StringComparison.Ordinal);

    /// <summary>Kafka compares hosts as texts, and writes all eight parts of a client's IPv6 address. Gateways also accept other spellings.</summary>
    private static bool IsOtherSpelling(string host) => host.Contains(':', StringComparison.Ordinal) && IPAddress.TryParse(host, out var address)
        && host != string.Join(':', address.GetAddressBytes().Chunk(2).Select(static part => $"{(part[0] << 8) | part[1]:x}"));

    private static string? WhyNotKept(Acl acl) =>
        !acl.Principal.StartsWith(Acl.UserPrefix, StringComparison.Ordinal) ? "A tenant has only principals of the type User"
        : IsRange(acl.Host) ? "The host of a tenant's ACL is one address, not a range"
        : acl.Permission == AclPermission.Allow && IsOtherSpelling(acl.Host) ? "Kafka writes IPv6 addresses in another way, so this host has never matched a client"
        : acl.WhyInvalid();

    private void Add(Acl acl)
    {
        if (!BuiltInAcls.Types.Contains(acl.Resource))
        {
            notes.Add(
                Text(acl), "Not imported: gateways have no delegation tokens, and check only topics, groups, transactional ids and the cluster.",
                "Give clients that use such tokens a credential.");
            return;
        }

        if (WhyNotKept(acl) is not { } why)
        {
            _acls.Add(acl);
            return;
        }

        var target = TargetOf(acl);

        // Only the cluster's authorizer knows which users belong to a principal of another type, such as a group.
        var isOneUser = acl.Principal.StartsWith(Acl.UserPrefix, StringComparison.Ordinal) && acl.Principal.Length <= AclSet.MaxNameChars;
        var wider = target.Grant(isOneUser ? acl.Principal : Acl.EveryUser, AclPermission.Deny) with
        {
            Operation = acl.Operation, Host = IsRange(acl.Host) ? Acl.Wildcard : acl.Host,
        };
        if (acl.Permission == AclPermission.Deny && wider.WhyInvalid() is null)
        {
            _acls.Add(wider);
            notes.Add($"{Text(acl)}, now {wider.Describe()}", $"Replaced by an ACL that denies more. {why}.", "If it denies too much, replace it with `fed acl add` and `fed acl remove`.");
            return;
        }

        _acls.AddRange(settings.AllowsEveryone ? [Closing(target)] : []);
        notes.Add(
            Text(acl), $"Not imported. {why}.",
            acl.Permission == AclPermission.Deny
                ? $"Before you hand out the credentials, add an ACL for each user that it has denied: `fed acl add --tenant {tenant} --deny`."
                : $"Add an ACL for each user that needs it: `fed acl add --tenant {tenant}`.");
    }

    /// <summary>A super user gets all operations wherever ACLs exist. An ACL for "*" would also close the resources that are open.</summary>
    private void AddSuperUsers()
    {
        var closed = _acls.Select(TargetOf).Distinct().GroupBy(static target => target.Resource)
            .SelectMany(static type => type.Contains(Every(type.Key)) ? [Every(type.Key)] : type.ToList()).ToList();
        foreach (var user in settings.SuperUsers)
        {
            if (_acls.Exists(acl => acl.Permission == AclPermission.Deny && (acl.Principal == user || acl.Principal == Acl.EveryUser)))
            {
                notes.Add(user, "A tenant has no super users, so ACLs that deny now apply to these, too.", $"`fed acl list --tenant {tenant}` shows them.");
            }

            _acls.AddRange(closed.Select(target => target.Grant(user, AclPermission.Allow)));
        }
    }

    private void NoteSettings(ClusterContents contents)
    {
        var again = $"After the import, `fed tenant delete {tenant}` releases the cluster, and you can import it again.";
        if (!settings.AllowsEveryone && contents.AuthorizerSettings.Contains(ClusterContents.AllowEveryoneSetting))
        {
            notes.Add(
                null, $"The brokers set {ClusterContents.AllowEveryoneSetting}, and Kafka hides its value. It is taken as false, so no principal may use a resource without ACLs.",
                $"If it is true, add --allow-everyone-if-no-acl-found. {again}");
        }

        if (settings.SuperUsers.Count == 0 && contents.AuthorizerSettings.Contains(ClusterContents.SuperUsersSetting))
        {
            notes.Add(
                null, $"The brokers set {ClusterContents.SuperUsersSetting}, and Kafka hides its value. So super users have only the rights that ACLs give them.",
                $"Name those that applications or administrators use with --super-user, or give them ACLs later with `fed acl add --tenant {tenant}`.");
        }
    }

    /// <summary>The resources that an ACL is about.</summary>
    private readonly record struct Target(AclResource Resource, string Name, AclPattern Pattern)
    {
        /// <summary>An ACL for all operations, from all hosts.</summary>
        public Acl Grant(string principal, AclPermission permission) => new(Resource, Name, Pattern, principal, Acl.Wildcard, AclOperation.All, permission);
    }
}
