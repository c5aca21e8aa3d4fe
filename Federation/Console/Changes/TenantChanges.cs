using System.Globalization;
using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Onboards, limits and suspends tenants.</summary>
internal static class TenantChanges
{
    private const string LimitsHint = "One name=value on each line: produce, fetch, requests, topic-changes, connections, new-connections, partitions, topics or storage.";

    public static async Task<Change> OnboardAsync(Visit visit, Form form)
    {
        var all = await visit.RegionsAsync();
        var name = form.Required("name", "Name", "1 to 32 of a-z, 0-9 and '-', beginning with a letter.", "acme");
        var plan = form.Choice("plan", "Plan", [("", "None"), ("small", "Small"), ("medium", "Medium"), ("large", "Large")], "A plan sets the usual limits.");
        var regions = form.Checks("region", "Regions", all, "Where its clients may connect. If you choose none, they may use all.");
        var clusters = Choice.Split(form.Text("clusters", "Clusters", "At most one of each region. Without one, it gets the region's least loaded cluster.", "eu-2"));
        var words = Choice.Split(form.Text("topics", "Topics", "Each as NAME or NAME:PARTITIONS. They get mirrors in the tenant's other regions.", "orders:6, refunds"));
        var quotas = form.Settings("quotas", "Limits", LimitsHint, "produce=2MB/s");
        var noStandby = form.Check("no-standby", "No standby", "Each region then serves the clients that connect to it.");
        OnboardTopicBody[] topics = [.. words.Select(TopicOf).OfType<OnboardTopicBody>()];
        if (topics.Length < words.Length)
        {
            form.Refuse("a topic is written as NAME or NAME:PARTITIONS, such as orders:6");
        }

        return new("Onboard a tenant", "This creates the tenant with a credential, tests it in each of its regions, and gives you a client configuration.", "Onboard tenant", "/console/tenants")
        {
            Command = new FedCommand("tenant create", name).With("--plan", plan).With("--regions", string.Join(',', regions)).WithEach("--topic", words)
                .WithEach("--quota", TopicChanges.WordsOf(quotas)).WithEach("--cluster", clusters).WithFlag("--no-standby", noStandby),
            IsOfFederation = true,
            Progress = "/console/part/onboarding",
            Run = async () =>
            {
                var body = new OnboardTenantBody { Name = name, Plan = plan, Regions = regions, Clusters = clusters.Length > 0 ? clusters : null, Topics = topics, Quotas = quotas };
                var result = (await visit.Api.SendAsync(TenantCalls.Onboard(body, hasStandby: !noStandby))).Value;
                return new(result.IsComplete ? $"Tenant {name} works in {string.Join(", ", result.Verified)}, after {Show.Duration(result.Milliseconds)}" : $"Tenant {name} is not ready yet")
                {
                    IsComplete = result.IsComplete,
                    Notes =
                    [
                        .. result.Problem is { } problem ? [problem, "The set-up continues by itself."] : Array.Empty<string>(),
                        .. (result.WithoutRecord ?? []).Select(static region => $"The test in {region.Key} wrote no record: {region.Value}"),
                        .. (result.Registries ?? []).Where(at => at.Problem is not null || at.Region == (result.Credential?.DefaultRegion ?? visit.Region))
                            .Select(static at => $"The schema registry of {at.Region} {(at.Problem is null ? $"takes the same credential at {at.Url}" : $"does not work: {at.Problem}")}"),
                    ],
                    Table = [["Step", "Took"], .. (result.Steps ?? []).Select(static step => new[] { step.Step, Show.Duration(step.Milliseconds) })],
                    Credential = result.Credential,
                    Next = ("Open the tenant", Address.Tenant(name)),
                };
            },
        };
    }

    public static Change SetQuota(Visit visit, Form form)
    {
        var tenant = visit.Need("tenant");
        var limits = form.Settings("limits", "Limits", $"{LimitsHint} The value none removes a limit.", "produce=10MB/s");
        var principal = form.Text("principal", "Application", "A principal, or * for each one without a limit of its own. Empty: the whole tenant.");
        var client = form.Text("client", "Client id", "Empty: all clients of the application.");
        if (limits.Count == 0 || (client is not null && principal is null))
        {
            form.Refuse(limits.Count == 0 ? "the field Limits is empty" : "a client id needs its application");
        }

        return new($"Set limits of {tenant}", "Rates and connections apply to all regions together. Storage, partitions and topics apply to each region.", "Set limits", Address.Tenant(tenant, "quotas"))
        {
            Command = new FedCommand("quota set", [tenant, .. TopicChanges.WordsOf(limits)]).With("--principal", principal).With("--client-id", client),
            IsOfFederation = true,
            Run = async () => Outcome.Of(
                await visit.Api.SendAsync(QuotaCalls.Set(
                    new() { Tenant = tenant, Application = principal, Client = client, Limits = limits })), "The limits are set"),
        };
    }

    public static Change SetState(Visit visit, bool isSuspended)
    {
        var (tenant, verb, label) = (visit.Need("tenant"), isSuspended ? "suspend" : "resume", isSuspended ? "Suspend" : "Resume");
        var description = isSuspended ? "This closes the tenant's connections and refuses its credentials. Its topics and groups stay." : "The tenant's clients can connect and write again.";
        return new($"{label} {tenant}", description, $"{label} tenant", Address.Tenant(tenant))
        {
            Command = new FedCommand($"tenant {verb}", tenant),
            IsOfFederation = true,
            Confirmation = isSuspended ? tenant : null,
            Run = async () => Outcome.Of(
                await visit.Api.SendAsync(isSuspended ? TenantCalls.Suspend(tenant) : TenantCalls.Resume(tenant)),
                $"Tenant {tenant} is {(isSuspended ? "suspended" : "active")}"),
        };
    }

    private static OnboardTopicBody? TopicOf(string word) => word.Split(':') switch
    {
        [var name] => new() { Name = name },
        [var name, var count] when int.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out var partitions) => new() { Name = name, Partitions = partitions },
        _ => null,
    };
}
