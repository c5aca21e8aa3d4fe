using Federation.WebConsole.Api;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>Adds regions, removes their processes, and limits regions and their links.</summary>
internal static class RegionChanges
{
    public const string Page = "/console/regions";

    public static Change Add(Visit visit, Form form)
    {
        var region = form.Required("region", "Region", "A new region needs no form: it joins when it starts.");
        return new("Let a removed region join again", "This also undoes a removal that is not finished.", "Add region", Page)
        {
            Command = new FedCommand("region add", region),
            IsOfFederation = true,
            Run = async () =>
            {
                var answer = await visit.Api.SendAsync(RegionCalls.Add(region));
                var isMember = answer.Value.Regions.Any(known => known.Name == region);
                return Outcome.Of(answer, $"Region {region} {(isMember ? "belongs to the federation" : "joins when it starts")}");
            },
        };
    }

    public static Change AddToTenant(Visit visit)
    {
        var (tenant, region) = (visit.Need("tenant"), visit.Need("region"));
        const string Description = "The tenant's clients may then connect there. Its present topics get no mirrors by this.";
        return new($"Add {region} to {tenant}", Description, "Add region", Address.Tenant(tenant, "regions"))
        {
            Command = new FedCommand("tenant add-region", tenant).With("--region", region),
            IsOfFederation = true,
            Run = async () => Outcome.Of(await visit.Api.SendAsync(TenantCalls.AddRegion(tenant, region)), $"The tenant may use {region}"),
        };
    }

    public static Change Forget(Visit visit)
    {
        var (region, node) = (visit.Need("region"), visit.Need("node"));
        const string Description = "Clients no longer get its addresses. Do this for a process that will not run again.";
        return new($"Forget the process {node}", Description, "Forget process", Page)
        {
            Command = new FedCommand("region forget", region, node),
            IsOfFederation = true,
            Confirmation = node,
            Run = async () => Outcome.Of(await visit.Api.SendAsync(RegionCalls.ForgetNode(region, node)), $"Process {node} is forgotten"),
        };
    }

    public static async Task<Change> LimitLinkAsync(Visit visit, Form form)
    {
        var regions = await visit.RegionsAsync();
        var (from, to) = (form.Choice("from", "From", regions), form.Choice("to", "To", Enumerable.Reverse(regions)));
        var rate = form.Required("rate", "Rate", "The value none removes the limit.", "50MB/s");
        return new("Limit a link", "What one region may send to the mirrors in another. Tenants share the limit fairly.", "Set limit", Page)
        {
            Command = new FedCommand("mirror limit", rate).With("--from", from).With("--to", to),
            IsOfFederation = true,
            Run = async () => Outcome.Of(await visit.Api.SendAsync(MirrorCalls.SetLimit(new(from, to, rate))), "The limit is set"),
        };
    }

    public static Change SetCapacity(Visit visit, Form form)
    {
        var limits = form.Settings("limits", "Limits", "One name=value on each line. The value none removes a limit.", "produce=500MB/s");
        if (limits.Count == 0)
        {
            form.Refuse("the field Limits is empty");
        }

        const string Description = "If all tenants together need more, each one gets the same percentage of its quota.";
        return new("Set the capacity of each region", Description, "Set capacity", Page)
        {
            Command = new FedCommand("quota capacity", TopicChanges.WordsOf(limits)),
            IsOfFederation = true,
            Run = async () =>
                Outcome.Of(await visit.Api.SendAsync(QuotaCalls.SetCapacity(new() { Limits = limits })), "The capacity is set"),
        };
    }
}
