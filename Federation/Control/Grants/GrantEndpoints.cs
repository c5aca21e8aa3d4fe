using Federation.Control.Access;
using Federation.Control.Groups;
using Federation.Control.Http;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Grants;

/// <summary>The routes for shared topics. Each change is about one tenant, and both tenants see it in the audit log.</summary>
internal static class GrantEndpoints
{
    private const string Grant = "/v1/topics/{name}/grants/{reader}";
    private const string Attachments = "/v1/tenants/{tenant}/attachments";

    public static void Map(WebApplication app, ControlNode control)
    {
        var (grants, development) = (control.Grants, TenantId.Development.Name);
        app.MapMethods("/v1/grants", Reads.Methods, async (
            Caller caller, string? tenant, string? topic, bool? lag, int? limit, int? offset, string? search, CancellationToken cancel) =>
        {
            var image = control.Tenants.Ledger.Image;
            bool IsOfOwner(TopicGrant grant) => caller.Lists(grant.Owner, tenant)
                && (grant.Topic == (topic ?? grant.Topic) || ActiveActiveTopic.WholeOf(image, new(grant.Owner), grant.Topic) == topic);
            bool IsOfReader(TopicGrant grant) => caller.Lists(grant.Reader, tenant) && grant.Alias == (topic ?? grant.Alias);

            var (found, page) = new ListQuery(limit, offset, search).Take(
                GrantResources.All(image).Where(grant => IsOfOwner(grant) || IsOfReader(grant)),
                static grant => $"{GrantResources.SourceOf(grant)} {grant.Reader} {grant.Alias}");
            var items = Array.ConvertAll(
                found, grant => caller.Sees(grant.Reader) ? grants.DescribeForReader(grant) : GrantResources.Describe(image, grant));
            items = lag == true ? await WithLagAsync(control.Groups, items, cancel).ConfigureAwait(false) : items;
            return Results.Json(new GrantList(items) { Page = page }, GrantJson.Default.GrantList);
        }).Produces<GrantList>().For(Scope.Filtered);

        app.MapPost(Grant, (Caller caller, string name, string reader, string? tenant, string? region, CancellationToken cancel) =>
                AnswerAsync(caller, "grant", grants.GrantAsync(tenant ?? development, name, reader, region, cancel)))
            .ProducesChange<GrantResource>().AddEndpointFilter(control.Access).For(Scope.Tenant);
        app.MapDelete(Grant, (Caller caller, string name, string reader, string? tenant, CancellationToken cancel) =>
                AnswerAsync(caller, "revoke", grants.RevokeAsync(tenant ?? development, name, reader, cancel)))
            .ProducesChange<GrantResource>().AddEndpointFilter(control.Access).For(Scope.Tenant, inAnyState: true);
        app.MapPost(Attachments, (Caller caller, string tenant, AttachTopicBody body, CancellationToken cancel) =>
                body is ({ } owner, { } topic, { } alias)
                    ? AnswerAsync(caller, "attach", grants.AttachAsync(tenant, owner, topic, alias, body.UsesContext == true, cancel))
                    : throw RefusedException.Invalid("an attachment needs `owner`, `topic` and `alias`"))
            .ProducesChange<GrantResource>().AddEndpointFilter(control.Access).For(Scope.Tenant);
        app.MapDelete(Attachments + "/{alias}", (Caller caller, string tenant, string alias, CancellationToken cancel) =>
                AnswerAsync(caller, "detach", grants.DetachAsync(tenant, alias, cancel)))
            .ProducesChange<GrantResource>().AddEndpointFilter(control.Access).For(Scope.Tenant, inAnyState: true);
    }

    /// <summary>Notes for the audit log those of the grants that a deletion has ended.</summary>
    public static void NoteEnded(Caller caller, IEnumerable<TopicGrant> before, FederationImage now)
    {
        foreach (var grant in before.Where(grant => now.GrantOf(grant.Reader, grant.ClusterName) is null))
        {
            caller.NoteSharing("revoke", GrantResources.Describe(now, grant));
        }
    }

    private static async Task<IResult> AnswerAsync(Caller caller, string verb, Task<GrantOutcome> changing)
    {
        var (grant, unfinished) = await changing.ConfigureAwait(false);
        caller.NoteSharing(verb, grant);
        return Results.Json(
            unfinished is null ? grant : grant with { Warnings = [.. grant.Warnings ?? [], unfinished] }, GrantJson.Default.GrantResource,
            statusCode: unfinished is null ? StatusCodes.Status200OK : StatusCodes.Status202Accepted);
    }

    /// <summary>The messages about groups that cannot be read have their names, so they are left out.</summary>
    private static async Task<GrantResource[]> WithLagAsync(GroupAdmin groups, GrantResource[] grants, CancellationToken cancel)
    {
        var readers = grants.Where(static grant => grant.Alias is not null).Select(static grant => grant.Reader).Distinct().ToList();
        if (readers is [])
        {
            return grants;
        }

        var index = readers is [var only]
            ? new GroupIndex(await groups.ListAsync(only, name: null, cancel).ConfigureAwait(false))
            : (await groups.Recent.GetAsync(cancel).ConfigureAwait(false)).Value;
        ReaderLag LagOf(string reader, string alias)
        {
            var sum = index.Describe(reader, alias);
            return new(sum?.Groups ?? 0, sum?.LagRecords, sum?.LagSeconds, index.Troubles(tenant => tenant == reader) is []);
        }

        return Array.ConvertAll(grants, grant => grant.Alias is null ? grant : grant with { Lag = LagOf(grant.Reader, grant.Alias) });
    }
}
