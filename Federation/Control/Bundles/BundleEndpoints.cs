using Federation.Control.Access;
using Federation.Control.Http;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Bundles;

/// <summary>`/v1/bundles`: topics, groups and transactional ids that have one home. `POST /v1/moves` moves a bundle.</summary>
internal static class BundleEndpoints
{
    private static readonly string DevelopmentTenant = TenantId.Development.Name;

    public static void Map(WebApplication app, RegionHttpOptions options)
    {
        var bundles = options.Control.Bundles;
        app.MapMethods("/v1/bundles", Reads.Methods, async (Caller caller, int? limit, int? offset, string? search, string? tenant, CancellationToken cancel) =>
        {
            var all = await bundles.ListAsync(tenant, null, cancel).ConfigureAwait(false);
            var (items, page) = new ListQuery(limit, offset, search).Take(all.Where(bundle => caller.Sees(bundle.Tenant)), static bundle => QualifiedName.Of(bundle.Tenant, bundle.Name));
            return Results.Json(new BundleList(items) { Page = page }, BundleJson.Default.BundleList);
        }).Produces<BundleList>().For(Scope.Filtered);
        app.MapMethods("/v1/bundles/{name}", Reads.Methods, (string name, string? tenant, CancellationToken cancel) => DescribeAsync(bundles, tenant ?? DevelopmentTenant, name, cancel))
            .Produces<BundleResource>().For(Scope.Tenant);
        app.MapPost("/v1/bundles", (Caller caller, string? tenant, BundleWish body, CancellationToken cancel) => CreateAsync(options, caller, tenant ?? DevelopmentTenant, body, cancel))
            .ProducesChange<BundleResource>(isCreated: true).For(Scope.Tenant);
        app.MapPatch("/v1/bundles/{name}", (Caller caller, string name, string? tenant, AlterBundleBody body, CancellationToken cancel) =>
        {
            new SelfService(options.Control, caller, tenant ?? DevelopmentTenant).CheckChange(topic: null, body.Mirrors ?? []);
            return AlterAsync(bundles, tenant ?? DevelopmentTenant, name, body, cancel);
        }).ProducesChange<BundleResource>().For(Scope.Tenant);
        app.MapDelete("/v1/bundles/{name}", async (string name, string? tenant, CancellationToken cancel) =>
            Answer(await bundles.DeleteAsync(tenant ?? DevelopmentTenant, name, cancel).ConfigureAwait(false))).ProducesChange<BundleResource>().For(Scope.Tenant);
        app.MapDelete("/v1/bundles/{name}/move", (string name, string? tenant, CancellationToken cancel) => CancelMoveAsync(options.Control, tenant ?? DevelopmentTenant, name, cancel))
            .ProducesChange<BundleResource>().For(Scope.Tenant);
    }

    private static async Task<IResult> DescribeAsync(BundleAdmin bundles, string tenant, string name, CancellationToken cancel) =>
        Answer(await bundles.ListAsync(tenant, name, cancel).ConfigureAwait(false) is [var bundle] ? new(FederationError.None, null, bundle) : BundleAdmin.NotFound(tenant, name));

    private static async Task<IResult> CreateAsync(RegionHttpOptions options, Caller caller, string tenant, BundleWish body, CancellationToken cancel)
    {
        if (!options.IsTenant(tenant))
        {
            return Problems.Result(StatusCodes.Status404NotFound, $"there is no tenant {tenant}");
        }

        if (!TopicEndpoints.TryReadFailover(body.Failover, out var mode))
        {
            return TopicEndpoints.WrongFailover(body.Failover);
        }

        var home = body.Home ?? Tenants.DefaultHome.Of(options.Control.Tenants.Ledger.Image, tenant, options.Region);
        var create = new FederationCommand.CreateBundle(
            tenant, body.Name ?? "", body.Prefix ?? "", body.Topics ?? [], home, body.Mirrors ?? []) { Failover = mode };
        new SelfService(options.Control, caller, tenant).CheckChange(topic: null, create.Mirrors.Append(create.Home));
        return Answer(await options.Control.Bundles.CreateAsync(create, topicsMustExist: true, cancel).ConfigureAwait(false), StatusCodes.Status201Created);
    }

    private static async Task<IResult> AlterAsync(BundleAdmin bundles, string tenant, string name, AlterBundleBody body, CancellationToken cancel) =>
        !TopicEndpoints.TryReadFailover(body.Failover, out var mode) ? TopicEndpoints.WrongFailover(body.Failover)
        : body == new AlterBundleBody() ? Problems.Result(StatusCodes.Status400BadRequest, "nothing to alter: set `topics`, `removeTopics`, `mirrors`, `removeMirrors` or `failover`")
        : Answer(await bundles.AlterAsync(tenant, name, body, body.Failover is null ? null : mode, topicsMustExist: true, cancel).ConfigureAwait(false));

    private static async Task<IResult> CancelMoveAsync(ControlNode control, string tenant, string name, CancellationToken cancel) =>
        control.Tenants.Ledger.Image.FindBundle(tenant, name) is { } bundle
        && await control.Moves.CancelAsync(tenant, bundle.LogName, cancel).ConfigureAwait(false) is { Error: not FederationError.None } refusal
            ? Problems.Result(refusal.Error, refusal.Message)
            : await DescribeAsync(control.Bundles, tenant, name, cancel).ConfigureAwait(false);

    /// <summary>202 when the ledger has the change but some region has not applied it yet.</summary>
    private static IResult Answer(BundleOutcome outcome, int complete = StatusCodes.Status200OK) => outcome.Bundle is { } bundle
        ? Results.Json(bundle, BundleJson.Default.BundleResource, statusCode: outcome.IsComplete ? complete : StatusCodes.Status202Accepted)
        : Problems.Result(outcome.Error, outcome.Message);
}
