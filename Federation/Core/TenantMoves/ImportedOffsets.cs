using Federation.Core.Consumers;
using Kernel.Ids;

namespace Federation.Core.TenantMoves;

/// <summary>
/// Finds the offsets that another region's commits change while a move holds this region's. The target gets them from that region after
/// the switch, so the move need not copy them. Pure.
/// </summary>
/// <param name="held">The source's groups when the hold began.</param>
internal sealed class ImportedOffsets(IEnumerable<GroupSample> held)
{
    private readonly Dictionary<string, GroupSample> _held = held.ToDictionary(static group => group.Name);

    /// <summary>Whether a link has changed the source's offset, and the target has an earlier one meanwhile.</summary>
    public bool Follows(GroupSample? copy, GroupSample group, TopicPartition partition) =>
        group.Members.Count == 0 && copy?.Offsets.ContainsKey(partition) == true && _held.TryGetValue(group.Name, out var before)
        && before.Offsets.TryGetValue(partition, out var first) && first.Offset != group.Offsets[partition].Offset;
}
