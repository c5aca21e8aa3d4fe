using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Takes a topic or a tenant out of a region, or a region out of the federation. Each form shows the API's plan first.</summary>
internal static class RemovalChanges
{
    public static Change Mirror(Visit visit, Form form)
    {
        var (tenant, topic, region, isFinal) = (visit.Need("tenant"), visit.Need("topic"), visit.Need("region"), AcceptsNoWayBack(form));
        var call = RemovalCalls.Mirror(topic, region, tenant, isFinal);
        const string Description = "The region deletes its replica when it has found all its records in the home.";
        return new($"Remove the mirror of {topic} in {region}", Description, "Remove mirror", Address.Topic(tenant, topic, "regions"))
        {
            Command = new FedCommand("mirror remove", topic).With("--tenant", tenant).With("--region", region)
                .WithFlag("--no-way-back", isFinal),
            Confirmation = region,
            Preview = async () =>
            {
                var rules = (await visit.Api.TryGetAsync(ClientCalls.Rules(tenant)))?.Rules ?? [];
                var warnings = rules.Where(rule => rule.To == region)
                    .Where(static rule => rule.Kind != "retired")
                    .Select(rule => $"A {rule.Kind} sends clients to {region}. They cannot use a topic that the region does not have.");
                var plan = await PlanAsync(visit, call);
                return plan with { Notes = [.. plan.Notes, .. warnings.Distinct()] };
            },
            Run = () => RemoveAsync(visit, call, "The mirror is removed"),
        };
    }

    public static Change Writer(Visit visit)
    {
        var (tenant, topic, region) = (visit.Need("tenant"), visit.Need("topic"), visit.Need("region"));
        var call = RemovalCalls.Writer(topic, region, tenant);
        const string Description = "The region's clients then use the topic of another region. No record is deleted.";
        return new($"End the writes of {region} to {topic}", Description, "End writes", Address.Topic(tenant, topic, "regions"))
        {
            Command = new FedCommand("topic remove-region", topic).With("--tenant", tenant).With("--region", region),
            Preview = () => PlanAsync(visit, call),
            Run = () => RemoveAsync(visit, call, $"Region {region} no longer writes to a topic of its own"),
        };
    }

    public static Change TenantRegion(Visit visit, Form form)
    {
        var (tenant, region) = (visit.Need("tenant"), visit.Need("region"));
        var accepts = form.Check("accept-loss", "Continue if the region does not answer", "Clients may have created topics there.");
        var call = RemovalCalls.TenantRegion(tenant, region, accepts);
        const string Description = "The region refuses the tenant's clients, and deletes the tenant's mirrors.";
        return new($"Remove {tenant} from {region}", Description, "Remove from region", Address.Tenant(tenant, "regions"))
        {
            Command = new FedCommand("tenant remove-region", tenant).With("--region", region).WithFlag("--accept-loss", accepts),
            IsOfFederation = true,
            Confirmation = region,
            Preview = () => PlanAsync(visit, call),
            Run = () => RemoveAsync(visit, call, $"Tenant {tenant} has left {region}"),
        };
    }

    public static Change Region(Visit visit, Form form)
    {
        var region = visit.Need("region");
        var accepts = form.Check("accept-loss", "The region is lost for good", "So are the records that only this region has.");
        var call = RemovalCalls.Region(region, accepts);
        const string Description = "Its mirrors are deleted, and its processes stop. "
            + "If it has a control node, put another region or a witness in its place in all configurations.";
        return new($"Remove the region {region}", Description, "Remove region", RegionChanges.Page)
        {
            Command = new FedCommand("region remove", region).WithFlag("--accept-loss", accepts),
            IsOfFederation = true,
            Confirmation = region,
            Preview = () => PlanAsync(visit, call),
            Run = () => RemoveAsync(visit, call, $"Region {region} is removed"),
        };
    }

    public static bool AcceptsNoWayBack(Form form) =>
        form.Check("no-way-back", "Give up the way back", "Also delete a topic on Apache Kafka that could not be copied there again.");

    private static async Task<Outcome> PlanAsync(Visit visit, ControlCall<RemovalResource> call)
    {
        var plan = await visit.Api.GetAsync(RemovalCalls.PlanOf(call));
        return WithSteps(new(plan.Steps is [] ? "nothing is left to remove" : $"this takes {Show.Count(plan.Steps.Length, "step")}"), plan);
    }

    private static async Task<Outcome> RemoveAsync(Visit visit, ControlCall<RemovalResource> call, string headline)
    {
        var answer = await visit.Api.SendAsync(call);
        var outcome = answer.Value.Unfinished is { } why
            ? new("The removal is not finished") { IsComplete = false, Notes = [why], Next = ("Continue the removal", visit.Here) }
            : Outcome.Of(answer, answer.Value.Steps is [] ? "Nothing was left to remove" : headline);
        return WithSteps(outcome, answer.Value);
    }

    private static Outcome WithSteps(Outcome outcome, RemovalResource removal) =>
        (outcome with { Notes = [.. outcome.Notes, .. removal.Warnings ?? []] })
            .WithTable("Step|Tenant|Topic|State", removal.Steps, static step => [step.Action, step.Tenant, step.Topic, step.State]);
}
