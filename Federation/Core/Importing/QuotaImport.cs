using System.Globalization;
using Federation.Core.Homes;
using Federation.Core.Quotas;
using static Federation.Core.Quotas.KafkaQuotaNames;

namespace Federation.Core.Importing;

/// <summary>Turns the quotas of a Kafka cluster into those of a tenant's applications and client ids, with the same numbers. Pure.</summary>
internal static class QuotaImport
{
    /// <summary>The name for each application or client id without a limit of its own.</summary>
    public const string Each = "*";

    /// <summary>The highest limit that commands and files accept.</summary>
    private const long MaxRate = 1_000_000_000_000_000;

    /// <summary>One command for each entity.</summary>
    public static IReadOnlyList<FederationCommand.SetQuotas> Plan(string tenant, ClusterContents contents, ImportNotes notes)
    {
        var limits = new List<FederatedQuota>();
        foreach (var quota in contents.Quotas)
        {
            var entity = quota.Entity.OrderByDescending(static part => part.Key, StringComparer.Ordinal).Select(static part => $"{part.Key} {part.Value ?? "<default>"}");
            var text = string.Create(CultureInfo.InvariantCulture, $"quota {quota.Key}={quota.Value} of {string.Join(", ", entity)}");
            var (_, dimension, unit) = Keys.FirstOrDefault(known => known.Key == quota.Key);
            if (quota.Entity.Count == 0 || quota.Entity.Keys.Any(static type => type is not (User or ClientId)))
            {
                notes.Add(text, "Not imported: a tenant's quotas are for users and client ids.", $"`fed quota set {tenant} new-connections=N` limits how fast its clients connect.");
            }
            else if (dimension is null)
            {
                notes.Add(text, "Not imported: a tenant has no such quota.", $"`fed quota set {tenant}/USER requests=N` limits a user's requests per second.");
            }
            else if (quota.Entity.Values.Any(static name => name is "" or Each || (name is not null && !QuotaRules.IsName(name))))
            {
                notes.Add(
                    text, $"Not imported: the name is empty, is {Each}, has a control character, or is too long.", $"Rename the client, and limit it with `fed quota set {tenant}/USER/CLIENT`.");
            }
            else
            {
                var rate = (long)Math.Clamp(Math.Floor(quota.Value), 1, MaxRate);
                limits.Add(new(tenant, NameOf(quota, User), NameOf(quota, ClientId), dimension, rate, Burst: 0));
                if (unit != "bytes")
                {
                    notes.Add(text, "Gateways count requests for this quota, and Kafka counts partitions.", $"`fed quota set {tenant} partitions=N` limits the tenant's partitions.");
                }
            }
        }

        NoteDifferences(tenant, contents, limits, notes);
        return
        [
            .. limits.DistinctBy(static limit => limit.Key).OrderBy(static limit => limit.Key, StringComparer.Ordinal).GroupBy(static limit => (limit.Application, limit.Client))
                .Select(entity => new FederationCommand.SetQuotas(
                    tenant, entity.Key.Application, entity.Key.Client, [.. entity.Select(static limit => new FederationCommand.QuotaChange(limit.Dimension, limit.Rate))])),
        ];
    }

    private static string NameOf(ListedQuota quota, string type) => quota.Entity.TryGetValue(type, out var name) ? name ?? Each : "";

    private static void NoteDifferences(string tenant, ClusterContents contents, List<FederatedQuota> limits, ImportNotes notes)
    {
        var raise = $"`fed quota set {tenant}/USER` changes a limit, and `fed quota why {tenant}` shows which one slows clients down.";
        if (limits.Count > 0 && contents.Brokers > 1)
        {
            notes.Add(null, $"Kafka applies a quota at each of its {contents.Brokers} brokers. Gateways apply the same number to all brokers and regions together.", raise);
        }

        if (limits.GroupBy(static limit => limit.Dimension).Any(static same => same.DistinctBy(static limit => limit.Client.Length == 0).Count() > 1))
        {
            notes.Add(null, "Kafka applies only the most specific quota. Gateways apply both that of the user and that of the client id.", raise);
        }

        if (contents.Quotas.Count > 0)
        {
            notes.Add(
                null, "The cluster keeps its own quotas. All gateways and links sign in there as one user, so that user's quota, or the default one, limits all clients together.",
                "Give that user high quotas on the cluster, with kafka-configs.sh.");
        }
    }
}
