using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Federation.Core.Homes;

namespace Federation.Core.Clients;

/// <summary>New routes that apply once the groups have left their old regions, and the new regions have their offsets.</summary>
/// <param name="CommitWaitMs">How long members may take to commit and leave.</param>
/// <param name="Skipped">The regions that are not asked, because they are lost.</param>
public sealed record ClientChange(ClientRoutes Next, long CommitWaitMs, ImmutableArray<string> Skipped)
{
    /// <summary>What the leaving clients read when the change began. Gateways that restart meanwhile do not know it.</summary>
    public IReadOnlyList<ClientUse>? Uses { get; init; }

    /// <summary>The clients are still served as usual, and gateways only prepare the heartbeats. See <see cref="HeartbeatPace"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsAnnounced { get; init; }
}

/// <summary>A group or a topic of clients that go from one region to another.</summary>
public sealed record ClientUse(string From, string To, string Name, bool IsGroup);

/// <summary>A number that a region's gateways add to leader epochs.</summary>
public sealed record RegionShift(string Region, long Shift);

/// <summary>What the control ledger has about the regions of a tenant's clients. Immutable.</summary>
/// <param name="Number">Rises when a change begins, and when a failover changes the routes.</param>
/// <param name="Shifts">They only rise, and stay when the rules end. See <see cref="Terms.EpochShifts"/>.</param>
public sealed record ClientRouting(long Number, ClientRoutes Routes, ImmutableArray<RegionShift> Shifts)
{
    /// <summary>That of a tenant whose clients have never had a rule.</summary>
    public static readonly ClientRouting None = new(0, ClientRoutes.None, []);

    /// <summary>The change that runs; null if none does.</summary>
    public ClientChange? Change { get; init; }

    /// <summary>Why the last change was given up; null if it was not.</summary>
    public string? Failure { get; init; }

    /// <summary>The groups whose members the last change has removed before they had committed; null for none.</summary>
    public IReadOnlyList<string>? Removed { get; init; }

    /// <summary>When the routes have last changed, in milliseconds since the Unix epoch.</summary>
    public long ChangedMs { get; init; }

    /// <summary>That was so recently that clients may still be arriving.</summary>
    public bool IsRecent { get; init; }

    /// <summary>They come from a lost region, and notice that only through their timeouts.</summary>
    public bool IsAfterLoss { get; init; }

    internal static ClientRouting Of(FederationImage image, string tenant) => image.Tenants.Find(tenant)?.Clients ?? None;

    internal long ShiftOf(string region) => Shifts.FirstOrDefault(shift => shift.Region == region)?.Shift ?? 0;

    internal ClientRouting Raise(IEnumerable<RegionShift> shifts) => this with
    {
        Shifts = [.. Shifts.Concat(shifts).GroupBy(static one => one.Region, static (_, same) => same.MaxBy(static one => one.Shift)!)],
    };

    /// <summary>Whether a region serves a principal now, but not after the change that runs.</summary>
    internal bool WillLeave(string? principal, string region) =>
        Change is { } change && Routes.Serves(principal, region) && !change.Next.Serves(principal, region);

    /// <summary>Whether such a principal gets no more records there, and has to leave its groups.</summary>
    internal bool IsLeaving(string? principal, string region) => Change is { IsAnnounced: false } && WillLeave(principal, region);

    /// <summary>The pairs of regions between which clients move if other routes apply.</summary>
    internal List<(string From, string To)> WaysTo(ClientRoutes next, IEnumerable<string> regions) =>
    [
        .. Routes.Principals().Union(next.Principals())
            .SelectMany(principal => regions.Where(region => Routes.Serves(principal, region))
                .Select(region => (From: region, To: next.RegionOf(principal, region))))
            .Where(static way => way.From != way.To).Distinct(),
    ];
}
