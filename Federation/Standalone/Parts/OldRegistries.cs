using System.Security.Cryptography;
using System.Text;
using Federation.Control.Topics;
using Federation.Core.Health;
using Federation.Core.Importing;
using Federation.Standalone.Regions;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Service.Importing;

namespace Federation.Standalone.Parts;

/// <summary>Tells a region's registry where the old registries of imported tenants are, and turns its reports into findings.</summary>
internal static class OldRegistries
{
    private const int MaxNamed = 10;

    /// <summary>Null if the tenant has no imported cluster. A cluster stays that after the tenant has moved, until it is removed.</summary>
    public static OldRegistry? Of(RegionContext context, string tenant)
    {
        if (ImportRules.OriginOf(context.Ledger.Image, tenant) is not { } cluster)
        {
            return null;
        }

        var token = Convert.ToHexString(HMACSHA256.HashData(context.Federation.Secret, Encoding.UTF8.GetBytes($"old-registry/{tenant}")));
        return new($"Bearer {token}", context.Clusters.Find(cluster.Name)?.Address, GatewayPart.RegistryOf(context, cluster.Region));
    }

    public static IEnumerable<Finding> FindingsOf(string tenant, OldLogReport report)
    {
        var (subject, old) = (FindingSubject.Topic(SchemaLogs.ClusterTopicOf(tenant)), $"the old schema registry of tenant {tenant}");
        if (report.Problem is { } problem)
        {
            yield return FindingKind.OldRegistryNotFollowed.About(subject, $"new schemas of {old} are not imported: {problem}");
        }

        if (report.Collisions.Count > 0)
        {
            var ids = List(report.Collisions, static pair => $"id {pair.Old.Id} is {NameOf(pair.Old)} there, "
                + (pair.Own is { } own ? $"and {NameOf(own)} here" : "whose references are missing here"));
            yield return FindingKind.SchemaIdsCollide.About(
                subject, $"schemas of {old} cannot be imported, so consumers may read records with the wrong schema: {ids}");
        }

        if (report.KeyCollisions.Count > 0)
        {
            var keys = List(report.KeyCollisions, static id => $"{id}");
            yield return FindingKind.EncryptionKeysCollide.About(
                subject, $"encryption keys of {old} cannot be imported, because the tenant has others with their names: {keys}");
        }

        if (report.Displaced.Count > 0)
        {
            var versions = List(report.Displaced, static schema => $"{NameOf(schema)} (id {schema.Id})");
            yield return FindingKind.SchemaVersionsDiffer.About(
                subject, $"schemas of {old} can only be read by id, because the tenant has others in their versions: {versions}");
        }
    }

    private static string NameOf(StoredSchema schema) => $"{schema.Subject} version {schema.Version}";

    private static string List<T>(IReadOnlyList<T> all, Func<T, string> text) =>
        string.Join("; ", all.Take(MaxNamed).Select(text)) + (all.Count > MaxNamed ? $"; and {all.Count - MaxNamed} more" : "");
}
