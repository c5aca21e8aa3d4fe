using System.Collections.Immutable;

namespace Federation.Core.Events;

/// <summary>The part of the control ledger that keeps events until a message broker has them. Immutable.</summary>
public sealed record EventOutbox
{
    /// <summary>
    /// From this many events on, findings wait for room, because they come and go without end. The events of changes are always added: a
    /// message broker that is down must not stop a failover.
    /// </summary>
    public const int MaxWaiting = 10_000;

    /// <summary>The most findings that are raised and not cleared. Further ones are raised when there is room.</summary>
    public const int MaxFindings = 1000;

    /// <summary>Before the first publisher.</summary>
    public static readonly EventOutbox Empty = new();

    /// <summary>The control nodes that are set up to publish, as region/name. Without any, no events are recorded.</summary>
    public ImmutableSortedSet<string> Publishers { get; init; } = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    /// <summary>The number of the newest event; 0 before the first one.</summary>
    public long LastSequence { get; init; }

    /// <summary>The events that no publisher has confirmed, oldest first.</summary>
    public ImmutableArray<FederationEvent> Waiting { get; init; } = [];

    /// <summary>How many events an earlier release has dropped since the last confirmation.</summary>
    public long Dropped { get; init; }

    /// <summary>The findings that were raised and not cleared.</summary>
    public ImmutableSortedDictionary<string, EventFinding> Findings { get; init; } = ImmutableSortedDictionary.Create<string, EventFinding>(StringComparer.Ordinal);
}
