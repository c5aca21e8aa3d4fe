using System.Collections.Immutable;

namespace Federation.Core.Clients;

/// <summary>A connected application with the region that serves it.</summary>
internal sealed record PlacedClient(string Region, ClientApplication Client);

/// <summary>What an operator wants to change about a tenant's routes. A closed hierarchy. Pure.</summary>
/// <param name="Principal">Null for all principals.</param>
internal abstract record ClientWish(string? Principal)
{
    /// <summary>It makes, or ends, only the switch of a drill.</summary>
    public bool IsDrill { get; init; }

    /// <summary>The regions that the operator has named.</summary>
    public virtual IEnumerable<string?> Named => [];

    /// <summary>The routes with this wish.</summary>
    /// <param name="regions">The tenant's regions, beginning with the one that has most of its homes.</param>
    public abstract ClientRoutes ApplyTo(ClientRoutes routes, IReadOnlyList<PlacedClient> clients, IReadOnlyList<string> regions);

    /// <summary>The region other than the given one in which some clients have most connections; null if they have none.</summary>
    private static string? BusiestOf(IEnumerable<PlacedClient> clients, string except) => clients.Where(one => one.Region != except)
        .GroupBy(static one => one.Region).MaxBy(static same => same.Sum(static one => one.Client.Connections))?.Key;

    private IEnumerable<PlacedClient> Covered(IEnumerable<PlacedClient> clients) =>
        clients.Where(one => (Principal ?? one.Client.Principal) == one.Client.Principal);

    /// <summary>Sends clients to a region.</summary>
    /// <param name="From">Only the clients of this region; null for those of all regions.</param>
    public sealed record Switch(string? Principal, string? From, string To) : ClientWish(Principal)
    {
        /// <inheritdoc cref="ClientSwitch.Except"/>
        public ImmutableArray<string> Except { get; init; } = [];

        public override IEnumerable<string?> Named => [From, To];

        public override ClientRoutes ApplyTo(ClientRoutes routes, IReadOnlyList<PlacedClient> clients, IReadOnlyList<string> regions)
        {
            var concerned = Covered(clients).Where(one => From is null || one.Region == From || one.Region == To).ToList();
            var usual = From ?? BusiestOf(concerned, To) ?? regions.FirstOrDefault(region => region != To) ?? To;

            // Clients that have started during an earlier switch are not where they would be without it.
            var origins = concerned.Where(one => !routes.IsGuest(one.Client.Principal, one.Region))
                .Where(static one => one.Client.Principal.Length is > 0 and <= ClientRules.MaxPrincipalChars)
                .GroupBy(static one => one.Client.Principal).Select(OriginOf).ToList();
            List<ClientOrigin> all = Principal is null ? [new(null, usual), .. origins]
                : [.. origins, new(Principal, routes.OriginOf(Principal)?.Region ?? usual)];

            ClientSwitch added = new(Principal, From, To, Except) { IsDrill = IsDrill };
            return routes.WithoutReturnsAgainst(added).With(added, all);
        }

        private ClientOrigin OriginOf(IGrouping<string, PlacedClient> same)
        {
            var region = BusiestOf(same, To) ?? To;
            return new(same.Key, region, same.Any(one => one.Region != region && one.Client.Groups.Count > 0));
        }
    }

    /// <summary>Ends switches, and sends the clients to where they were before.</summary>
    /// <param name="From">Only the switches away from this region; null for all.</param>
    public sealed record Back(string? Principal, string? From) : ClientWish(Principal)
    {
        /// <summary>
        /// The principals whose groups return get the region that they leave as their standby, unless they have one. A member may have
        /// been started with the addresses of that region, and would otherwise run apart from its group after a restart.
        /// </summary>
        public bool KeepsGroups { get; init; }

        public bool Ends(ClientSwitch rule) => (rule.IsDrill || !IsDrill)
            && !rule.IsReturn && (From ?? rule.From) == rule.From && (Principal is null || rule.Covers(Principal));

