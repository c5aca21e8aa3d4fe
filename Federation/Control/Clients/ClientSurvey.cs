using System.Collections.Concurrent;
using Federation.Control.Groups;
using Federation.Control.Measurements;
using Federation.Control.Regions;
using Federation.Core.Clients;
using Federation.Core.Health;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Clients;

/// <summary>Asks all regions for their applications, and forecasts whether they would follow. It needs no quorum. Thread-safe.</summary>
internal sealed class ClientSurvey(IFederationView ledger, Func<RegionId, IRegionPeer?> peerOf)
{
    /// <summary>The connected applications in each region's last answer about all tenants.</summary>
    private readonly ConcurrentDictionary<string, List<ClientApplication>> _lastSeen = new();

    /// <summary>Also lists those that were connected in the last minutes. Gateways without their cluster close connections.</summary>
    public bool WithRecent { get; init; }

    /// <summary>Throws <see cref="RefusedException"/> for a region that does not exist.</summary>
    /// <param name="region">Null for all.</param>
    /// <param name="to">The target of a switch; null for each application's most likely one.</param>
    public async Task<ApplicationList> ListAsync(Audience audience, string? region, string? to, CancellationToken cancel)
    {
        if (new[] { region, to }.OfType<string>().FirstOrDefault(name => !ledger.Image.Regions.ContainsKey(name)) is { } wrong)
        {
            throw RefusedException.Invalid(ledger.Image.UnknownRegion(wrong));
        }

        var (outlooks, unknown) = await ReadAsync(audience, region, to, cancel).ConfigureAwait(false);
        return new([.. outlooks.Select(Describe)], unknown);
    }

    /// <summary>A tenant's connected applications with their regions, and whether all gateways have reported.</summary>
    public async Task<(List<(string Region, ClientApplication Client)> Connected, bool IsComplete)> ConnectedAsync(
        string tenant, CancellationToken cancel)
    {
        var answers = await Task.WhenAll(ClientRules.RegionsOf(ledger.Image, tenant).Select(name => AskAsync(name, tenant, cancel)))
            .ConfigureAwait(false);
        var connected = from answer in answers
                        from client in answer.Clients?.Applications ?? []
                        where client.Connections > 0 && client.Tenant == tenant
                        select (answer.Region, client);
        return ([.. connected], Array.TrueForAll(answers, static one => one.Problem is null));
    }

    /// <summary>Asks all regions, so that their applications can be listed when they no longer answer.</summary>
    public Task RememberAsync(CancellationToken cancel) =>
        Task.WhenAll(ledger.Image.Regions.Keys.Select(region => AskAsync(region, tenant: null, cancel)));

    /// <summary>The doctor's findings. It asks no region unless a tenant's clients should follow a failover, or could.</summary>
    public async Task<IEnumerable<Finding>> ExamineAsync(Audience audience, CancellationToken cancel)
    {
        var unprepared = ClientChecks.Unprepared(ledger.Image, audience);
        List<string> tenants = [.. ClientChecks.Following(ledger.Image, audience).Union(unprepared.Keys)];
        var outlooks = tenants is [] ? [] : (await ReadAsync(new(tenants), region: null, to: null, cancel).ConfigureAwait(false)).Outlooks;
        return [.. ClientChecks.Of(outlooks, audience), .. ClientChecks.WithoutStandby(unprepared, outlooks)];
    }

    /// <summary>The findings of `fed status`. It asks no region unless homes are away, and at least two regions answer.</summary>
    public async Task<IEnumerable<Finding>> FindSplitGroupsAsync(IReadOnlyList<string> answering, CancellationToken cancel)
    {
        if (answering.Count < 2 || ClientChecks.Away(ledger.Image) is not { Count: > 0 } tenants)
        {
            return [];
        }

        var answers = await Task.WhenAll(answering.Select(region => AskAsync(region, tenant: null, cancel))).ConfigureAwait(false);
        var clients = from answer in answers
                      from client in answer.Clients?.Applications ?? []
                      where tenants.Contains(client.Tenant)
                      select new PlacedClient(answer.Region, client);
        return [.. ClientChecks.OfSplitGroups(ledger.Image, clients)];
    }

