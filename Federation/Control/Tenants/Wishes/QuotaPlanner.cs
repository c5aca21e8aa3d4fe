using Federation.Control.Quotas;
using Federation.Core.Homes;
using Protocol.Contracts.Control;
using QuotaService.Core.Quotas;

namespace Federation.Control.Tenants.Wishes;

/// <summary>Plans the limits of one tenant and of its applications. A part of <see cref="TenantPlanner"/>. It changes nothing and does no I/O.</summary>
internal sealed class QuotaPlanner(TenantDraft draft)
{
    /// <summary>A limit as files have it; null if there is none, or if this version does not know the dimension.</summary>
    public static string? Amount(string dimension, long? rate) =>
        rate is { } amount && QuotaDimensions.TryParse(dimension, out var known) ? Quantity.Text(amount, QuotaDimensions.IsBytes(known), QuotaDimensions.IsRate(known)) : null;

    /// <summary>Plans the limits of the whole tenant. Returns the command that changes them; null if there is none.</summary>
    public FederationCommand.SetQuotas? PlanTenant(TenantWish wish)
    {
        var (limits, path, why) = TenantLimitWishes.Read(wish.Plan, wish.Quotas);
        if (limits is null)
        {
            draft.Problem(path, why!);
            return null;
        }

        return wish.Plan is null && wish.Quotas is null ? null : Plan("quotas", "", "", [.. limits.Values]);
    }

    /// <summary>Plans all limits of applications and client ids, and adds the commands to the draft.</summary>
    public void PlanApplications(IReadOnlyList<ApplicationLimits?> wanted, Core.Tenancy.Acls.AclMistakes mistakes)
    {
        var named = new HashSet<(string Application, string Client)>();
        foreach (var (at, entry) in wanted.Index())
        {
            var (path, application, client) = ($"application-quotas/{at}", entry?.Application ?? "", entry?.Client ?? "");
            var (limits, why) = QuotaControl.Read(entry?.Limits ?? []);
            why ??= application.Length + client.Length == 0 ? "name an `application`, a `client-id`, or both; limits of the whole tenant belong below `quotas`"
                : !named.Add((application, client)) ? "an earlier entry has the same application and client id: put both together"
                : mistakes.InQuota(application, limits!);
            if (why is not null)
            {
                draft.Problem(path, why);
            }
            else if (Plan(path, application, client, [.. limits!.DistinctBy(static limit => limit.Dimension)]) is { } command)
            {
                draft.Commands.Add(command);
            }
        }

        var others = draft.Image.Quotas.Values.Where(q => q.Tenant == draft.Tenant).Select(static q => (q.Application, q.Client)).Except(named.Append(("", ""))).ToList();
        draft.Commands.AddRange(others.Select(other => Plan("application-quotas", other.Item1, other.Item2, [])).OfType<FederationCommand>());
    }

    /// <param name="wanted">All limits of the tenant, application or client id. Its other limits are removed.</param>
    private FederationCommand.SetQuotas? Plan(string path, string application, string client, IReadOnlyList<FederationCommand.QuotaChange> wanted)
    {
        var present = draft.Image.Quotas.Values.Where(q => q.Tenant == draft.Tenant && q.Application == application && q.Client == client).ToDictionary(q => q.Dimension, q => q.Rate);
        var whose = (application.Length > 0 ? $" of application {application}" : "") + (client.Length > 0 ? $" of client id {client}" : "");
        var changes = new List<FederationCommand.QuotaChange>();
        foreach (var limit in wanted.Concat(present.Keys.Except(wanted.Select(static limit => limit.Dimension)).Select(d => new FederationCommand.QuotaChange(d, null))))
        {
            long? old = present.TryGetValue(limit.Dimension, out var rate) ? rate : null;
            if (old != limit.Rate)
            {
                changes.Add(limit);
                draft.NoteValue($"quota {limit.Dimension}{whose}", Amount(limit.Dimension, old), Amount(limit.Dimension, limit.Rate));
            }
        }

        var command = new FederationCommand.SetQuotas(draft.Tenant, application, client, changes);
        return changes.Count > 0 && draft.Try(path, command) ? command : null;
    }
}
