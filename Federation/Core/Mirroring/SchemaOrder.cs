using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Mirroring;

/// <summary>The schemas that a source region had after it had read some records.</summary>
/// <param name="End">The end offset of its replica of the tenant's schema log.</param>
/// <param name="Failover">The last failover of that log. An older replica may have other schemas at the same offsets.</param>
/// <param name="Error">Why the end offset is unknown; null if it is known.</param>
internal readonly record struct SchemaNeed(long End, long Failover, string? Error = null);

/// <summary>
/// A mirror appends records only when its region has all schemas that the source region had after it had read them. So a record never
/// outlasts its schema by being mirrored (docs/decisions/0005-schema-log.md). Pure.
/// </summary>
internal static class SchemaOrder
{
    /// <param name="log">The tenant's schema log in the source's image; null if it was deleted.</param>
    /// <param name="end">The end offset of the source's replica.</param>
    public static SchemaNeed NeedOf(FederatedTopic? log, RegionId source, long end) =>
        log is null ? default : new(LastingEnd(log, source, end), FailoverOf(log));

    /// <summary>Why a region must not append the records yet; null if it may.</summary>
    /// <param name="log">The tenant's schema log in the region's image, which may be older or newer than the source's.</param>
    /// <param name="end">The end offset of the region's replica, read after the region had got that image.</param>
    public static string? WhyHeld(FederatedTopic? log, RegionId region, long end, SchemaNeed need)
    {
        // No registry would ever bring the schemas to such a region.
        if (log?.IsIn(region) == false || need is { End: 0, Error: null })
        {
            return null;
        }

        if (need.Error is not null)
        {
            return $"the source cannot read them: {need.Error}";
        }

        if (log is null || FailoverOf(log) < need.Failover)
        {
            return $"the control ledger in {region} does not know their present home yet";
        }

        var lasting = LastingEnd(log, region, end);
        return lasting >= need.End ? null : $"{region} has them below offset {lasting}, and needs those below {need.End} from {log.Home}";
    }

    // Before the new home has reported where it starts, it writes nothing. So replicas cannot differ because of that failover yet.
    private static long FailoverOf(FederatedTopic log) => log.IsStartUnknown ? log.LastFailover - 1 : log.LastFailover;

    // What a region has to truncate is not in the home's log: it proves nothing, and no mirror will get it.
    private static long LastingEnd(FederatedTopic log, RegionId region, long end)
    {
        if (log.Home != region && log.Move is { IsFailover: true, Phase: MovePhase.Promoting, FencedEnds: [var start, ..] })
        {
            end = Math.Min(end, start);
        }

        foreach (var cut in log.Cuts)
        {
            end = cut.Region == region ? Math.Min(end, cut.At(0)) : end;
        }

        return end;
    }
}
