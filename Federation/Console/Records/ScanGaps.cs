using Federation.WebConsole.Api;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Records;

/// <summary>The reasons why a search that has reached its end may still lack records.</summary>
[Flags]
internal enum ScanGap
{
    None = 0,
    Partitions = 1,
    OtherWriters = 2,
    MirrorBehind = 4,
    OpenTransaction = 8,
    Undecoded = 16,
}

/// <summary>Finds and describes the gaps of a search, so that no incomplete answer is called complete.</summary>
internal static class ScanGaps
{
    /// <param name="api">With a pass for the tenant.</param>
    /// <param name="partitions">Those that the search reads; null for all.</param>
    public static async Task<ScanGap> FindAsync(Visit visit, ApiClient api, int[]? partitions)
    {
        var (tenant, name) = (visit.Need("tenant"), visit.Need("topic"));
        var gaps = await HasOpenTransactionAsync(api, name, partitions).ConfigureAwait(false) ? ScanGap.OpenTransaction : ScanGap.None;
        var topic = await visit.Api.TryGetAsync(TopicCalls.Describe(name, tenant)).ConfigureAwait(false);
        if (topic?.RegionalTopics is not null)
        {
            return gaps | ScanGap.OtherWriters;
        }

        if (topic?.Mirrors.Contains(visit.Region) != true)
        {
            return gaps;
        }

        var mirrors = (await visit.Api.TryGetAsync(MirrorCalls.List(tenant, name)).ConfigureAwait(false))?.Mirrors ?? [];
        var here = Array.FindAll(mirrors, mirror => mirror.Region == visit.Region && partitions?.Contains(mirror.Partition) != false);
        var isCurrent = here.Length > 0 && Array.TrueForAll(here, static mirror => mirror is { State: "following", LagRecords: 0 });
        return isCurrent ? gaps : gaps | ScanGap.MirrorBehind;
    }

    public static IEnumerable<string> Describe(ScanGap gaps, string region, int maxPartitions) => new (ScanGap Gap, string Sentence)[]
    {
        (ScanGap.Partitions, $"Only partitions 0 to {maxPartitions - 1} are read; enter a partition to read another one."),
        (ScanGap.OtherWriters, "Only one region's part of this active-active topic is read; open the other parts to read them."),
        (ScanGap.MirrorBehind, $"The mirror in {region} may lack the home's newest records."),
        (ScanGap.OpenTransaction, "The records from an open transaction on are not read until it ends."),
        (ScanGap.Undecoded, "Some records were searched only as bytes, because their schema could not decode them."),
    }.Where(one => gaps.HasFlag(one.Gap)).Select(static one => one.Sentence);

    /// <summary>Looks behind the committed ends of all partitions at once. A record there may also have arrived just now.</summary>
    private static async Task<bool> HasOpenTransactionAsync(ApiClient api, string topic, int[]? partitions)
    {
        var chosen = string.Join(',', partitions ?? []);
        var end = await api.GetAsync<ReadPage>($"/kafka/topics/{topic}/records?from=latest&limit=1&partition={chosen}");
        var behind = await api.GetAsync<ReadPage>($"/kafka/topics/{topic}/records?from={end.Cursor}&isolation=read_uncommitted");
        foreach (var first in behind.Records.DistinctBy(static record => record.Partition))
        {
            if (first.Offset >= (await BackwardScan.OffsetsAsync(api, topic, first.Partition)).EndOffset)
            {
                return true;
            }
        }

        return false;
    }
}
