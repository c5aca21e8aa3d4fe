using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Removal;

/// <summary>
/// The control ledger's rules for <see cref="Leftover"/>. Deletions do not wait for a removed region, so the ledger remembers what they have left there. Otherwise, a deleted topic
/// would return with the region, as one that clients have created. Pure.
/// </summary>
internal static class LeftoverRules
{
    /// <summary>What a region that is being removed has not deleted yet.</summary>
    public static IEnumerable<FederationRecord> BeforeRemoval(FederationImage image, RegionId region) => image.Leaving.Values
        .Where(topic => topic.IsIn(region) && !topic.RemovedFrom.Contains(region)).SelectMany(topic => Of(topic, region))
        .Concat(image.Topics.Values.SelectMany(topic => topic.Forks.Where(fork => fork.Region == region && fork.State == ForkState.Discarding).Select(fork => Of(topic, fork))))
        .Select(static left => new FederationRecord.LeftoverKept(left.Region.Name, left.Name, left.Id));

    /// <summary>The image with what a topic that is being deleted leaves in removed regions.</summary>
    public static FederationImage AfterDeletion(FederationImage image, FederatedTopic topic) =>
        With(image, topic.FormerMirrors.Where(former => image.RemovedRegions.ContainsKey(former.Region.Name)).SelectMany(former => Of(topic, former.Region)));

    /// <summary>Why a region cannot get a topic with this name on the clusters yet; null if it can. It would take the deleted topic over, and then delete it.</summary>
    public static string? WhyTaken(FederationImage image, RegionId region, string name) => image.Leftovers.Any(left => left.Region == region && left.Name == name)
        ? $"{region} is still removing a deleted topic {name}; try again later" : null;

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.NoteLeftoverDeleted note) => new(
        image.Leftovers.Any(left => left.Region == note.Region && left.Id == note.Id) ? [new FederationRecord.LeftoverDeleted(note.Region.Name, note.Id)] : [],
        new FederationReply(FederationError.None));

    public static FederationImage Apply(FederationImage image, FederationRecord.LeftoverKept kept) => With(image, [new(new(kept.Region), kept.Name, kept.Id)]);

    public static FederationImage Apply(FederationImage image, FederationRecord.LeftoverDeleted deleted) =>
        image with { Leftovers = image.Leftovers.RemoveAll(left => left.Region.Name == deleted.Region && left.Id == deleted.Id) };

    private static FederationImage With(FederationImage image, IEnumerable<Leftover> added) =>
        image with { Leftovers = image.Leftovers.AddRange(added.Where(left => !image.Leftovers.Contains(left))) };

    /// <summary>The region's replica of a deleted topic and its forks, also the one that it had begun to copy when it was lost.</summary>
    private static IEnumerable<Leftover> Of(FederatedTopic topic, RegionId region) =>
        topic.Ids.Select(id => new Leftover(region, topic.ClusterName, id))
            .Concat(ForkRules.DeletedWith(topic, region).Append(topic.FormerMirrorIn(region)?.Fork).OfType<TopicFork>().Select(fork => Of(topic, fork)));

    private static Leftover Of(FederatedTopic topic, TopicFork fork) => new(fork.Region, fork.ClusterNameOf(topic.Tenant), fork.IdOf(topic));
}
