using System.Collections.Immutable;

namespace Federation.Core.Removal;

/// <summary>A region that an operator has removed from the federation. Immutable.</summary>
/// <param name="Slot">It gets this slot again if it returns; -1 if another cluster has needed the slot.</param>
/// <param name="Nodes">The names of its processes. Those that are control nodes lose their votes.</param>
public sealed record RemovedRegion(int Slot, ImmutableArray<string> Nodes)
{
    internal const int NoSlot = -1;

    /// <summary>An operator has allowed it to join again.</summary>
    public bool MayJoin { get; init; }
}
