using System.Collections.Immutable;
using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>What a region's cluster has to do for a topic, according to the ledger.</summary>
/// <param name="HomeRegion">The home that the cluster replicates from; null if this region is the home, so that its cluster accepts writes.</param>
/// <param name="FencingEpoch">The topic's fencing epoch for which the task is valid.</param>
/// <param name="Step">The step to report to the ledger when the task is done.</param>
/// <param name="WaitFor">End offsets by partition that the cluster must reach before it reports; empty for none.</param>
public sealed record HomeTask(RegionId? HomeRegion, long FencingEpoch, HomeStep Step, ImmutableArray<long> WaitFor)
{
    /// <summary>The records to remove before the cluster replicates from the home; null for none.</summary>
    public ReplicaCut? Cut { get; init; }

    /// <summary>If this region is the home: its cluster accepts writes only while the region has a lease.</summary>
    public bool NeedsLease { get; init; }

    /// <summary>If this region is the home: <see cref="FederatedTopic.LastFailover"/>. Since then, producers' sequences may have gaps.</summary>
    public long LastFailover { get; init; }

    /// <summary>The cluster deletes its replica, unless it has become the home or has a higher fencing epoch. It then answers with UNKNOWN_TOPIC_ID.</summary>
    public bool DeletesMirror { get; init; }

    /// <inheritdoc cref="Protocol.Wire.Messages.AlterHomeRequest.HighestCommits"/>
    internal IReadOnlyList<long>? HighestCommits { get; init; }

    /// <summary>The task of a region's cluster for a topic; null if there is nothing to do. Pure.</summary>
    public static HomeTask? Of(FederatedTopic topic, RegionId region) => topic.Move switch
    {
        { Phase: MovePhase.Fencing } move when topic.Home == region =>
            new(topic.Bug == PlantedBug.OldHomeNotFenced ? null : move.To, topic.FencingEpoch, HomeStep.Fenced, []),
        { Phase: MovePhase.Draining } move when move.To == region =>
            new(topic.Home, topic.FencingEpoch, HomeStep.Drained, topic.Bug == PlantedBug.DrainNotAwaited ? [] : move.FencedEnds),

        // The new home is set as a replica of itself: so neither producers nor the old home's mirror link can write until the ledger knows the new home's start offsets.
        { Phase: MovePhase.Promoting, IsFailover: true, FencedEnds.IsEmpty: true } when topic.Home == region =>
            new(region, topic.FencingEpoch, HomeStep.Fenced, []),
        { Phase: MovePhase.Promoting } when topic.Home == region => OfHome(topic),

        // After a failover, mirrors wait until the new home has reported its start offsets.
        not { IsFailover: true, Phase: MovePhase.Promoting } when topic.Cuts.FirstOrDefault(cut => cut.Region == region) is { } cut =>
            new(topic.Home, topic.FencingEpoch, HomeStep.Rejoined, []) { Cut = cut },

        // An old home that was down during a failover accepts writes until it gets this task.
        _ when topic.Home != region && topic.FencingEpoch > 1 && (topic.Mirrors.Contains(region) || topic.FormerMirrorIn(region) is not null) =>
            new(topic.Home, topic.FencingEpoch, HomeStep.None, []),
        _ => null,
    };

    /// <summary>The task with which the home's cluster accepts writes. If the cluster has carried it out, repeating it only reads the cluster's state.</summary>
    public static HomeTask OfHome(FederatedTopic topic) => new(null, topic.FencingEpoch, HomeStep.Promoted, [])
    {
        NeedsLease = topic.Failover == FailoverMode.Auto && topic.Bug != PlantedBug.HomeWithoutLease,

        // Brokers fence the producers of a bundle after every change of its home.
        LastFailover = topic.IsCommitLog ? topic.HomeSince : topic.LastFailover,
    };

    /// <summary>The command that reports the step to the ledger; null if there is nothing to report.</summary>
    /// <param name="ends">The committed end offsets of the region's partitions; empty if it has no replica.</param>
    public FederationCommand? Report(FederatedTopic topic, RegionId region, IReadOnlyList<long> ends) =>
        NoteOf(topic, region, ends)?.About(topic);

    private FederationCommand.OfMove? NoteOf(FederatedTopic topic, RegionId region, IReadOnlyList<long> ends) => Step switch
    {
        HomeStep.Fenced => new FederationCommand.NoteFenced(topic.Tenant.Name, topic.Name, FencingEpoch, ends)
        {
            IsFailover = topic.Move is { IsFailover: true }, Round = topic.Move?.Round ?? 0,
        },
        HomeStep.Drained => new FederationCommand.NoteDrained(topic.Tenant.Name, topic.Name, region, FencingEpoch),
        HomeStep.Promoted => new FederationCommand.NotePromoted(topic.Tenant.Name, topic.Name, region, FencingEpoch, ends),
        HomeStep.Rejoined => new FederationCommand.NoteRejoined(topic.Tenant.Name, topic.Name, region, Cut!.FencingEpoch, IsEmpty: ends.Count == 0),
        _ => null,
    };

    /// <summary>Whether these end offsets have reached <see cref="WaitFor"/>.</summary>
    public bool IsReached(IReadOnlyList<long> ends)
    {
        for (var i = 0; i < WaitFor.Length; i++)
        {
            if (i >= ends.Count || ends[i] < WaitFor[i])
            {
                return false;
            }
        }

        return true;
    }
}

/// <summary>Which step of a move a region's cluster has finished.</summary>
public enum HomeStep
{
    /// <summary>Nothing to report.</summary>
    None,

    /// <summary>The old home refuses writes.</summary>
    Fenced,

    /// <summary>The new home's replica is complete.</summary>
    Drained,

    /// <summary>The home accepts writes.</summary>
    Promoted,

    /// <summary>A region that was away during a failover has removed what the home lacks.</summary>
    Rejoined,
}
