using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli.Tenants;

/// <summary>`fed tenant …`: the tenants of the federation.</summary>
internal static class TenantCommands
{
    private static readonly Argument<string> Name = new("name") { Description = "The tenant" };
    private static readonly string[] Columns = ["NAME", "STATE", "REGIONS", "PLAN", "TOPICS", "CREDENTIALS"];

    public static Command Build()
    {
        var tenant = new Command("tenant", "Tenants: each has a virtual Kafka cluster of its own, with topics, groups and credentials that no other tenant sees");
        tenant.Aliases.Add("tenants");
        tenant.Add(Create());
        tenant.Add(TenantImportCommand.Build(Name));
        tenant.Add(List());
        tenant.Add(new Command("show", "One tenant with its credentials, and the last day on which each principal used it") { Name }.Does(async (client, parsed, format, cancel) =>
        {
            var call = TenantCalls.Describe(parsed.GetValue(Name)!, uses: true, direct: true);
            var (found, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            var setUp = format == Output.Table ? await SetUpAsync(client, found, cancel).ConfigureAwait(false) : null;
            Output.Print(found, TenantJson.Default.TenantResource, format, ["FIELD", "VALUE"], [.. Fields(found), .. setUp is null ? Array.Empty<string[]>() : [["set-up", setUp]]]);
            return code;
        }));
        tenant.Add(Change("suspend", TenantCalls.Suspend,
            "Closes the tenant's connections and refuses its credentials; topics and groups stay"));
        tenant.Add(Change("resume", TenantCalls.Resume,
            "Ends a suspension, and accepts writes again after an interrupted `fed tenant delete`"));
        tenant.Add(RemovalCommands.BuildAddTenantRegion());
        tenant.Add(RemovalCommands.BuildTenantRegion());
        tenant.Add(TenantMoveCommands.BuildMove());
        tenant.Add(TenantMoveCommands.BuildList());
        tenant.Add(TenantMoveCommands.BuildCleanUp());
        tenant.Add(Delete());
        return tenant;
    }

    private static Command Create()
    {
        var regions = new Option<string[]>("--region", "--regions")
        {
            Description = "The regions where its clients may connect, repeated or separated by commas (default: all regions)",
            AllowMultipleArgumentsPerToken = true,
        };
        var clusters = new Option<string[]>("--cluster", "--clusters")
        {
            Description = "The cluster on which it lives, at most one for each region, repeated or separated by commas (default: the least loaded one)",
        };
        var plan = new Option<string?>("--plan") { Description = "Its limits: small, medium or large" };
        var quotas = new Option<string[]>("--quota") { Description = "A limit, such as produce=2MB/s. Overrides the plan's; repeatable", AllowMultipleArgumentsPerToken = true };
        var topics = new Option<string[]>("--topic") { Description = "A topic to create: orders, or orders:6 for 6 partitions; repeatable", AllowMultipleArgumentsPerToken = true };
        var acls = new Option<string[]>("--acl")
        {
            Description = "An ACL as in the files of `fed apply`: 'principal: app, operation: read, topic: orders-, prefixed: true'; repeatable",
        };
        var config = new Option<string>("--client") { Description = $"The client whose configuration is printed: {string.Join(", ", ClientConfigs.Names)}", DefaultValueFactory = _ => "librdkafka" };
        config.OneOf([.. ClientConfigs.Names]);
        var noStandby = new Option<bool>("--no-standby")
        {
            Description = "Let each region serve the clients that connect to it. Otherwise a tenant with --topic gets a standby",
        };
        return new Command("create", "Creates a tenant, tests it in each of its regions, and prints a client configuration. If interrupted, run it again to continue")
        {
            Name, regions, clusters, plan, quotas, topics, acls, noStandby, config,
        }.Does(async (client, parsed, format, cancel) =>
        {
            var body = new OnboardTenantBody
            {
                Name = parsed.GetValue(Name),
                Regions = RegionNames.Split(parsed.GetValue(regions) ?? []),
                Plan = parsed.GetValue(plan),
                Quotas = QuotaCommands.Read(parsed.GetValue(quotas) ?? []),
                Topics = [.. (parsed.GetValue(topics) ?? []).Select(TopicOf)],
                Clusters = RegionNames.Split(parsed.GetValue(clusters) ?? []) is { Length: > 0 } named ? named : null,
                Acls = parsed.GetValue(acls) is { Length: > 0 } wanted ? [.. wanted.Select(TenantFile.ParseAcl)] : null,
            };
            var call = TenantCalls.Onboard(body, hasStandby: !parsed.GetValue(noStandby));
            var (made, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            QuotaCommands.WithoutEffect(body.Quotas).ForEach(Output.Say);
            if (format == Output.Json)
            {
                Output.PrintJson(made, OnboardingJson.Default.OnboardingResource, Console.Out);
                return code;
            }

            Summary(made).ForEach(Output.Say);
            if (made.Steps is { Length: > 0 } steps)
            {
                Output.Say($"steps, some at the same time: {string.Join(", ", steps.Select(static step => $"{step.Step} {step.Milliseconds / 1000.0:F2} s"))}");
            }

            if (made.Credential is { } credential)
            {
                // The credential has the registries' addresses with TLS.
                var secure = client.Address.Scheme == Uri.UriSchemeHttps ? credential.Registries : null;
                var registries = (made.Registries ?? []).Select(one => one with { Url = secure?.GetValueOrDefault(one.Region) ?? one.Url });
                await PrintAsync(parsed.GetValue(config)!, credential, [.. registries], cancel).ConfigureAwait(false);
                Output.Say($"The password is not shown again. `fed credential rotate {credential.Name} --tenant {made.Tenant}` gives a new one");
            }

            return code;
        });
    }

    /// <summary>Prints one configuration, ready to paste or to redirect into a file. Comments have other regions' addresses.</summary>
    private static async Task PrintAsync(string kind, IssuedCredential credential, OnboardedRegistryResource[] registries, CancellationToken cancel)
    {
        var (here, bootstrap) = credential.Bootstrap.OrderBy(one => one.Key != credential.Standby?.From).First();
        Console.Out.Write(ClientConfigs.Comment(kind, $"tenant {credential.Tenant} in region {here}"));
        foreach (var (region, address) in credential.Bootstrap.Where(one => one.Key != here && one.Key != credential.Standby?.To))
        {
            Console.Out.Write(ClientConfigs.Comment(kind, $"in region {region} the address is {address}"));
        }

        foreach (var one in registries.Where(static one => one.Problem is not null))
        {
            Output.Say($"the schema registry of region {one.Region}, {one.Url}, does not accept the credential yet: {one.Problem}");
        }

        if (credential.Standby is { } standby)
        {
            Output.Say(ClientConfigCommand.Explain(credential, standby));
        }

        credential = credential with { Registries = registries.ToDictionary(static one => one.Region, static one => one.Url) };
        await ClientConfigCommand.PrintAsync(kind, credential, bootstrap, "ca.pem", zone: null, cancel).ConfigureAwait(false);
    }

    /// <summary>How far a tenant's set-up is; null if the region does not know.</summary>
    private static async Task<string?> SetUpAsync(ControlClient client, TenantResource tenant, CancellationToken cancel)
    {
        var state = await client.TryGetAsync(TenantCalls.Onboarding(tenant.Name), cancel).ConfigureAwait(false);
        return state is null ? null : Describe(state, tenant);
    }

    /// <summary>How far a set-up is, and what the operator can do. Pure.</summary>
    internal static string Describe(OnboardingStateResource state, TenantResource tenant)
    {
        if (state.IsComplete)
        {
            return tenant.Credentials.Length > 0 ? "complete" : $"complete; `fed tenant create {tenant.Name}` gives the tenant a credential";
        }

        var missing = state.Missing.Length > 0 ? $", without {string.Join(", ", state.Missing)}" : "";
        var problem = state.Problem is null ? "" : $": {state.Problem}";
        return tenant.State != "active" ? $"interrupted until `fed tenant resume {tenant.Name}`"
            : $"not complete yet{missing}{problem}. Region {state.Coordinator} continues; `fed tenant create {tenant.Name}` waits for it and prints the credential";
    }

    /// <summary>What the tests of a new tenant have shown in its regions. Pure.</summary>
    internal static List<string> Summary(OnboardingResource made)
    {
        var works = made.Verified.Length == 0 ? "no region" : string.Join(", ", made.Verified);
        if (!made.IsComplete)
        {
            var state = made.Verified.Length == 0 ? "works in no region yet" : $"works only in {works} so far";
            return [$"tenant {made.Tenant} {state}: {made.Problem?.TrimEnd('.')}. Run the command again to continue"];
        }

        // A control node that continued the work of another process does not know whether the tests could write.
        var tests = made.WithoutRecord switch
        {
            { Count: 0 } => "a record was written and read there",
            { } without when made.Verified.Except(without.Keys).ToArray() is { Length: > 0 } written =>
                $"its credential can sign in there, and a record was written and read in {string.Join(", ", written)}",
            _ => "its credential can sign in there",
        };
        return
        [
            $"tenant {made.Tenant} works in {works}: {tests}, {made.Milliseconds / 1000.0:F1} s",
            .. (made.WithoutRecord ?? []).Select(static region => $"test record in {region.Key}: {region.Value}"),
        ];
    }

    private static OnboardTopicBody TopicOf(string text)
    {
        var colon = text.LastIndexOf(':');
        return colon < 0 ? new() { Name = text }
            : int.TryParse(text[(colon + 1)..], out var partitions) ? new() { Name = text[..colon], Partitions = partitions }
            : throw new CliException($"'{text}' is not a topic; write orders, or orders:6 for 6 partitions", ExitCode.Usage);
    }

    private static Command List()
    {
        var list = new Command("list", "All tenants");
        var only = new Option<string?>("--tenant") { Description = "Only this tenant" };
        list.Add(only);
        list.Aliases.Add("get");
        return list.Does(async (client, parsed, format, cancel) =>
        {
            var (tenants, code) = await client.SendAsync(TenantCalls.List(), cancel).ConfigureAwait(false);
            if (parsed.GetValue(only) is { } name)
            {
                var found = Array.Find(tenants.Tenants, tenant => tenant.Name == name);
                tenants = tenants with { Tenants = [found ?? throw new CliException($"there is no tenant {name}", ExitCode.NotFound)] };
            }

            var hasClusters = Array.Exists(tenants.Tenants, static tenant => tenant.Clusters is not null);
            Output.Print(
                tenants, TenantJson.Default.TenantList, format, hasClusters ? [.. Columns, "CLUSTERS"] : Columns,
                tenants.Tenants.Select(tenant => hasClusters ? [.. Row(tenant), string.Join(',', (tenant.Clusters ?? []).Values)] : Row(tenant)), parsed.InvocationConfiguration.Output);
            return code;
        });
    }

    private static Command Change(string verb, Func<string, ControlCall<TenantResource>> change, string description) =>
        new Command(verb, description) { Name }.Does(async (client, parsed, format, cancel) =>
    {
        var (changed, code) = await client.SendAsync(change(parsed.GetValue(Name)!), cancel).ConfigureAwait(false);
        Print(changed, format);
        return code;
    });

    private static Command Delete()
    {
        var yes = new Option<bool>("--yes") { Description = "Do not ask" };
        const string Description = "Deletes a tenant for good, with its topics, records and groups in all regions, credentials, ACLs and quotas. Its name is free when all regions have done that. "
            + "An imported cluster is only released, and keeps everything. Asks before it refuses the tenant's writes, shows who uses the tenant, and asks again before it deletes anything";
        return new Command("delete", Description)
        {
            Name, yes,
        }.Does(async (client, parsed, format, cancel) =>
        {
            var name = parsed.GetValue(Name)!;
            var plan = await client.TryGetAsync(TenantCalls.PlanDeletion(name), cancel).ConfigureAwait(false);
            void Warn(string text) => parsed.InvocationConfiguration.Error.WriteLine($"fed: {Records.TerminalText.Of(text)}");

            Array.ForEach(plan?.Warnings ?? [], Warn);
            if (!parsed.GetValue(yes) && !await ConfirmAsync(client, name, cancel).ConfigureAwait(false))
            {
                return ExitCode.Error;
            }

            var (removed, code) = await client.SendAsync(TenantCalls.DeleteWithTopics(name), cancel).ConfigureAwait(false);
            var released = (removed.ReleasedMirrorClusters ?? []).Prepend(removed.Released).OfType<string>().ToList();
            var except = released.Count == 0 ? "" : $", except on {string.Join(", ", released)}";
            Output.Print(removed, TenantJson.Default.TenantRemovalResource, format, ["REMOVED", "HOW MANY", "WHICH"],
            [
                [$"federated topics{except}", $"{removed.Topics.Length}", string.Join(", ", removed.Topics)],
                .. removed.Regions.Select(static r => new[] { $"other topics in {r.Region}", $"{r.Topics}", "" }),
                .. removed.Regions.Select(static r => new[] { $"consumer groups in {r.Region}", $"{r.Groups}", "" }),
                ["credentials", $"{removed.Credentials.Length}", string.Join(", ", removed.Credentials)],
                ["ACLs", $"{removed.Acls}", ""],
                ["quotas", $"{removed.Quotas}", ""],
            ]);
            Output.Say(removed.Pending.Length == 0
                ? $"tenant {name} is deleted in all regions"
                : $"tenant {name} is deleted; {string.Join(", ", removed.Pending)} will remove its data there as soon as possible. The same command shows when that is done");
            Array.ForEach(removed.Warnings ?? [], Warn);
            foreach (var cluster in released)
            {
                var isDefault = removed.Regions.Select(static region => region.Region).Concat(removed.Pending).Contains(cluster);
                parsed.InvocationConfiguration.Error.WriteLine(
                    $"cluster {cluster} is released, and keeps all its topics, records, groups, ACLs and quotas"
                    + (isDefault ? "" : $". `fed cluster remove {cluster}` removes it from its region"));
            }

            return code;
        });
    }

    /// <summary>Asks the user. A tenant that was deleted earlier has nothing to lose.</summary>
    private static async Task<bool> ConfirmAsync(ControlClient client, string name, CancellationToken cancel)
    {
        var tenant = await client.TryGetAsync(TenantCalls.Describe(name, uses: true), cancel).ConfigureAwait(false);
        if (tenant is null)
        {
            return true;
        }

        if (Console.IsInputRedirected)
        {
            Output.Say("fed: not a terminal: pass --yes to confirm");
            return false;
        }

        return await new TenantDeletion(client, tenant, Console.In, Console.Error).ConfirmAsync(cancel).ConfigureAwait(false);
    }

    internal static IEnumerable<string[]> Fields(TenantResource tenant) =>
    [
        ["name", tenant.Name], ["state", tenant.State], ["regions", Regions(tenant)], ["plan", tenant.Plan ?? "-"], ["topics", $"{tenant.Topics}"],
        .. tenant.AclDefault is { } aclDefault ? [["ACL default", AclCommands.Describe(aclDefault)]] : Array.Empty<string[]>(),
        .. (tenant.Clusters ?? []).Select(static cluster => new[] { $"cluster in {cluster.Key}", cluster.Value }),
        .. tenant.ImportedFrom is { } origin ? [["imported from", origin]] : Array.Empty<string[]>(),
        .. (tenant.Stored ?? []).Select(static stored => new[] { $"stored in {stored.Region}", $"{stored.Text}, the quota for each region" }),
        .. tenant.Credentials.Select(c => new[] { "credential", $"{c.Name}: user name {c.Username}, principal User:{c.Principal}" }),
        .. tenant.Credentials.Where(static c => c.PreviousPasswordUntil is not null).Select(static c => new[]
        {
            "previous password",
            $"{c.Name}: works until {c.PreviousPasswordUntil:u}" + c.PreviousPasswordClients switch
            {
                null => "",
                [] => "; no connected client reads or writes with it",
                var clients => $"; in use: {string.Join(", ", clients)}",
            },
        }),
        .. tenant.Credentials.Where(static c => c.ImportedPassword is not null)
            .Select(static c => new[] { "imported password", $"{c.Name}: {PasswordImportCommand.StateOf(c)}" }),
        .. tenant.Uses is { } uses ? Fields(uses, tenant.Credentials) : [],
        .. tenant.Direct is { } direct ? Fields(direct) : [],
    ];

    private static IEnumerable<string[]> Fields(DirectClientList direct) => direct.Clients
        .Select(static client => $"{client.Kind} {client.Name}: {client.Details}")
        .Concat(direct.Problem is { } problem ? [$"unknown: {problem}"] : []).DefaultIfEmpty("none found")
        .Select(static text => new[] { "bypasses gateways", Records.TerminalText.Of(text) });

    private static IEnumerable<string[]> Fields(TenantUsesResource uses, CredentialResource[] credentials) =>
    [
        .. uses.Principals.Select(static use => new[] { "last use", TenantUse.Describe(use) }),
        .. credentials.Select(static c => $"User:{c.Principal}").Except(uses.Principals.Select(static use => use.Principal))
            .Select(static principal => new[] { "last use", $"{principal}: unknown" }),
        .. uses.Groups.Select(static use => new[] { "last commit", TenantUse.Describe(use) }),
    ];

    private static string Regions(TenantResource tenant) => tenant.Regions.Length == 0 ? "all" : string.Join(',', tenant.Regions);

    private static string[] Row(TenantResource tenant) =>
        [tenant.Name, tenant.State, Regions(tenant), tenant.Plan ?? "-", $"{tenant.Topics}", $"{tenant.Credentials.Length}"];

    private static void Print(TenantResource tenant, string format) => Output.Print(tenant, TenantJson.Default.TenantResource, format, Columns, [Row(tenant)]);
}
