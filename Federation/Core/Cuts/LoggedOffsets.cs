using Federation.Core.Bundles;
using Protocol.Wire.Messages;
using GroupOffset = Protocol.Wire.Messages.CommitLogValue.GroupOffset;

namespace Federation.Core.Cuts;

/// <summary>The offsets that the transactions in a commit log have committed for the bundle's groups and topics. Pure.</summary>
/// <param name="members">The ids of the bundle's topics.</param>
internal sealed class LoggedOffsets(FederatedBundle bundle, IReadOnlySet<Guid> members)
{
    private readonly Dictionary<(string Group, Guid TopicId, int Index), (long HomeSince, GroupOffset Offset)> _offsets = [];

    /// <summary>Adds the offsets of a checkpoint or of a transaction.</summary>
    public void Add(CommitLogValue value)
    {
        foreach (var offset in value.Offsets.Where(offset => members.Contains(offset.TopicId) && bundle.HasIdOnCluster(offset.Group)))
        {
            var key = (offset.Group, offset.TopicId, offset.Index);
            if (!_offsets.TryGetValue(key, out var known)
                || (value.HomeSince, offset.CommittedMs).CompareTo((known.HomeSince, known.Offset.CommittedMs)) > 0)
            {
                _offsets[key] = (value.HomeSince, offset);
            }
        }
    }

    /// <summary>
    /// The last offset of each group and partition, as a checkpoint of a home has it. The timestamps of other homes are negated, so that
    /// every commit of this home is later.
    /// </summary>
    public List<GroupOffset> ToList(long homeSince) =>
    [
        .. _offsets.Values.Select(last => Copy(last.Offset, last.HomeSince == homeSince ? last.Offset.CommittedMs : Negated(last.Offset))),
    ];

    /// <summary>
    /// The last offsets, as a new home commits them again. Its commits get later timestamps than the former homes' ones. Otherwise these
    /// would win when they come back through Apache Kafka, which stores no fencing epochs.
    /// </summary>
    public List<(GroupOffset Offset, long CommittedMs)> ForNewHome() =>
        [.. _offsets.Values.Select(static last => (last.Offset, Negated(last.Offset)))];

    /// <summary>The offsets that the groups had before the first of some transactions, each with the time of its commit.</summary>
    public IEnumerable<(GroupOffset Offset, long CommittedMs)> Before(IEnumerable<LoggedRecord> records) =>
        FirstIn(records.Where(static record => !record.IsCheckpoint))
            .Select(static first => (At(first, first.PreviousOffset), first.PreviousMs));

    /// <summary>Replaces the offsets of removed transactions and checkpoints by these; by -1 where there is none.</summary>
    public IEnumerable<(GroupOffset Offset, long CommittedMs)> Instead(IEnumerable<LoggedRecord> removed) => FirstIn(removed).Select(one =>
        _offsets.TryGetValue((one.Group, one.TopicId, one.Index), out var last) ? (last.Offset, Math.Abs(last.Offset.CommittedMs))
        : (At(one, -1), 0L));

    private static long Negated(GroupOffset offset) => offset.CommittedMs > 0 ? -offset.CommittedMs : Math.Min(offset.CommittedMs, -1);

    private static GroupOffset At(GroupOffset key, long offset) =>
        new() { Group = key.Group, Topic = key.Topic, TopicId = key.TopicId, Index = key.Index, Offset = offset };

    private IEnumerable<GroupOffset> FirstIn(IEnumerable<LoggedRecord> records) => records.SelectMany(static record => record.Value.Offsets)
        .Where(offset => members.Contains(offset.TopicId) && bundle.HasIdOnCluster(offset.Group))
        .DistinctBy(static offset => (offset.Group, offset.TopicId, offset.Index));

    private static GroupOffset Copy(GroupOffset from, long committedMs) => new()
    {
        Group = from.Group, Topic = from.Topic, TopicId = from.TopicId, Index = from.Index, Offset = from.Offset, LeaderEpoch = from.LeaderEpoch, Metadata = from.Metadata, CommittedMs = committedMs,
    };
}
