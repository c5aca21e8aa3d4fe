using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Policies;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.Homes.MoveRules;

namespace Federation.Core.Removal;

/// <summary>The control ledger's rules for removing mirrors. See <see cref="FormerMirror"/>. Pure.</summary>
internal static class MirrorRemovalRules
{
    /// <summary>How many reasons a refusal shows.</summary>
    private const int MaxReasons = 10;

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.RemoveMirror remove)
    {
        var region = new RegionId(remove.Region);
        var whole = image.ActiveActive.GetValueOrDefault(QualifiedName.Of(remove.Tenant, remove.Name));
        var topics = (whole?.AllNames() ?? [remove.Name]).Select(name => image.Topics.GetValueOrDefault(QualifiedName.Of(remove.Tenant, name))).OfType<FederatedTopic>().ToList();
        if (topics.Count == 0)
        {
            return Refuse(FederationError.NotFound, $"tenant {remove.Tenant} has no federated topic {remove.Name}");
        }

        if (!topics.Exists(topic => topic.IsIn(region) || topic.FormerMirrorIn(region) is not null))
        {
            return Refuse(FederationError.NotFound, $"topic {remove.Name} has no mirror in {region}");
        }

        if (topics[0].IsSchemaLog && topics[0].IsIn(region) && DataRegions.Allow(image.Tenants.Find(remove.Tenant), region.Name))
        {
            return Refuse(
                FederationError.Conflict,
                $"the schema registry of {region} needs {remove.Name}. `fed tenant remove-region {remove.Tenant} --region {region}` removes the tenant from the region, with its schemas");
        }

        return Decide(topics, region, WhyNeeded(image, topics, region));
    }

    /// <summary>Removes the region's mirrors of some topics, unless there is a reason against it.</summary>
    public static Decision<FederationRecord, FederationReply> Decide(IEnumerable<FederatedTopic> topics, RegionId region, IEnumerable<string> reasons) =>
        reasons.Distinct().ToList() switch
        {
            [] => new(
                [.. topics.Where(topic => topic.Mirrors.Contains(region)).Select(topic => new FederationRecord.MirrorRemoved(topic.Tenant.Name, topic.Name, region.Name))],
                new FederationReply(FederationError.None)),
            [var only] => Refuse(FederationError.Conflict, only),
            var all => Refuse(FederationError.Conflict, $"{all.Count} things prevent the removal{(all.Count > MaxReasons ? ", such as" : "")}:\n- {string.Join("\n- ", all.Take(MaxReasons))}"),
        };

    /// <summary>Why these topics need their replicas in a region, each with what to do about it.</summary>
    public static IEnumerable<string> WhyNeeded(FederationImage image, IEnumerable<FederatedTopic> topics, RegionId region) =>
        topics.Where(topic => topic.IsIn(region)).Select(topic => WhyNeeded(image, topic, region)).OfType<string>();

    /// <summary>
    /// Why a gateway of another region must not connect to a region's brokers; null if it may. Only gateways stop writes to a former home
    /// on Apache Kafka, and a move does not wait for those of a removed mirror. So they must have learned of that removal.
    /// </summary>
    /// <param name="version">The gateway's version of the ledger.</param>
    internal static string? WhyNoWrites(FederationImage image, RegionId region, string from, long version) =>
        version < image.Version && image.Topics.Values.Any(topic => !topic.FormerMirrors.IsEmpty && topic.IsOnKafka(region)
            && topic.FormerMirrors.Any(former => former.Region.Name == from && former.Since > version))
            ? $"a mirror in {from} was removed, and the gateway has not got that from the control ledger yet" : null;

    /// <summary>Why a region cannot get a mirror of a topic now; null if it can.</summary>
    public static string? WhyNotAdded(FederationImage image, FederatedTopic topic, RegionId region) =>
        topic.FormerMirrorIn(region) is { State: FormerMirrorState.Deleting } ? $"{region} is deleting its removed mirror of topic {topic.Name}; try again afterwards"
        : image.Tenants.Find(topic.Tenant.Name)?.WhyNotSwept(region) ?? LeftoverRules.WhyTaken(image, region, topic.ClusterName)
            ?? Clusters.ClusterOwners.WhyNoTopic(image, region, topic.Tenant, topic.Name);

    /// <summary>
    /// A deletion is accepted only if the topic has had the same home since the region compared its replica. It always gets a record: a leader that was replaced and does not know it
    /// could answer without one.
    /// </summary>
    public static Decision<FederationRecord, FederationReply> Decide(FederatedTopic topic, FederationCommand.NoteFormerMirror note)
    {
        if (topic.FormerMirrorIn(note.Region) is not { } former || former.Since != note.Since || former.State == FormerMirrorState.Abandoned)
        {
            return Refuse(FederationError.Conflict, $"the mirror of topic {topic.Name} in {note.Region} has changed");
        }

        if (note.State != FormerMirrorState.Kept && (!former.HasReplica() || note.FencingEpoch != topic.FencingEpoch || !IsSettled(topic, note.Region)))
        {
            return Refuse(FederationError.Conflict, $"the home of topic {topic.Name} has changed");
        }

        return new([new FederationRecord.FormerMirrorChanged(note.Tenant, note.Name, note.Region.Name, note.State)], new FederationReply(FederationError.None));
    }

    /// <summary>Whether the home is not moving, and the region has set aside the records that failovers have left out.</summary>
    public static bool IsSettled(FederatedTopic topic, RegionId region) => topic.Move is null && topic.CutOf(region) is null;

    public static FederationImage Apply(FederationImage image, FederationRecord.MirrorRemoved removed) =>
        image.Topics.TryGetValue(QualifiedName.Of(removed.Tenant, removed.Name), out var topic) && new RegionId(removed.Region) is var region && topic.Mirrors.Contains(region)
            && new FormerMirror(region, image.Version) { IsWithRegion = removed.IsWithRegion } is var former
            ? image.WithTopic(With(topic with { Mirrors = topic.Mirrors.Remove(region) }, former))
            : image;

    public static FederationImage Apply(FederationImage image, FederationRecord.FormerMirrorChanged changed) =>
        image.Topics.TryGetValue(QualifiedName.Of(changed.Tenant, changed.Name), out var topic) && topic.FormerMirrorIn(new(changed.Region)) is { } former
            ? image.WithTopic(With(topic, former with
            {
                Since = former.HasReplica() ? former.Since : image.Version, State = changed.State,
                WasCompared = former.WasCompared || changed.State == FormerMirrorState.Deleting,
            }))
            : image;

    /// <summary>The topic with a former mirror, which replaces the earlier one in that region.</summary>
    public static FederatedTopic With(FederatedTopic topic, FormerMirror former) =>
        topic with { FormerMirrors = topic.FormerMirrors.RemoveAll(other => other.Region == former.Region).Add(former) };

    /// <summary>A deleted topic whose mirrors are all regions that may still have a replica or a fork of it. Each of them removes what it has.</summary>
    public static FederatedTopic AsLeaving(FederationImage image, FederatedTopic topic) => topic.FormerMirrors.IsEmpty ? topic : topic with
    {
        Mirrors = topic.Mirrors.AddRange(topic.FormerMirrors
            .Where(former => image.Regions.ContainsKey(former.Region.Name) && (former.HasReplica() || ForkRules.RemovedWith(topic, former.Region).Any()))
            .Select(static former => former.Region)),
        FormerMirrors = [],
    };

    private static string? WhyNeeded(FederationImage image, FederatedTopic topic, RegionId region)
    {
        var (name, arguments, others) = (topic.ClusterName, Phrases.Arguments(topic), topic.Mirrors.Length - 1);
        var addMirror = $"`fed topic alter {arguments} --mirror REGION`";
        if (ActiveActiveTopic.WholeOf(image, topic.Tenant, topic.Name) is { } whole && image.ActiveActive[QualifiedName.Of(topic.Tenant, whole)] is var writers
            && writers.Regions.Contains(region) && writers.RegionalNames.Contains(topic.Name))
        {
            return $"{region} writes to the active-active topic {topic.Tenant}.{whole}: " + (writers.Regions.Length == 1
                ? $"let another region write with `fed topic alter {Phrases.Arguments(topic, whole)} --active-active REGION`, or delete the topic"
                : $"end that with `fed topic remove-region {Phrases.Arguments(topic, whole)} --region {region}`");
        }

        return topic.Move is { } move ? move.IsCancelled ? NotConfirmed(topic) : $"the home of {name} is moving to {move.To}; try again afterwards"
            : topic.Home == region ? topic.Mirrors.IsEmpty
                ? $"{region} has the only copy of {name}: add a mirror with {addMirror} and move the home there, or delete the topic with `fed topic delete {arguments}`"
                : $"{region} is the home of {name}: move it with `fed topic move {arguments}`, or with `fed failover --region {region} --accept-loss` if the region is lost"
            : topic.Failover == FailoverMode.Auto && others == 0
                ? $"the automatic failover of {name} needs its mirror in {region}: add another one with {addMirror}, or run `fed topic alter {arguments} --failover manual`"
            : others < RpoRules.RegionsOf(topic.Configs)
                ? $"{name} has rpo.max, and would accept no writes without its mirror in {region}: add another one with {addMirror}, lower rpo.regions, or delete rpo.max"
            : null;
    }
}
