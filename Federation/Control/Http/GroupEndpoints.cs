using Federation.Control.Access;
using Federation.Control.DeadLetters;
using Federation.Control.Groups;
using Federation.Core.Consumers;
using Federation.Core.Homes;
using Hosting;
using Kernel;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Protocol.Contracts.Control;

namespace Federation.Control.Http;

/// <summary>`/v1/groups`: consumer groups with their positions and their lag in every region, and the commands that change them.</summary>
internal static class GroupEndpoints
{
    public static void Map(WebApplication app, ControlNode control, Clock clock)
    {
        var (groups, regions) = (control.Groups, control.GroupRegions);
        GroupLimits LimitsOf(string tenant, string name)
        {
            var (records, seconds) = GroupRules.LimitsOf(regions.Image, QualifiedName.Of(tenant, name));
            return new(records, seconds);
        }

        GroupResource WithLag(GroupResource group) => GroupResources.WithStatus(group) with { Limits = LimitsOf(group.Tenant, group.Name) };
        IResult Show(GroupList list, bool? lag) => Results.Json(
            list with { Groups = [.. list.Groups.Select(group => lag == true ? WithLag(group) : GroupResources.WithoutLag(group))] },
            GroupJson.Default.GroupList);

        app.MapMethods("/v1/groups", Reads.Methods, async (
            Caller caller, int? limit, int? offset, string? search, string? tenant, string? topic, string? sort, bool? lag, CancellationToken cancel) =>
        {
            var isByLag = (Choice.Find(sort ?? "name", "name", "lag") ?? throw RefusedException.Invalid("`sort` is name or lag")) == "lag";
            var (index, age) = limit is null
                ? (new GroupIndex(await groups.ListAsync(tenant, name: null, cancel).ConfigureAwait(false)), TimeSpan.Zero)
                : await groups.Recent.GetAsync(cancel).ConfigureAwait(false);
            var regional = ActiveActiveTopic.TopicsOf(regions.Image, tenant ?? "", topic ?? "").Select(static part => part.Name);
            var found = (topic is null ? index.Groups : index.Reading(regional.Append(topic))).Where(group => caller.Lists(group.Tenant, tenant));
            var (items, page) = new ListQuery(limit, offset, search).Take(
                isByLag ? found.OrderByDescending(static group => GroupIndex.LagOf(group) is { } known ? (known.LagSeconds, known.LagRecords) : (-1, -1)) : found,
                static group => QualifiedName.Of(group.Tenant, group.Name));
            return Show(new(items, index.Troubles(name => caller.Lists(name, tenant))) { Page = page, AgeMs = page is null ? null : (long)age.TotalMilliseconds }, lag);
        }).Produces<GroupList>().For(Scope.Filtered);
        app.MapMethods("/v1/groups/{name}", Reads.Methods, async (
            HttpContext http, string? tenant, bool? lag, bool? members, CancellationToken cancel) =>
        {
            var whose = tenant ?? TenantId.Development.Name;
            var found = await groups.ListAsync(whose, NameOf(http), cancel).ConfigureAwait(false);
            if (members == true && found.Groups.Length > 0)
            {
                found = await control.Members.AddToAsync(found, cancel).ConfigureAwait(false);
            }

            return found.Groups.Length > 0 ? Show(found, lag)
                : found.Troubles.Length > 0 ? Problems.Result(StatusCodes.Status503ServiceUnavailable, string.Join("; ", found.Troubles))
                : Problems.Result(StatusCodes.Status404NotFound, $"tenant {whose} has no consumer group {NameOf(http)} in any region");
        }).Produces<GroupList>().For(Scope.Tenant);
        app.MapMethods("/v1/groups/{name}/lag", Reads.Methods, async (HttpContext http, string? tenant, string? region, string? topic, CancellationToken cancel) =>
        {
            var group = await regions.FindGroupAsync(regions.TenantOf(tenant), NameOf(http), cancel, regions.RegionOf(region)).ConfigureAwait(false);
            return Results.Json(LagOf(group, topic, regions.Image), GroupJson.Default.LagResource);
        }).Produces<LagResource>().For(Scope.Tenant);
        app.MapMethods("/v1/groups/{name}/limits", Reads.Methods, (HttpContext http, string? tenant) =>
            Results.Json(LimitsOf(regions.TenantOf(tenant), NameOf(http)), GroupJson.Default.GroupLimits)).Produces<GroupLimits>().For(Scope.Tenant);
        app.MapPost("/v1/groups/{name}/limits", async (HttpContext http, string? tenant, GroupLimits body, CancellationToken cancel) =>
        {
            await regions.ExecuteAsync(new FederationCommand.SetLagLimits(regions.TenantOf(tenant), NameOf(http), new(body.Records, body.Seconds)), cancel).ConfigureAwait(false);
            return Results.Json(body, GroupJson.Default.GroupLimits);
        }).Produces<GroupLimits>().For(Scope.Tenant);
        app.MapPost("/v1/groups/{name}/reset", async (HttpContext http, string? tenant, ResetGroupBody body, CancellationToken cancel) =>
        {
            var reset = await GroupResets.RunAsync(regions, regions.TenantOf(tenant), NameOf(http), body, cancel).ConfigureAwait(false);
            return Results.Json(reset, GroupJson.Default.GroupReset, statusCode: StatusOf(reset.Troubles));
        }).ProducesChange<GroupReset>().For(Scope.Tenant);
        app.MapPost("/v1/groups/{name}/park", async (
            Caller caller, HttpContext http, string? tenant, ParkBody body, CancellationToken cancel) =>
        {
            if (body.Topic is { } topic)
            {
                var rules = new SelfService(control, caller, regions.TenantOf(tenant));
                rules.CheckRead(topic);
                rules.CheckWrite(body.DeadLetterTopic ?? Protocol.Wire.Records.DeadLetter.TopicPrefix + topic);
            }

            var parked = await GroupParking.RunAsync(regions, regions.TenantOf(tenant), NameOf(http), body, clock, cancel).ConfigureAwait(false);
            return Results.Json(parked, GroupJson.Default.ParkResult, statusCode: StatusOf(parked.Troubles));
        }).ProducesChange<ParkResult>().For(Scope.Tenant);
        app.MapDelete("/v1/groups/{name}", async (HttpContext http, string? tenant, bool? skipUnreachable, CancellationToken cancel) =>
        {
            var deletion = await GroupDeletions.RunAsync(regions, regions.TenantOf(tenant), NameOf(http), skipUnreachable == true, cancel).ConfigureAwait(false);
            return Results.Json(deletion, GroupJson.Default.GroupDeletion, statusCode: StatusOf(deletion.Troubles));
        }).ProducesChange<GroupDeletion>().For(Scope.Tenant);
    }

