using Federation.Control.Access;
using Federation.Control.Audit;
using Federation.Control.Groups;
using Federation.Control.Http;
using Federation.Core.Homes;
using Federation.Core.SignOn;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.SignOn;

/// <summary>`/v1/sign-in-rules`: which claims give which roles.</summary>
internal sealed class SignInRuleEndpoints(RegionHttpOptions options)
{
    private FederationImage Image => options.Control.Tenants.Ledger.Image;

    private string[] Providers => [.. options.SignOn.Providers.Select(static provider => provider.Name)];

    public void Map(WebApplication app)
    {
        app.MapMethods("/v1/sign-in-rules", Reads.Methods, () => Results.Json(
                new SignInRuleList([.. Image.SignInRules.Values.Select(Describe)], Providers), SignOnJson.Default.SignInRuleList))
            .Produces<SignInRuleList>().For(Scope.Federation);
        app.MapPost("/v1/sign-in-rules", (HttpContext context, SetSignInRulesBody body) =>
        {
            var rules = Array.ConvertAll(body.Rules ?? throw RefusedException.Invalid("`rules` is missing"), Read);
            string[] others = body.Replace ? [.. Image.SignInRules.Keys.Except(rules.Select(static rule => rule.Name))] : [];
            var unknown = rules.SelectMany(static rule => rule.Tenants).Where(name => TenantId.IsLegal(name) && !options.IsTenant(name));
            if (!body.DryRun && unknown.FirstOrDefault() is { } tenant)
            {
                context.Response.Headers.Append(WarningHeader.Name, $"there is no tenant {tenant} yet");
            }

            return ChangeAsync(context, new(rules, others), body.DryRun);
        }).Produces<SignInRuleChanges>().AddEndpointFilter(options.Control.Access).For(Scope.Federation);
        app.MapDelete("/v1/sign-in-rules/{name}", (HttpContext context, string name) => Image.SignInRules.ContainsKey(name)
                ? ChangeAsync(context, new([], [name]), isDryRun: false)
                : throw RefusedException.NotFound($"there is no rule {name}; see `fed sign-in rule list`"))
            .Produces<SignInRuleChanges>().AddEndpointFilter(options.Control.Access).For(Scope.Federation);
    }

    private static SignInRuleResource Describe(SignInRule rule) =>
        new(rule.Name, rule.Provider, [.. rule.Claims], rule.IsAdmin ? "admin" : "viewer", [.. rule.Tenants], rule.IsOfFederation);

    private static string[] Sorted(string?[]? texts) =>
        [.. (texts ?? []).Select(static text => text ?? "").Distinct().Order(StringComparer.Ordinal)];

    private SignInRule Read(SignInRuleResource? body)
    {
        if (body is not { Name: { } name, Role: "admin" or "viewer" })
        {
            throw RefusedException.Invalid($"rule {body?.Name}: a rule needs a name, and the role admin or viewer");
        }

        if (options.SignOn.Providers.Where(one => one.Name == (body.Provider ?? one.Name)).ToList() is not [var provider])
        {
            throw RefusedException.Invalid(Providers.Length == 0
                ? "this region has no identity provider; add one to `control.sign-on` first"
                : $"rule {name}: name one of the providers {string.Join(", ", Providers)}");
        }

        var rule = new SignInRule(name, provider.Name, Sorted(body.Claims), body.Role == "admin", body.Federation, Sorted(body.Tenants));
        return provider.Audience is null || rule.NamesSubject ? rule : throw RefusedException.Invalid(
            $"rule {name}: a rule for pipelines needs the claim sub, because others can get tokens from {provider.Name} too");
    }

    private async Task<IResult> ChangeAsync(HttpContext context, FederationCommand.ChangeSignInRules command, bool isDryRun)
    {
        var before = Image;
        var reply = isDryRun
            ? SignOnDecisions.Decide(before, command).Reply
            : await options.Control.Tenants.Ledger.ExecuteAsync(command, context.RequestAborted).ConfigureAwait(false);
        if (reply.Error != FederationError.None)
        {
            throw RefusedException.Of(reply);
        }

        var changes = command.Set.Select(rule => Change(rule.Name, rule)).Concat(command.Removed.Select(name => Change(name, null)))
            .Where(static change => change.Before != change.After).ToArray();

        // The body lacks the removed rules, and the unchanged ones would push the others out of the audit log's entry.
        var logged = changes.Select(static change => $"{change.Name}: {change.After ?? "deleted"}");
        context.Features.Set(new AuditedCommand([], new { DryRun = isDryRun, Changes = logged }));
        return Results.Json(new SignInRuleChanges(changes), SignOnJson.Default.SignInRuleChanges);

        SignInRuleChange Change(string name, SignInRule? after) =>
            new(name, before.SignInRules.GetValueOrDefault(name)?.Describe(), after?.Describe());
    }
}
