using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.Homes.MoveRules;
using Decision = Kernel.Machines.Decision<Federation.Core.Homes.FederationRecord, Federation.Core.Homes.FederationReply>;

namespace Federation.Core.Clients;

/// <summary>The control ledger's rules for the regions of a tenant's clients. Pure.</summary>
internal static class ClientRules
{
    /// <summary>How many standbys and switches a tenant can have, and how many origins are kept. One record has all of them.</summary>
    public const int MaxRules = 500;

    /// <summary>A failover adds a switch for each standby, and these have to fit into <see cref="MaxRules"/> too.</summary>
    public const int MaxDefaultStandbys = 200;

    public const int MaxPrincipalChars = 256;
    public const long DefaultCommitWaitMs = 10_000;
    public const long MaxCommitWaitMs = 300_000;

    /// <summary>The regions whose gateways accept a tenant.</summary>
    public static List<string> RegionsOf(FederationImage image, string tenant) =>
        image.Tenants.Find(tenant) is { Regions.IsEmpty: false } account ? [.. account.Regions] : [.. image.Regions.Keys];

    public static FederationReply Busy(string tenant) =>
        FederationReply.Refused(FederationError.Conflict, $"another switch of the clients of {tenant} runs, or has just ended; try again");

    public static Decision Decide(FederationImage image, TenantAccount account, FederationCommand.OfClients command, Now now)
    {
        var routing = account.Clients ?? ClientRouting.None;
        if (command is FederationCommand.SetDefaultStandby standby)
        {
            return DefaultStandby.Decide(image, routing, standby);
        }

        var needsChange = command is FederationCommand.BeginHandOver or FederationCommand.EndClientChange;
        if (command.Number != routing.Number || needsChange != (routing.Change is not null))
        {
            return new([], Busy(command.Tenant));
        }

        if (command is FederationCommand.ChangeClients asked && WhyInvalid(image, command.Tenant, asked.Change) is { } why)
        {
            return Refuse(FederationError.Invalid, why);
        }

        var after = command switch
        {
            FederationCommand.ChangeClients begin => routing with
            {
                Number = routing.Number + 1,
                Change = begin.Change,
                Failure = null,
                Removed = null,
            },
            FederationCommand.BeginHandOver => routing with { Change = routing.Change! with { IsAnnounced = false } },
            FederationCommand.EndClientChange { Failure: { } failure } => routing with { Change = null, Failure = failure },
            FederationCommand.EndClientChange end => Ended(routing, end, now),
            FederationCommand.NoteClientOrigins note => routing with { Routes = routing.Routes.WithOrigins(note.Origins) },
            _ => routing with { Routes = routing.Routes.WithoutReturns(), IsRecent = false },
        };
        return new([new FederationRecord.ClientsRouted(command.Tenant, after)], new(FederationError.None));
    }

    /// <summary>Lets clients follow a failover in the same decision, so that no crash can come between the two.</summary>
    public static Decision WithFailover(FederationImage image, Decision decision, Now now)
    {
        decision = image.Grants.IsEmpty ? decision : decision with { Records = [.. decision.Records, .. OfReaders(image, decision)] };
        if (decision.Records.OfType<FederationRecord.HomeMoved>().FirstOrDefault(static one => one.IsFailover) is not { } moved
            || image.Tenants.Find(moved.Tenant)?.Clients is not { } before
            || image.Topics.GetValueOrDefault(QualifiedName.Of(moved.Tenant, moved.Name)) is not { Home.Name: var lost })
        {
            return decision;
        }

        var regions = RegionsOf(image, moved.Tenant);
        var next = lost == moved.Home ? before.Routes : AfterLoss(before.Routes, regions, lost, moved.Home);
        var after = Interrupted(before, moved.Name);
        if (!ReferenceEquals(next, before.Routes))
        {
            var shifts = before.WaysTo(next, regions).Select(way => Terms.EpochShifts.Needed(image, moved.Tenant, way, lowest: null));
            after = Changed(after, next, shifts, now) with { Number = before.Number + 1, IsAfterLoss = true };
        }

        return after == before ? decision
            : decision with { Records = [.. decision.Records, new FederationRecord.ClientsRouted(moved.Tenant, after)] };
    }

    /// <summary>Why a command is refused: gateways would send clients to a region that does not accept them. Otherwise null.</summary>
    public static string? WhyRefused(FederationImage image, FederationCommand command) =>
        Removals(image, command).Select(one => WhyNeeded(image, one.Tenant, one.IsRemoved)).OfType<string>().FirstOrDefault();

    /// <summary>Retires the default standbys of the regions that a command removes, in the same decision.</summary>
    public static Decision WithRemoval(FederationImage image, FederationCommand command, Decision decision)
    {
        if (decision.Reply.Error != FederationError.None || !Removals(image, command).Any())
        {
            return decision;
        }

        var retired = from removal in Removals(image, command)
                      let before = ClientRouting.Of(image, removal.Tenant)
                      let after = before.Routes.WithoutRegions(removal.IsRemoved)
                      where !ReferenceEquals(after, before.Routes)
                      select new FederationRecord.ClientsRouted(removal.Tenant, before with { Number = before.Number + 1, Routes = after });
        return decision with { Records = [.. retired, .. decision.Records] };
    }

