using Federation.Core.ClusterCalls;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Kernel;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ApacheKafka;

/// <summary>The control ledger's rules for <see cref="FormerSequences"/>, and the procedures that store and remove them. Pure.</summary>
internal static class SequenceRules
{
    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.NoteSequences note, Now now)
    {
        var hasEnded = !image.FormerSequences.Topics.IsEmpty && now.WallMs >= image.FormerSequences.UntilMs;
        var present = hasEnded ? FormerSequences.None : image.FormerSequences;
        var added = note.Topics.Sum(topic => topic.Producers.Count - (present.Topics.GetValueOrDefault(topic.Topic)?.Producers.Count ?? 0));
        if (present.Count + added > Limits.MaxMovedSequences)
        {
            return new([], FederationReply.Refused(FederationError.Conflict, "the ledger has no room for more producers' sequences"));
        }

        var untilMs = now.WallMs + (long)FormerSequences.Duration.TotalMilliseconds;
        var noted = new FederationRecord.SequencesNoted([.. note.Topics.Select(topic => topic with { UntilMs = untilMs })], hasEnded);
        return new(hasEnded || note.Topics.Count > 0 ? [noted] : [], new FederationReply(FederationError.None));
    }

    public static FederationImage Apply(FederationImage image, FederationRecord.SequencesNoted noted) => image with
    {
        FormerSequences = noted.Topics.Aggregate(
            noted.ReplacesAll ? FormerSequences.None : image.FormerSequences,
            static (all, topic) => new(
                all.Topics.SetItem(topic.Topic, topic),
                Math.Max(all.UntilMs, topic.UntilMs),
                all.Count + topic.Producers.Count - (all.Topics.GetValueOrDefault(topic.Topic)?.Producers.Count ?? 0))),
    };

    /// <summary>Reads the producers of topics that accept no more writes, and stores their sequences.</summary>
    /// <param name="kafkaIds">The ids on the cluster to which the topics move, by their names.</param>
    /// <param name="cluster">The cluster that they leave; null for that of the machine.</param>
    /// <param name="giveUp">Ends the move with a reason.</param>
    /// <param name="mayNotDescribe">Whether the move continues if that cluster does not describe its producers.</param>
    public static IEnumerable<RegionCall> Store(
        RegionMachine machine, Dictionary<string, Guid> kafkaIds, Func<string, IEnumerable<RegionCall>> giveUp, string? cluster = null,
        bool mayNotDescribe = false)
    {
        var found = new List<ProducerSample>();
        yield return ActiveProducers.Read(kafkaIds.Keys, found, needsAll: true) with { Cluster = cluster, MayFail = mayNotDescribe };
        var byTopic = found.Where(static one => one.Last is { Sequence: >= 0 } && !GapMarkers.IsOfLink(one.ProducerId))
            .ToLookup(static one => one.Topic);
        var sinceMs = machine.WallMs - (long)FormerSequences.Duration.TotalMilliseconds;
        bool MayRetry(ProducerSample one) => one.LastMs >= sinceMs && !KeyedProducerIds.Has(one.ProducerId);
        if (byTopic.FirstOrDefault(same => same.Count(MayRetry) > Limits.MaxMovedSequencesPerTopic) is { } crowded)
        {
            yield return All.One(giveUp(
                $"Apache Kafka could store batches twice: more than {Limits.MaxMovedSequencesPerTopic} pairs of a producer and a partition "
                + $"have written to {crowded.Key} in {FormerSequences.Duration.Minutes} minutes. Stop some producers, and try again then"));
            yield break;
        }

        var topics = byTopic.Select(same => SequencesOf(machine, same.Key, kafkaIds[same.Key], same)).ToList();
        if (topics.Count == 0)
        {
            yield break;
        }

        var note = new Execute(new FederationCommand.NoteSequences(topics));
        yield return note;
        yield return All.One(note.Result.Error == FederationError.None ? [] : giveUp(
            $"Apache Kafka could store batches twice: {note.Result.Message}. Try again in {FormerSequences.Duration.Minutes} minutes"));
    }

    /// <summary>One round of the procedure that removes the sequences when the last of them have ended.</summary>
    public static IEnumerable<RegionCall> RemoveEnded(RegionMachine machine)
    {
        yield return new Pause(null) { Until = static image => !image.FormerSequences.Topics.IsEmpty };

        // The ledger's clock decides, and it may be behind.
        var left = TimeSpan.FromMilliseconds(Math.Max(0, machine.Image.FormerSequences.UntilMs - machine.WallMs));
        yield return new Pause(left + TimeSpan.FromMinutes(1));
        yield return new Execute(new FederationCommand.NoteSequences([]));
        yield return new Pause(HomeTasks.RetryAfter);
    }

    /// <summary>The old home may be Apache Kafka too, and lack the producers that have not written since an earlier move.</summary>
    private static TopicSequences SequencesOf(RegionMachine machine, string name, Guid kafkaId, IEnumerable<ProducerSample> producers)
    {
        var topic = machine.Image.Topics.GetValueOrDefault(name);
        var earlier = machine.Image.FormerSequences.Of(name, machine.WallMs) is { } known && topic is not null && known.HoldsFor(topic)
            ? known.Producers : [];
        var kept = producers.OrderBy(static one => KeyedProducerIds.Has(one.ProducerId)).ThenByDescending(static one => one.LastMs)
            .Select(static one => one.Last!).Concat(earlier).DistinctBy(static one => (one.Partition, one.ProducerId))
            .Take(Limits.MaxMovedSequencesPerTopic);
        return new(name, kafkaId, topic?.LastFailover ?? 0, [.. kept.OrderBy(static one => (one.Partition, one.ProducerId))]);
    }
}
