using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Kernel.Ids;

namespace Federation.Core.Importing;

/// <summary>A credential for a principal of an imported cluster.</summary>
/// <param name="Principal">Without "User:".</param>
/// <param name="Exists">Whether the tenant has it already.</param>
public sealed record PlannedCredential(string Name, string Principal, bool Exists);

/// <summary>What a tenant gets from the cluster that it is imported from, and what it does not get. Immutable.</summary>
/// <param name="Command">Creates the tenant with its ACLs and quotas.</param>
/// <param name="Topics">Those that the tenant's clients see, by name.</param>
/// <param name="Groups">The same for groups.</param>
public sealed record ImportPlan(
    FederationCommand.ImportTenant Command, IReadOnlyList<ListedTopic> Topics, IReadOnlyList<string> Groups, IReadOnlyList<PlannedCredential> Credentials,
    IReadOnlyList<ImportNote> Notes)
{
    /// <summary>The credential of a tenant whose cluster names no principal.</summary>
    private const string FirstCredential = "admin";

    /// <summary>Plans an import. Pure.</summary>
    /// <param name="present">The tenant, if an earlier import of this cluster has created it; else null.</param>
    public static ImportPlan Of(string tenant, string cluster, ClusterContents contents, AuthorizerSettings settings, TenantAccount? present = null)
    {
        var notes = new ImportNotes();
        foreach (var what in contents.Unlisted)
        {
            notes.Add(what, "Not imported: the cluster has no API that lists them.", "If it has some, add them with `fed acl add`, `fed quota set` and `fed credential create`.");
        }

        NoteNames(tenant, contents, notes);
        ImportExclusions.Note(contents, notes);
        var command = new FederationCommand.ImportTenant(tenant, cluster, new AclImport(tenant, settings, notes).Plan(contents), QuotaImport.Plan(tenant, contents, notes));
        if (present is not null && command.Acls.Count(acl => !present.Acls.All.Contains(acl)) is > 0 and var missing)
        {
            notes.Add(
                null, $"The tenant lacks {missing} of these ACLs. A repeated import adds none, because an operator may have removed them.",
                $"Add them with `fed acl add --tenant {tenant}`. Or release the cluster with `fed tenant delete {tenant}`, and import it again.");
        }

        var credentials = CredentialsFor(command, contents.ScramUsers.Concat(settings.SuperUsers.Select(UserOf)), present, notes);
        return new(
            command with { Excluded = contents.Excluded, AllowsEveryone = settings.AllowsEveryone },
            [.. contents.Topics.Where(static topic => !topic.IsReserved).OrderBy(static topic => topic.Name, StringComparer.Ordinal)],
            [.. contents.Groups.Where(static group => !group.IsReserved).Select(static group => group.Name).Distinct().Order(StringComparer.Ordinal)],
            credentials,
            [.. notes.ToList(), .. contents.Obstacles]);
    }

    private static string UserOf(string principal) => principal[Acl.UserPrefix.Length..];

    private static void NoteNames(string tenant, ClusterContents contents, ImportNotes notes)
    {
        const string Reserved = "Clients of the gateways do not see these, because their names are reserved.";
        const string Rename = "They stay on the cluster, and are neither mirrored nor moved. If applications use them, rename them.";
        var most = new TenantNames(new(tenant)).MaxTopicChars;
        var excluded = new ExcludedNames(contents.Excluded);
        foreach (var topic in contents.Topics.Where(topic => !excluded.Contains(topic.Name, isTopic: true)))
        {
            var subject = $"topic {topic.Name}";
            if (topic.Name == FederatedTopic.SchemaLogName)
            {
                notes.Add(
                    subject,
                    "The tenant's registry follows this log of the cluster's schema registry, and keeps the ids. "
                    + $"It creates the topic {tenant}._schemas on the cluster for that.",
                    "Keep that registry connected to the cluster. Point consumers at the tenant's registry before producers.");
            }
            else if (topic.Name == QualifiedName.Of(tenant, FederatedTopic.SchemaLogName))
            {
                notes.Add(subject, "The tenant's registry continues with these schemas from its earlier import.", "Keep this topic.");
            }
            else if (topic.IsReserved)
            {
                notes.Add(subject, Reserved, Rename);
            }
            else if (topic.Name.Length > most)
            {
                notes.Add(
                    subject, $"These work on this cluster, but cannot get mirrors or move to another one: with the tenant's prefix, a name has room for {most} characters.",
                    "Choose a shorter name for the tenant, or copy the records to a topic with a shorter name.");
            }
        }

        foreach (var group in contents.Groups.Where(group => group.IsReserved && !excluded.Contains(group.Name, isTopic: false)))
        {
            notes.Add(group.Name.Length == 0 ? "the group with the empty name" : $"group {group.Name}", Reserved, Rename);
        }
    }

    /// <summary>One credential for each principal that the cluster knows.</summary>
    private static List<PlannedCredential> CredentialsFor(FederationCommand.ImportTenant command, IEnumerable<string> users, TenantAccount? present, ImportNotes notes)
    {
        var existing = present?.Credentials.Values.ToList() ?? [];
        var (byPrincipal, taken) = (existing.ToLookup(static credential => credential.Principal), existing.Select(static credential => credential.Name).ToHashSet());
        var principals = command.Acls.Where(static acl => acl.Principal != BuiltInAcls.Nobody).Select(static acl => UserOf(acl.Principal))
            .Concat(command.Quotas.Select(static quota => quota.Application)).Concat(users).Where(static user => user is not ("" or QuotaImport.Each)).Distinct()

            // Principals that can keep their names choose first.
            .OrderByDescending(TenantRules.IsName).ThenBy(static user => user, StringComparer.Ordinal).DefaultIfEmpty(FirstCredential);
        var planned = new List<PlannedCredential>();
        foreach (var principal in principals)
        {
            if (byPrincipal[principal].FirstOrDefault() is { } credential)
            {
                planned.Add(new(credential.Name, principal, Exists: true));
            }
            else if (!TenantRules.IsPrincipal(principal) || taken.Count >= TenantLimits.MaxCredentials)
            {
                notes.Add(
                    Acl.UserPrefix + principal,
                    TenantRules.IsPrincipal(principal) ? $"No credential: a tenant has at most {TenantLimits.MaxCredentials}." : $"No credential: its principal is {TenantRules.Principals}.",
                    "Let these clients sign in with tokens that name this principal, or give another principal the same ACLs.");
            }
            else
            {
                planned.Add(new(FreeName(principal, taken), principal, Exists: false));
            }
        }

        notes.Add(
            null, "Passwords are not imported, because Kafka does not reveal them. "
            + $"Clients sign in at the gateways as {command.Tenant}.CREDENTIAL, with a new password.",
            $"To keep their names and passwords, add a listener with `tenant: {command.Tenant}`, and run `fed credential import`.");
        return planned;
    }

    /// <summary>Takes a name for a principal's credential: for "CN=billing,O=acme", it is "billing".</summary>
    private static string FreeName(string principal, HashSet<string> taken)
    {
        const int RoomForNumber = 5;
        var common = principal.Split(',', StringSplitOptions.TrimEntries).FirstOrDefault(static part => part.Length > 3 && part.StartsWith("CN=", StringComparison.Ordinal))?[3..];
        var stem = string.Concat((common ?? principal).Take(TenantLimits.MaxNameChars - RoomForNumber).Select(static c => TenantRules.IsName($"{c}") ? c : '-'));
        var name = TenantRules.IsName(principal) ? principal : stem;
        for (var number = 2; !taken.Add(name); number++)
        {
            name = $"{stem}-{number}";
        }

        return name;
    }
}
