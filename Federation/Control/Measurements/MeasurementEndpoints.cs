using System.Globalization;
using Federation.Control.Access;
using Federation.Control.Groups;
using Federation.Control.Http;
using Federation.Core.Health;
using Kernel;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Measurements;

/// <summary>`/v1/traffic`, `/v1/brokers`, `/v1/clients`, `/v1/usage` and `/v1/doctor`.</summary>
internal static class MeasurementEndpoints
{
    private const int DefaultTopics = 20;

    public static void Map(WebApplication app, RegionHttpOptions options)
    {
        var (traffic, json) = (options.Control.Traffic, TrafficJson.Default);
        Audience Existing(Caller caller, string? tenant) =>
            tenant is null || options.IsTenant(tenant) ? AudienceOf(caller, tenant)
            : throw RefusedException.NotFound($"there is no tenant {(TenantId.IsLegal(tenant) ? tenant : $"'{tenant}'")}");

        app.MapMethods("/v1/traffic", Reads.Methods, async (Caller caller, string? tenant, bool? samples, CancellationToken cancel) =>
            Results.Json(await traffic.OverviewAsync(Existing(caller, tenant), samples == true, cancel).ConfigureAwait(false), json.TrafficOverview))
            .Produces<TrafficOverview>().For(Scope.Filtered);
        app.MapMethods("/v1/traffic/tenants", Reads.Methods, async (Caller caller, string? tenant, CancellationToken cancel) =>
            Results.Json(await traffic.TenantsAsync(Existing(caller, tenant), cancel).ConfigureAwait(false), json.TenantTrafficList))
            .Produces<TenantTrafficList>().For(Scope.Filtered);
        app.MapMethods("/v1/traffic/topics", Reads.Methods, async (
            Caller caller, string? tenant, string[]? topic, string? region, int? limit, CancellationToken cancel) =>
        {
            var (audience, named) = (Existing(caller, tenant), TopicsIn(topic ?? [], tenant, caller));
            if (limit is < 1 or > Limits.MaxTrafficTopics || named.Count > Limits.MaxTrafficTopics)
            {
                throw RefusedException.Invalid($"an answer has 1 to {Limits.MaxTrafficTopics} topics");
            }

            region = region is not null && named.Count == 0 ? throw RefusedException.Invalid("`region` needs `topic`")
                : Parameters.RegionOf(region, options.Control.Tenants.Ledger.Image);
            var list = named.Count > 0 ? traffic.TopicsAsync(audience, named, cancel, region)
                : traffic.BusiestAsync(audience, limit ?? DefaultTopics, cancel);
            return Results.Json(await list.ConfigureAwait(false), json.TopicTrafficList);
        }).Produces<TopicTrafficList>().For(Scope.Filtered);
        app.MapMethods("/v1/traffic/topics/{name}", Reads.Methods, async (Caller caller, string name, string? tenant, CancellationToken cancel) => Results.Json(
            await traffic.TopicAsync(tenant ?? TenantId.Development.Name, name, Existing(caller, tenant), cancel).ConfigureAwait(false), json.TopicTrafficDetails))
            .Produces<TopicTrafficDetails>().For(Scope.Tenant);
        app.MapMethods("/v1/brokers", Reads.Methods, async (CancellationToken cancel) => Results.Json(await traffic.BrokersAsync(cancel).ConfigureAwait(false), json.BrokerList))
            .Produces<BrokerList>().For(Scope.Federation);
        app.MapMethods("/v1/clients", Reads.Methods, async (
            Caller caller, string? tenant, string? region, string? to, CancellationToken cancel) =>
        {
            var list = await options.Control.Applications.ListAsync(Existing(caller, tenant), region, to, cancel).ConfigureAwait(false);
            return Results.Json(list, json.ApplicationList);
        }).Produces<ApplicationList>().For(Scope.Filtered);
        app.MapMethods("/v1/doctor", Reads.Methods, async (Caller caller, string? tenant, CancellationToken cancel) =>
            Results.Json(await options.Control.Doctor.ExamineAsync(Existing(caller, tenant), cancel).ConfigureAwait(false), json.DoctorReport))
            .Produces<DoctorReport>().For(Scope.Filtered);
        app.MapMethods("/v1/usage", Reads.Methods, async (Caller caller, string? month, string? tenant, bool? total, bool? regions, string? format, CancellationToken cancel) =>
        {
            if (format is not (null or "json" or "csv"))
            {
                throw RefusedException.Invalid("the format is json or csv");
            }

            var report = await options.Control.Usage.ReportAsync(
                options.Control.Tenants.Ledger.Image.Tenants, MonthOf(month), AudienceOf(caller, tenant), total == true, regions == true,
                cancel).ConfigureAwait(false);

            // A deleted tenant still has to be charged.
            if (report.Rows.Length == 0)
            {
                Existing(caller, tenant);
            }

            // CSV has no place for a warning, and a bill that lacks a region must not look complete.
            return format != "csv" ? Results.Json(report, json.UsageReport)
                : Results.Text(report.ToCsv(), "text/csv", System.Text.Encoding.UTF8, report.Unknown.Length > 0 ? StatusCodes.Status202Accepted : StatusCodes.Status200OK);
        }).Produces<UsageReport>(additionalContentTypes: "text/csv", contentType: "application/json").For(Scope.Filtered);
    }

    private static Audience AudienceOf(Caller caller, string? tenant) => new(tenant is null ? caller.Operator.Tenants : [caller.Choose(tenant)!]);

    /// <summary>Reads names such as `acme/orders`. One parameter may have several, with commas between them.</summary>
    private static List<(string Tenant, string Name)> TopicsIn(string[] parameters, string? tenant, Caller caller) =>
    [
        .. parameters.SelectMany(static text => text.Split(',')).Select(text => text.Split('/') switch
        {
            [var whose, { Length: > 0 } name] when TenantId.IsLegal(whose) => (caller.Choose(whose)!, name),
            [{ Length: > 0 } name] => (caller.Choose(tenant) ?? TenantId.Development.Name, name),
            _ => throw RefusedException.Invalid("write a topic as NAME or TENANT/NAME"),
        }).Distinct(),
    ];

    /// <summary>The first day of a month; null for the present month.</summary>
    private static DateOnly? MonthOf(string? text) => text is null ? null
        : DateOnly.TryParseExact(text, "yyyy-MM", CultureInfo.InvariantCulture, DateTimeStyles.None, out var first) ? first
        : throw RefusedException.Invalid("write the month as year and number, such as 2026-12");
}
