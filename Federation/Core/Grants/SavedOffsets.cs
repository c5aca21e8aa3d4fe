using Federation.Core.ApacheKafka;
using Federation.Core.Consumers;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using static Federation.Core.TenantMoves.TenantCall;

namespace Federation.Core.Grants;

/// <summary>The procedures that keep groups' offsets while a topic on Apache Kafka is deleted and created again. Pure.</summary>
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

    /// <summary>
    /// Gives the groups that run here the home's offsets, lowered to the truncation. Kafka has deleted their offsets with the old replica,
    /// and refuses the link's commits while they have members. These would otherwise start where auto.offset.reset says.
    /// </summary>
    public static IEnumerable<RegionCall> RestoreFromHome(FederatedTopic topic, ReplicaCut cut)
    {
        var inHome = new ReadGroupOffsets(topic.Home, Tenant: null);
        yield return inHome;
        var offsets = inHome.Result.Where(one => one is { IsShare: false, Offset: >= 0 } && one.Partition.Topic == topic.ClusterName)
            .ToLookup(one => QualifiedName.Of(one.Reader ?? topic.Tenant.Name, one.Group));
        var here = new ReadNamedGroups(offsets.Contains);
        yield return here;
        yield return RegionCall.All.One(Restore(topic.ClusterName, [
            .. from sample in here.Result
               where sample.Members.Count > 0
               from one in offsets[sample.Name]
               let partition = one.Partition.Partition
               select new SavedOffset(sample.Name, IsShare: false, partition, Math.Min(one.Offset, cut.At(partition)), Metadata: null),
        ]));
    }

    /// <summary>Stores the offsets that groups lack. Their members join again, and so give up their positions in the old log.</summary>
    public static IEnumerable<RegionCall> Restore(SharedCopy copy) => Restore(copy.Topic, copy.Offsets);

    /// <summary>
    /// Lets the other consumers of the old log join again too: those whose groups have no offsets yet. If they check no leader epochs, they
    /// would keep their positions.
    /// </summary>
    public static IEnumerable<RegionCall> RemoveReaders(FederationImage image, string topic)
    {
        var read = new ReadNamedGroups(group => QualifiedName.Parse(group).Tenant is var tenant
            && (QualifiedName.IsOf(topic, tenant) || image.Attached(tenant, topic) is not null));
        yield return read;
        yield return RegionCall.All.Calls(
            from sample in read.Result
            where sample.Members.Any(member => member.Assigned?.Any(one => one.Topic == topic) == true)
            select new RemoveMembers(sample));
    }

    private static IEnumerable<RegionCall> Restore(string topic, IReadOnlyList<SavedOffset> offsets)
    {
        var kafka = new KafkaTopic(topic);
        yield return RegionCall.All.Calls(offsets.Count == 0 ? [] : [kafka.Find()]);
        foreach (var saved in offsets.Where(one => one.Partition < kafka.Leaders.Count)
            .GroupBy(static one => (one.Group, one.IsShare)))
        {
            var read = new ReadNamedGroups(name => name == saved.Key.Group);
            yield return read;
            var group = read.Result.SingleOrDefault();

            // A member may have committed its old position meanwhile. Only an offset from another region is newer than the saved one.
            var missing = saved.Select(one => (At: new TopicPartition(topic, one.Partition), Saved: one))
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
