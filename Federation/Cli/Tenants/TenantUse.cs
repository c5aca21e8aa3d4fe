using Protocol.Contracts.Control;

namespace Federation.Cli.Tenants;

/// <summary>Says who uses a tenant, before an operator deletes it. Pure.</summary>
internal static class TenantUse
{
    /// <summary>Principals and groups that used the tenant within this time are named. Jobs that run once a month are among them.</summary>
    public const int RecentDays = 35;

    /// <param name="clients">The clients that are connected now; null if the region does not know the tenant.</param>
    public static List<string> Describe(GroupList groups, TenantClientList? clients)
    {
        List<string> lines =
        [
            groups.Groups.Length == 0
                ? "The tenant has no consumer groups. Kafka forgets those that were not used for some time (offsets.retention.minutes)."
                : $"Consumer groups: {string.Join("; ", groups.Groups.Select(Describe))}.",
            .. groups.Troubles.Select(static trouble => $"Not known: {trouble}"),
        ];
        if (clients is not null)
        {
            lines.Add(clients.Clients.Length == 0 ? "No clients are connected now." : $"Clients that are connected now: {string.Join("; ", clients.Clients.Select(Describe))}.");
            lines.AddRange(clients.Unknown.Select(static region => $"Not known: the clients in {region}, which does not answer"));
        }

        // A line break in a name would forge a line.
        return lines.ConvertAll(static line => Records.TerminalText.Of(line));
    }

    /// <param name="since">Earlier uses are left out.</param>
    public static List<string> Describe(TenantUsesResource uses, DateOnly since)
    {
        var principals = uses.Principals.Where(use => use.LastUsed >= since).Select(Describe).ToList();
        var groups = uses.Groups.Where(use => use.LastCommit >= since).Select(Describe).ToList();
        return
        [
            principals.Count == 0
                ? $"No principal is known to have used the tenant since {since:O}."
                : $"Principals that used the tenant since {since:O}: {string.Join("; ", principals)}.",
            groups.Count == 0
                ? $"No group is known to have committed offsets since {since:O}."
                : $"Groups that committed offsets since {since:O}: {string.Join("; ", groups)}.",
        ];
    }

    /// <summary>The principal with its last days.</summary>
    public static string Describe(PrincipalUseResource use) =>
        $"{Records.TerminalText.Of(use.Principal)} on {use.LastUsed:O} "
        + $"(last read {Describe(use.LastRead)}, last write {Describe(use.LastWrite)})";

    /// <summary>The consumer group with its last day.</summary>
    public static string Describe(GroupUseResource use) => $"{Records.TerminalText.Of(use.Group)} on {use.LastCommit:O}";

    private static string Describe(DateOnly? day) => day is { } known ? $"{known:O}" : "unknown";

    private static string Describe(GroupResource group)
    {
        var topics = group.Regions.SelectMany(static region => region.Positions).Select(static position => position.Topic).Distinct().Order(StringComparer.Ordinal).ToList();
        var members = group.Regions.Where(static region => region.Members > 0).Select(static region => $"{region.Members} in {region.Region}").ToList();
        return $"{group.Name}{(topics.Count == 0 ? "" : $" reads {string.Join(", ", topics)}")} ({(members.Count == 0 ? "no members now" : $"members: {string.Join(", ", members)}")})";
    }

    private static string Describe(TenantClientsResource clients)
    {
        var who = clients.Principals.Length == 0 ? "unknown principals" : string.Join(", ", clients.Principals);
        return $"{who} in {clients.Region} ({clients.Connections} connections{(clients.Software.Length == 0 ? "" : $" with {clients.Software} {clients.Version}")})";
    }
}
