using System.Collections.Immutable;

namespace Federation.Core.Removal;

/// <summary>A region that an operator has removed from the federation. Immutable.</summary>
/// <param name="Slot">No other region gets it, because records in other regions have producer ids with it.</param>
/// <param name="Nodes">The names of its processes. Those that are control nodes lose their votes.</param>
public sealed record RemovedRegion(int Slot, ImmutableArray<string> Nodes)
{
    /// <summary>An operator has allowed it to join again.</summary>
    public bool MayJoin { get; init; }
}
