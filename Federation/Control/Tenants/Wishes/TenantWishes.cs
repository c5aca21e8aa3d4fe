using System.Net.Sockets;
using Federation.Control.Access;
using Federation.Control.Ledger;
using Federation.Control.Onboarding;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Contracts.Control;

namespace Federation.Control.Tenants.Wishes;

/// <summary>Changes tenants to match files. If it is interrupted, apply the same files again to continue. Thread-safe.</summary>
internal sealed class TenantWishes(string region, IControlLedger ledger, ControlNode control, TenantOnboarder onboarder, Clock clock)
{
    /// <summary>Less than the region's HTTP front end waits, and than the minute that `fed` waits.</summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromSeconds(45);

    private const string Remedy = "Add their ACLs, or write `acl-default: allow`, or confirm with --yes (API: ?confirm=true)";

    private readonly AclChanges _acls = new(control);

    /// <summary>Returns the differences, and applies them unless one of them is not possible or the request is a dry run.</summary>
    public Task<ApplyResult> ApplyAsync(ApplyBody body, CancellationToken cancel) =>
        ApplyAsync(body, caller: null, isConfirmed: false, cancel);

    /// <summary>The same, and notes changes of shared topics for the audit log.</summary>
    /// <param name="isConfirmed">Whether new ACLs may lock out connected applications.</param>
    /// <param name="isInParts">See <see cref="TopicSteps"/>.</param>
    internal async Task<ApplyResult> ApplyAsync(
        ApplyBody body, Caller? caller, bool isConfirmed, CancellationToken cancel, bool isInParts = false)
    {
        var wishes = body.Tenants ?? [];
        if (wishes.Length > ApplyBody.MaxTenants)
        {
            return Answer([], [new(ApplyBody.MaxTenants, "", $"one request takes at most {ApplyBody.MaxTenants} tenants")], [], []);
        }

        var end = clock.Monotonic + Patience;
        var (image, warnings) = await ReadSettingsAsync(wishes, cancel).ConfigureAwait(false);
        var planner = new TenantPlanner(image, region, clock.Now) { WhyNotAutomatic = control.Failover.WhyNotAutomatic() };
        for (var i = 0; i < wishes.Length; i++)
        {
            planner.Plan(i, wishes[i]);
        }

        var sharing = new GrantPlan(control, planner);
        await sharing.PlanAsync(wishes, cancel).ConfigureAwait(false);
        var checks = planner.Tenants.SelectMany(tenant => tenant.Settings.Select(settings => CheckAsync(tenant, settings, cancel)));
        planner.Problems.AddRange((await Task.WhenAll(checks).ConfigureAwait(false)).OfType<ApplyProblem>());

        var lockouts = (await Task.WhenAll(planner.Tenants.Select(tenant => LockoutAsync(tenant, cancel))).ConfigureAwait(false))
            .OfType<ApplyProblem>().ToList();
        planner.Problems.AddRange(isConfirmed ? [] : lockouts.Select(static one => one with { Message = $"{one.Message}. {Remedy}" }));

        var pending = new List<string>(warnings);
        var credentials = new List<IssuedCredential>();
        var ofSharing = new List<string>();
        var ofStandbys = new List<string>();
        var steps = new TopicSteps(end, isInParts, clock);
        if (!body.DryRun && planner.Problems.Count == 0)
        {
            foreach (var tenant in planner.Tenants)
            {
                try
                {
                    await ApplyAsync(tenant, steps, pending, credentials, end, cancel).ConfigureAwait(false);

                    // Also if changes of topics remain: for the next request, the tenant is not new, and gets no default standby.
                    if (await tenant.Standbys.SetDefaultAsync(ledger, cancel).ConfigureAwait(false) is { } warning)
                    {
                        ofStandbys.Add(warning);
                    }

                    if (await SetStandbysAsync(tenant, end, cancel).ConfigureAwait(false) is { } problem)
                    {
                        pending.Add(problem);
                    }
                }
                catch (Exception e) when (credentials.Count > 0 && e is IOException or SocketException)
                {
                    // Do not fail the request: only its answer has the passwords of the new credentials.
                    pending.Add($"tenant {tenant.Name}: {e.Message}; apply again");
                }
            }

            credentials = credentials.ConvertAll(control.Tenants.WithStandby);
            ofSharing = await sharing.ApplyAsync(caller, pending, () => clock.Monotonic >= end, cancel).ConfigureAwait(false);
        }

        var policies = planner.Tenants.Where(_ => !body.DryRun && planner.Problems.Count == 0)
            .SelectMany(static tenant => tenant.Commands).OfType<FederationCommand.SetPolicy>();
        var effects = await Task.WhenAll(policies.Select(set => PolicyWarnings.FindAsync(control, set, cancel))).ConfigureAwait(false);
        string[] all =
        [
            .. planner.Warnings, .. ofStandbys, .. effects.SelectMany(static some => some), .. ofSharing,
            .. lockouts.Select(static one => one.Message),
        ];
        pending.AddRange(steps.Remaining > 0 ? [ApplyResult.Describe(steps.Remaining)] : []);
        return Answer(planner.Changes, planner.Problems, pending, credentials) with
        {
            Warnings = all.Length > 0 ? all : null,
            Remaining = steps.Remaining > 0 ? steps.Remaining : null,
        };
    }

