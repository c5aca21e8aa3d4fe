using Federation.Control.Topics;
using Federation.Core.Health;
using SchemaRegistry.Core.Keys;

namespace Federation.Standalone.Parts;

/// <summary>Tells operators which credentials for a key service a tenant's registry has shown to its principals.</summary>
internal static class ExposedSecrets
{
    private const int MaxNamedKeks = 20;

    public static IEnumerable<Finding> FindingsOf(string tenant, KeySet keys)
    {
        var keks = keys.All.Where(static key => key.ExposedSecrets.Count > 0).ToList();
        if (keks is [])
        {
            yield break;
        }

        var named = keks.Take(MaxNamedKeks).Select(static kek => $"{string.Join(", ", kek.ExposedSecrets)} of KEK {kek.Id.Kek}");
        var more = keks.Count > MaxNamedKeks ? $"; and those of {keks.Count - MaxNamedKeks} more KEKs" : "";
        yield return FindingKind.KmsSecretsExposed.About(
            FindingSubject.Topic(SchemaLogs.ClusterTopicOf(tenant)),
            $"all principals of tenant {tenant} could read these secrets in kmsProps: {string.Join("; ", named)}{more}");
    }
}
