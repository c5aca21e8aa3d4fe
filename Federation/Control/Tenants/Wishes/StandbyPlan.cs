using Federation.Control.Clients;
using Federation.Control.Ledger;
using Federation.Control.Moves;
using Federation.Core.Clients;
using Protocol.Contracts.Control;

namespace Federation.Control.Tenants.Wishes;

/// <summary>The changes of one tenant's standbys that a file needs.</summary>
internal sealed class StandbyPlan
{
    private readonly List<ClientRuleBody> _rules = [];
    private (string Tenant, ClientStandby Rule)? _default;

    /// <summary>Call it after the topics are planned. It changes nothing and does no I/O.</summary>
    /// <param name="wanted">Null if the file does not mention standbys.</param>
    public static StandbyPlan Of(TenantDraft draft, StandbyWish?[]? wanted, bool isNew)
    {
        var plan = new StandbyPlan();
        if (wanted is not null)
        {
            plan.PlanNamed(draft, wanted, isNew);
        }
        else if (isNew && DefaultStandby.Of(draft.Image, draft.Tenant) is { } rule)
        {
            plan._default = (draft.Tenant, rule);
            draft.Note(TenantDraft.Add, "standby", now: Text(rule));
        }

        return plan;
    }

    /// <summary>Returns a warning if a new tenant has to do without its default standby; otherwise null.</summary>
    public async Task<string?> SetDefaultAsync(IControlLedger ledger, CancellationToken cancel) =>
        _default is var (tenant, rule) && await FirstStandbys.SetAsync(ledger, tenant, rule, cancel).ConfigureAwait(false) is { } problem
            ? $"tenant {tenant} has no standby: {problem}. "
                + $"`fed clients standby {rule.Standby} --tenant {tenant} --region {rule.Region}` adds it"
            : null;

    /// <summary>Changes the standbys as `fed clients standby` does. Returns why it has stopped; null if all are changed.</summary>
    public async Task<string?> SetNamedAsync(RegionEffects effects, CancellationToken cancel)
    {
        foreach (var rule in _rules)
        {
            var request = new SwitchRequest(rule);
            await RegionDriver.RunAsync(request.Run, effects, effects.Clock, cancel).ConfigureAwait(false);
            if (request.Results[0].Result is { State: not "done" } result)
            {
                return $"standbys of {rule.Tenant}: {result.Reason ?? "the change continues"}; apply again";
            }
        }

        return null;
    }

    private static string? Text(ClientStandby? rule) =>
        rule is null ? null : $"{rule.Standby}, whose gateways send clients to {rule.Region}";

    private void PlanNamed(TenantDraft draft, StandbyWish?[] wanted, bool isNew)
    {
        var (regions, rules) = (ClientRules.RegionsOf(draft.Image, draft.Tenant), new List<ClientStandby>());
        foreach (var (at, wish) in wanted.Index())
        {
            if (wish is not { Region: { } region, Standby: { } standby } || region == standby)
            {
                draft.Problem($"standbys/{at}", "name two regions, as `{region: eu, standby: us}`");
            }
            else if (new[] { region, standby }.Except(regions).FirstOrDefault() is { } foreign)
            {
                draft.Problem($"standbys/{at}", ClientRules.NotOfTenant(draft.Image, draft.Tenant, foreign));
            }
            else
            {
                rules.Add(new(wish.Principal is { } named ? SwitchRequest.Bare(named) : null, region, standby));
                if (rules.Count(rule => rule.Principal == rules[^1].Principal) > 1)
                {
                    draft.Problem($"standbys/{at}", "these clients have a standby already: name a `principal`, or leave this one out");
                }
            }
        }

        // A principal gets its own rule before the one for all changes, and loses it afterwards. So the latter never moves its clients.
        // No file has named a principal's default standby, and its clients have the addresses of both regions. So that one stays.
        var present = ClientRouting.Of(draft.Image, draft.Tenant).Routes.Standbys.RemoveAll(static rule => rule.IsRetired);
        var principals = rules.Select(static rule => rule.Principal).OfType<string>().Append<string?>(null)
            .Union(present.Where(static rule => !rule.IsDefault).Select(static rule => rule.Principal));
        foreach (var principal in principals)
        {
            var (old, rule) = (present.FirstOrDefault(one => one.Principal == principal), rules.Find(one => one.Principal == principal));
            if (Text(old) != Text(rule))
            {
                draft.NoteValue(principal is null ? "standby" : $"standby of {principal}", Text(old), Text(rule));
                _rules.Add(new("standby")
                {
                    Tenant = draft.Tenant, Principal = principal, From = rule?.Region, To = rule?.Standby, Force = isNew,
                });
            }
        }
    }
}
