using Federation.Core.Homes;
using Federation.Core.Mirroring;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// The procedure that finds where a replica differs from the home's log if their batches need not be equal. It compares records, and never goes beyond the expected offset:
/// a producer may have sent the same record to both logs there. See <see cref="ForkSearch"/> for other replicas.
/// </summary>
public static class RecordForkSearch
{
    private const int PartitionsAtOnce = 8;

    // How far to go back from an offset that shows nothing, such as that of a marker.
    private const int MaxSteps = 32;

    /// <param name="result">Gets the result of the call.</param>
    public static IEnumerable<RegionCall> Run(Compare compare, Action<ReplicaCut> result)
    {
        var offsets = compare.Ends.Select((end, i) => Math.Min(end, compare.Cut.At(i))).ToArray();
        yield return new All(offsets.Select((_, i) => Search(compare.Topic, compare.Cut.Region, i, offsets)), PartitionsAtOnce);
        result(compare.Cut with { Offsets = [.. offsets] });
    }

    private static IEnumerable<RegionCall> Search(FederatedTopic topic, Kernel.Ids.RegionId region, int partition, long[] differsFrom)
    {
        var equalTo = 0L;
        for (var next = differsFrom[partition] - 1; equalTo < differsFrom[partition]; next = equalTo + ((differsFrom[partition] - equalTo) / 2))
        {
            bool? isEqual = null;
            var offset = next + 1;
            while (isEqual is null && offset > Math.Max(equalTo, next + 1 - MaxSteps))
            {
                offset--;
                var (own, home) = (new ReadRecords(region, topic, partition, offset), new ReadRecords(topic.Home, topic, partition, offset));
                yield return All.Calls([own, home]);

                // Deleted records cannot be compared.
                isEqual = Math.Max(own.Result.From, home.Result.From) > offset ? true
                    : home.Result.Records.Length == 0 ? false
                    : RecordComparison.At(offset, own.Result.Records, home.Result.Records, ForkSearch.IsCompacted(topic));
            }

            (equalTo, differsFrom[partition]) = isEqual == false ? (equalTo, offset) : (next + 1, differsFrom[partition]);
        }
    }
}