    private static IEnumerable<(string Tenant, Func<string, bool> IsRemoved)> Removals(FederationImage image, FederationCommand command) =>
        command switch
        {
            FederationCommand.ChangeTenant { Regions.Count: > 0 } change => [(change.Tenant, region => !change.Regions.Contains(region))],
            FederationCommand.RemoveTenantRegion remove => [(remove.Tenant, remove.Region.Equals)],
            FederationCommand.RemoveRegion remove =>
                image.Tenants.Tenants.Keys.Select(tenant => (tenant, (Func<string, bool>)remove.Region.Equals)),
            _ => [],
        };

    private static ClientRouting Ended(ClientRouting routing, FederationCommand.EndClientChange end, Now now)
    {
        // Consumers may still arrive from an earlier loss.
        var isAfterLoss = !routing.Change!.Skipped.IsEmpty || routing is { IsRecent: true, IsAfterLoss: true };
        return Changed(routing, routing.Change.Next, end.Shifts, now) with { IsAfterLoss = isAfterLoss, Removed = end.Removed };
    }

    /// <summary>A failover moves no clients of another tenant. But their positions in a shared topic may be beyond its new end.</summary>
    private static IEnumerable<FederationRecord> OfReaders(FederationImage image, Decision decision) =>
        from grant in decision.Records.OfType<FederationRecord.HomeMoved>().Where(static moved => moved.IsFailover)
            .SelectMany(moved => image.GrantsOf(QualifiedName.Of(moved.Tenant, moved.Name)))
            .Where(static grant => grant.Alias is not null).DistinctBy(static grant => grant.Reader)
        let before = ClientRouting.Of(image, grant.Reader)
        let after = Interrupted(before, grant.Alias!)
        where after != before
        select new FederationRecord.ClientsRouted(grant.Reader, after);

    private static ClientRouting Interrupted(ClientRouting routing, string topic) => routing with
    {
        Change = null,
        Failure = routing.Change is null ? routing.Failure : $"topic {topic} has failed over meanwhile",
    };

    private static string? WhyNeeded(FederationImage image, string tenant, Func<string, bool> isRemoved)
    {
        if (image.Tenants.Find(tenant)?.Clients is not { } routing)
        {
            return null;
        }

        // A change that runs would bring the default standbys back as it has found them.
        var regions = RegionsOf(image, tenant);
        var routes = routing.Change is null ? routing.Routes.WithoutRegions(isRemoved) : routing.Routes;
        return routes.Targets(regions).Concat(routing.Change?.Next.Targets(regions) ?? []).FirstOrDefault(isRemoved) is { } region
            ? $"gateways name {region} to the clients of {tenant}. End these rules first: `fed clients rules --tenant {tenant}` shows them"
            : null;
    }

    /// <summary>A lost region keeps its clients only if no operator has asked for anything else, and no gateway sends them there.</summary>
    public static ClientRoutes AfterLoss(ClientRoutes before, List<string> regions, string lost, string home)
    {
        var (lasting, routes) = (before.WithoutReturns(), before);
        List<string> staying = [];
        foreach (var principal in lasting.Principals().Where(principal => lasting.Serves(principal, lost)))
        {
            var senders = regions.FindAll(region => region != lost && lasting.RegionOf(principal, region) == lost);
            var to = lasting.SpareOf(principal, lost) ?? (regions.Contains(home) ? home : senders.FirstOrDefault());
            if (to is not null && (before.FollowsHomes || senders.Count > 0))
            {
                ClientOrigin origin = new(principal, lasting.OriginOf(principal)?.Region ?? lost);
                ClientSwitch added = new(principal, lost, to, principal is null ? [.. staying] : []);

                // Each principal that rules name has had its own turn, so the switch for all others ends none of its returns.
                var own = principal is null ? added with { Except = [.. lasting.Principals().OfType<string>()] } : added;
                routes = routes.WithoutReturnsAgainst(own).With(added, [origin]);
            }
            else if (principal is not null)
            {
                staying.Add(principal);
            }
        }

        return routes.WithoutReturnsTo(lost);
    }

    private static ClientRouting Changed(ClientRouting routing, ClientRoutes next, IEnumerable<RegionShift> shifts, Now now) =>
        routing.Raise(shifts) with { Routes = next, Change = null, ChangedMs = now.WallMs, IsRecent = true };

    private static string? WhyInvalid(FederationImage image, string tenant, ClientChange change)
    {
        var (routes, regions) = (change.Next, RegionsOf(image, tenant));
        if (routes.Standbys.Length + routes.Switches.Count(static rule => !rule.IsReturn) > MaxRules)
        {
            return $"a tenant has at most {MaxRules} standbys and switches";
        }

        if (routes.Principals().Any(static principal => principal is { Length: 0 or > MaxPrincipalChars }))
        {
            return $"a principal has 1 to {MaxPrincipalChars} characters";
        }

        if (change.CommitWaitMs is < 0 or > MaxCommitWaitMs)
        {
            return $"--commit-wait is a time from 0 to {MaxCommitWaitMs / 60_000} minutes";
        }

        return routes.Targets(regions).Except(regions).FirstOrDefault() is { } foreign ? NotOfTenant(image, tenant, foreign) : null;
    }

    public static string NotOfTenant(FederationImage image, string tenant, string region) => image.Regions.ContainsKey(region)
        ? $"tenant {tenant} may not use region {region}, only {string.Join(", ", RegionsOf(image, tenant))}"
        : image.UnknownRegion(region);
}