    /// <summary>A change may wait for groups. The answer must not, because only it has the new passwords.</summary>
    private async Task<string?> SetStandbysAsync(PlannedTenant tenant, Instant end, CancellationToken cancel)
    {
        var left = end - clock.Monotonic;
        using var late = new CancellationTokenSource(left > TimeSpan.Zero ? left : TimeSpan.Zero, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            return await tenant.Standbys.SetNamedAsync(control.Moves.Effects, both.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return $"the standbys of {tenant.Name} are not all changed yet: apply again";
        }
    }

    private static ApplyResult Answer(List<ApplyChange> changes, List<ApplyProblem> problems, List<string> pending, List<IssuedCredential> credentials) =>
        new() { Changes = [.. changes], Problems = [.. problems], Pending = [.. pending], Credentials = [.. credentials] };

    /// <summary>The ledger's image, with the present settings of the topics for which the files have some.</summary>
    private Task<(FederationImage Image, string[] Warnings)> ReadSettingsAsync(TenantWish[] wishes, CancellationToken cancel)
    {
        // JSON may have null instead of a tenant or a topic.
        var image = ledger.Image;
        var names = wishes.SelectMany(wish => (wish?.Topics ?? []).Where(static topic => topic?.Configs is { Count: > 0 })
            .SelectMany(topic => ActiveActiveTopic.TopicsOf(image, wish!.Name ?? "", topic.Name ?? ""))).Select(static topic => topic.ClusterName).ToHashSet(StringComparer.Ordinal);
        return control.CurrentSettings.ReadAsync(topic => names.Contains(topic.ClusterName), cancel);
    }

    private async Task<ApplyProblem?> LockoutAsync(PlannedTenant tenant, CancellationToken cancel) =>
        tenant.Commands.OfType<FederationCommand.ChangeAcls>().FirstOrDefault() is { } change
        && await _acls.LockoutAsync(change, cancel).ConfigureAwait(false) is { } lockout ? new(tenant.Index, "acls", lockout) : null;

    /// <summary>Only the home's cluster knows which settings and values it accepts. If it does not answer, the change fails later, as pending.</summary>
    private async Task<ApplyProblem?> CheckAsync(PlannedTenant tenant, PlannedSettings settings, CancellationToken cancel)
    {
        try
        {
            var refusal = await (settings.NewTopic is { } topic
                ? control.WhyRefusedAsync(topic, topic.Home, cancel)
                : control.Settings.WhyRefusedAsync(tenant.Name, settings.Topic, settings.Changes, settings.Regions, cancel)).ConfigureAwait(false);
            if (refusal is { Error: FederationError.Conflict } && settings.NewTopic is { } existing)
            {
                refusal = await control.Settings.WhyNotAdoptedAsync(existing, settings.Changes, cancel).ConfigureAwait(false);
            }

            return refusal is { Error: FederationError.Invalid, Message: { } why } ? new(tenant.Index, $"topics/{settings.Topic}/configs", why) : null;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return null;
        }
    }

    private async Task ApplyAsync(
        PlannedTenant tenant, TopicSteps steps, List<string> pending, List<IssuedCredential> credentials, Instant end,
        CancellationToken cancel)
    {
        var left = end - clock.Monotonic;
        if (left <= TimeSpan.Zero)
        {
            pending.Add($"tenant {tenant.Name} was not changed yet: apply again");
            return;
        }

        if (tenant.Start is { } start)
        {
            var (reply, result) = await (tenant.HasNoCredentials ? onboarder.RunWithoutCredentialAsync(start, left, cancel) : onboarder.RunAsync(start, left, cancel)).ConfigureAwait(false);
            Note(reply, tenant, "tenant", pending);
            if (result is { IsComplete: false })
            {
                pending.Add($"tenant {tenant.Name} does not work everywhere yet: {result.Problem}");
            }

            if (result?.Credential is { } first)
            {
                credentials.Add(first);
            }
        }

        foreach (var command in tenant.Commands.Where(static command => !NeedsRegions(command)))
        {
            var reply = command is FederationCommand.ChangeAcls acls ? await _acls.ExecuteAsync(acls, cancel).ConfigureAwait(false)
                : await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
            Note(reply, tenant, "change", pending);
        }

        // No client knows a new tenant yet.
        if (tenant.Start is null && tenant.Commands.Any(static command => command is FederationCommand.ChangeAcls or FederationCommand.ChangeTenant or FederationCommand.SetPolicy)
            && await control.Access.UnconfirmedAsync(cancel).ConfigureAwait(false) is { } unconfirmed)
        {
            pending.Add($"tenant {tenant.Name}: {UnconfirmedAccess.Describe(unconfirmed)}");
        }

        var unreachable = await onboarder.TestNewRegionsAsync(tenant.NewRegions, cancel).ConfigureAwait(false);
        pending.AddRange(unreachable.Select(problem => $"tenant {tenant.Name}: {problem}"));

        foreach (var name in tenant.Credentials)
        {
            var made = await control.Tenants.CreateCredentialAsync(tenant.Name, name, tenant.Principals?.GetValueOrDefault(name), cancel).ConfigureAwait(false);
            if (made.Value is { } credential)
            {
                credentials.Add(credential);
            }
            else
            {
                pending.Add($"credential {name} of {tenant.Name}: {made.Message}");
            }
        }

        foreach (var bundle in tenant.Bundles)
        {
            await StepAsync([Change($"bundle {bundle.Name}", () => ApplyAsync(tenant.Name, bundle, cancel))]).ConfigureAwait(false);
        }

        // Each step needs the earlier ones: a region that begins to write also needs the new mirrors, and rpo.max and automatic failover need mirrors.
        var commands = tenant.Commands;
        await StepAsync(commands.OfType<FederationCommand.AddWriters>().Select(add =>
            Change($"topic {add.Name}", () => control.ActiveActive.AddAsync(add, cancel)))).ConfigureAwait(false);
        await StepAsync(
        [
            .. tenant.Topics.Select(topic => Change($"topic {topic.Name}", () =>
                UnlessDuplicatesAsync(topic.Name, topic.Failover, [topic.Home, .. topic.Mirrors], () => CreateAsync(topic, cancel)))),
            .. commands.OfType<FederationCommand.JoinRegions>().Select(join =>
                Change($"topic {join.Name}", () => control.ActiveActive.CreateAsync(join, cancel))),
            .. commands.OfType<FederationCommand.AddMirror>().Select(add => Change($"mirror of topic {add.Name}", () =>
                UnlessDuplicatesAsync(add.Name, mode: null, [add.Region], () =>
                    control.Mirrors.AddAsync(add.Tenant, add.Name, [add.Region], cancel)), $" in {add.Region}")),
        ]).ConfigureAwait(false);
        await StepAsync(tenant.Settings.Select(settings => Change($"settings of topic {settings.Topic}", () =>
            control.Settings.AlterAsync(tenant.Name, settings.Topic, settings.Changes, cancel)))).ConfigureAwait(false);
        await StepAsync(commands.OfType<FederationCommand.SetFailover>().Select(set => Change($"failover of topic {set.Name}", () =>
            UnlessDuplicatesAsync(set.Name, set.Mode, [], () => control.Failover.SetAsync(set.Tenant, set.Name, set.Mode, cancel)))))
            .ConfigureAwait(false);

        (string, Func<Task<ControlOutcome>>) Change(string what, Func<Task<ControlOutcome>> begin, string where = "") =>
            ($"{what} of {tenant.Name}{where}", begin);

        async Task<ControlOutcome> UnlessDuplicatesAsync(string name, FailoverMode? mode, string[] added, Func<Task<ControlOutcome>> run) =>
            await control.Failover.WhyDuplicatesAsync(tenant.Name, name, mode, added, cancel).ConfigureAwait(false) is { } why
                ? new(FederationError.Invalid, why, null, true)
                : await run().ConfigureAwait(false);

        async Task StepAsync(IEnumerable<(string, Func<Task<ControlOutcome>>)> changes) =>
            pending.AddRange(await steps.RunAsync(changes, cancel).ConfigureAwait(false));
    }

    private async Task<ControlOutcome> ApplyAsync(string tenant, PlannedBundle bundle, CancellationToken cancel)
    {
        var outcome = await (bundle.Create is { } create
            ? control.Bundles.CreateAsync(create, topicsMustExist: false, cancel)
            : control.Bundles.AlterAsync(tenant, bundle.Name, bundle.Changes, bundle.Failover, topicsMustExist: false, cancel)).ConfigureAwait(false);
        return new(outcome.Error, outcome.Message ?? outcome.Bundle?.Reason, null, outcome.IsComplete);
    }

    /// <summary>If a client has created the topic, its bundle or a policy may have adopted it since the plan was made.</summary>
    private async Task<ControlOutcome> CreateAsync(FederationCommand.CreateTopic topic, CancellationToken cancel)
    {
        var outcome = await control.CreateTopicAsync(topic, adopt: true, cancel).ConfigureAwait(false);
        return outcome.Error == FederationError.Conflict && ledger.Image is var image
            && image.Topics.TryGetValue(QualifiedName.Of(topic.Tenant, topic.Name), out var member)
            && (image.BundleOf(member) is not null
                || (member.ClientsMayDelete && member.Home.Name == topic.Home && member.Failover == topic.Failover
                    && topic.Mirrors.All(mirror => member.IsIn(new(mirror)))))
            ? await control.CompleteAsync(member, cancel, hasRecords: true).ConfigureAwait(false)
            : outcome;
    }

    /// <summary>These commands are not written to the ledger directly, because it would also accept one that a region's cluster can never carry out.</summary>
    private static bool NeedsRegions(FederationCommand command) =>
        command is FederationCommand.AddMirror or FederationCommand.JoinRegions or FederationCommand.AddWriters or FederationCommand.SetFailover;

    /// <summary>A planned command can fail, because other commands may have changed the ledger in the meantime.</summary>
    private static void Note(FederationReply reply, PlannedTenant tenant, string what, List<string> pending)
    {
        if (reply.Error != FederationError.None)
        {
            pending.Add($"{what} of {tenant.Name}: {reply.Message}; apply again");
        }
    }
}
