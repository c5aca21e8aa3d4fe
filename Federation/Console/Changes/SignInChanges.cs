using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Kernel;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Changes the rules for single sign-on, and ends sign-ins.</summary>
internal static class SignInChanges
{
    private const string RulesPage = "/console/sign-ins?tab=rules";
    private const string AtOnce = "This applies at once, also to people who are signed in.";

    public static async Task<Change> SetRuleAsync(Visit visit, Form form)
    {
        var list = await visit.Api.GetAsync(SignOnCalls.Rules());
        var old = visit["rule"] is not { } named ? null : Array.Find(list.Rules, rule => rule.Name == named)
            ?? throw new ApiException(StatusCodes.Status404NotFound, $"there is no rule {named}");
        if (old is not null)
        {
            visit.Prefill(
                ("provider", old.Provider), ("claims", string.Join('\n', old.Claims)), ("role", old.Role),
                ("scope", old.Federation ? "federation" : "tenants"), ("tenants", string.Join(", ", old.Tenants ?? [])));
        }

        var name = old?.Name ?? form.Required("name", "Name", example: "acme-admins");
        if (old is null && Array.Exists(list.Rules, rule => rule.Name == name))
        {
            form.Refuse($"a rule with the name {name} exists; change that one, or choose another name");
        }

        var provider = form.Choice("provider", "Provider", list.Providers.Select(static provider => (provider, provider)));
        string[] claims =
        [
            .. form.Pairs("claims", "Claims", "One name=value on each line. All must match. Pipelines need sub.", "groups=team-acme")
                .Select(static claim => $"{claim.Key}={claim.Value}"),
        ];
        var role = form.Choice("role", "Role", [("viewer", "Viewer"), ("admin", "Admin")])!;
        var scope = form.Choice("scope", "Applies to", [("tenants", "These tenants"), ("federation", "The whole federation")]);
        string[] tenants = [.. Choice.Split(form.Text("tenants", "Tenants", "Empty for the whole federation.", "acme, acme-test") ?? "")];
        var wanted = new SignInRuleResource(name, provider, claims, role, tenants, scope == "federation");
        return new(old is null ? "Add a sign-in rule" : $"Change the rule {name}", AtOnce, "Save rule", RulesPage)
        {
            IsOfFederation = true,
            Command = new FedCommand("sign-in rule set", name).With("--provider", provider).WithEach("--claim", claims)
                .With("--role", role).With("--tenants", string.Join(',', tenants)).WithFlag("--federation", wanted.Federation),
            Run = async () => Outcome.Of(await visit.Api.SendAsync(SignOnCalls.SetRules(new([wanted]))), $"Rule {name} is saved"),
        };
    }

    public static Change DeleteRule(Visit visit)
    {
        var name = visit.Need("rule");
        return new($"Delete the rule {name}", AtOnce, "Delete rule", RulesPage)
        {
            IsOfFederation = true,
            Confirmation = name,
            Command = new FedCommand("sign-in rule delete", name),
            Run = async () => Outcome.Of(await visit.Api.SendAsync(SignOnCalls.DeleteRule(name)), $"Rule {name} is deleted"),
        };
    }

    public static Change End(Visit visit, Form form)
    {
        var (id, person) = (visit.Need("id"), visit.Need("operator"));
        var who = form.Choice("who", "Sign-ins to end", [(id, $"Only {id}"), (person, "All of this person")])!;
        const string Effect = "This also ends its passes, in all regions. To keep the person out, first remove them at the provider.";
        return new($"End a sign-in of {person}", Effect, "End sign-in", "/console/sign-ins")
        {
            IsOfFederation = true,
            Command = new FedCommand("sign-in end", who),
            Run = async () =>
            {
                var answer = await visit.Api.SendAsync(SignOnCalls.End(new(who)));
                return Outcome.Of(answer, $"Ended {Show.Count(answer.Value.SignIns.Length, "sign-in")}");
            },
        };
    }
}
