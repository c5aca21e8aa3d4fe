using System.CommandLine;
using System.Text.Json;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli.Tenants;

/// <summary>`fed apply`: changes tenants to match the files that describe them.</summary>
internal static class ApplyCommand
{
    public static Command Build()
    {
        var path = new Option<string>("--file", "-f") { Description = "A YAML file, or a folder with several", Required = true };
        var dryRun = new Option<bool>("--dry-run") { Description = "Only print what would change" };
        var secrets = new Option<DirectoryInfo?>("--credentials")
        {
            Description = "Folder for new credentials, one file each, for `fed client-config`. Without it, their passwords are discarded: see `fed credential rotate`",
        };
        var only = new Option<string?>("--tenant") { Description = "Only this tenant of the files, and no sign-in rules" };
        var yes = new Option<bool>("--yes") { Description = "Also if a tenant's first ACLs lock out connected applications" };
        var withTopics = new Option<bool>("--with-topics")
        {
            Description = "For a tenants file of the schema registry: its users get their rights to subjects for the topics too",
        };
        return new Command("apply", "Changes tenants and sign-in rules to match files. Sections that a file lacks stay as they are")
            { path, only, dryRun, secrets, yes, withTopics }
            .Does(async (client, parsed, format, cancel) =>
            {
                var (tenants, mistakes, rules) = TenantFile.Read(parsed.GetValue(path)!);
                if (parsed.GetValue(only) is { } name)
                {
                    (tenants, rules) = ([.. tenants.Where(tenant => tenant.Wish.Name == name)], null);
                    if (tenants.Count + mistakes.Count == 0)
                    {
                        throw new CliException($"the files have no tenant {name}", ExitCode.NotFound);
                    }
                }

                if (!parsed.GetValue(withTopics) && !parsed.GetValue(dryRun))
                {
                    var widened = tenants.Where(static tenant => tenant is { IsOfRegistry: true, Wish.Credentials: [_, ..] });
                    mistakes = [.. mistakes, .. widened.Select(static tenant => tenant.Mistake("", RegistryTenantsFile.WidensAccess))];
                }

                var wishes = tenants.Select(static t => t.Wish).ToArray();

                // Check all files before changing anything: one mistake in any file stops the whole command.
                var plan = await PlanAsync(client, wishes, parsed.GetValue(yes) || parsed.GetValue(dryRun), cancel).ConfigureAwait(false);
                var wrong = mistakes.Concat(plan.Problems.Select(p => tenants[p.Tenant].Mistake(p.Path, p.Message)))
                    .OrderBy(static m => m.File, StringComparer.Ordinal).ThenBy(static m => m.Line).ToList();
                if (wrong.Count > 0)
                {
                    throw new CliException($"nothing was changed:\n{string.Join('\n', wrong)}", ExitCode.Usage);
                }

                var ofRules = rules is null ? [] : (await rules.ApplyAsync(client, isDryRun: true, cancel).ConfigureAwait(false)).Value;
                plan = plan with { Changes = [.. plan.Changes, .. ofRules] };
                if (format == Output.Table)
                {
                    Print(plan, tenants.Count);
                }

                wishes.SelectMany(static w => QuotaCommands.WithoutEffect(w.Quotas)).Distinct().ToList().ForEach(Output.Say);
                plan.Pending.ToList().ForEach(Output.Say);
                Array.ForEach(plan.Warnings ?? [], client.Warnings.Enqueue);
                var code = plan.Pending.Length > 0 ? ExitCode.Partial : ExitCode.Ok;
                if (parsed.GetValue(dryRun) || plan.Changes.Length == 0)
                {
                    if (format == Output.Json)
                    {
                        Output.PrintJson(plan, ApplyJson.Default.ApplyResult, Console.Out);
                    }
                    else if (plan.Changes.Length > 0)
                    {
                        Output.Say("Nothing was changed: this was a dry run.");
                    }

                    return code;
                }

                // One request per tenant, so that many tenants do not exceed the time limit of one request.
                var done = new List<ApplyResult>();
                foreach (var wish in InSteps([.. wishes.Where(w => plan.Changes.Any(c => c.Tenant == w.Name))]))
                {
                    await using var warning = WarnIfInterrupted(wish.Name, cancel).ConfigureAwait(false);
                    var result = await ApplyAsync(client, wish, parsed.GetValue(yes), parsed.GetValue(secrets), cancel)
                        .ConfigureAwait(false);
                    code = result.Pending.Length > 0 ? ExitCode.Partial : code;
                    done.Add(result);
                    result.Pending.Except(plan.Pending).ToList().ForEach(Output.Say);
                }

                // The rules come last, because they may take the caller's own role away.
                if (ofRules.Length > 0)
                {
                    var (changes, status) = await rules!.ApplyAsync(client, isDryRun: false, cancel).ConfigureAwait(false);
                    code = Math.Max(code, status);
                    done.Add(new() { Changes = changes, Problems = [], Credentials = [], Pending = [] });
                }

                if (format == Output.Json)
                {
                    Output.PrintJson(
                        new ApplyResult
                        {
                            Changes = [.. done.SelectMany(static r => r.Changes)], Problems = [], Credentials = [],
                            Pending = [.. plan.Pending.Union(done.SelectMany(static r => r.Pending))],
                        },
                        ApplyJson.Default.ApplyResult,
                        Console.Out);
                }

                return code;
            });
    }

    /// <summary>Only the answer has the passwords of new credentials, and the next `fed apply` finds nothing to do for them.</summary>
    private static CancellationTokenRegistration WarnIfInterrupted(string? tenant, CancellationToken cancel) => cancel.Register(() =>
        Output.Say($"fed: interrupted. Tenant {tenant} may be changed in part: apply again. If it has got a credential that was not named "
            + "above, `fed credential rotate` gives that one a password"));

