using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Federation.Core.Clients;

/// <summary>Clients that use one region, and also know the gateways of another one. Those send them to the first.</summary>
/// <param name="Principal">Null for all principals without a standby of their own.</param>
public sealed record ClientStandby(string? Principal, string Region, string Standby)
{
    /// <summary>No operator has asked for it. So its clients are also served after their region's lease has ended.</summary>
    public bool IsDefault { get; init; }

    /// <summary>
    /// The standby region was removed from the tenant, so clients no longer learn it. Their configurations still have its addresses: if
    /// it is added again, it sends them to their region, and does not serve a part of their group.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsRetired { get; init; }
}

/// <summary>Sends the clients that would use one region to another.</summary>
/// <param name="Principal">Null for all principals.</param>
/// <param name="From">Null for all regions.</param>
/// <param name="Except">The principals that stay.</param>
public sealed record ClientSwitch(string? Principal, string? From, string To, ImmutableArray<string> Except)
{
    /// <summary>It takes clients back after another switch, and ends by itself.</summary>
    public bool IsReturn { get; init; }

    /// <summary>A drill has made it, and ends no other switch.</summary>
    public bool IsDrill { get; init; }

    /// <summary>The regions in which the switches that this one has replaced may have left clients; null for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Via { get; init; }

    internal bool Covers(string? principal) => (Principal ?? principal) == principal && (principal is null || !Except.Contains(principal));
}

/// <summary>Where a principal's clients were before the first switch. A gateway cannot see where a client has come from.</summary>
/// <param name="Principal">Null for the principals that were not connected then.</param>
/// <param name="IsShared">It also had members of groups in another region.</param>
public sealed record ClientOrigin(string? Principal, string Region, bool IsShared = false);

