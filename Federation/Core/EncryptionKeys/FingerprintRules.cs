using System.Collections.Immutable;
using Federation.Core.Homes;
using Kernel.Ids;
using Decision = Kernel.Machines.Decision<Federation.Core.Homes.FederationRecord, Federation.Core.Homes.FederationReply>;

namespace Federation.Core.EncryptionKeys;

/// <summary>Decides when clients may use an encryption key. An id never gets a second key, whatever the schema log loses. Pure.</summary>
internal static class FingerprintRules
{
    public static string? Find(FederationImage image, string tenant, string id) =>
        image.KeyFingerprints.GetValueOrDefault(tenant)?.GetValueOrDefault(id);

    public static Decision Decide(FederationImage image, FederationCommand.ConfirmKey confirm)
    {
        var known = Find(image, confirm.Tenant, confirm.Id);
        if (known is not null && known != confirm.Fingerprint)
        {
            return Refuse("another key has its name and version");
        }

        var log = image.Topics.GetValueOrDefault(QualifiedName.Of(confirm.Tenant, FederatedTopic.SchemaLogName));
        if (log is null || log.FencingEpoch != confirm.FencingEpoch || !confirm.Regions.Contains(log.Home.Name))
        {
            return Refuse("the home of the tenant's schemas has changed; try again");
        }

        var lacking = log.Mirrors.Where(region => !confirm.Regions.Contains(region.Name) && !IsLost(image, region)).ToList();
        if (lacking.Count > 0)
        {
            return Refuse($"it has not arrived in {string.Join(", ", lacking)}, so a failover could lose it; try again");
        }

        return Change(confirm.Tenant, known is null ? [confirm.Id] : [], confirm.Fingerprint);
    }

    public static Decision Decide(FederationImage image, FederationCommand.ForgetKeys forget) =>
        Change(forget.Tenant, [.. forget.Ids.Where(id => Find(image, forget.Tenant, id) is not null)], fingerprint: null);

    public static FederationImage Apply(FederationImage image, FederationRecord.KeyFingerprintsChanged changed)
    {
        var all = image.KeyFingerprints;
        var own = all.GetValueOrDefault(changed.Tenant) ?? ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
        own = changed.Fingerprint is { } fingerprint
            ? own.SetItems(changed.Ids.Select(id => KeyValuePair.Create(id, fingerprint)))
            : own.RemoveRange(changed.Ids);
        return image with { KeyFingerprints = own.IsEmpty ? all.Remove(changed.Tenant) : all.SetItem(changed.Tenant, own) };
    }

    /// <summary>
    /// Whether a failover has taken a topic from the region, which has not returned since. A cut alone does not show that: the other
    /// mirrors have one too for a moment.
    /// </summary>
    public static bool IsLost(FederationImage image, RegionId region) => image.Topics.Values.Any(topic =>
        !topic.Cuts.IsEmpty && topic.CutOf(region) is not null && WasLostHome(topic, region));

    private static bool WasLostHome(FederatedTopic topic, RegionId region) => topic.EarlierLosses.Any(loss => loss.Home.Region == region)
        || (topic.LastMove is { IsFailover: true } last && (last.From == region || last.LostBefore.Any(lost => lost.Region == region)));

    private static Decision Change(string tenant, IReadOnlyList<string> ids, string? fingerprint) =>
        new(ids.Count == 0 ? [] : [new FederationRecord.KeyFingerprintsChanged(tenant, ids, fingerprint)], new(FederationError.None));

    private static Decision Refuse(string why) => new([], new(FederationError.Conflict, why));
}
