using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Importing;

/// <summary>Compares what an operator excludes from an import with what the cluster has. Pure.</summary>
internal static class ImportExclusions
{
    /// <summary>Why the import would not exclude what the list says, or has to exclude more; otherwise null.</summary>
    public static string? WhyRefused(string tenant, ClusterContents contents)
    {
        // If the tenant uses an excluded name, it gets the prefix on the cluster. So names with the prefix are always the tenant's.
        var (excluded, prefix) = (new ExcludedNames(contents.Excluded), QualifiedName.PrefixOf(new TenantId(tenant)));
        bool Matches(string name, bool isTopic) => name.StartsWith(prefix, StringComparison.Ordinal)
            && (excluded.Contains(name, isTopic) || excluded.Contains(name.AsSpan(prefix.Length), isTopic)
                || Matches(name[prefix.Length..], isTopic));

        return NamesIn(contents).Where(one => Matches(one.Name, one.IsTopic))
            .Select(static one => $"--exclude cannot tell {one.Name} from the tenant's own names. Choose another name for the tenant")
            .FirstOrDefault() ?? WhyIdsRepeat(tenant, excluded, contents);
    }

    /// <summary>Lists what is excluded, and the patterns that may be misspelled.</summary>
    public static void Note(ClusterContents contents, ImportNotes notes)
    {
        foreach (var pattern in contents.Excluded?.Split(',') ?? [])
        {
            var excluded = new ExcludedNames(pattern);
            var subjects = NamesIn(contents).Where(one => excluded.Contains(one.Name, one.IsTopic))
                .Select(static one => $"{(one.IsTopic ? "topic" : "group")} {one.Name}");
            foreach (var subject in subjects.DefaultIfEmpty($"{pattern}, which matches nothing that the federation's user sees now"))
            {
                notes.Add(subject, "Excluded: these are never mirrored, moved or deleted.", "Their clients must stay at the cluster.");
            }
        }
    }

    /// <summary>The records of an earlier tenant have ids that only its registry's log knows. A new log would assign them again.</summary>
    private static string? WhyIdsRepeat(string tenant, ExcludedNames excluded, ClusterContents contents) => (
        from topic in contents.Topics
        let name = QualifiedName.Parse(topic.Name)
        where name.Name == FederatedTopic.SchemaLogName && TenantId.IsLegal(name.Tenant) && name.Tenant != tenant
        where name.Tenant != TenantId.Development.Name && !excluded.Contains(topic.Name, isTopic: true)
        select $"{topic.Name} has the schemas of an earlier tenant, and tenant {tenant} would give their ids to other schemas. Import "
            + $"the cluster as {name.Tenant}. If no record needs them, or _schemas has them too, add --exclude {topic.Name}")
        .FirstOrDefault();

    private static IEnumerable<(string Name, bool IsTopic)> NamesIn(ClusterContents contents) =>
        contents.Topics.Select(static topic => (topic.Name, true)).Concat(contents.Groups.Select(static group => (group.Name, false)));
}
