using Federation.Core.Connections;

namespace Federation.Core.Clients;

/// <summary>Puts together what several connections, gateways or processes know about applications. Pure.</summary>
internal static class ApplicationLists
{
    /// <summary>A shorter time without a successful request is no pause.</summary>
    public const long NoticeablePauseMs = 500;

    public const int MaxPeriods = 32;
    public const int MaxPerTenant = 2_000;
    public const int MaxPerReport = 20_000;

    /// <summary>The client id of the entry that has all applications of a principal beyond these limits.</summary>
    public const string Others = "(others)";

    /// <summary>How long an application stays in the lists after it has left.</summary>
    public static readonly TimeSpan Kept = TimeSpan.FromMinutes(5);

    /// <summary>An application that has worked for this time without a connection does not need that connection's names any more.</summary>
    private const long ReconnectMs = 30_000;

    /// <summary>One entry for each application, sorted.</summary>
    public static List<ClientApplication> Merge(IEnumerable<ClientApplication> parts)
    {
        var all = Join(parts);
        var tenants = all.ToLookup(static one => one.Tenant);
        var limit = all.Count > MaxPerReport ? Math.Min(MaxPerTenant, MaxPerReport / tenants.Count) : MaxPerTenant;
        if (all.Count <= limit)
        {
            return all;
        }

        // A switch needs the topics and groups of the others too.
        static ClientApplication Unnamed(ClientApplication one) =>
            one with { ClientId = Others, Software = one.Software.IsOwn() ? one.Software : ClientSoftware.Unknown };
        return Join(tenants.SelectMany(same =>
            same.OrderBy(static one => one.Connections == 0).Select((one, index) => index < limit ? one : Unnamed(one))));
    }

    /// <summary>Adds a period that begins after those of the list, or overlaps the last one.</summary>
    public static void Extend(List<(long FromMs, long ToMs)> periods, long fromMs, long toMs)
    {
        if (periods is [.., var last] && fromMs - last.ToMs < NoticeablePauseMs)
        {
            periods[^1] = (last.FromMs, Math.Max(last.ToMs, toMs));
            return;
        }

        if (periods.Count == MaxPeriods)
        {
            periods.RemoveAt(0);
        }

        periods.Add((fromMs, toMs));
    }

    private static List<ClientApplication> Join(IEnumerable<ClientApplication> parts) =>
    [
        .. parts.GroupBy(static one => (one.Tenant, one.Principal, one.ClientId, one.Software), static (_, same) => Sum([.. same]))
            .OrderBy(static one => one.Tenant, StringComparer.Ordinal).ThenBy(static one => one.Principal, StringComparer.Ordinal)
            .ThenBy(static one => one.ClientId, StringComparer.Ordinal),
    ];

    private static ClientApplication Sum(List<ClientApplication> parts)
    {
        if (parts is [var only])
        {
            return only;
        }

        var lastMs = parts.Max(static part => part.LastMs);
        var present = parts.FindAll(part => part.Connections > 0 || lastMs - part.LastMs < ReconnectMs);
        List<string> Names(Func<ClientApplication, IEnumerable<string>> of) =>
            [.. present.SelectMany(of).Distinct().Order(StringComparer.Ordinal)];
        return parts[0] with
        {
            Connections = parts.Sum(static part => part.Connections),
            SinceMs = present.Min(static part => part.SinceMs),
            LastMs = lastMs,
            Listeners = Names(static part => part.Listeners),
            ReadTopics = Names(static part => part.ReadTopics),
            WrittenTopics = Names(static part => part.WrittenTopics),
            Groups = Names(static part => part.Groups),
            ShareGroups = Names(static part => part.ShareGroups),
            Members =
            [
                .. present.OrderByDescending(static part => part.LastMs)
                    .SelectMany(static part => part.Members.Select(one => one with { IsGone = one.IsGone || part.Connections == 0 }))
                    .OrderBy(static member => member.IsGone)
                    .DistinctBy(static member => (member.Group, member.MemberId)),
            ],
            TransactionalIds = Names(static part => part.TransactionalIds),
            Passwords = [.. parts.SelectMany(static part => part.Passwords).Distinct()],
            LacksIdempotence = present.Exists(static part => part.LacksIdempotence),
            HasMoreNames = present.Exists(static part => part.HasMoreNames),
            Writes = Union(parts.SelectMany(static part => part.Writes)),
            Reads = Union(parts.SelectMany(static part => part.Reads)),
        };
    }

    private static List<BusyPeriod> Union(IEnumerable<BusyPeriod> periods)
    {
        List<(long FromMs, long ToMs)> union = [];
        foreach (var (fromMs, toMs) in periods.OrderBy(static period => period.FromMs))
        {
            Extend(union, fromMs, toMs);
        }

        return union.ConvertAll(static period => new BusyPeriod(period.FromMs, period.ToMs));
    }
}
