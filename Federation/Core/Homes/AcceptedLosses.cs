using System.Collections.Immutable;
using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>Who has given up the records that a region had before a fencing epoch, and when.</summary>
/// <param name="AtMs">Milliseconds since the Unix epoch.</param>
public sealed record LossAcceptance(RegionId Region, long FencingEpoch, string Operator, long AtMs);

/// <summary>Records that a topic lacks for good.</summary>
/// <param name="Ranges">Their offsets in the region, as far as they are known.</param>
/// <param name="Fork">The discarded fork that had them; null if their loss report was closed.</param>
/// <param name="Acceptance">Null if an earlier release has recorded the decision.</param>
internal sealed record AcceptedLoss(
    RegionId Region, long FencingEpoch, IReadOnlyList<OffsetRange> Ranges, TopicFork? Fork, LossAcceptance? Acceptance);

/// <summary>The losses that operators have accepted. They stay on record when the home moves again. Pure.</summary>
internal static class AcceptedLosses
{
    /// <summary>More than the discarded forks and closed reports that the ledger remembers for a topic.</summary>
    private const int MaxAcceptances = 64;

    /// <summary>Oldest first. The fork of a commit log is discarded without an operator, and has no records of clients.</summary>
    public static IEnumerable<AcceptedLoss> Of(FederatedTopic topic)
    {
        var discarded = topic.Forks.Where(fork => !topic.IsCommitLog && fork.GivenUp().Count > 0)
            .Select(fork => LossOf(topic, fork.Region, fork.FencingEpoch, fork.GivenUp(), fork));
        var closed = LossRules.Closed(topic).Select(report => LossOf(topic, report.Home!.Region, report.FencingEpoch, report.Ranges, null));
        return discarded.Concat(closed).OrderBy(static loss => loss.FencingEpoch);
    }

    /// <summary>The topic's acceptances with those of one decision.</summary>
    /// <param name="name">The operator; null if that is not known.</param>
    public static ImmutableArray<LossAcceptance> With(
        FederatedTopic topic, RegionId region, IEnumerable<long> epochs, string? name, long? atMs) => name is null
        ? topic.Acceptances
        : [.. topic.Acceptances.Concat(epochs.Select(epoch => new LossAcceptance(region, epoch, name, atMs ?? 0)))
            .TakeLast(MaxAcceptances)];

    private static AcceptedLoss LossOf(
        FederatedTopic topic, RegionId region, long epoch, IReadOnlyList<OffsetRange> ranges, TopicFork? fork) =>
        new(region, epoch, ranges, fork, topic.Acceptances.LastOrDefault(one => one.Region == region && one.FencingEpoch == epoch));
}