    /// <summary>One request has time for only so many topics. Sends further ones for as long as each leaves fewer changes.</summary>
    private static async Task<ApplyResult> ApplyAsync(
        ControlClient client, TenantWish wish, bool confirm, DirectoryInfo? secrets, CancellationToken cancel)
    {
        ApplyResult? all = null;
        while (true)
        {
            var (result, _) = await SendAsync(client, [wish], isDryRun: false, confirm, cancel).ConfigureAwait(false);
            if (result.Problems is [var problem, ..])
            {
                var why = $"tenant {wish.Name} was changed by another command in the meantime: {problem.Message}";
                throw new CliException(why, ExitCode.Conflict);
            }

            Array.ForEach([.. (result.Warnings ?? []).Except(all?.Warnings ?? [])], client.Warnings.Enqueue);
            await SaveAsync(result.Credentials, secrets, cancel).ConfigureAwait(false);
            var continues = result.Remaining < (all?.Remaining ?? int.MaxValue);
            var pending = continues ? result.Pending.Except([ApplyResult.Describe(result.Remaining!.Value)]) : result.Pending;
            all = result with { Changes = (all ?? result).Changes, Pending = [.. (all?.Pending ?? []).Union(pending)] };
            if (!continues)
            {
                return all;
            }

            Output.Say($"tenant {wish.Name}: {Count(result.Remaining!.Value, "change")} of topics to go");
        }
    }

    /// <summary>A grant needs both tenants and the topic, and an attachment needs the grant.</summary>
    private static IEnumerable<TenantWish> InSteps(TenantWish[] wishes) =>
    [
        .. wishes.Select(static wish => wish with { Grants = null, Attachments = null }),
        .. from wish in wishes where wish.Grants is not null select new TenantWish { Name = wish.Name, Grants = wish.Grants },
        .. from wish in wishes
           where wish.Attachments is not null
           select new TenantWish { Name = wish.Name, Attachments = wish.Attachments },
    ];

    /// <summary>Asks what would change. A federation can have more tenants than fit into one request.</summary>
    private static async Task<ApplyResult> PlanAsync(ControlClient client, TenantWish[] wishes, bool confirm, CancellationToken cancel)
    {
        var bytes = JsonSerializer.SerializeToUtf8Bytes(new ApplyBody { Tenants = wishes, DryRun = true }, ApplyJson.Default.ApplyBody).Length;
        if (wishes.Length <= 1 || (wishes.Length <= ApplyBody.MaxTenants && bytes <= Limits.MaxControlEntryBytes))
        {
            var (plan, _) = await SendAsync(client, wishes, isDryRun: true, confirm, cancel).ConfigureAwait(false);
            return plan;
        }

        var half = wishes.Length / 2;
        var first = await PlanAsync(client, wishes[..half], confirm, cancel).ConfigureAwait(false);
        var second = await PlanAsync(client, wishes[half..], confirm, cancel).ConfigureAwait(false);
        return first with
        {
            Changes = [.. first.Changes, .. second.Changes],
            Pending = [.. first.Pending.Union(second.Pending)],
            Warnings = first.Warnings is null ? second.Warnings : [.. first.Warnings, .. second.Warnings ?? []],
            Problems = [.. first.Problems, .. second.Problems.Select(problem => problem with { Tenant = half + problem.Tenant })],
        };
    }

    private static Task<ControlAnswer<ApplyResult>> SendAsync(
        ControlClient client, TenantWish[] wishes, bool isDryRun, bool confirm, CancellationToken cancel) => client.SendAsync(
        TenantCalls.Apply(new() { Tenants = wishes, DryRun = isDryRun }, confirm, isInParts: !isDryRun), cancel);

    private static void Print(ApplyResult plan, int tenants)
    {
        var changes = plan.Changes;
        foreach (var change in changes)
        {
            var (sign, colour) = change.Action switch { "add" => ("+", "green"), "remove" => ("-", "red"), _ => ("~", "yellow") };
            var values = change switch
            {
                { Before: { } before, After: { } after } => $": {before} → {after}",
                { Before: null, After: null } => "",
                _ => $": {change.Before ?? change.After}",
            };
            Output.Line(Console.Out, $"{sign} {(change.Tenant is "" ? "" : $"{change.Tenant}: ")}{change.What}{values}", colour);
        }

        var changed = changes.Select(static c => c.Tenant).Except([""]).Count();
        if (tenants == 0)
        {
            Output.Say(changes.Length == 0 ? "The rules are as described." : $"{Count(changes.Length, "rule")} to change.");
            return;
        }

        Output.Say(changes.Length == 0
            ? $"{Count(tenants, "tenant")}: {(plan.Pending.Length > 0 ? "no difference is known" : "everything is as described")}."
            : $"{changed} of {Count(tenants, "tenant")} to change: {Count(changes.Length, "difference")}.");
    }

    private static string Count(int number, string what) => number == 1 ? $"1 {what}" : $"{number} {what}s";

    private static async Task SaveAsync(IssuedCredential[] credentials, DirectoryInfo? folder, CancellationToken cancel)
    {
        foreach (var credential in credentials)
        {
            if (folder is null)
            {
                Output.Say($"credential {credential.Username} is new; `fed credential rotate {credential.Name} --tenant {credential.Tenant} -o json` gives a password");
                continue;
            }

            folder.Create();
            var file = Path.Combine(folder.FullName, $"{credential.Username}.json");
            await using var stream = SecretFile.Create(file);
            await JsonSerializer.SerializeAsync(stream, credential, TenantJson.Default.IssuedCredential, cancel).ConfigureAwait(false);
            Output.Say($"credential {credential.Username} is in {file}");
        }
    }
}
