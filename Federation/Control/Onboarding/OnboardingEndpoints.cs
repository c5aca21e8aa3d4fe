using Federation.Control.Access;
using Federation.Control.Http;
using Federation.Control.Tenants;
using Federation.Control.Tenants.Wishes;
using Federation.Core.Homes;
using Federation.Core.Onboarding;
using Federation.Core.Tenancy.Acls;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Onboarding;

/// <summary>
/// `POST /v1/onboardings` creates a tenant and answers 201 when it works, or 202 with the problem; with `?steps=true` also how long each step took, with
/// `?registries=true` also the schema registries, and with `?records=true` also where the test could not write a record. `GET /v1/onboardings/{tenant}` says how
/// far that is. With `?standby=true`, the tenant gets its default standby. `POST /v1/apply` changes tenants to match files.
/// </summary>
internal static class OnboardingEndpoints
{
    /// <summary>Less than the region's HTTP front end waits, and than the minute that `fed` waits.</summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromSeconds(45);

    public static void Map(WebApplication app, RegionHttpOptions options)
    {
        if (options.Onboarder is not { } onboarder)
        {
            return;
        }

        app.MapPost("/v1/onboardings", async (
            Caller caller, OnboardTenantBody body, bool? steps, bool? registries, bool? records, bool? standby, CancellationToken cancel) =>
        {
            caller.Note(body.Name);
            var (start, why) = Read(body, options.Region.Name, [.. options.Control.Tenants.Ledger.Image.Regions.Keys]);
            if (start is null)
            {
                return Problems.Result(StatusCodes.Status400BadRequest, why);
            }

            var (reply, result) = await onboarder.RunAsync(start, Patience, cancel).ConfigureAwait(false);
            if (result is null)
            {
                return Problems.Result(reply.Error, reply.Message);
            }

            if (standby == true && result.Credential is { } credential)
            {
                // The credential is returned only once, so the caller cannot cancel this.
                var (standbys, never) = (new Clients.FirstStandbys(options.Control), CancellationToken.None);
                var rule = await standbys.ChooseAsync(start.Tenant, principal: null, never).ConfigureAwait(false);
                result = result with { Credential = await standbys.GiveAsync(credential, rule, never).ConfigureAwait(false) };
            }

            // These members are only for callers that ask for them.
            result = registries == true ? await onboarder.WithRegistriesAsync(result, cancel).ConfigureAwait(false) : result;
            result = result with { Steps = steps == true ? result.Steps : null, WithoutRecord = records == true ? result.WithoutRecord : null };
            return Results.Json(result, OnboardingJson.Default.OnboardingResource, statusCode: result.IsComplete ? StatusCodes.Status201Created : StatusCodes.Status202Accepted);
        }).ProducesChange<OnboardingResource>(isCreated: true).For(Scope.Federation);

        app.MapMethods("/v1/onboardings/{tenant}", Reads.Methods, (string tenant) => onboarder.Find(tenant) is { } state
            ? Results.Json(state, OnboardingJson.Default.OnboardingStateResource)
            : Problems.Result(StatusCodes.Status404NotFound, $"tenant {tenant} was not created by `fed tenant create` or `fed apply`")).Produces<OnboardingStateResource>().For(Scope.Tenant);

        var tenants = options.Control.Tenants;
        var wishes = new TenantWishes(options.Region.Name, tenants.Ledger, options.Control, onboarder, tenants.Clock);
        app.MapPost("/v1/apply", async (Caller caller, ApplyBody body, bool? confirm, bool? parts, CancellationToken cancel) =>
        {
            if (!caller.SeesAll)
            {
                GrantPlan.CheckSelfService(caller, body.Tenants ?? []);
            }

            var result = await wishes.ApplyAsync(body, caller, confirm == true, cancel, isInParts: parts == true).ConfigureAwait(false);
            caller.NoteChanges(body.DryRun || result.Problems.Length > 0 ? [] : result.Changes.Select(static change => (change.Tenant, $"{change.Action} {change.What}")));
            return Results.Json(
                result, ApplyJson.Default.ApplyResult, statusCode: result.Pending.Length > 0 ? StatusCodes.Status202Accepted : StatusCodes.Status200OK);
        }).ProducesChange<ApplyResult>().For(Scope.Filtered);
    }

    /// <summary>The command for a body, or why the body is invalid.</summary>
    /// <param name="here">The home of topics that name none, if the tenant may use this region.</param>
    internal static (FederationCommand.StartOnboarding? Start, string? Why) Read(OnboardTenantBody body, string here, IReadOnlyList<string> all)
    {
        if (body.Name is null)
        {
            return (null, "a tenant needs a name");
        }

        var (limits, _, why) = TenantLimitWishes.Read(body.Plan, body.Quotas);
        if (limits is null)
        {
            return (null, why);
        }

        var regions = body.Regions ?? [];
        string[] usable = regions.Length > 0 ? regions : [.. all];
        var topics = new List<OnboardingTopic>();
        foreach (var topic in body.Topics ?? [])
        {
            if (topic?.Name is null)
            {
                return (null, "a topic needs a name");
            }

            var home = topic.Home ?? (usable.Contains(here) ? here : usable[0]);
            topics.Add(new OnboardingTopic(topic.Name, topic.Partitions ?? 1, home, [.. usable.Where(region => region != home)]));
        }

        var acls = new List<Acl>();
        foreach (var wanted in body.Acls ?? [])
        {
            if (AclEndpoints.Read(wanted ?? new(), out var problem) is not { } read)
            {
                return (null, problem);
            }

            acls.AddRange(read);
        }

        var first = KeyValuePair.Create(TenantOnboarder.CredentialName, TenantOnboarder.CredentialName);
        var mistakes = new AclMistakes(FederationImage.Empty, body.Name, [first]);
        if (acls.Select(mistakes.In).FirstOrDefault(static one => one is not null) is { } mistake)
        {
            return (null, mistake);
        }

        var start = new FederationCommand.StartOnboarding(body.Name, regions, body.Plan, [.. limits.Values.Where(l => l.Rate is not null)], topics, "");
        return (start with { Acls = acls, Clusters = body.Clusters ?? [] }, null);
    }
}
