using Federation.Control.Access;
using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.Links;
using Federation.Core.Regions;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;
using QuotaService.Core.Quotas;

namespace Federation.Control.Http;

/// <summary>`/v1/mirrors/processes` and `/v1/mirrors/limits`: which process mirrors what, and the bandwidth limits between regions. The answers come from the ledger.</summary>
internal static class LinkEndpoints
{
    public static void Map(WebApplication app, IControlLedger ledger)
    {
        app.MapMethods("/v1/mirrors/processes", Reads.Methods, (string? tenant, string? topic, bool? topics) =>
            Results.Json(Processes(ledger.Image, tenant, topic, topics == true), LinkJson.Default.LinkProcessList)).Produces<LinkProcessList>().For(Scope.Federation);
        app.MapMethods("/v1/mirrors/limits", Reads.Methods, () => Limits(ledger.Image)).Produces<LinkLimitList>().For(Scope.Federation);
        app.MapPost("/v1/mirrors/limits", async (SetLinkLimitBody body, CancellationToken cancel) =>
        {
            if (body is not { Source: { } source, Region: { } region, Limit: { } text })
            {
                return Problems.Result(StatusCodes.Status400BadRequest, "the body needs `source`, `region` and `limit`, such as 10MB/s or none");
            }

            var (isRemoved, rate) = (text.Trim().Equals("none", StringComparison.OrdinalIgnoreCase), 0L);
            if (!isRemoved && !Quantity.TryParse(text, isRate: true, out rate, out var why))
            {
                return Problems.Result(StatusCodes.Status400BadRequest, why);
            }

            var command = new FederationCommand.SetLinkLimit(Parameters.RegionOf(source, ledger.Image)!, Parameters.RegionOf(region, ledger.Image)!, isRemoved ? null : rate);
            var reply = await ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
            return reply.Error == FederationError.None ? Limits(ledger.Image) : Problems.Result(reply.Error, reply.Message);
        }).Produces<LinkLimitList>().For(Scope.Federation);
    }

    /// <summary>The link processes of all regions, with their parts of some topics.</summary>
    internal static LinkProcessList Processes(FederationImage image, string? tenant, string? topic, bool withTopics)
    {
        var layout = LinkLayout.Empty.Follow(image);
        var topics = image.Topics.Values.Where(known => !known.Mirrors.IsEmpty && (known.Tenant.Name, known.Name) == (tenant ?? known.Tenant.Name, topic ?? known.Name)).ToList();
        return new([.. image.Regions.Keys.SelectMany(name => ProcessesIn(new(name)))]);

        IEnumerable<LinkProcess> ProcessesIn(RegionId region)
        {
            // The processes of `fed up` announce nothing.
            var names = ActiveRoles.CandidatesOf(image, region.Name, ActiveRoles.Link).Select(static node => node.Name).DefaultIfEmpty(region.Name).ToList();
            var active = names.Find(name => ActiveRoles.IsActive(image, region.Name, ActiveRoles.Control, name)) ?? "";
            var parts = topics.Where(known => known.IsIn(region))
                .SelectMany(known => (layout.OwnersOf(region, known) ?? Enumerable.Repeat(active, known.Partitions)).Index()
                    .GroupBy(static owner => owner.Item, static owner => owner.Index)
                    .Select(own => (Process: own.Key, Part: new LinkTopic(known.Tenant.Name, known.Name, known.Home == region ? "sends" : "receives", [.. own]))))
                .ToLookup(static part => part.Process, static part => part.Part);
            int Count(string name, string direction) => parts[name].Where(part => part.Direction == direction).Sum(static part => part.Partitions.Length);
            return names.Select(name => new LinkProcess(
                region.Name, name, layout.ProcessesOf(region).DefaultIfEmpty(active).Contains(name) ? "working" : "idle", Count(name, "receives"), Count(name, "sends"))
            {
                Topics = withTopics ? [.. parts[name]] : null,
            });
        }
    }

    private static IResult Limits(FederationImage image) => Results.Json(
        new LinkLimitList(
            [.. LinkRules.LimitsOf(image).Select(static l => new LinkLimit(l.Source, l.Destination, Quantity.Text(l.BytesPerSecond, isBytes: true, isRate: true), l.BytesPerSecond))]),
        LinkJson.Default.LinkLimitList);
}
