using System.Collections.Immutable;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Homes;

/// <summary>
/// Rules for adding a topic to a region and removing it. Each region removes its replica of a deleted topic and reports that. The topic's name is free when
/// all regions have reported. A part of <see cref="FederationLedger"/>. Pure.
/// </summary>
internal static class PlacementRules
{
    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.AddMirror add)
    {
        if (!image.Topics.TryGetValue(QualifiedName.Of(add.Tenant, add.Name), out var topic))
        {
            return Refuse(FederationError.NotFound, $"tenant {add.Tenant} has no federated topic {add.Name}");
        }

        if (!image.Regions.ContainsKey(add.Region))
        {
            return Refuse(FederationError.Invalid, image.UnknownRegion(add.Region));
        }

        var region = new RegionId(add.Region);
        return topic.IsIn(region) ? new([], new FederationReply(FederationError.None, Topic: topic))
            : topic.IsCommitLog && Importing.ImportRules.WhyNoBundle(image.ClusterOf(region, topic.Tenant)) is { } imported ? Refuse(FederationError.Invalid, imported)
            : Removal.MirrorRemovalRules.WhyNotAdded(image, topic, region) is { } why ? Refuse(FederationError.Conflict, why)
            : new(
                [new FederationRecord.MirrorAdded(add.Tenant, add.Name, add.Region)],
                new FederationReply(FederationError.None, Topic: WithMirror(topic, region)));
    }

    /// <summary>The report of the last region frees the topic's name.</summary>
    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.NoteRemoved removed)
    {
        var region = new RegionId(removed.Region);
        if (!image.Leaving.TryGetValue(QualifiedName.Of(removed.Tenant, removed.Name), out var topic) || topic.RemovedFrom.Contains(region))
        {
            return new([], new FederationReply(FederationError.None));
        }

        var isLast = topic.Mirrors.Add(topic.Home).All(other => other == region || topic.RemovedFrom.Contains(other));
        FederationRecord record = isLast
            ? new FederationRecord.TopicDeleted(removed.Tenant, removed.Name)
            : new FederationRecord.TopicRemoved(removed.Tenant, removed.Name, removed.Region);
        return new([record], new FederationReply(FederationError.None, Topic: topic));
    }

    public static FederationImage Apply(FederationImage image, FederationRecord.MirrorAdded added) =>
        image.Topics.TryGetValue(QualifiedName.Of(added.Tenant, added.Name), out var topic) && !topic.Mirrors.Contains(new(added.Region))
            ? image.WithTopic(WithMirror(topic, new(added.Region)))
            : image;

    public static FederationImage Apply(FederationImage image, FederationRecord.TopicRemoved removed) =>
        image.Leaving.TryGetValue(QualifiedName.Of(removed.Tenant, removed.Name), out var topic)
            ? image with { Leaving = image.Leaving.SetItem(topic.ClusterName, topic with { RemovedFrom = topic.RemovedFrom.Add(new(removed.Region)) }) }
            : image;

    /// <summary>
    /// If a topic was deleted and created again directly on the home's cluster, its id differs from the ledger's. The ledger keeps both ids, so that both topics are removed.
    /// </summary>
    public static FederationImage ApplyToLeaving(FederationImage image, FederationRecord.HomeMade made)
    {
        if (!image.Leaving.TryGetValue(QualifiedName.Of(made.Tenant, made.Name), out var topic) || topic.Ids.Contains(made.TopicId))
        {
            return image;
        }

        var known = topic.HomeId is null ? topic with { HomeId = made.TopicId } : topic with { OtherIds = topic.OtherIds.Add(made.TopicId) };
        return image with { Leaving = image.Leaving.SetItem(topic.ClusterName, known) };
    }

    private static FederatedTopic WithMirror(FederatedTopic topic, RegionId region) =>
        topic with { Mirrors = topic.Mirrors.Add(region), FormerMirrors = topic.FormerMirrors.RemoveAll(former => former.Region == region) };

    private static Decision<FederationRecord, FederationReply> Refuse(FederationError error, string message) => new([], FederationReply.Refused(error, message));
}
