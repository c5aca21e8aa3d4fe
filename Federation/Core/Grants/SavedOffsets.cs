using Federation.Core.ApacheKafka;
using Federation.Core.Consumers;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using static Federation.Core.TenantMoves.TenantCall;

namespace Federation.Core.Grants;

/// <summary>The procedures that keep the readers' offsets while a copy on Apache Kafka is deleted and created again. Pure.</summary>
internal static class SavedOffsets
{
    /// <summary>Reads the offsets, and lowers them to the start of the removed ranges.</summary>
    public static IEnumerable<RegionCall> Read(FederationImage image, SharedCopy copy, List<OffsetRange> removed, List<SavedOffset> result)
    {
        var read = new ReadNamedGroups(group => image.Attached(QualifiedName.Parse(group).Tenant, copy.Topic) is not null);
        yield return read;
        result.AddRange(
            from sample in read.Result
            from stored in sample.Offsets
            where stored.Key.Topic == copy.Topic && stored.Value.Offset >= 0
            let end = removed.Find(range => range.Partition == stored.Key.Partition)?.From ?? long.MaxValue
            let offset = Math.Min(stored.Value.Offset, end)
            select new SavedOffset(sample.Name, sample.Type == GroupType.Share, stored.Key.Partition, offset, stored.Value.Metadata));
    }

    /// <summary>Stores the offsets that groups lack. Their members join again, and so give up their positions in the old log.</summary>
    public static IEnumerable<RegionCall> Restore(SharedCopy copy)
    {
        var kafka = new KafkaTopic(copy.Topic);
        yield return RegionCall.All.Calls(copy.Offsets.IsEmpty ? [] : [kafka.Find()]);
        foreach (var saved in copy.Offsets.Where(one => one.Partition < kafka.Leaders.Count)
            .GroupBy(static one => (one.Group, one.IsShare)))
        {
            var read = new ReadNamedGroups(name => name == saved.Key.Group);
            yield return read;
            var group = read.Result.SingleOrDefault();

            // A member may have committed its old position meanwhile. Only an offset from another region is newer than the saved one.
            var missing = saved.Select(one => (At: new TopicPartition(copy.Topic, one.Partition), Saved: one))
                .Where(one => group?.Offsets.TryGetValue(one.At, out var now) != true
                    || !(now.Offset == one.Saved.Offset || CommitMarks.Has(now)))
                .ToDictionary(static one => one.At, static one => new SampledOffset(one.Saved.Offset)
                {
                    Metadata = ImportedCommits.AsOldest(one.Saved.Metadata ?? ""),
                });
            if (missing.Count > 0)
            {
                yield return RegionCall.All.Calls(group is { Members.Count: > 0 } ? [new RemoveMembers(group)] : []);
                yield return new SetOffsets(saved.Key.Group, saved.Key.IsShare, missing);
            }
        }
    }
}
