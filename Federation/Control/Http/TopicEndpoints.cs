using Federation.Control.Access;
using Federation.Control.Grants;
using Federation.Control.Groups;
using Federation.Control.Topics;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Kernel;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Http;

/// <summary>`/v1/topics`: topics, their homes and mirrors.</summary>
internal static class TopicEndpoints
{
    private static readonly string DevelopmentTenant = TenantId.Development.Name;

    public static void Map(WebApplication app, RegionHttpOptions options)
    {
        TopicListEndpoint.Map(app, options.Control);
        app.MapMethods("/v1/topics/{name}", Reads.Methods, async (string name, string? tenant, string? region, CancellationToken cancel) =>
        {
            var whose = tenant ?? DevelopmentTenant;
            var (control, image) = (options.Control, options.Control.Tenants.Ledger.Image);
            if (image.AttachedAs(whose, name) is { } grant)
            {
                return Results.Json(GrantResources.AsTopic(image, grant), ControlJson.Default.TopicResource);
            }

            if ((await control.Finder.FindAsync(whose, name, region, isChange: false, cancel).ConfigureAwait(false)).Local is { } local)
            {
                var described = await control.LocalAdmin.DescribeAsync(local, cancel).ConfigureAwait(false);
                return Results.Json(described, ControlJson.Default.TopicResource);
            }

            var topic = await control.ActiveActive.DescribeAsync(whose, name, control.ActiveActive.NameIn(options.Region, whose, name), cancel).ConfigureAwait(false)
                ?? await control.TopicAsync(whose, name, cancel).ConfigureAwait(false);
            return topic is not null
                ? Results.Json(await control.CurrentSettings.AddToAsync(topic, cancel).ConfigureAwait(false), ControlJson.Default.TopicResource)
                : Problems.Result(StatusCodes.Status404NotFound, $"tenant {whose} has no topic {name}");
        }).Produces<TopicResource>().For(Scope.Tenant);
        app.MapPost("/v1/topics", (Caller caller, CreateTopicBody body, CancellationToken cancel) => CreateAsync(options, caller, body, cancel))
            .ProducesChange<TopicResource>(isCreated: true).For(Scope.Filtered);
        app.MapPatch("/v1/topics/{name}", (
            Caller caller, string name, string? tenant, string? region, AlterTopicBody body, CancellationToken cancel) =>
            AlterAsync(options, caller, tenant ?? DevelopmentTenant, name, region, body, cancel))
            .ProducesChange<TopicResource>().For(Scope.Tenant);
        app.MapDelete("/v1/topics/{name}", (
            Caller caller, string name, string? tenant, string? region, bool? endGrants, CancellationToken cancel) =>
            DeleteAsync(options, caller, tenant ?? DevelopmentTenant, name, region, endGrants == true, cancel))
            .ProducesChange<TopicResource>().For(Scope.Tenant);
        app.MapPost("/v1/topics/{name}/delete-records", async (
            string name, string? tenant, string? region, DeleteRecordsBody body, CancellationToken cancel) =>
        {
            var deletion = await options.Control.RecordDeletions.RunAsync(tenant ?? DevelopmentTenant, name, region, body, cancel)
                .ConfigureAwait(false);
            var status = deletion.Unfinished is [] ? StatusCodes.Status200OK : StatusCodes.Status202Accepted;
            return Results.Json(deletion, ControlJson.Default.RecordDeletion, statusCode: status);
        }).ProducesChange<RecordDeletion>().For(Scope.Tenant);
    }

