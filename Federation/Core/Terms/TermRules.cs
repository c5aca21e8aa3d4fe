using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Terms;

/// <summary>
/// Keeps the history of a topic in the control ledger: its terms, and how far each region has followed them. Both follow from the records
/// about its home, so they need no records of their own. Pure.
/// </summary>
internal static class TermRules
{
    /// <summary>How many terms a topic keeps for its failovers, and for each cluster. The oldest two are joined.</summary>
    public const int MaxTerms = 64;

    /// <summary>The offset to which a consumer has to go back if its last record has a leader epoch.</summary>
    /// <param name="followed">The fencing epoch up to which the log that it reads has followed the terms.</param>
    public static long EndOf(this FederatedTopic topic, int partition, int epoch, long followed = long.MaxValue) =>
        topic.Terms?.Where(term => term.FencingEpoch <= followed && term.Follows(epoch)).Min(term => (long?)term.StartOf(partition))
        ?? Term.NotTruncated;

    /// <summary>Whether a region's log may still have records that the topic has lost.</summary>
    public static bool IsBehind(this FederatedTopic topic, RegionId region) => region == topic.Home
        ? topic.IsStartUnknown
        : topic.IsCutDue(region) || topic.FormerMirrorIn(region)?.Cut is not null;

    /// <summary>The last fencing epoch in which all records of a region's log are known to have been the topic's.</summary>
    public static long FollowedBy(this FederatedTopic topic, RegionId region) => !topic.IsBehind(region) ? topic.FencingEpoch
        : topic.Followed?.TryGetValue(region.Name, out var epoch) == true ? epoch
        : (topic.CutOf(region)?.FencingEpoch ?? topic.FencingEpoch) - 1;

    /// <summary>Adds what a record about its home means for a topic's history.</summary>
    public static FederatedTopic After(FederationImage image, FederatedTopic before, FederatedTopic after, FederationRecord.OfMove record)
    {
        var followed = after.Mirrors.Add(after.Home).Concat(after.FormerMirrors.Select(static former => former.Region))
            .Where(region => after.IsBehind(region)).Distinct().ToDictionary(static one => one.Name, region => before.FollowedBy(region));
        var topic = followed.Count == 0 && after.Followed is null ? after : after with { Followed = followed.Count == 0 ? null : followed };
        if (record is FederationRecord.HomeFenced { BeginsTerm: true } && after.Move is { IsFailover: true } failover
            && topic.Bug != PlantedBug.FailoverWithoutTerm)
        {
            topic = topic.With(new(after.FencingEpoch, failover.FencedEnds, Slot: null));
        }

        // A comparison of the logs may find that they differ earlier than the cut says.
        foreach (var cut in before.Cuts.Union(after.Cuts).Concat(after.Forks.Except(before.Forks).Select(fork => CutOf(after, fork))))
        {
            topic = topic.WithCut(cut, image.SlotOf(image.ClusterOf(cut.Region, after.Tenant)), before.FollowedBy(cut.Region));
        }

        return topic;
    }

    /// <summary>Adds a term for the records that a cluster removes, as far as no other term sends its consumers back.</summary>
    /// <param name="followed">The last fencing epoch in which they have read its log.</param>
    public static FederatedTopic WithCut(this FederatedTopic topic, ReplicaCut cut, int slot, long followed)
    {
        var label = HomeEpochs.LabelOf(followed, slot);
        var starts = Enumerable.Range(0, topic.Partitions)
            .Select(i => cut.At(i) < topic.EndOf(i, label) ? cut.At(i) : Term.NotTruncated).ToList();

        // After a failover, the records may be those of the lost home, which any region may have got.
        var isOfFailover = topic.Terms?.Any(term => term.FencingEpoch == cut.FencingEpoch && term.Slot is null) == true;
        var term = new Term(cut.FencingEpoch, starts, isOfFailover ? null : slot)
        {
            HomeSince = cut.FencingEpoch > topic.LastFailover ? topic.HomeSince : 0,
        };
        var isNeeded = followed < cut.FencingEpoch && starts.Exists(static start => start < Term.NotTruncated);
        return isNeeded && topic.Bug != PlantedBug.CutWithoutTerm ? topic.With(term) : topic;
    }

    /// <summary>From where a fork has taken records out of its region's log.</summary>
    public static ReplicaCut CutOf(FederatedTopic topic, TopicFork fork) =>
        CutOf(topic, fork.Region, fork.FencingEpoch, fork.Ranges);

    /// <summary>The cut that removes some ranges.</summary>
    public static ReplicaCut CutOf(FederatedTopic topic, RegionId region, long fencingEpoch, IReadOnlyList<OffsetRange> ranges)
    {
        var starts = ranges.Where(static range => range.To > range.From).ToLookup(static one => one.Partition, static one => one.From);
        return new(region, fencingEpoch, [.. Enumerable.Range(0, topic.Partitions).Select(i => starts[i].Append(Term.NotTruncated).Min())]);
    }

    private static FederatedTopic With(this FederatedTopic topic, Term added)
    {
        var alike = (topic.Terms ?? []).Where(term => term.Slot == added.Slot).Append(added).GroupBy(static term => term.FencingEpoch)
            .Select(static same => same.Aggregate(static (one, other) => one.Join(other))).OrderBy(static one => one.FencingEpoch).ToList();
        IEnumerable<Term> kept = alike.Count > MaxTerms ? [alike[0].Join(alike[1]), .. alike.Skip(2)] : alike;
        var others = (topic.Terms ?? []).Where(term => term.Slot != added.Slot);
        return topic with { Terms = [.. others.Concat(kept).OrderBy(static term => term.FencingEpoch)] };
    }
}
