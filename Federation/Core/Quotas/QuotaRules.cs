using Federation.Core.Homes;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Quotas;

/// <summary>The control ledger's rules for quotas: validates and applies changes. The control host validates the names of dimensions.</summary>
internal static class QuotaRules
{
    /// <summary>Maximum number of limits in the federation. Every gateway holds all of them in memory.</summary>
    private const int MaxQuotas = 100_000;

    private const int MaxNameChars = 255;

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.SetQuotas set)
    {
        // Without a tenant, it is the capacity of each region.
        if (set is not { Tenant: "", Application: "", Client: "" } && !TenantId.IsLegal(set.Tenant))
        {
            return Refuse($"'{set.Tenant}' is not a tenant's name");
        }

        foreach (var name in (string[])[set.Application, set.Client])
        {
            if (!IsName(name))
            {
                return Refuse($"an application or client id has at most {MaxNameChars} characters, and no line breaks");
            }
        }

        if (set.Changes.Count is 0 or > Limits.MaxPartitionsPerRequest || set.Changes.Any(c => c.Rate is < 0 || c.Burst < 0))
        {
            return Refuse("a limit is a number from 0");
        }

        var records = set.Changes
            .Where(change => Of(image, set, change.Dimension) is var now && (change.Rate != now?.Rate || (now is not null && change.Burst != now.Burst)))
            .Select(change => new FederationRecord.QuotaChanged(set.Tenant, set.Application, set.Client, change.Dimension, change.Rate, change.Burst))
            .ToList();
        return records.Aggregate(image, Apply).Quotas.Count > MaxQuotas
            ? Refuse($"a federation has at most {MaxQuotas} limits")
            : new(records, new FederationReply(FederationError.None));
    }

    /// <summary>Whether an application or a client id with this name can have a limit.</summary>
    public static bool IsName(string name) => name.Length <= MaxNameChars && !name.Any(char.IsControl);

    public static FederationImage Apply(FederationImage image, FederationRecord.QuotaChanged changed) => QuotaSteps.Change(
        image,
        FederatedQuota.KeyOf(changed.Tenant, changed.Application, changed.Client, changed.Dimension),
        changed.Rate is { } rate ? new FederatedQuota(changed.Tenant, changed.Application, changed.Client, changed.Dimension, rate, changed.Burst) : null);

    private static FederatedQuota? Of(FederationImage image, FederationCommand.SetQuotas set, string dimension) =>
        image.Quotas.GetValueOrDefault(FederatedQuota.KeyOf(set.Tenant, set.Application, set.Client, dimension));

    private static Decision<FederationRecord, FederationReply> Refuse(string why) => new([], FederationReply.Refused(FederationError.Invalid, why));
}