    private static async Task<IResult> CreateAsync(RegionHttpOptions options, Caller caller, CreateTopicBody body, CancellationToken cancel)
    {
        if (body.Name is null || body is { DryRun: true, Adopt: false })
        {
            return Problems.Result(StatusCodes.Status400BadRequest, body.Name is null ? "a topic needs a name" : "`dryRun` needs `adopt`");
        }

        var tenant = caller.Choose(body.Tenant) ?? DevelopmentTenant;
        caller.Note(tenant);
        if (!options.IsTenant(tenant))
        {
            return Problems.Result(StatusCodes.Status404NotFound, $"there is no tenant {tenant}");
        }

        if (!TryReadFailover(body.Failover, out var failover))
        {
            return WrongFailover(body.Failover);
        }

        var (configs, wrong) = SettingUnits.Convert(body.Configs ?? new Dictionary<string, string>());
        if (configs is null)
        {
            return Problems.Result(StatusCodes.Status400BadRequest, wrong);
        }

        var rules = new SelfService(options.Control, caller, tenant);

        // An adopted topic keeps its records where they are.
        var image = options.Control.Tenants.Ledger.Image;
        var home = body.Home ?? (body.Adopt ? options.Region.Name : Tenants.DefaultHome.Of(image, tenant, options.Region));
        rules.CheckChange(body.Name, [.. body.ActiveActive ?? [home], .. body.Mirrors ?? []]);
        var settings = rules.WithinPolicies(body.Name, new(configs.ToDictionary(static c => c.Key, static c => (string?)c.Value)), isNew: !body.Adopt);
        await (body.Adopt ? Task.CompletedTask : rules.CheckQuotasAsync(body.Name, body.Partitions, body.ActiveActive ?? [], cancel)).ConfigureAwait(false);
        configs = settings.Values.ToDictionary(static c => c.Key, static c => c.Value!);
        if (body.ActiveActive is { } regions)
        {
            if (body.Home is not null || body.Adopt || failover != FailoverMode.Manual)
            {
                return Problems.Result(
                    StatusCodes.Status400BadRequest, "an active-active topic has a home in each of its regions: leave out `home`, `adopt` and `failover`");
            }

            if (regions.Length < 2)
            {
                return Problems.Result(StatusCodes.Status400BadRequest, ActiveActiveTopic.TooFewRegions);
            }

            var join = new FederationCommand.JoinRegions(tenant, body.Name, regions, body.Partitions ?? 1, body.Mirrors ?? [], configs);
            return await CreatedAsync(await options.Control.ActiveActive.CreateAsync(join, cancel).ConfigureAwait(false)).ConfigureAwait(false);
        }

        if (failover == FailoverMode.Auto && options.Control.Failover.WhyNotAutomatic() is { } why)
        {
            return Problems.Result(StatusCodes.Status400BadRequest, why);
        }

        if (body.AcceptDuplicates is not true && await options.Control.Failover
            .WhyDuplicatesAsync(tenant, body.Name, failover, [home, .. body.Mirrors ?? []], cancel).ConfigureAwait(false) is { } duplicates)
        {
            throw RefusedException.Invalid(duplicates);
        }

        var command = new FederationCommand.CreateTopic(
            tenant, body.Name, body.Partitions ?? 1, home, body.Mirrors ?? [], configs) { Failover = failover };
        return body.Adopt
            ? Answer(await AdoptAsync(options, command, settings, body.DryRun, cancel).ConfigureAwait(false), body.DryRun ? StatusCodes.Status200OK : StatusCodes.Status201Created)
            : await CreatedAsync(await options.Control.CreateTopicAsync(command, adopt: false, cancel).ConfigureAwait(false)).ConfigureAwait(false);

        async Task<IResult> CreatedAsync(ControlOutcome outcome)
        {
            var warnings = outcome.Topic is null ? [] : await options.Control.Settings.WarningsAsync(tenant, body.Name, settings, cancel).ConfigureAwait(false);
            return Answer(await options.Control.Stores.WarnAsync(WithWarnings(outcome, warnings), tenant, body.Name, cancel).ConfigureAwait(false), StatusCodes.Status201Created);
        }
    }

    /// <summary>The cluster does not create an adopted topic, so its settings are checked before the adoption, and changed after it.</summary>
    private static async Task<ControlOutcome> AdoptAsync(
        RegionHttpOptions options, FederationCommand.CreateTopic command, SettingChanges settings, bool isDryRun, CancellationToken cancel)
    {
        var control = options.Control;
        if (settings.Values.Count == 0 || command.Name == FederatedTopic.SchemaLogName)
        {
            var adopted = await control.Adoption.AdoptAsync(command, isDryRun, cancel).ConfigureAwait(false);
            return !isDryRun && adopted.Topic is { } topic ? adopted with { Topic = await control.CurrentSettings.AddToAsync(topic, cancel).ConfigureAwait(false) } : adopted;
        }

        // The adoption may replace a topic that only the ledger has.
        var replaced = control.Tenants.Ledger.Image.Topics.GetValueOrDefault(QualifiedName.Of(command.Tenant, command.Name))?.HomeId;
        var refusal = control.Preview(command with { Replaces = replaced }).Topic is { } wanted
            ? await control.Settings.WhyNotAdoptedAsync(wanted, settings, cancel).ConfigureAwait(false)
            : null;
        var outcome = refusal ?? await control.Adoption.AdoptAsync(command, isDryRun, cancel).ConfigureAwait(false);
        return isDryRun || refusal is not null ? outcome : await ThenAlterAsync(options, outcome, command.Tenant, command.Name, settings, cancel).ConfigureAwait(false);
    }

    /// <summary>Changes settings unless the request's earlier part has failed. If that part is incomplete, so is the result.</summary>
    private static async Task<ControlOutcome> ThenAlterAsync(
        RegionHttpOptions options, ControlOutcome? earlier, string tenant, string name, SettingChanges changes, CancellationToken cancel)
    {
        if (earlier is { Error: not FederationError.None })
        {
            return earlier;
        }

        var altered = await options.Control.Settings.AlterAsync(tenant, name, changes, cancel).ConfigureAwait(false);
        return earlier is { IsComplete: false, Topic: { } waiting } && altered is { IsComplete: true, Topic: { } topic }
            ? earlier with { Topic = waiting with { Configs = topic.Configs } }
            : altered;
    }