    /// <summary>The lag where the group consumes. An unknown lag is an error: an autoscaler would take 0 as a reason to stop the consumers.</summary>
    private static LagResource LagOf(FoundGroup group, string? topic, FederationImage image)
    {
        group.CheckExists();
        bool IsWanted(GroupPosition at) => topic is null || at.Topic == topic || ActiveActiveTopic.WholeOf(image, new(group.Tenant), at.Topic) == topic;
        var places = group.Places.Where(place => place.AllPartitions().Any(IsWanted)).ToList();
        if (places.Count == 0)
        {
            throw RefusedException.NotFound($"group {group.Name} has committed no offset{(topic is null ? "" : $" for topic {topic}")}, so its lag is unknown");
        }

        var lags = (places.FindAll(static place => place.Members > 0) is [_, ..] active ? active : places)
            .Select(place => topic is null ? place.Details?.Lag
                : place.AllPartitions().Where(IsWanted).Select(static at => at.Lag).ToList() is var parts && !parts.Contains(null)
                    ? GroupResources.Sum(parts.OfType<LagResource>()) : null);
        return lags.OfType<LagResource>().MaxBy(static lag => lag.LagRecords) ?? throw RefusedException.Unavailable(
            $"the lag of group {group.Name} is unknown: a partition has no leader, or the region is not the home of the group's bundle");
    }

    /// <summary>The group in the path. The router leaves %2F as it is, so the names a/b and a%2Fb would be the same.</summary>
    private static string NameOf(HttpContext http)
    {
        var name = (string)http.Request.RouteValues["name"]!;
        return name.Contains("%2F", StringComparison.OrdinalIgnoreCase) && http.Features.Get<IHttpRequestFeature>()?.RawTarget.Split('?')[0].Split('/') is ["", _, _, var raw, ..]
            ? Uri.UnescapeDataString(raw)
            : name;
    }

    private static int StatusOf(string[] troubles) => troubles.Length == 0 ? StatusCodes.Status200OK : StatusCodes.Status202Accepted;
}