        public override ClientRoutes ApplyTo(ClientRoutes routes, IReadOnlyList<PlacedClient> clients, IReadOnlyList<string> regions)
        {
            var kept = routes.Switches.Where(rule => !Ends(rule) || (Principal is not null && rule.Principal is null))
                .Select(rule => Ends(rule) ? rule with { Except = rule.Except.Add(Principal!) } : rule);
            var after = routes with { Switches = [.. kept] };
            List<string> named =
                [.. routes.Origins.Select(static one => one.Principal).Union(routes.Principals()).Union([Principal]).OfType<string>()];
            var returns = new List<ClientSwitch>();
            foreach (var principal in named.Append(null))
            {
                if (routes.OriginOf(principal) is not { } origin)
                {
                    continue;
                }

                var (present, usual) = (routes.RegionOf(principal, origin.Region), after.RegionOf(principal, origin.Region));

                // A region on their way may still have members, if it was cut off when they were sent on.
                var visited = Enumerable.Range(1, routes.Switches.Length).Where(count => routes.Switches[count - 1].Covers(principal))
                    .Select(count => (routes with { Switches = routes.Switches[..count] }).RegionOf(principal, origin.Region))
                    .Concat(routes.Switches.Where(rule => rule.Covers(principal)).SelectMany(static rule => rule.Via ?? []))
                    .Where(region => regions.Contains(region) && !routes.Serves(principal, region) && after.Serves(principal, region));
                var left = visited.Prepend(present).Where(region => regions.Contains(usual) && after.RegionOf(principal, region) != usual);

                // A shared principal stays in one region. Otherwise a member that restarts would be apart from its group.
                returns.AddRange(left.Select(region => origin.IsShared ? null : region).Distinct().Select(region =>
                    new ClientSwitch(principal, region, usual, principal is null ? [.. named] : []) { IsReturn = !origin.IsShared }));
            }

            var lasting = after.WithoutReturns().Switches;
            after = after with
            {
                Switches = after.Switches.AddRange(returns),
                Origins = after.Origins.RemoveAll(origin => !lasting.Any(rule => rule.Covers(origin.Principal))),
            };
            return clients.Where(one => KeepsGroups && one.Client.Groups.Count > 0).Aggregate(after, WithStandby);
        }

        private ClientRoutes WithStandby(ClientRoutes routes, PlacedClient member)
        {
            var principal = member.Client.Principal;
            var returns = member.Region != From && routes.RegionOf(principal, member.Region) == From;
            var needsOne = returns && routes.StandbyOf(principal) is null && routes.WithoutReturns().Serves(principal, member.Region);
            return needsOne && routes.HasRoomFor(principal)
                ? routes with { Standbys = routes.Standbys.Add(new(principal, From!, member.Region) { IsDefault = true }) }
                : routes;
        }
    }

    /// <summary>Names a standby region, or removes it.</summary>
    /// <param name="Region">The region that serves the clients; null for the one in which they are.</param>
    /// <param name="Spare">Null removes the standby.</param>
    public sealed record Standby(string? Principal, string? Region, string? Spare) : ClientWish(Principal)
    {
        public override IEnumerable<string?> Named => [Region, Spare];

        public override ClientRoutes ApplyTo(ClientRoutes routes, IReadOnlyList<PlacedClient> clients, IReadOnlyList<string> regions)
        {
            var others = routes.Standbys.RemoveAll(rule => rule.Principal == Principal);
            if (Spare is null)
            {
                return routes with { Standbys = others };
            }

            var region = Region ?? BusiestOf(Covered(clients), Spare) ?? regions.FirstOrDefault(one => one != Spare) ?? Spare;
            ImmutableArray<string> withOwn = [.. others.Select(static rule => rule.Principal).OfType<string>()];
            var kept = routes.WithoutReturnsAgainst(new(Principal, Spare, region, withOwn));
            return kept with { Standbys = others.Add(new(Principal, region, Spare)) };
        }
    }

    /// <summary>Sets <see cref="ClientRoutes.FollowsHomes"/>.</summary>
    public sealed record Follow(bool IsOn) : ClientWish(Principal: null)
    {
        public override ClientRoutes ApplyTo(ClientRoutes routes, IReadOnlyList<PlacedClient> clients, IReadOnlyList<string> regions) =>
            routes with { FollowsHomes = IsOn };
    }
}