    private static async Task<IResult> AlterAsync(
        RegionHttpOptions options, Caller caller, string tenant, string name, string? region, AlterTopicBody body,
        CancellationToken cancel)
    {
        if (!TryReadFailover(body.Failover, out var failover))
        {
            return WrongFailover(body.Failover);
        }

        var (settings, _, wrong) = SettingUnits.ReadChanges(body.Configs ?? []);
        if (settings is null)
        {
            return Problems.Result(StatusCodes.Status400BadRequest, wrong);
        }

        string[] newRegions = [.. body.Mirrors ?? [], .. body.ActiveActive ?? []];
        var rules = new SelfService(options.Control, caller, tenant);
        rules.CheckChange(name, newRegions);
        settings = rules.WithinPolicies(name, settings, isNew: false);
        if (newRegions is [] && settings.Values.Count == 0 && body is { Failover: null, Partitions: null })
        {
            throw RefusedException.Invalid("nothing to alter: set `configs`, `partitions`, `failover`, `mirrors` or `activeActive`");
        }

        var local = (await options.Control.Finder.FindAsync(tenant, name, region, isChange: true, cancel).ConfigureAwait(false)).Local;
        if (body.AcceptDuplicates is not true)
        {
            var (image, mode) = (options.Control.Tenants.Ledger.Image, body.Failover is null ? (FailoverMode?)null : failover);
            var added = local is null ? newRegions : [local.Home.Name, .. newRegions];
            var duplicates = await options.Control.Failover.WhyDuplicatesAsync(tenant, name, mode, added, cancel).ConfigureAwait(false)
                ?? (body.Partitions is null ? null : PartitionRules.WhyKeysRepeat(image, tenant, name, options.Clock.WallMs));
            if (duplicates is not null)
            {
                throw RefusedException.Invalid(duplicates);
            }
        }

        if (local is not null)
        {
            var altered = await AlterLocalAsync(options, local, body, failover, settings, cancel).ConfigureAwait(false);
            return await AlteredAsync(altered).ConfigureAwait(false);
        }

        await rules.CheckQuotasAsync(name, body.Partitions, body.ActiveActive ?? [], cancel).ConfigureAwait(false);

        // Settings are changed last, because rpo.max may need the new mirrors. An invalid one must not leave the other changes behind.
        if (settings.Values.Count > 0 && await options.Control.Settings.WhyRefusedAsync(tenant, name, settings, newRegions, cancel).ConfigureAwait(false) is { } invalid)
        {
            return Answer(invalid, StatusCodes.Status200OK);
        }

        // Scripts may name all regions, wherever the home is. So only a request that asks for nothing else is refused.
        var needless = options.Control.Mirrors.WhyNotNeeded(tenant, name, body.Mirrors ?? []);
        if (needless is not null && newRegions.Distinct().Count() == 1 && settings.Values.Count == 0 && body is { Failover: null, Partitions: null })
        {
            return Problems.Result(StatusCodes.Status400BadRequest, needless);
        }

        var outcome = body.Failover is null ? null : await options.Control.Failover.SetAsync(tenant, name, failover, cancel).ConfigureAwait(false);
        if (body.Partitions is { } partitions && outcome is null or { Error: FederationError.None })
        {
            outcome = await options.Control.AddPartitionsAsync(tenant, name, partitions, cancel).ConfigureAwait(false);
        }

        if (body.Mirrors is { Length: > 0 } regions && outcome is null or { Error: FederationError.None })
        {
            outcome = await options.Control.Mirrors.AddAsync(tenant, name, regions, cancel).ConfigureAwait(false);
        }

        if (body.ActiveActive is { Length: > 0 } writers && outcome is null or { Error: FederationError.None })
        {
            outcome = await options.Control.ActiveActive.AddAsync(new(tenant, name, writers), cancel).ConfigureAwait(false);
        }

        if (settings.Values.Count > 0)
        {
            outcome = await ThenAlterAsync(options, outcome, tenant, name, settings, cancel).ConfigureAwait(false);
        }

        var differing = body.ActiveActive is { Length: > 0 } ? ActiveActiveTopic.WhyUnequal(ActiveActiveTopic.TopicsOf(options.Control.Tenants.Ledger.Image, tenant, name)) : null;
        return await AlteredAsync(outcome!, needless, differing).ConfigureAwait(false);

        async Task<IResult> AlteredAsync(ControlOutcome result, params string?[] warnings)
        {
            result = WithWarnings(result, [.. warnings.OfType<string>()]);
            result = await options.Control.Stores.WarnAsync(result, tenant, name, cancel).ConfigureAwait(false);
            return Answer(result, StatusCodes.Status200OK);
        }
    }

