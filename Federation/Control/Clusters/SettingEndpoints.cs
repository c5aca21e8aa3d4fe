using Federation.Control.Access;
using Federation.Control.Grants;
using Federation.Control.Groups;
using Federation.Control.Http;
using Federation.Core.Clusters;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Clusters;

/// <summary>`/v1/topics/NAME/settings` and `/v1/brokers/ID/settings`: all settings that apply, also the defaults.</summary>
internal static class SettingEndpoints
{
    public static void Map(WebApplication app, RegionHttpOptions options)
    {
        app.MapMethods("/v1/topics/{name}/settings", Reads.Methods, (
            string name, string? tenant, string? region, CancellationToken cancel) =>
            OfTopicAsync(options, tenant ?? TenantId.Development.Name, name, region, cancel)).Produces<SettingList>().For(Scope.Tenant);
        app.MapMethods("/v1/brokers/{id}/settings", Reads.Methods, (int id, string? region, string? cluster, CancellationToken cancel) =>
            OfBrokerAsync(options, id, region, cluster, cancel)).Produces<SettingList>().For(Scope.Federation);
    }

    private static async Task<IResult> OfTopicAsync(
        RegionHttpOptions options, string tenant, string name, string? region, CancellationToken cancel)
    {
        var (control, image) = (options.Control, options.Control.Tenants.Ledger.Image);
        if (image.AttachedAs(tenant, name) is { } grant)
        {
            // A mirror on the reader's cluster follows the settings of the owner's topic.
            (tenant, name) = (grant.Owner, grant.Topic);
            region = GrantResources.RegionsOf(image, grant).Select(static one => one.Name).FirstOrDefault(one => one == (region ?? one))
                ?? throw RefusedException.NotFound($"tenant {grant.Reader} has no topic {grant.Alias} in {region ?? "any region"}");
        }

        var found = await control.Finder.FindAsync(tenant, name, region, isChange: false, cancel).ConfigureAwait(false);
        var topic = found.Parts.MinBy(part => part.Home != (found.Region ?? options.Region))!;
        var place = found.Region ?? topic.Home;
        var call = new AdminCall.ReadTopicSettings(topic.ClusterName);
        var answer = await control.Admin.AskAsync(place, tenant, call, cancel).ConfigureAwait(false);

        // Apache Kafka does not know these, so the ledger has them.
        var ofLedger = topic.Configs.Where(static one => RpoRules.IsSetting(one.Key))
            .Select(static one => new SettingResource(one.Key, one.Value, "topic", IsSecret: false));
        return Answer(place, answer.Settings.UnionBy(ofLedger, static one => one.Name));
    }

    private static async Task<IResult> OfBrokerAsync(
        RegionHttpOptions options, int id, string? region, string? cluster, CancellationToken cancel)
    {
        var image = options.Control.Tenants.Ledger.Image;
        var place = new RegionId(Parameters.RegionOf(region, image) ?? (image.FindCluster(cluster ?? "")?.Region ?? options.Region).Name);
        if (ClusterRules.WhyNotIn(image, place.Name, cluster) is { } why)
        {
            throw RefusedException.Invalid(why);
        }

        var call = new AdminCall.ReadBrokerSettings(id);
        var answer = await options.Control.Admin.AskClusterAsync(place, cluster ?? place.Name, call, cancel).ConfigureAwait(false);
        return Answer(place, answer.Settings);
    }

    /// <summary>Lists overridden settings before defaults.</summary>
    private static IResult Answer(RegionId region, IEnumerable<SettingResource> settings)
    {
        var sorted = settings.OrderBy(static one => (one.Source == "default", one.Source != "topic"))
            .ThenBy(static one => one.Name, StringComparer.Ordinal);
        return Results.Json(new SettingList(region.Name, [.. sorted]), ControlJson.Default.SettingList);
    }
}
