using Federation.Core.Homes;
using Federation.Core.Verification;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>For programs that were compiled against version 0.2.0.</summary>
[Obsolete("Use IHomeCluster.CompareAsync, which transfers only digests.")]
public sealed class ForkSearch(long expected, long end, bool isCompacted)
{
    private readonly ForkPoint _search = new(expected, end, isCompacted);

    public long DiffersFrom => _search.DiffersFrom;

    public long? Next => _search.Next;

    public static bool IsCompacted(FederatedTopic topic) => topic.IsCompacted();

    public void Take((byte[] Records, long From) own, (byte[] Records, long From) home) =>
        _search.Take(LogProbe.Of(own.Records, own.From, withRecord: false), LogProbe.Of(home.Records, home.From, withRecord: false));
}

/// <summary>For programs that were compiled against version 0.2.0.</summary>
[Obsolete("Use IHomeCluster.CompareAsync, which transfers only digests.")]
public static class RecordForkSearch
{
    public static IEnumerable<RegionCall> Run(Compare compare, Action<ReplicaCut> result)
    {
        var (topic, cut, ends) = compare;
        var searches = ends.Select((end, i) => new ForkPoint(cut.At(i), end, topic.IsCompacted(), byRecords: true)).ToList();
        yield return new All(searches.Select(Search), ForkPoint.PartitionsAtOnce);
        result(cut with { Offsets = [.. searches.Select(static search => search.DiffersFrom)] });

        static LogProbe ProbeOf(ReadRecords read) => LogProbe.Of(read.Result.Records, read.Result.From, withRecord: true);

        IEnumerable<RegionCall> Search(ForkPoint search, int partition)
        {
            while (search.Next is { } next)
            {
                ReadRecords own = new(cut.Region, topic, partition, next), home = new(topic.Home, topic, partition, next);
                yield return All.Calls([own, home]);
                search.Take(ProbeOf(own), ProbeOf(home));
            }
        }
    }
}