/// <summary>
/// The rules that say which region serves a tenant's clients. A null principal in a look-up is one that no rule names. Immutable.
/// </summary>
/// <param name="Switches">Each one applies to the result of those before it.</param>
/// <param name="FollowsHomes">After a failover, the clients of the old home's region go to the new home's.</param>
public sealed record ClientRoutes(
    ImmutableArray<ClientStandby> Standbys, ImmutableArray<ClientSwitch> Switches, ImmutableArray<ClientOrigin> Origins, bool FollowsHomes)
{
    /// <summary>Each region serves the clients that connect to it.</summary>
    public static readonly ClientRoutes None = new([], [], [], FollowsHomes: false);

    /// <summary>The region to which a gateway sends a principal. That region's gateways name themselves.</summary>
    internal string RegionOf(string? principal, string gateway)
    {
        var switches = Switches.Where(rule => rule.Covers(principal)).ToList();
        var standby = StandbyOf(principal);
        var regions = switches.Select(static rule => rule.To).Append(gateway).Distinct().ToList();
        var serving = regions.ConvertAll(region => region == standby?.Standby ? standby.Region : region);
        foreach (var rule in switches)
        {
            // The target may send its own clients to a third region.
            var onward = serving[regions.IndexOf(rule.To)];
            var target = (rule.From ?? onward) == onward ? rule.To : onward;
            serving = serving.ConvertAll(region => (rule.From ?? region) == region ? target : region);
        }

        return serving[regions.IndexOf(gateway)];
    }

    internal bool Serves(string? principal, string region) => RegionOf(principal, region) == region;

    /// <summary>
    /// The region in which running clients would stay, although other routes make a gateway send new ones elsewhere; null for none.
    /// Their groups would run in both regions.
    /// </summary>
    internal string? WhereLeftBehind(ClientRoutes next, string gateway) => Principals().Union(next.Principals())
        .Where(principal => next.RegionOf(principal, RegionOf(principal, gateway)) != next.RegionOf(principal, gateway))
        .Select(principal => RegionOf(principal, gateway)).FirstOrDefault();

    /// <summary>Whether gateways close the connections of clients with a standby when their region's lease ends.</summary>
    internal bool StopsWithLease() => Standbys.Any(static rule => !rule.IsDefault);

    internal ClientStandby? StandbyOf(string? principal) =>
        Standbys.FirstOrDefault(rule => rule.Principal == principal) ?? Standbys.FirstOrDefault(static rule => rule.Principal is null);

    /// <summary>The region whose gateways a principal's clients learn beside those of the one that serves them; null for none.</summary>
    internal string? SpareOf(string? principal, string serving)
    {
        if (StandbyOf(principal) is not { IsRetired: false } rule || RegionOf(principal, rule.Region) != serving)
        {
            return null;
        }

        var spare = serving == rule.Standby ? rule.Region : rule.Standby;
        return RegionOf(principal, spare) == serving ? spare : null;
    }

    /// <summary>Whether a principal's clients may be in a region only because of a switch.</summary>
    internal bool IsGuest(string principal, string region) =>
        Switches.Any(rule => !rule.IsReturn && rule.Covers(principal)) && OriginOf(principal) is { } origin && origin.Region != region
        && RegionOf(principal, origin.Region) == region;

    internal ClientOrigin? OriginOf(string? principal) =>
        Origins.FirstOrDefault(one => one.Principal == principal) ?? Origins.FirstOrDefault(static one => one.Principal is null);

    /// <summary>The principals that rules name, and then null for all others.</summary>
    internal IEnumerable<string?> Principals() => Standbys.Select(static rule => rule.Principal)
        .Concat(Switches.SelectMany(static rule => rule.Except.Append(rule.Principal))).OfType<string>().Distinct().Append(null);

    /// <summary>The regions to which the gateways of some regions send clients, or which clients learn as their standby.</summary>
    internal IEnumerable<string> Targets(IEnumerable<string> regions) => Principals()
        .SelectMany(principal => regions.Where(region => !Serves(principal, region)).Select(region => RegionOf(principal, region)))
        .Concat(Standbys.Where(static rule => !rule.IsRetired).SelectMany(static rule => new[] { rule.Region, rule.Standby })).Distinct();

    /// <summary>The rules after the removal of regions; the same instance if no default standby names one of them.</summary>
    internal ClientRoutes WithoutRegions(Func<string, bool> isRemoved)
    {
        // The rule's other region serves its clients from now on. The rule ends when that one goes too.
        ClientStandby? Kept(ClientStandby rule) => rule switch
        {
            { IsDefault: false } => rule,
            _ when isRemoved(rule.Region) && (rule.IsRetired || isRemoved(rule.Standby)) => null,
            _ when isRemoved(rule.Region) => rule with { Region = rule.Standby, Standby = rule.Region, IsRetired = true },
            _ when isRemoved(rule.Standby) => rule with { IsRetired = true },
            _ => rule,
        };

        ImmutableArray<ClientStandby> kept = [.. Standbys.Select(Kept).OfType<ClientStandby>()];
        return kept.SequenceEqual(Standbys) ? this : this with { Standbys = kept };
    }

    /// <summary>Whether a further principal may get a default standby. A null principal is all others.</summary>
    internal bool HasRoomFor(string? principal) =>
        Standbys.Length < ClientRules.MaxDefaultStandbys && principal is not { Length: 0 or > ClientRules.MaxPrincipalChars };

    /// <summary>The same rules with a further switch. Principals keep the origins that they have.</summary>
    internal ClientRoutes With(ClientSwitch added, IEnumerable<ClientOrigin> origins)
    {
        bool IsReplaced(ClientSwitch rule) => added.Except.IsEmpty
            && (added.From is null ? added.Covers(rule.Principal) : (rule.Principal, rule.From) == (added.Principal, added.From));

        var via = Switches.Where(IsReplaced).SelectMany(static rule => (rule.Via ?? []).Append(rule.IsReturn ? rule.From! : rule.To))
            .Except([added.To]).ToList();
        return WithOrigins(origins) with { Switches = Switches.RemoveAll(IsReplaced).Add(added with { Via = via is [] ? null : via }) };
    }

    internal ClientRoutes WithOrigins(IEnumerable<ClientOrigin> more) =>
        this with { Origins = [.. Origins.Concat(more).DistinctBy(static one => one.Principal).Take(ClientRules.MaxRules)] };

    internal ClientRoutes WithoutReturns() => this with { Switches = Switches.RemoveAll(static rule => rule.IsReturn) };

    /// <summary>
    /// Ends the returns to a lost region for the principals that it keeps. The others go on to the region that serves them now: otherwise
    /// their groups would run there and in the region that they were leaving. The same instance if there is no such return.
    /// </summary>
    internal ClientRoutes WithoutReturnsTo(string lost)
    {
        IEnumerable<ClientSwitch> ForLeaving(ClientSwitch rule) => Without(rule, Principals(), principal => Serves(principal, lost));
        bool Ends(ClientSwitch rule) => rule.IsReturn && rule.To == lost && Principals().Any(one => rule.Covers(one) && Serves(one, lost));
        return !Switches.Any(Ends) ? this
            : this with { Switches = [.. Switches.SelectMany(rule => Ends(rule) ? ForLeaving(rule) : [rule])] };
    }

    /// <summary>
    /// Ends the returns that a new switch contradicts. Other principals, and clients in a third region, may still be on their way back,
    /// and the region that they leave must not serve them again.
    /// </summary>
    internal ClientRoutes WithoutReturnsAgainst(ClientSwitch added)
    {
        IEnumerable<ClientSwitch> ForOthers(ClientSwitch rule) =>
            Without(rule, [null, rule.Principal, added.Principal, .. added.Except], added.Covers);

        bool Contradicts(ClientSwitch rule) => rule.IsReturn && (rule.From == added.To || rule.From == added.From);
        return this with { Switches = [.. Switches.SelectMany(rule => Contradicts(rule) ? ForOthers(rule) : [rule])] };
    }

    /// <summary>What remains of a rule if it ends for some principals.</summary>
    /// <param name="principals">
    /// The caller lists each principal that the rules name. A null entry means the clients of every principal that is not in the list.
    /// </param>
    /// <param name="ends">Returns true if the rule must no longer apply to a principal's clients.</param>
    private static IEnumerable<ClientSwitch> Without(ClientSwitch rule, IEnumerable<string?> principals, Func<string?, bool> ends)
    {
        var ended = principals.Distinct().Where(rule.Covers).ToLookup(ends);
        return ended[false].Contains(null) ? [rule with { Except = [.. rule.Except, .. ended[true].OfType<string>()] }]
            : ended[false].Select(principal => rule with { Principal = principal, Except = [] });
    }
}
