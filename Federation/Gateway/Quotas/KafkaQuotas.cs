using Federation.Core.Homes;
using Federation.Core.Quotas;
using Federation.Core.Tenancy.Acls;
using QuotaService.Core.Quotas;
using static Federation.Core.Quotas.KafkaQuotaNames;

namespace Federation.Gateway.Quotas;

/// <summary>
/// A tenant's quotas as Kafka's clients name them. A user is an application of the tenant, by its principal. The quota of an entity without a name applies to each user or
/// client id without its own. Clients see the limits of the whole tenant as those of a user with a special name, and only the operator can change them. Pure.
/// </summary>
internal static class KafkaQuotas
{
    /// <summary>The most limits that a tenant's clients can set. All tenants share the ledger's room for limits.</summary>
    public const int MaxOfTenant = 1_000;

    /// <summary>A tenant's limits that its clients can see.</summary>
    public static IEnumerable<FederatedQuota> Of(FederationImage? image, string tenant) =>
        image?.Quotas.Values.Where(quota => quota.Tenant == tenant && KeyOf(quota) is not null) ?? [];

    /// <summary>How many limits the tenant's clients have set.</summary>
    public static int CountOf(FederationImage? image, string tenant) => Of(image, tenant).Count(static quota => !IsOfWholeTenant(quota));

    /// <summary>How many limits a command sets that are not in the ledger yet.</summary>
    public static int NewLimits(FederationImage? image, FederationCommand.SetQuotas command) => command.Changes.Count(change =>
        change.Rate is not null && image?.Quotas.ContainsKey(new FederatedQuota(command.Tenant, command.Application, command.Client, change.Dimension, 0, 0).Key) != true);

    /// <summary>Kafka's name for a limit; null if it has none.</summary>
    public static string? KeyOf(FederatedQuota quota) => Keys.FirstOrDefault(key => key.Dimension == quota.Dimension).Key;

    /// <summary>The entity that a limit applies to, with one or two parts.</summary>
    public static IReadOnlyList<(string Type, string? Name)> EntityOf(FederatedQuota quota)
    {
        if (IsOfWholeTenant(quota))
        {
            return [(User, AllUsersOf(quota.Tenant))];
        }

        (string Type, string Name)[] parts = [(User, quota.Application), (ClientId, quota.Client)];
        return [.. parts.Where(static part => part.Name.Length > 0).Select(static part => (part.Type, part.Name == QuotaEntity.Each ? null : part.Name))];
    }

    /// <summary>
    /// The command that changes the limits of an entity. Returns null and the reason if a part of the request is not possible, and neither if there is nothing to change. As
    /// in Kafka, a client may remove any quota, also one that cannot be set here: tools remove all that their description lacks.
    /// </summary>
    /// <param name="changes">The new limits by Kafka's names; null removes a limit.</param>
    public static (FederationCommand.SetQuotas? Command, string? Why) Read(
        FederationImage? image, string tenant, IReadOnlyList<(string Type, string? Name)> entity, IReadOnlyList<(string Key, double? Value)> changes)
    {
        if (changes.CountBy(static change => change.Key).FirstOrDefault(static key => key.Value > 1).Key is { } twice)
        {
            return (null, $"Duplicate quota key {twice}");
        }

        if (entity is [(Ip, not "")] && changes.All(static change => change.Value is null))
        {
            return (null, null);
        }

        string application = "", client = "";
        foreach (var (type, name) in entity)
        {
            switch (type)
            {
                case User or ClientId when name is "" or QuotaEntity.Each:
                    return (null, $"'{name}' is not the name of a {type}: the quota of the default entity applies to each one without its own");
                case User when name == AllUsersOf(tenant):
                    return (null, $"only an operator can change the quotas of the whole tenant, with `fed quota set {tenant} produce=…`");
                case User:
                    application = name ?? QuotaEntity.Each;
                    break;
                case ClientId:
                    client = name ?? QuotaEntity.Each;
                    break;
                default:
                    return (null, $"a quota is for a {User}, a {ClientId}, or both, not for '{type}'");
            }
        }

        if (application.Length + client.Length == 0)
        {
            return (null, $"a quota is for a {User}, a {ClientId}, or both");
        }

        var limits = new List<FederationCommand.QuotaChange>();
        foreach (var (key, value) in changes)
        {
            var (_, dimension, unit) = Keys.FirstOrDefault(known => known.Key == key);
            if (dimension is null && value is null)
            {
                continue;
            }

            if (dimension is null)
            {
                return (null, $"'{key}' is not a quota here: there are {string.Join(", ", Keys.Select(static known => known.Key))}, and the operator's `fed quota set` has more");
            }

            if (value is { } rate && !(rate >= 1 && rate <= Quantity.Max && Math.Floor(rate) == rate))
            {
                return (null, $"{key} is a whole number of {unit} per second, from 1 to {Quantity.Max}");
            }

            // Kafka's requests have no burst. One that an operator has set stays if a client repeats the rate.
            var present = image?.Quotas.GetValueOrDefault(new FederatedQuota(tenant, application, client, dimension, 0, 0).Key);
            limits.Add(new(dimension, (long?)value, present is not null && present.Rate == value ? present.Burst : 0));
        }

        if (new AclMistakes(image ?? FederationImage.Empty, tenant).InQuota(application, limits) is { } mistake)
        {
            return (null, mistake);
        }

        return (limits.Count == 0 ? null : new(tenant, application, client, limits), null);
    }

    private static bool IsOfWholeTenant(FederatedQuota quota) => quota is { Application: "", Client: "" };

    /// <summary>The name of the user with which clients see the limits of the whole tenant.</summary>
    private static string AllUsersOf(string tenant) => $"all users of {tenant}";
}