    /// <summary>Adopts a client's topic only if the change needs the ledger.</summary>
    private static async Task<ControlOutcome> AlterLocalAsync(
        RegionHttpOptions options, FederatedTopic topic, AlterTopicBody body, FailoverMode failover, SettingChanges settings,
        CancellationToken cancel)
    {
        var control = options.Control;
        string[] mirrors = [.. (body.Mirrors ?? []).Select(static region => region ?? "").Except([topic.Home.Name])];
        if (body.ActiveActive is [_, ..])
        {
            throw RefusedException.Invalid($"{topic.Name} is not an active-active topic; `fed topic create --active-active` creates one");
        }

        if (mirrors is [] && settings.Values.Count == 0 && body is { Failover: null, Partitions: null })
        {
            throw RefusedException.Invalid($"{topic.Home} is the home: it needs no mirror");
        }

        if (failover == FailoverMode.Auto && control.Failover.WhyNotAutomatic() is { } why)
        {
            throw RefusedException.Invalid(why);
        }

        if (body.Partitions is { } wanted)
        {
            await control.LocalAdmin.CheckPartitionsAsync(topic, wanted, cancel).ConfigureAwait(false);
        }

        if (mirrors is [] && failover == FailoverMode.Manual)
        {
            return await control.LocalAdmin.AlterAsync(topic, settings, body.Partitions, cancel).ConfigureAwait(false);
        }

        var command = LocalTopicAdmin.AdoptionOf(topic, mirrors) with { Failover = failover };
        var adopted = await AdoptAsync(options, command, settings, isDryRun: false, cancel).ConfigureAwait(false);
        if (adopted.Topic is null || body.Partitions is not { } partitions)
        {
            return adopted;
        }

        var grown = await control.AddPartitionsAsync(command.Tenant, topic.Name, partitions, cancel).ConfigureAwait(false);
        return grown is { IsComplete: true, Topic: not null } ? adopted with { Topic = adopted.Topic with { Partitions = partitions } }
            : grown with { Message = $"topic {topic.Name} has its mirrors, but no new partitions: {grown.Message}" };
    }

    private static ControlOutcome WithWarnings(ControlOutcome outcome, string[] warnings) =>
        outcome.Topic is { } topic && warnings.Concat(SettingWarnings.Of(topic.Configs)).ToArray() is { Length: > 0 } all
            ? outcome with { Topic = topic with { Warnings = all } }
            : outcome;

    /// <summary>Reads a failover mode; manual if there is none.</summary>
    internal static bool TryReadFailover(string? text, out FailoverMode mode)
    {
        var word = Choice.Find(text ?? "manual", "manual", "auto");
        mode = word == "auto" ? FailoverMode.Auto : FailoverMode.Manual;
        return word is not null;
    }

    internal static IResult WrongFailover(string? text) => Problems.Result(StatusCodes.Status400BadRequest, $"`failover` is manual or auto, not '{text}'");

    private static async Task<IResult> DeleteAsync(
        RegionHttpOptions options, Caller caller, string tenant, string name, string? region, bool endsGrants, CancellationToken cancel)
    {
        new SelfService(options.Control, caller, tenant).CheckChange(name);
        if ((await options.Control.Finder.FindAsync(tenant, name, region, isChange: true, cancel).ConfigureAwait(false)).Local is { } local)
        {
            return Answer(await options.Control.LocalAdmin.DeleteAsync(local, cancel).ConfigureAwait(false), StatusCodes.Status200OK);
        }

        var (control, before) = (options.Control, options.Control.Tenants.Ledger.Image);
        var outcome = await control.ActiveActive.DeleteAsync(tenant, name, endsGrants, cancel).ConfigureAwait(false)
            ?? await control.DeleteTopicAsync(new(tenant, name) { EndsGrants = endsGrants }, cancel).ConfigureAwait(false);
        var grants = ActiveActiveTopic.TopicsOf(before, tenant, name).SelectMany(part => before.GrantsOf(part.ClusterName));
        GrantEndpoints.NoteEnded(caller, grants, control.Tenants.Ledger.Image);
        return Answer(outcome, StatusCodes.Status200OK);
    }

    /// <summary>202 when the ledger has the change but some region has not applied it yet.</summary>
    private static IResult Answer(ControlOutcome outcome, int complete) =>
        outcome.Topic is { } topic
            ? Results.Json(topic, ControlJson.Default.TopicResource, statusCode: outcome.IsComplete ? complete : StatusCodes.Status202Accepted)
            : Problems.Result(outcome.Error, outcome.Message);
}
