using Federation.Core.Homes;
using Federation.Core.RegionControl;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Clients;

/// <summary>
/// Procedures for the leader of the control quorum: they carry out the changes of routes that the ledger has. So a switch ends also if its
/// request was interrupted. A new leader begins again. Pure.
/// </summary>
internal sealed class ClientChanges
{
    /// <summary>How long clients may take to follow a planned change. Gateways close idle connections, so most take seconds.</summary>
    public static readonly TimeSpan Arrival = TimeSpan.FromMinutes(1);

    /// <summary>The same after a loss, which clients notice only through their timeouts.</summary>
    public static readonly TimeSpan ArrivalAfterLoss = TimeSpan.FromMinutes(5);

    private const int MaxNamedGroups = 20;
    private static readonly TimeSpan AskEvery = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(1);

    private readonly RegionMachine _machine;
    private readonly HashSet<string> _running = [];
    private (object? Tenants, List<string> Due) _known = (null, []);

    public ClientChanges(RegionMachine machine)
    {
        _machine = machine;
        machine.Repeat(Watch, CheckEvery);
    }

    private static bool IsDue(ClientRouting? routing) => routing is { Change: not null } or { IsRecent: true };

    private IEnumerable<RegionCall> Watch()
    {
        var tenants = _machine.Image.Tenants;
        if (_machine.LeadingEpoch is not null)
        {
            if (!ReferenceEquals(tenants, _known.Tenants))
            {
                _known = (tenants, [.. tenants.Tenants.Where(static one => IsDue(one.Value.Clients)).Select(static one => one.Key)]);
            }

            _known.Due.FindAll(_running.Add).ForEach(tenant => _machine.Start(Run(tenant)));
        }

        yield return new Pause(CheckEvery) { Until = image => !ReferenceEquals(image.Tenants, tenants) };
    }

    private IEnumerable<RegionCall> Run(string tenant)
    {
        while (_machine.LeadingEpoch is not null && ClientRouting.Of(_machine.Image, tenant) is var routing && IsDue(routing))
        {
            var step = routing.Change switch
            {
                null => Settle(tenant, routing),
                { IsAnnounced: true } => Announce(tenant, routing),
                _ => HandOver(tenant, routing),
            };
            yield return All.One(step) with { MayFail = true };
            yield return new Pause(CheckEvery) { Until = image => ClientRouting.Of(image, tenant) != routing };
        }

        _running.Remove(tenant);
    }

    private IEnumerable<RegionCall> Announce(string tenant, ClientRouting routing)
    {
        bool IsOver(FederationImage image) => ClientRouting.Of(image, tenant) is var now
            && (now.Number != routing.Number || now.Change is not { IsAnnounced: true });

        yield return new Pause(HeartbeatPace.Announcement) { Until = IsOver };
        if (!IsOver(_machine.Image))
        {
            yield return new Execute(new FederationCommand.BeginHandOver(tenant, routing.Number));
        }
    }

    private IEnumerable<RegionCall> HandOver(string tenant, ClientRouting routing)
    {
        var ways = routing.WaysTo(routing.Change!.Next, ClientRules.RegionsOf(_machine.Image, tenant))
            .ConvertAll(way => new ClientHandOver(_machine, tenant, routing, new(way.From), new(way.To)));
        var all = new All(ways.Select(static way => way.Run())) { MayFail = true };
        yield return all;
        List<string> removed = [.. ways.SelectMany(static way => way.Removed).Distinct().Take(MaxNamedGroups)];
        var shifts = ways.ConvertAll(static way => way.Shift);
        yield return new Execute(new FederationCommand.EndClientChange(
            tenant, routing.Number, all.Failure?.Message, shifts, removed.Count > 0 ? removed : null));
    }

    /// <summary>Records who was in a region before a loss sent others there. The way back would otherwise take them along.</summary>
    private IEnumerable<RegionCall> RecordResidents(string tenant, ClientRouting routing, string region)
    {
        var end = _machine.Now + Arrival;
        while (_machine.Now < end && ClientRouting.Of(_machine.Image, tenant).Number == routing.Number)
        {
            var read = new ReadClients(new(region), tenant) { Limit = ClientHandOver.AnswerLimit, MayFail = true };
            yield return read;
            if (read.Failure is not null)
            {
                yield return new Pause(AskEvery);
                continue;
            }

            List<ClientOrigin> residents =
            [
                .. read.Result.Applications.Where(client => client.Connections > 0 && client.SinceMs < routing.ChangedMs)
                    .Select(static client => client.Principal).Distinct()
                    .Where(principal => principal.Length is > 0 and <= ClientRules.MaxPrincipalChars)
                    .Where(principal => routing.Routes.StandbyOf(principal)?.Standby != region)
                    .Take(ClientRules.MaxRules).Select(principal => new ClientOrigin(principal, region)),
            ];
            var note = new FederationCommand.NoteClientOrigins(tenant, routing.Number, residents);
            yield return All.Calls(residents.Count == 0 ? [] : [new Execute(note)]);
            yield break;
        }
    }

    private IEnumerable<RegionCall> Settle(string tenant, ClientRouting routing)
    {
        if (routing is { IsAfterLoss: true, Routes.Switches: [.., { IsReturn: false, To: var to }] })
        {
            yield return All.One(RecordResidents(tenant, routing, to));
        }

        bool IsOvertaken(FederationImage image) => ClientRouting.Of(image, tenant).Number != routing.Number;
        yield return new Pause(routing.IsAfterLoss ? ArrivalAfterLoss : Arrival) { Until = IsOvertaken };
        if (!IsOvertaken(_machine.Image))
        {
            yield return new Execute(new FederationCommand.SettleClients(tenant, routing.Number));
        }
    }
}
