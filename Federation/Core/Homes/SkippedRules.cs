using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Homes;

/// <summary>
/// Rules about records that idempotent producers leave out at a new home after a failover. They are evidence of what the lost home had. A part of
/// <see cref="FederationLedger"/>. Pure.
/// </summary>
internal static class SkippedRules
{
    /// <summary>
    /// The topics whose home in this region should be asked which records producers have left out. Once the lost home has returned, it knows exactly which ones are missing.
    /// In a regional topic, a gap proves nothing: the records may be in another region's topic, which the plain name has meant in between.
    /// </summary>
    public static IReadOnlyList<FederatedTopic> Due(FederationImage image, RegionId region) =>
    [
        .. image.Topics.Values.Where(topic => topic is { Move: null, HomeId: not null, LastMove: { IsFailover: true } last }
            && topic.Home == region && topic.Cuts.Any(cut => cut.Region == last.From)
            && ActiveActiveTopic.WholeOf(image, topic.Tenant, topic.Name) is null),
    ];

    /// <summary>Whether the ledger lacks some of these numbers.</summary>
    /// <param name="last">The topic's last move.</param>
    public static bool AreNew(FinishedMove last, IReadOnlyList<SkippedRecords> partitions) =>
        partitions.Any(skipped => !last.Skipped.Any(known =>
            known.Partition == skipped.Partition && known.Records >= skipped.Records && (known.Aborted is not null || skipped.Aborted is null)));

    /// <summary>One entry for each partition, in their order, with its highest numbers.</summary>
    public static IReadOnlyList<SkippedRecords> Join(IEnumerable<SkippedRecords> partitions) =>
    [
        .. partitions.GroupBy(static skipped => skipped.Partition).OrderBy(static same => same.Key)
            .Select(static same => new SkippedRecords(same.Key, same.Max(static skipped => skipped.Records))
            {
                Aborted = same.Select(static skipped => skipped.Aborted).MaxBy(static aborted => aborted?.Transactions ?? 0),
            }),
    ];

    /// <summary>Keeps the highest number of each partition: a broker that starts again counts from zero.</summary>
    internal static Decision<FederationRecord, FederationReply> Decide(FederatedTopic topic, FederationCommand.NoteSkipped note)
    {
        if (topic.LastMove is not { IsFailover: true } last || last.FencingEpoch != note.FencingEpoch || !AreNew(last, note.Partitions))
        {
            return MoveRules.Unchanged(topic);
        }

        var all = Join(last.Skipped.Concat(note.Partitions));
        return new(
            [new FederationRecord.RecordsSkipped(note.Tenant, note.Name, note.FencingEpoch, all)],
            new FederationReply(FederationError.None, Topic: topic with { LastMove = last with { Skipped = [.. all] } }));
    }

    internal static FederationImage Apply(FederationImage image, FederationRecord.RecordsSkipped skipped) =>
        image.Topics.TryGetValue(QualifiedName.Of(skipped.Tenant, skipped.Name), out var topic) && topic.LastMove is { } last && last.FencingEpoch == skipped.FencingEpoch
            ? image.WithTopic(topic with { LastMove = last with { Skipped = [.. skipped.Partitions] } })
            : image;
}