    private static ApplicationResource Describe(ClientOutlook outlook)
    {
        var one = outlook.Client;
        return new(one.Tenant, one.Principal, one.ClientId, one.Software.Name, one.Software.Version, outlook.Region, one.Connections)
        {
            To = outlook.To,
            FollowsSwitch = outlook.FollowsSwitch,
            FollowsLoss = outlook.Loss.ToString().ToLowerInvariant(),
            Obstacles = [.. outlook.Obstacles],
            Remarks = [.. outlook.Remarks],
            ReadTopics = [.. one.ReadTopics],
            WrittenTopics = [.. one.WrittenTopics],
            Groups = [.. one.Groups],
            TransactionalIds = [.. one.TransactionalIds],
        };
    }

    private async Task<(List<ClientOutlook> Outlooks, UnknownRegion[] Unknown)> ReadAsync(
        Audience audience, string? region, string? to, CancellationToken cancel)
    {
        var (image, tenant) = (ledger.Image, audience.Tenants is [var only] ? only : null);
        var regions = tenant is null ? [.. image.Regions.Keys] : ClientRules.RegionsOf(image, tenant);
        var answers = await Task.WhenAll(regions.Select(name => AskAsync(name, tenant, cancel))).ConfigureAwait(false);
        var listeners = answers.Where(static one => one.Problem is null)
            .ToDictionary(static one => one.Region, static one => one.Clients!.Listeners);
        bool IsListed(ClientApplication client, string at) =>
            client.Connections > 0 || (WithRecent && ClientRouting.Of(image, client.Tenant).Routes.Serves(client.Principal, at));
        List<ClientOutlook> outlooks =
        [
            .. from answer in answers
               where (region ?? answer.Region) == answer.Region
               from client in answer.Clients?.Applications ?? []
               where IsListed(client, answer.Region) && audience.Sees(client.Tenant)
               group client by (client.Tenant, client.Principal, answer.Region) into same
               from outlook in same.Select(new FollowForecast(image, same.Key, to, name => listeners.GetValueOrDefault(name)).Of)
               select outlook,
        ];

        // The applications of a lost region are stranded until another one serves them.
        var running = answers.SelectMany(static one => one.Clients?.Applications ?? []).Where(static one => one.Connections > 0)
            .Select(static one => (one.Tenant, one.Principal, one.ClientId)).ToHashSet();
        outlooks.AddRange(
            from answer in answers
            where answer.Clients is null && (region ?? answer.Region) == answer.Region
            from client in _lastSeen.GetValueOrDefault(answer.Region) ?? []
            where audience.Sees(client.Tenant) && !running.Contains((client.Tenant, client.Principal, client.ClientId))
            let forecast = new FollowForecast(image, (client.Tenant, client.Principal, answer.Region), to, static _ => null)
            select forecast.OfStranded(client));

        // A reason may have the names and addresses of the federation's machines.
        bool Matters(string name) => (region ?? name) == name || outlooks.Exists(one => one.To == name);
        var unknown = answers.Where(one => one.Problem is not null && Matters(one.Region))
            .Select(one => new UnknownRegion(one.Region, audience.Tenants is null ? one.Problem! : "not all of its gateways report"));
        return (outlooks, [.. unknown]);
    }

    private async Task<(string Region, RegionClients? Clients, string? Problem)> AskAsync(
        string region, string? tenant, CancellationToken cancel)
    {
        try
        {
            var peer = peerOf(new(region)) ?? throw new IOException("no process of it is known");
            var clients = (await peer.MeasureAsync(new MeasureCall.ReadApplications(tenant), cancel).ConfigureAwait(false)).Clients;
            if (tenant is null && clients is not null)
            {
                _lastSeen[region] = [.. clients.Applications.Where(static one => one.Connections > 0)];
            }

            return (region, clients, clients switch
            {
                { Silent: [_, ..] silent } => $"the gateways of {string.Join(", ", silent)} do not report",
                null or { Version: 0 } => "some of its gateways have not reported yet",
                _ => null,
            });
        }
        catch (IOException e)
        {
            return (region, null, e.Message);
        }
    }
}
