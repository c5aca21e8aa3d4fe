using Federation.Core.ClusterCalls;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.TenantMoves;

/// <summary>
/// Compares the last records of a copy with those at the same offsets on another cluster. End offsets alone do not show that the other
/// cluster has them: after an old disk, new records can have filled the offsets of the lost ones. Pure.
/// </summary>
/// <param name="cluster">The cluster with the copies.</param>
/// <param name="other">Its logs are at least as long.</param>
internal sealed class LastRecords(RegionMachine machine, string cluster, string other)
{
    /// <summary>How far to go back from the end of a log over offsets without a record, such as those of markers.</summary>
    private const int MaxSteps = 8;

    /// <summary>The names of the compared topics that have another record on the other cluster.</summary>
    public List<string> Differing { get; } = [];

    /// <param name="ends">For each log, the offset before which to compare.</param>
    public IEnumerable<RegionCall> Compare(SampledTopic copy, IEnumerable<long> ends)
    {
        var (there, here) = (new TopicLogs(machine, copy.Name), new TopicLogs(machine, copy.Name));
        foreach (var (partition, end) in ends.Index())
        {
            bool? isEqual = null;
            for (var offset = end - 1; isEqual is null && offset >= Math.Max(copy.Logs[partition].Start, end - MaxSteps); offset--)
            {
                byte[] copied = [], original = [];
                yield return All.Calls(
                [
                    All.One(there.Read(partition, offset, read => copied = read.Records, maxBytes: 1)) with { Cluster = cluster },
                    All.One(here.Read(partition, offset, read => original = read.Records, maxBytes: 1)) with { Cluster = other },
                ]);

                // Retention or compaction may have removed a record that only one log has.
                isEqual = RecordComparison.At(offset, copied, original, isCompacted: true);
            }

            if (isEqual == false)
            {
                Differing.Add(copy.Name);
                yield break;
            }
        }
    }
}
