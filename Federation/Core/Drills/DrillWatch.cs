using Federation.Core.Clients;
using static Federation.Core.Health.Phrases;

namespace Federation.Core.Drills;

/// <summary>
/// Collects what regions report about the applications of a drill, and finds their pauses. Gateways keep only the last busy periods, so
/// it has to get their reports often. Pure.
/// </summary>
internal sealed class DrillWatch(Drill drill)
{
    /// <summary>An application that has written, or read for a group, within this time has to do so again.</summary>
    private const long RecentMs = 30_000;

    /// <summary>The same for a reader without a group. Many read only once, for example to restore a state store.</summary>
    private const long RecentReadMs = 3_000;

    private const int MaxPeriods = 1_000;

    private readonly Dictionary<Key, Activity> _seen = drill.Progress.Clients
        .SelectMany(client => new[] { KeyOf(client, client.Region), KeyOf(client, drill.AwayOf(client)) }).Distinct()
        .ToDictionary(static key => key, static _ => new Activity());

    /// <summary>The regions whose reports it needs.</summary>
    public IEnumerable<string> Regions => _seen.Keys.Select(static key => key.Region).Distinct();

    /// <summary>An application as it is at the start of a drill.</summary>
    public static DrillClient Describe(ClientApplication client, string region, long nowMs) => new(
        Shown(client.Principal), Shown(client.ClientId), Shown($"{client.Software.Name} {client.Software.Version}".Trim()), region,
        client.Writes.Any(period => nowMs - period.ToMs <= RecentMs),
        client.Reads.Any(period => nowMs - period.ToMs <= (client.Groups.Count > 0 ? RecentMs : RecentReadMs)));

    /// <summary>Takes a region's report.</summary>
    public void Add(string region, IEnumerable<ClientApplication> clients)
    {
        var reported = clients.ToLookup(client => KeyOf(Describe(client, region, 0), region));
        foreach (var (key, known) in _seen.Where(one => one.Key.Region == region))
        {
            known.IsConnected = reported[key].Any(static client => client.Connections > 0);
            known.Writes = Join(known.Writes.Concat(reported[key].SelectMany(static client => client.Writes)));
            known.Reads = Join(known.Reads.Concat(reported[key].SelectMany(static client => client.Reads)));
        }
    }

    /// <summary>The application with what is known about the way whose moves have ended last.</summary>
    /// <param name="isFinal">One that has not continued by now has failed.</param>
    public DrillClient Judge(DrillClient client, DrillProgress progress, bool isFinal)
    {
        var isBack = progress.BackMs is not null;
        if (client.Away?.State == FollowState.Stayed || (isBack ? client.Back : client.Away)?.State == FollowState.Followed)
        {
            return client;
        }

        var (from, to) = isBack ? (drill.AwayOf(client), client.Region) : (client.Region, drill.AwayOf(client));
        var (beganMs, movedMs) = isBack ? (progress.ReturnMs!.Value, progress.BackMs!.Value) : (drill.StartedMs, progress.AwayMs!.Value);
        var (source, target) = (_seen[KeyOf(client, from)], _seen[KeyOf(client, to)]);
        var (writes, reads) = (target.Writes.Exists(one => one.ToMs > movedMs), target.Reads.Exists(one => one.ToMs > movedMs));
        var lacksWrites = client.Writes && !writes;
        var (state, why) = (lacksWrites || (client.Reads && !reads), isFinal) switch
        {
            (false, _) => (writes || reads ? FollowState.Followed : FollowState.Idle, null),
            (_, false) => (FollowState.Waiting, null),
            _ when target.IsConnected => (FollowState.Stalled, $"it is in {to}, but has not {(lacksWrites ? "written" : "read")} again"),
            _ when source.IsConnected => (FollowState.Stalled, $"it is still connected to {from}, and not to {to}"),
            _ => (FollowState.Gone, (string?)$"no gateway reports it: it has finished, has failed, or cannot reach {to}"),
        };
        DrillLeg leg = new(
            state,
            client.Writes && writes ? LongestGap(Join(source.Writes.Concat(target.Writes)), beganMs, movedMs) : null,
            client.Reads && reads ? LongestGap(Join(source.Reads.Concat(target.Reads)), beganMs, movedMs) : null);
        return (isBack ? client with { Back = leg } : client with { Away = leg }) with { Reason = client.Reason ?? why };
    }

    private static Key KeyOf(DrillClient client, string region) => new(client.Principal, client.ClientId, client.Library, region);

    /// <summary>Null if the periods do not reach back to the beginning, for example because a gateway has restarted.</summary>
    private static long? LongestGap(List<BusyPeriod> periods, long beganMs, long movedMs) => periods[0].FromMs > beganMs ? null
        : periods.Zip(periods.Skip(1)).Where(pair => pair.First.ToMs <= movedMs)
            .Select(pair => pair.Second.FromMs - Math.Max(pair.First.ToMs, beganMs)).Append(0).Max();

    private static List<BusyPeriod> Join(IEnumerable<BusyPeriod> periods)
    {
        List<BusyPeriod> joined = [];
        foreach (var period in periods.OrderBy(static one => one.FromMs))
        {
            if (joined is [.., var last] && period.FromMs <= last.ToMs)
            {
                joined[^1] = last with { ToMs = Math.Max(last.ToMs, period.ToMs) };
            }
            else
            {
                joined.Add(period);
            }
        }

        joined.RemoveRange(0, Math.Max(0, joined.Count - MaxPeriods));
        return joined;
    }

    private sealed record Key(string Principal, string ClientId, string Library, string Region);

    private sealed class Activity
    {
        public bool IsConnected { get; set; }

        public List<BusyPeriod> Writes { get; set; } = [];

        public List<BusyPeriod> Reads { get; set; } = [];
    }
}
