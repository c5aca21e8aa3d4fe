namespace Federation.Core.Links;

/// <summary>The part of a link's limit that one stream may use. All rates are in bytes per second.</summary>
/// <param name="Limit">The limit of the whole link.</param>
/// <param name="BytesPerSecond">For all tenants of the stream together.</param>
/// <param name="BurstBytes">What tenants within their shares may send at once.</param>
/// <param name="FairShare">The share of a tenant that is not in <paramref name="Shares"/>.</param>
/// <param name="Shares">The shares of the tenants that get less than they need.</param>
public sealed record LinkRate(long Limit, double BytesPerSecond, double BurstBytes, double FairShare, IReadOnlyDictionary<string, double> Shares);

/// <summary>
/// Divides a link's limit among the streams of all processes and clusters, with max-min fairness among the tenants: a tenant that needs less than an equal share gets what
/// it needs, and the others share the rest equally. Each process computes this from the demands of all. Pure.
/// </summary>
public static class LinkBandwidth
{
    private const double BurstSeconds = 0.5;

    /// <summary>The rates of the streams, in the order of their demands.</summary>
    /// <param name="demands">For each stream, the bytes per second that its tenants need; infinite for one whose records wait.</param>
    /// <param name="heardPart">The part of the region's processes whose streams are among the demands. The others may use the rest of the limit.</param>
    public static LinkRate[] Divide(long limit, IReadOnlyList<IReadOnlyDictionary<string, double>> demands, double heardPart = 1)
    {
        var available = limit * heardPart;
        var tenants = demands.SelectMany(static stream => stream).GroupBy(static demand => demand.Key, static demand => demand.Value, StringComparer.Ordinal).ToList();
        var fairShare = LevelOf(available, tenants.Select(static tenant => tenant.Sum()));

        // A tenant's streams share its part in the same way.
        var levels = tenants.ToDictionary(static tenant => tenant.Key, tenant => LevelOf(fairShare, tenant), StringComparer.Ordinal);
        var given = demands.Select(stream => stream.Sum(demand => Math.Min(demand.Value, levels[demand.Key]))).ToList();
        var spare = Math.Max(0, available - given.Sum()) / demands.Count;
        return
        [
            .. demands.Select((stream, i) => new LinkRate(
                limit, given[i] + spare, Math.Max(given[i] + spare, available / demands.Count) * BurstSeconds, fairShare,
                stream.Where(demand => demand.Value > levels[demand.Key]).ToDictionary(static demand => demand.Key, demand => levels[demand.Key], StringComparer.Ordinal))),
        ];
    }

    /// <summary>The most that anyone gets, if each gets its demand up to that. The whole amount if it is enough for all.</summary>
    private static double LevelOf(double amount, IEnumerable<double> demands)
    {
        var (sorted, left) = (demands.Order().ToList(), amount);
        for (var i = 0; i < sorted.Count; i++)
        {
            if (left / (sorted.Count - i) is var level && sorted[i] > level)
            {
                return level;
            }

            left -= sorted[i];
        }

        return amount;
    }
}
