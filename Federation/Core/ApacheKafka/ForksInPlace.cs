using Federation.Core.Homes;
using Federation.Core.RegionControl;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ApacheKafka;

/// <summary>
/// Procedures for a replica on Apache Kafka with records that the home lacks. Kafka cannot remove them. So the replica itself is the fork, and follows no home until an
/// operator discards it. Then it is deleted, and copied again.
/// </summary>
internal static class ForksInPlace
{
    // Clients that do not use a gateway may still add records.
    private static readonly TimeSpan CheckAgainAfter = TimeSpan.FromSeconds(10);

    /// <summary>Whether the ledger's fork has all records beyond the cut, so that the logs need not be compared again.</summary>
    public static bool IsNoted(FederatedTopic topic, ReplicaCut cut, IReadOnlyList<long> ends) =>
        topic.ForkInPlace(cut.Region) is { } fork && fork.FencingEpoch == cut.FencingEpoch
        && fork.Ranges.All(range => range.To >= ends.ElementAtOrDefault(range.Partition))
        && cut.Beyond(ends).All(beyond => fork.Ranges.Any(range => range.Partition == beyond.Partition));

    /// <summary>Notes the records in the ledger. The fork replaces that of an earlier failover, so it begins no later.</summary>
    public static IEnumerable<RegionCall> Note(FederatedTopic topic, ReplicaCut cut, IReadOnlyList<OffsetRange> ranges)
    {
        if (topic.KafkaBug == KafkaBug.ForkDeleted)
        {
            yield return new DeleteTopic(topic.IdIn(cut.Region)!.Value);
            yield break;
        }

        var name = TopicFork.NameOf(topic, cut.Region, cut.FencingEpoch);
        var note = new Execute(new FederationCommand.NoteFork(topic.Tenant.Name, topic.Name, cut.Region, cut.FencingEpoch, ranges, name)
        {
            IsInPlace = true, SeenTopicId = topic.HomeId,
        });
        yield return note;
        yield return note.Result.Error != FederationError.None ? new Fail($"the control ledger refuses the fork {name}: {note.Result.Message}")
            : new Log($"{topic.ClusterName}: {ranges.Sum(static range => range.To - range.From)} records of {cut.Region} are not in its home's log; they stay in its replica, as fork {name}", IsWarning: true);
    }

    /// <summary>Waits for an operator's decision.</summary>
    public static Pause Wait(FederatedTopic topic) => new(CheckAgainAfter) { Until = image => !ReferenceEquals(image.Topics.GetValueOrDefault(topic.ClusterName), topic) };

    /// <summary>The replica is gone. Unless an operator has discarded the fork, its records are lost.</summary>
    public static IEnumerable<RegionCall> NoteDeleted(FederatedTopic topic, Kernel.Ids.RegionId region)
    {
        if (topic.ForkInPlace(region) is { } fork)
        {
            yield return new Execute(
                new FederationCommand.NoteForkEnds(topic.Tenant.Name, topic.Name, ForkRules.KeyOf(topic, fork), []).About(topic));
        }
    }
}
