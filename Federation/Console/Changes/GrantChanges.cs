using Federation.WebConsole.Api;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Shares topics between tenants.</summary>
internal static class GrantChanges
{
    public static Change Grant(Visit visit, Form form)
    {
        var (tenant, topic, region) = (visit.Need("tenant"), visit.Need("topic"), visit["region"]);
        var reader = form.Required("reader", "Tenant that may read it", "Its admins see the offer, and attach the topic.", "billing");
        const string Description = "The other tenant can read all its records and their schemas, and can change nothing.";
        return new($"Share {topic}", Description, "Grant access", Address.Topic(tenant, topic, "readers", region))
        {
            Command = new FedCommand("topic grant", topic).With("--tenant", tenant).With("--to", reader).With("--region", region),
            Run = () => SendAsync(visit, GrantCalls.Grant(topic, tenant, reader, region), $"Topic {topic} is offered to {reader}"),
        };
    }

    public static Change Revoke(Visit visit)
    {
        var (tenant, topic, reader) = (visit.Need("tenant"), visit.Need("topic"), visit.Need("reader"));
        var description = $"The applications of {reader} lose the topic in all regions, also on open connections.";
        return new($"Revoke {topic} from {reader}", description, "Revoke access", Address.Topic(tenant, topic, "readers"))
        {
            Command = new FedCommand("topic revoke", topic).With("--tenant", tenant).With("--from", reader),
            Confirmation = reader,
            Run = () => SendAsync(visit, GrantCalls.Revoke(topic, tenant, reader), $"Tenant {reader} can no longer read {topic}"),
        };
    }

    public static Change Attach(Visit visit, Form form)
    {
        var (tenant, owner, topic) = (visit.Need("tenant"), visit.Need("owner"), visit.Need("topic"));
        visit.Prefill(("alias", $"{owner}-{topic}"));
        var alias = form.Required("alias", $"Name in {tenant}", "ACLs and pattern subscriptions apply to this name.");
        var usesContext = form.Check(
            "uses-context", "Its deserializers use the topic's own registry address", "Needed if schema ids collide with the tenant's.");
        var description = $"The applications of {tenant} read it with their usual credentials and groups.";
        return new($"Attach {owner}/{topic}", description, "Attach topic", ListOf(tenant))
        {
            Command = new FedCommand("topic attach", $"{owner}/{topic}").With("--tenant", tenant).With("--as", alias)
                .WithFlag("--uses-context", usesContext),
            Run = async () =>
            {
                var body = new AttachTopicBody(owner, topic, alias) { UsesContext = usesContext ? true : null };
                var answer = await visit.Api.SendAsync(GrantCalls.Attach(tenant, body));
                return Outcome.Of(answer, $"Topic {alias} is attached", [.. answer.Value.Instructions(), .. answer.Value.Warnings ?? []])
                    .WithTable("Region|schema.registry.url", answer.Value.Registries ?? [], static one => [one.Key, one.Value])
                    with { Next = ("Open the topic", Address.Topic(tenant, alias)) };
            },
        };
    }

    public static Change Detach(Visit visit)
    {
        var (tenant, alias) = (visit.Need("tenant"), visit.Need("topic"));
        var description = $"The applications of {tenant} lose the topic. The owner keeps its records, and the offer stays.";
        return new($"Detach {alias}", description, "Detach topic", ListOf(tenant))
        {
            Command = new FedCommand("topic detach", alias).With("--tenant", tenant),
            Confirmation = alias,
            Run = () => SendAsync(visit, GrantCalls.Detach(tenant, alias), $"Topic {alias} is detached"),
        };
    }

    /// <summary>The page with the grants of a tenant, or for null, of all that the user sees.</summary>
    public static string ListOf(string? tenant) => Address.Of($"/console/shared-topics?tenant={tenant}");

    private static async Task<Outcome> SendAsync(Visit visit, ControlCall<GrantResource> call, string headline)
    {
        var answer = await visit.Api.SendAsync(call);
        return Outcome.Of(answer, headline, answer.Value.Warnings ?? []);
    }
}
