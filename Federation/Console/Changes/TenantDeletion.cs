using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Deletes a tenant in the two steps of `fed tenant delete`: first its writes are refused, which can be undone.</summary>
internal static class TenantDeletion
{
    public static Change RefuseWrites(Visit visit)
    {
        var tenant = visit.Need("tenant");
        const string Description = "Nothing is deleted yet, and clients can still read. Resume the tenant to accept its writes again.";
        return new($"Delete {tenant}: first refuse its writes", Description, "Refuse writes", Address.Tenant(tenant))
        {
            Command = new FedCommand("tenant delete", tenant),
            IsOfFederation = true,
            Confirmation = tenant,
            Preview = () => PreviewAsync(visit, tenant),
            Run = async () => Outcome.Of(await visit.Api.SendAsync(TenantCalls.RefuseWrites(tenant)), $"The writes of {tenant} are refused")
                with { Next = ("Continue to the deletion", Address.Of($"/console/tenants/delete?tenant={tenant}")) },
        };
    }

    public static Change Delete(Visit visit)
    {
        var tenant = visit.Need("tenant");
        const string Description = "This deletes its topics, records, groups, credentials, ACLs and quotas in all regions. "
            + "It cannot be undone. To keep the tenant, go back and resume it.";
        return new($"Delete the tenant {tenant}", Description, "Delete tenant", Address.Tenant(tenant))
        {
            Command = new FedCommand("tenant delete", tenant),
            IsOfFederation = true,
            Confirmation = tenant,
            Preview = () => PreviewAsync(visit, tenant),
            Run = async () =>
            {
                var answer = await visit.Api.SendAsync(TenantCalls.DeleteWithTopics(tenant));
                var removal = answer.Value;
                string[] notes =
                [
                    .. removal.Pending.Select(static region => $"Region {region} finishes the deletion by itself."),
                    .. (removal.ReleasedMirrorClusters ?? []).Prepend(removal.Released).OfType<string>()
                        .Select(static cluster => $"Cluster {cluster} is released, and keeps its topics."),
                    .. removal.Warnings ?? [],
                ];
                return Outcome.Of(answer, $"Tenant {tenant} is deleted", notes) with { Next = ("Show the tenants", "/console/tenants") };
            },
        };
    }

    private static async Task<Outcome> PreviewAsync(Visit visit, string name)
    {
        var plan = await visit.Api.GetAsync(TenantCalls.PlanDeletion(name));
        var tenant = await visit.Api.GetAsync(TenantCalls.Describe(name, uses: true));
        var list = await visit.Api.GetAsync(TopicCalls.List(name, local: true, schemaLogs: false));
        var groups = await visit.Api.GetAsync(GroupCalls.List(name));
        var clients = await visit.Api.GetAsync(TenantCalls.Clients(name));
        var topics = list.Topics.Select(static topic => new[] { "Topic", topic.Name, string.Join(", ", topic.Mirrors.Prepend(topic.Home)) })
            .Concat((list.Local ?? []).Select(static topic => new[] { "Topic", topic.Name, topic.Region })).ToList();
        var connections = Show.Count(clients.Clients.Sum(static some => some.Connections), "connection");
        return new($"the tenant has {Show.Count(topics.Count, "topic")}, {Show.Count(groups.Groups.Length, "group")} and {connections}")
        {
            Notes =
            [
                .. plan.Warnings,
                .. tenant.ImportedFrom is { } cluster ? [$"Cluster {cluster} is released, and keeps its data."] : Array.Empty<string>(),
                .. groups.Troubles,
                .. clients.Unknown.Union((list.Unreachable ?? []).Select(static silent => silent.Region))
                    .Select(static region => $"Region {region} does not answer, and may have further topics and clients."),
            ],
            Table =
            [
                ["Kind", "Name", "Details"],
                .. clients.Clients.Select(static some =>
                    new[] { "Client", string.Join(", ", some.Principals), $"connected in {some.Region}" }),
                .. (tenant.Uses?.Principals ?? []).Select(static use => new[] { "Principal", use.Principal, $"used on {use.LastUsed:O}" }),
                .. groups.Groups.Select(static group =>
                    new[] { "Group", group.Name, Show.Count(group.Regions.Sum(static region => region.Members), "member") }),
                .. topics,
                .. tenant.Credentials.Select(static credential => new[] { "Credential", credential.Username, "" }),
            ],
        };
    }
}
