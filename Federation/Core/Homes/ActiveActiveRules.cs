using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Homes;

/// <summary>
/// Rules for active-active topics. The plain name and the topics of all regions are created together and deleted together, so that neither exists
/// without the other. A part of <see cref="FederationLedger"/>. Pure.
/// </summary>
internal static class ActiveActiveRules
{
    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.JoinRegions join)
    {
        // One region is enough here: an exported topic may have lost its other ones.
        if (join.Regions.Count == 0 || join.Regions.Distinct().Count() != join.Regions.Count)
        {
            return Refuse(FederationError.Invalid, ActiveActiveTopic.TooFewRegions);
        }

        if (join.Name == FederatedTopic.SchemaLogName)
        {
            return Refuse(FederationError.Invalid, $"{join.Name} is the log of the schema registry, which needs one home");
        }

        // The regional names can be legal where the plain name is not: `.eu`, `__consumer_offsets.eu`.
        if ((join.Parts.Select(part => FederationLedger.WhyIllegal(image, part)).FirstOrDefault(why => why is not null)
            ?? FederationLedger.WhyIllegalTopic(join.Tenant, join.Name)) is { } illegal)
        {
            return Refuse(FederationError.Invalid, illegal);
        }

        // An existing topic with one of these names would be confused with the active-active topic.
        foreach (var name in join.Parts.Select(part => part.Name).Prepend(join.Name))
        {
            if (WhyNotFree(image, join.Tenant, name, join.Name) is { } taken)
            {
                return Refuse(FederationError.Conflict, taken);
            }
        }

        var parts = join.Parts.Select(Created).ToList();
        return new(
            [new FederationRecord.RegionsJoined(join.Tenant, join.Name, [.. join.Regions]), .. parts],
            new FederationReply(FederationError.None, Topic: FederationLedger.TopicOf(parts[0])));
    }

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.AddWriters add)
    {
        if (!image.ActiveActive.TryGetValue(QualifiedName.Of(add.Tenant, add.Name), out var whole))
        {
            return WhyKept(image, add.Tenant, add.Name) is { } kept ? Refuse(FederationError.Invalid, $"{kept}; alter that")
                : image.Topics.TryGetValue(QualifiedName.Of(add.Tenant, add.Name), out var single)
                    ? Refuse(FederationError.Invalid, $"topic {add.Name} has one home, {single.Home}: only topics that were created as active-active get further regions that write")
                : Refuse(FederationError.NotFound, $"tenant {add.Tenant} has no active-active topic {add.Name}");
        }

        var present = whole.RegionalNames.Select(name => image.Topics[QualifiedName.Of(add.Tenant, name)]).ToList();

        // JSON may have null instead of a name.
        var added = add.Regions.Select(static region => region ?? "").Except(whole.Regions.Select(static region => region.Name)).ToList();
        if (added.Count == 0)
        {
            return MoveRules.Unchanged(present[0]);
        }

        var places = present.SelectMany(static part => part.Mirrors.Prepend(part.Home)).Select(static region => region.Name).Union(added).ToList();

        // A region that has written before continues its regional topic.
        var continued = added.Where(region => whole.FormerRegions.Contains(new(region))).Select(region => image.Topics[QualifiedName.Of(add.Tenant, ActiveActiveTopic.RegionalName(add.Name, region))]).ToList();
        var partitions = present.Max(static part => part.Partitions);
        var grown = continued.Where(part => part.Partitions < partitions)
            .Select(part => PartitionRules.Decide(image, new FederationCommand.AddPartitions(add.Tenant, part.Name, partitions))).ToList();
        var parts = added.FindAll(region => !whole.FormerRegions.Contains(new(region))).ConvertAll(region => new FederationCommand.CreateTopic(
            add.Tenant,
            ActiveActiveTopic.RegionalName(add.Name, region),
            partitions,
            region,
            [.. places.Where(other => other != region)],
            present[0].Configs));
        var mirrors = present.SelectMany(part => added.Select(region => (Topic: part, Region: new RegionId(region))))
            .Concat(continued.SelectMany(part => places.Select(region => (Topic: part, Region: new RegionId(region))))).Where(static mirror => !mirror.Topic.IsIn(mirror.Region)).ToList();
        if (mirrors.Select(mirror => PlacementRules.Decide(image, new FederationCommand.AddMirror(add.Tenant, mirror.Topic.Name, mirror.Region.Name)).Reply)
            .Concat(grown.Select(static decision => decision.Reply)).FirstOrDefault(static reply => reply.Error != FederationError.None) is { } refused)
        {
            return new([], refused);
        }

        if (parts.Select(part => FederationLedger.WhyIllegal(image, part)).FirstOrDefault(static why => why is not null) is { } illegal)
        {
            return Refuse(FederationError.Invalid, illegal);
        }

        if (parts.Select(part => WhyNotFree(image, add.Tenant, part.Name, add.Name)).FirstOrDefault(static why => why is not null) is { } taken)
        {
            return Refuse(FederationError.Conflict, taken);
        }

        return new(
            [
                new FederationRecord.RegionsJoined(add.Tenant, add.Name, [.. whole.Regions.Select(static region => region.Name), .. added]),
                .. parts.Select(Created),
                .. grown.SelectMany(static decision => decision.Records),
                .. mirrors.Select(mirror => new FederationRecord.MirrorAdded(add.Tenant, mirror.Topic.Name, mirror.Region.Name)),
            ],
            new FederationReply(FederationError.None, Topic: parts.Count == 0 ? continued[0] : FederationLedger.TopicOf(Created(parts[0]))));
    }

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.RemoveWriter remove)
    {
        if (!image.ActiveActive.TryGetValue(QualifiedName.Of(remove.Tenant, remove.Name), out var whole))
        {
            return Refuse(FederationError.NotFound, $"tenant {remove.Tenant} has no active-active topic {remove.Name}");
        }

        var region = new RegionId(remove.Region);
        return whole.FormerRegions.Contains(region) ? new([], new FederationReply(FederationError.None))
            : !whole.Regions.Contains(region) ? Refuse(FederationError.NotFound, $"{region} does not write to topic {remove.Name}; these regions do: {string.Join(", ", whole.Regions)}")
            : whole.Regions.Length == 1 ? Refuse(FederationError.Conflict, $"{region} is the last region that writes to topic {remove.Name}: add another one first, or delete the topic")
            : new([new FederationRecord.WriterRemoved(remove.Tenant, remove.Name, remove.Region)], new FederationReply(FederationError.None));
    }

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.PartRegions part)
    {
        if (!image.ActiveActive.TryGetValue(QualifiedName.Of(part.Tenant, part.Name), out var topic))
        {
            return Refuse(FederationError.NotFound, $"tenant {part.Tenant} has no active-active topic {part.Name}");
        }

        var parts = topic.AllNames().Where(name => image.Topics.ContainsKey(QualifiedName.Of(part.Tenant, name))).ToList();
        if (parts.Select(name => ForkRules.WhyKept(image.Topics[QualifiedName.Of(part.Tenant, name)])).FirstOrDefault(static why => why is not null) is { } forked)
        {
            return Refuse(FederationError.Conflict, forked);
        }

        return new(
            [new FederationRecord.RegionsParted(part.Tenant, part.Name), .. parts.Select(name => new FederationRecord.TopicLeaving(part.Tenant, name))],
            new FederationReply(FederationError.None, Topic: parts.Count == 0 ? null : image.Topics[QualifiedName.Of(part.Tenant, parts[0])]));
    }

    public static FederationImage Apply(FederationImage image, FederationRecord.OfActiveActive record) => record switch
    {
        FederationRecord.RegionsJoined joined => image with
        {
            ActiveActive = image.ActiveActive.SetItem(
                QualifiedName.Of(joined.Tenant, joined.Name),
                new(new TenantId(joined.Tenant), joined.Name, [.. joined.Regions.Select(region => new RegionId(region))])
                {
                    FormerRegions = image.ActiveActive.GetValueOrDefault(QualifiedName.Of(joined.Tenant, joined.Name))?.FormerRegions.RemoveAll(former => joined.Regions.Contains(former.Name)) ?? [],
                }),
        },
        FederationRecord.RegionsParted parted => image with { ActiveActive = image.ActiveActive.Remove(QualifiedName.Of(parted.Tenant, parted.Name)) },
        _ => image,
    };

    public static FederationImage Apply(FederationImage image, FederationRecord.WriterRemoved removed) =>
        image.ActiveActive.TryGetValue(QualifiedName.Of(removed.Tenant, removed.Name), out var whole) && new RegionId(removed.Region) is var region && whole.Regions.Contains(region)
            ? With(image, whole with { Regions = whole.Regions.Remove(region), FormerRegions = whole.FormerRegions.Add(region) })
            : image;

    /// <summary>Forgets a region that no longer writes, if this deleted topic was its regional topic.</summary>
    public static FederationImage Without(FederationImage image, FederatedTopic deleted) =>
        ActiveActiveTopic.WholeOf(image, deleted.Tenant, deleted.Name) is { } name && image.ActiveActive[QualifiedName.Of(deleted.Tenant, name)] is var whole
            ? With(image, whole with { FormerRegions = whole.FormerRegions.RemoveAll(region => ActiveActiveTopic.RegionalName(name, region.Name) == deleted.Name) })
            : image;

    /// <summary>The reason why an active-active topic makes this name unavailable; null if it is available.</summary>
    public static string? WhyTaken(FederationImage image, string tenant, string name) =>
        image.ActiveActive.TryGetValue(QualifiedName.Of(tenant, name), out var topic)
            ? $"topic {name} exists: {string.Join(", ", topic.Regions)} write to it"
            : WhyKept(image, tenant, name);

    /// <summary>The reason why this topic cannot be deleted alone; null if it can.</summary>
    public static string? WhyKept(FederationImage image, string tenant, string name) =>
        ActiveActiveTopic.WholeOf(image, new(tenant), name) is { } whole && image.ActiveActive[QualifiedName.Of(tenant, whole)].RegionalNames.Contains(name)
            ? $"topic {name} is a region's part of the active-active topic {whole}" : null;

    private static FederationImage With(FederationImage image, ActiveActiveTopic topic) => image with { ActiveActive = image.ActiveActive.SetItem(QualifiedName.Of(topic.Tenant, topic.Name), topic) };

    /// <summary>The reason why an active-active topic cannot use this name; null if it can. Another topic with the name would be confused with it.</summary>
    private static string? WhyNotFree(FederationImage image, string tenant, string name, string whole) =>
        WhyTaken(image, tenant, name) ?? (image.Topics.ContainsKey(QualifiedName.Of(tenant, name)) || image.Leaving.ContainsKey(QualifiedName.Of(tenant, name))
            ? $"topic {name} exists, and the active-active topic {whole} needs that name" : null);

    private static FederationRecord.TopicCreated Created(FederationCommand.CreateTopic part) =>
        new(part.Tenant, part.Name, part.Partitions, part.Home, part.Mirrors, FencingEpoch: 1, part.Configs);

    private static Decision<FederationRecord, FederationReply> Refuse(FederationError error, string message) => new([], FederationReply.Refused(error, message));
}
