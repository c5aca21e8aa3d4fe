using Kernel.Ids;

namespace Federation.Core.Terms;

/// <summary>A point in a topic's history at which other records have taken the offsets of some that consumers may have read.</summary>
/// <param name="FencingEpoch">The term begins with it. So it concerns the consumers that have read their last record before.</param>
/// <param name="Starts">For each partition, the first offset that may have another record now; <see cref="NotTruncated"/> for none.</param>
/// <param name="Slot">That of the only cluster that had the former records; null after a failover, when any may have had them.</param>
internal sealed record Term(long FencingEpoch, IReadOnlyList<long> Starts, int? Slot)
{
    /// <summary>The end with which a consumer keeps its position.</summary>
    public const long NotTruncated = long.MaxValue;

    /// <summary>
    /// With a <see cref="Slot"/>: the term also concerns the homes' own epochs below this fencing epoch. The cluster may have been one of
    /// these homes, and have got the former records before its gateways knew of the move.
    /// </summary>
    public long HomeSince { get; init; }

    /// <summary>The new home may lack the newest partitions, and then writes them from offset 0 on.</summary>
    public long StartOf(int partition) => (uint)partition < Starts.Count ? Starts[partition] : 0;

    /// <summary>Whether a consumer whose last record has this leader epoch may have read the former records.</summary>
    public bool Follows(int epoch) => HomeEpochs.FencingEpochOf(epoch) is var read && read < FencingEpoch
        && (Slot is not { } slot || (HomeEpochs.IsLabel(epoch) ? epoch == HomeEpochs.LabelOf(read, slot) : read < HomeSince));

    /// <summary>
    /// One term for this and a later one. Consumers that have read between the two may go back further than they have to.
    /// </summary>
    public Term Join(Term later) => later with
    {
        Starts = [.. Enumerable.Range(0, Math.Max(Starts.Count, later.Starts.Count)).Select(i => Math.Min(StartOf(i), later.StartOf(i)))],
    };
}
