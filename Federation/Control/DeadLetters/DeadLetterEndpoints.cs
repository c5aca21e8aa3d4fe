using Federation.Control.Access;
using Federation.Control.Groups;
using Federation.Control.Http;
using Kernel;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.DeadLetters;

/// <summary>`/v1/dead-letters`: dead-letter topics and their records.</summary>
internal static class DeadLetterEndpoints
{
    private const string HiddenText = "(hidden: an admin sees error texts with a reason)";

    public static void Map(WebApplication app, ControlNode control)
    {
        var regions = control.GroupRegions;
        var topics = new DeadLetterTopics(regions);
        SelfService RulesOf(Caller caller, string? tenant) => new(control, caller, regions.TenantOf(tenant));
        Task<FoundTopic> FindAsync(Caller caller, string name, string? tenant, string? region, CancellationToken cancel)
        {
            RulesOf(caller, tenant).CheckRead(name);
            return topics.FindAsync(regions.TenantOf(tenant), name, regions.RegionOf(region), cancel);
        }

        app.MapMethods("/v1/dead-letters", Reads.Methods, async (Caller caller, int? limit, int? offset, string? search, string? tenant, CancellationToken cancel) =>
        {
            var all = await topics.ListTopicsAsync(tenant is null ? null : regions.TenantOf(tenant), cancel).ConfigureAwait(false);
            var (items, page) = new ListQuery(limit, offset, search).Take(all.Topics.Where(topic => caller.Sees(topic.Tenant)), static topic => QualifiedName.Of(topic.Tenant, topic.Name));
            return Results.Json(all with { Topics = items, Page = page }, DeadLetterJson.Default.DeadLetterTopicList);
        }).Produces<DeadLetterTopicList>().For(Scope.Filtered);
        app.MapMethods(
            "/v1/dead-letters/{name}",
            Reads.Methods,
            async (Caller caller, string name, string? tenant, string? region, string? group, int? partition, long? offset, int? limit,
                string? reason, CancellationToken cancel) =>
            {
                // Error texts often quote the record.
                caller.Reason = reason;
                var hidesTexts = caller is { NeedsReason: true, Reason: null };
                if (!hidesTexts)
                {
                    RulesOf(caller, tenant).CheckContents();
                }

                var topic = await FindAsync(caller, name, tenant, region, cancel).ConfigureAwait(false);
                var list = await topics.ListAsync(topic, new(partition ?? 0, offset ?? 0), group, limit ?? Limits.MaxListedDeadLetters, cancel).ConfigureAwait(false);
                list = hidesTexts ? list with { DeadLetters = Array.ConvertAll(list.DeadLetters, WithoutText) } : list;
                return Results.Json(list, DeadLetterJson.Default.DeadLetterList);
            }).Produces<DeadLetterList>().For(Scope.Records);

        // The answer has a tenant's data. With POST, the audit log has the request, and the viewers of the whole federation are refused.
        app.MapPost("/v1/dead-letters/{name}/read", async (
            Caller caller, string name, string? tenant, string? region, string? reason, DeadLetterPosition body,
            CancellationToken cancel) =>
        {
            caller.Reason = reason;
            RulesOf(caller, tenant).CheckContents();
            var topic = await FindAsync(caller, name, tenant, region, cancel).ConfigureAwait(false);
            return Results.Json(await topics.ShowAsync(topic, body, cancel).ConfigureAwait(false), DeadLetterJson.Default.DeadLetterContent);
        }).Produces<DeadLetterContent>().For(Scope.Records, onlyReads: true);
        app.MapPost("/v1/dead-letters/{name}/replay", async (
            Caller caller, string name, string? tenant, string? region, string? reason, ReplayBody body, CancellationToken cancel) =>
        {
            caller.Reason = reason;
            var rules = RulesOf(caller, tenant);
            if (body.To is not null)
            {
                // This can copy any record to a topic that has other readers.
                rules.CheckContents();
            }

            var topic = await FindAsync(caller, name, tenant, region, cancel).ConfigureAwait(false);
            var result = await new DeadLetterReplay(regions, regions.TenantOf(tenant), topic, rules).RunAsync(body, cancel)
                .ConfigureAwait(false);
            return Results.Json(result, DeadLetterJson.Default.ReplayResult, statusCode: result.Failure is null ? StatusCodes.Status200OK : StatusCodes.Status202Accepted);
        }).ProducesChange<ReplayResult>().For(Scope.Records);
    }

    private static DeadLetterResource WithoutText(DeadLetterResource letter) =>
        letter.Source is { Message: not null } source ? letter with { Source = source with { Message = HiddenText } } : letter;
}
