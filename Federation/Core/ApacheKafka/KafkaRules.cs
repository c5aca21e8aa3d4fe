using Federation.Core.Bundles;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.Terms;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.Homes.MoveRules;

namespace Federation.Core.ApacheKafka;

/// <summary>A region's replica of a topic on Apache Kafka, which chooses topic ids itself. Immutable.</summary>
/// <param name="TopicId">The cluster's id for the topic.</param>
/// <param name="IsFilling">Its logs are being filled up to the home's log start. Gateways hide it, and links wait.</param>
public sealed record KafkaReplica(RegionId Region, Guid TopicId, bool IsFilling);

/// <summary>The control ledger's rules for replicas on Apache Kafka. A part of <see cref="MoveRules"/>. Pure.</summary>
internal static class KafkaRules
{
    /// <summary>The topic with another replica on Kafka in a region, or without one.</summary>
    public static FederatedTopic WithKafkaReplica(this FederatedTopic topic, RegionId region, KafkaReplica? replica) => topic with
    {
        KafkaReplicas = topic.KafkaReplicas.RemoveAll(known => known.Region == region).AddRange(replica is null ? [] : new[] { replica }),
    };

    /// <summary>Why a topic cannot be as it is with its home and its mirrors on Kafka; null if it can, or has none there.</summary>
    public static string? WhyRefused(FederatedTopic topic, bool isInBundle = false) =>
        topic.KafkaReplicas.FirstOrDefault(replica => topic.IsIn(replica.Region)) is { } kafka
        && ClusterAbilities.Of(ClusterKind.ApacheKafka).WhyNoReplica(topic, isInBundle) is { } why ? $"{kafka.Region} has topic {topic.Name} on Apache Kafka: {why}" : null;

    /// <summary>The fork that a region keeps in its replica, because Kafka cannot remove records from it; null if there is none.</summary>
    public static TopicFork? ForkInPlace(this FederatedTopic topic, RegionId region) =>
        topic.Forks.LastOrDefault(fork => fork.Region == region && fork is { InTopic: not null, State: not ForkState.Discarded }
            && (fork.Missing.Count == 0 || topic.CutOf(region)?.FencingEpoch == fork.FencingEpoch));

    /// <summary>The home's replica is replaced only while it copies its records back.</summary>
    internal static Decision<FederationRecord, FederationReply> Decide(FederatedTopic topic, FederationCommand.NoteKafkaReplica note)
    {
        var replica = note.KafkaId is { } id ? new KafkaReplica(note.Region, id, note.IsFilling) : null;
        var isReplaced = replica is not null && replica.TopicId != topic.IdIn(note.Region);
        return note.TopicId != topic.HomeId ? Refuse(FederationError.NotFound, $"topic {topic.Name} was deleted")
            : replica == topic.KafkaReplicaIn(note.Region) ? Unchanged(topic)
            : isReplaced && (note.FencingEpoch != topic.FencingEpoch || (topic.Home == note.Region && !topic.IsStartUnknown))
                ? Refuse(FederationError.Conflict, $"topic {topic.Name} has changed")
            : Decided(topic, new FederationRecord.KafkaReplicaNoted(topic.Tenant.Name, topic.Name, note.Region.Name, note.KafkaId, note.IsFilling));
    }

    internal static FederatedTopic Apply(FederatedTopic topic, FederationRecord.KafkaReplicaNoted noted)
    {
        var region = new RegionId(noted.Region);
        var after = topic.WithKafkaReplica(region, noted.KafkaId is { } id ? new(region, id, noted.IsFilling) : null);
        after = noted is { KafkaId: not null, IsFilling: false } ? after.WithDiscarded(region, cut: null) : after;
        return after with { IsRebuilt = topic.IsRebuilt || (topic.Home == region && after.IdIn(region) != topic.HomeId) };
    }

    /// <summary>Notes that a region's replica was deleted with its fork, and so with the offsets of its groups.</summary>
    internal static FederatedTopic BeforeRejoin(FederatedTopic topic, FederationRecord.ReplicaRejoined back)
    {
        var region = new RegionId(back.Region);
        var fork = topic.Forks.LastOrDefault(one => one.Region == region && one.InTopic is not null);
        if (!back.IsEmpty || topic.IsSchemaLog || topic.IsCommitLog || fork is null || fork.FencingEpoch <= topic.FollowedBy(region)
            || topic.CutOf(region) is not { } cut || cut.FencingEpoch != back.FencingEpoch)
        {
            return topic;
        }

        // A fork begins before its cut if a client has written to the mirror.
        var starts = TermRules.CutOf(topic, fork).Offsets.Select((start, i) => Math.Min(start, cut.At(i)));
        return topic.WithDiscarded(region, cut with { Offsets = [.. starts] });
    }

    private static FederatedTopic WithDiscarded(this FederatedTopic topic, RegionId region, ReplicaCut? cut)
    {
        var cuts = (topic.Discarded ?? []).Where(other => other.Region != region).Append(cut).OfType<ReplicaCut>().ToList();
        return topic with { Discarded = cuts.Count == 0 ? null : cuts };
    }

    /// <summary>Why a region on Kafka cannot become the home; null if it can, or if it is not on Kafka.</summary>
    internal static string? WhyNotHome(FederationImage image, FederatedTopic topic, RegionId to, bool isFailover) => topic.KafkaReplicaIn(to) switch
    {
        null => null,
        { IsFilling: true } => $"{to} is still creating its mirror of topic {topic.Name}",

        // After the loss of the home, a bundle without its guarantees is better than none.
        _ => isFailover && topic.Failover == FailoverMode.Manual ? null : WhyRefused(topic, image.BundleOf(topic) is not null),
    };

    /// <summary>What a change of the home means for replicas on Kafka.</summary>
    internal static FederatedTopic AfterMove(FederatedTopic before, FederatedTopic after)
    {
        // After a failover, the new home copies records from all mirrors.
        var (home, move) = (after.Home, after.Move!);
        after = after with
        {
            IsRebuilt = before.IsRebuilt || before.KafkaReplicas.Any(replica => replica.Region == home || (move.IsFailover && replica.Region != before.Home)),
        };
        if (!move.IsFailover || before.ForkInPlace(home) is not { } fork || before.CutOf(home) is not { } cut)
        {
            return after;
        }

        // Kafka cannot carry out its cut, so the new home keeps the records that the old one lacked. So from the first of them on, all other regions have records that it lacks.
        var from = Enumerable.Range(0, before.Partitions).Select(i => Math.Min(cut.At(i), fork.Ranges.FirstOrDefault(range => range.Partition == i)?.From ?? long.MaxValue)).ToList();
        var ranges = from.Select((offset, i) => new OffsetRange(i, offset, offset)).Where(static range => range.From < long.MaxValue);
        return after with
        {
            Move = move with { AtRisk = new([.. ranges], SilentMs: -1) { IsOfUnfinishedHome = true, Incarnation = move.AtRisk?.Incarnation, Gateways = move.AtRisk?.Gateways } },
            Cuts = [.. after.Replicas().Select(region => new ReplicaCut(region, after.FencingEpoch, [.. from.Select((offset, i) => Math.Min(offset, after.CutOf(region)?.At(i) ?? offset))]))],
            Forks = after.Forks.Remove(fork),
        };
    }
}
