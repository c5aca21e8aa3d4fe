using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Sets which regions serve a tenant's clients. A switch without a tenant is for all tenants of a region.</summary>
internal static class ClientChanges
{
    public static async Task<Change> SwitchAsync(Visit visit, Form form)
    {
        var regions = await visit.RegionsAsync();
        var body = ClientsOf(visit, form, "switch", regions) with
        {
            To = form.Choice("to", "To", Enumerable.Reverse(regions).Where(region => region != visit["from"])),
            Except = visit["tenant"] is null ? null : form.Lines("except", "Principals that stay", "One on each line."),
        };
        const string Description = "Running applications continue in another region, without a restart. Groups commit and leave first.";
        return Switch(visit, form, body, "Switch", Description) with { Confirmation = body.Tenant ?? body.From };
    }

    public static async Task<Change> BackAsync(Visit visit, Form form) => Switch(
        visit, form, ClientsOf(visit, form, "back", await visit.RegionsAsync()), "Send back", "The clients return to where they were.");

    public static async Task<Change> StandbyAsync(Visit visit, Form form)
    {
        var (tenant, regions) = (visit.Need("tenant"), await visit.RegionsAsync());
        var body = new ClientRuleBody("standby")
        {
            Tenant = tenant,
            Principal = PrincipalOf(form),
            From = form.OptionalChoice("from", "Region", "The one to which they are connected", regions),
            To = form.OptionalChoice("to", "Standby", "None: remove the standby", regions),
            Force = form.Check("force", "Accept that clients in the standby region are sent to the other one"),
        };
        const string Description = "Applications learn the gateways of the standby region, and continue there after a failover.";
        return new($"Set a standby for {tenant}", Description, "Set standby", Address.Tenant(tenant, "clients"))
        {
            Command = new FedCommand("clients standby", body.To ?? "none").With("--tenant", tenant).With("--principal", body.Principal)
                .With("--region", body.From).WithFlag("--force", body.Force),
            Preview = () => SendAsync(visit, body with { DryRun = true }),
            Run = () => SendAsync(visit, body),
        };
    }

    public static Change Follow(Visit visit, Form form)
    {
        var (tenant, mode) = (visit.Need("tenant"), form.Choice("mode", "Follow", [("on", "On"), ("off", "Off")]));
        const string Description = "After a failover, gateways that have lost their cluster send the clients to the new home's region.";
        return new($"Let the clients of {tenant} follow their homes", Description, "Set rule", Address.Tenant(tenant, "clients"))
        {
            Command = new FedCommand("clients follow", mode!).With("--tenant", tenant),
            Run = () => SendAsync(visit, new(mode == "on" ? "follow" : "stay") { Tenant = tenant }),
        };
    }

    private static string? PrincipalOf(Form form) => form.Text("principal", "Principal", "Empty: all applications.");

    private static ClientRuleBody ClientsOf(Visit visit, Form form, string action, string[] regions) => visit["tenant"] is { } tenant
        ? new(action) { Tenant = tenant, Principal = PrincipalOf(form), From = form.OptionalChoice("from", "From", "Any region", regions) }
        : new(action) { From = visit.Need("from") };

    private static Change Switch(Visit visit, Form form, ClientRuleBody body, string verb, string description)
    {
        const string Skipping = "Their groups continue at the last commits that have arrived.";
        body = body with
        {
            Force = form.Check("force", "Also send applications that would not work there"),
            SkipUnreachable = visit.SeesAll && form.Check("skip-unreachable", "Take clients of regions that do not answer", Skipping),
        };
        var back = body.Tenant is null ? RegionChanges.Page : Address.Tenant(body.Tenant, "clients");
        return new($"{verb} the clients of {body.Tenant ?? body.From}", description, $"{verb} clients", back)
        {
            Command = new FedCommand("clients switch").With("--tenant", body.Tenant).With("--principal", body.Principal)
                .With("--from", body.From).With("--to", body.To).WithFlag("--back", body.Action == "back").WithEach("--except", body.Except)
                .WithFlag("--force", body.Force).WithFlag("--skip-unreachable", body.SkipUnreachable),
            IsOfFederation = body.Tenant is null,
            Preview = () => SendAsync(visit, body with { DryRun = true }),
            Run = () => SendAsync(visit, body),
        };
    }

    private static Task<Outcome> SendAsync(Visit visit, ClientRuleBody body) => SendAsync(visit, ClientCalls.SetRule(body), body.DryRun);

    public static async Task<Outcome> SendAsync(Visit visit, ControlCall<SwitchList> call, bool isDryRun)
    {
        var switches = (await visit.Api.SendAsync(call)).Value.Switches;
        var clients = switches.SelectMany(static change => change.Clients.Select(client => (change.Tenant, Client: client))).ToList();
        var open = Array.FindAll(switches, static change => change.State is not ("done" or "planned" or "stays"));
        var headline = (isDryRun, open.Length) switch
        {
            (true, 0) => $"{Show.Count(clients.Count, "connected application")} would change regions",
            (true, _) => $"this would be refused for {Show.Count(open.Length, "tenant")}",
            (false, 0) => switches.Length == 0 ? "No tenant has such clients" : "The rules are changed",
            _ => $"The change is not done for {Show.Count(open.Length, "tenant")}",
        };
        return new Outcome(headline)
        {
            IsComplete = open.Length == 0,
            Notes =
            [
                .. switches.Where(static change => change.State is not ("done" or "planned"))
                    .Select(static change => $"{change.Tenant}: {Show.State(change.State, change.Reason)}"),
                .. switches.SelectMany(static change => change.Notes.Select(note => $"{change.Tenant}: {note}")),
            ],
        }.WithTable("Tenant|Principal|Client id|Move|State", clients, row =>
            [row.Tenant, row.Client.Principal, row.Client.ClientId, $"{row.Client.From} → {row.Client.To}", StateOf(row.Client)]);

        string StateOf(SwitchedClient client) => client switch
        {
            { Obstacles: [_, ..] } => $"cannot follow: {string.Join("; ", client.Obstacles)}",
            { HasArrived: true } => "followed",
            _ => isDryRun ? "can follow" : "not seen there yet",
        };
    }
}
