using System.Collections.Immutable;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.Homes.MoveRules;

namespace Federation.Core.Removal;

/// <summary>
/// The control ledger's rules for removing a region from a tenant or from the federation. Both remove mirrors, and delete nothing else. They are refused while the region has
/// records that no other region has, because operators then switch its machines off, and its clients cannot connect. Pure.
/// </summary>
public static class RegionRemovalRules
{
    /// <summary>How many topics of a region a command names.</summary>
    private const int MaxLocalTopics = 20;

    /// <summary>Those of the topics on a region's cluster that the ledger does not know there, such as topics that clients have created. Returns only the first few.</summary>
    /// <param name="tenant">Null for all tenants.</param>
    public static IReadOnlyList<string> LocalTopics(FederationImage image, RegionId region, string? tenant, IEnumerable<string> present) =>
        [.. AllLocalTopics(image, region, tenant, present).Order(StringComparer.Ordinal).Take(MaxLocalTopics)];

    /// <summary>Like <see cref="LocalTopics"/>, without a limit. Each name begins with a tenant and a dot.</summary>
    internal static IEnumerable<string> AllLocalTopics(FederationImage image, RegionId region, string? tenant, IEnumerable<string> present)
    {
        var known = KnownTopics(image, region).SelectMany(topic => topic.Forks
            .Where(fork => fork.Region == region && fork.State != ForkState.Discarded).Select(fork => fork.ClusterNameOf(topic.Tenant))
            .Concat(topic.Home == region || topic.Replicas().Contains(region) ? [topic.ClusterName] : [])).ToHashSet(StringComparer.Ordinal);

        // No tenant has the cluster's other topics, such as __consumer_offsets.
        bool IsWanted(string name) => QualifiedName.Parse(name) is var (owner, own) && TenantId.IsLegal(owner)
            && (tenant ?? owner) == owner && !TenantNames.IsKafkasOwn(own) && image.Tenants.Find(owner)?.IsSweepDue(region) != true;

        return present.Where(name => IsWanted(name) && !known.Contains(name));
    }

    /// <summary>The ledger's topics, and the deleted ones until a region has removed them. Then its clients can reuse the names.</summary>
    internal static IEnumerable<FederatedTopic> KnownTopics(FederationImage image, RegionId region) =>
        image.Topics.Values.Concat(image.Leaving.Values.Where(topic => !topic.RemovedFrom.Contains(region)));

    /// <summary>What to do about a topic that clients have created in a region, so that the region can be removed.</summary>
    internal static string HowToClear(string name, RegionId region)
    {
        var (tenant, topic) = QualifiedName.Parse(name);
        return $"delete it with a Kafka client in {region}, or take it over with "
            + $"`fed topic create {topic} --tenant {tenant} --home {region} --mirror REGION --adopt` and move its home";
    }

    /// <summary>The names of the control nodes that belong to removed regions.</summary>
    public static IEnumerable<string> RemovedNodes(FederationImage image) => image.RemovedRegions.IsEmpty ? []
        : image.RemovedRegions.SelectMany(static region => region.Value.Nodes.Add(region.Key)).Except(image.Regions.Keys).Except(image.Nodes.Values.Select(static node => node.Name));

    /// <summary>Why the processes of a region must not run; null if they may.</summary>
    public static string? WhyExcluded(FederationImage image, RegionId region) => image.RemovedRegions.GetValueOrDefault(region.Name) is { MayJoin: false }
        ? $"region {region} was removed from the federation. To let it join again, run `fed region add {region}` with the address of another region"
        : null;

    /// <summary>The topics whose mirrors an unfinished removal of the region has removed.</summary>
    public static IEnumerable<FederatedTopic> RemovedWith(FederationImage image, RegionId region) =>
        image.Topics.Values.Where(topic => topic.FormerMirrorIn(region) is { IsWithRegion: true });

    internal static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.RemoveTenantRegion remove)
    {
        if (image.Tenants.Find(remove.Tenant) is not { State: not TenantState.Deleted } account)
        {
            return Refuse(FederationError.NotFound, $"there is no tenant {remove.Tenant}");
        }

        if (!image.Regions.ContainsKey(remove.Region))
        {
            return Refuse(FederationError.Invalid, image.UnknownRegion(remove.Region));
        }

        var region = new RegionId(remove.Region);
        var topics = image.Topics.Values.Where(topic => topic.Tenant == account.Id && !(remove.KeepsSchemaLog && topic.IsSchemaLog)).ToList();
        IReadOnlyList<string> before = account.Regions.IsEmpty ? [.. image.Regions.Keys] : account.Regions;
        var decision = MirrorRemovalRules.Decide(topics, region, WhyKept(image, topics, [account.Id.Name], region, remove.LocalTopics, remove.AcceptsLoss));
        return decision.Reply.Error != FederationError.None || !before.Contains(region.Name) ? decision
            : decision with { Records = [.. decision.Records, Without(account, before, region)] };
    }

    internal static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.RemoveRegion remove)
    {
        if (!image.Regions.ContainsKey(remove.Region))
        {
            return image.RemovedRegions.GetValueOrDefault(remove.Region) is not { } removed ? Refuse(FederationError.NotFound, image.UnknownRegion(remove.Region))
                : new(removed.MayJoin ? [new FederationRecord.RegionRemoved(remove.Region)] : [], new FederationReply(FederationError.None));
        }

        var (region, topics) = (new RegionId(remove.Region), image.Topics.Values.ToList());
        var isLost = remove is { LocalTopics: null, AcceptsLoss: true };
        var decision = MirrorRemovalRules.Decide(topics, region, WhyKept(image, topics, image.Tenants.Tenants.Keys, region, remove.LocalTopics, remove.AcceptsLoss));
        if (decision.Reply.Error != FederationError.None || (!isLost && topics.Exists(topic => topic.Replicas().Contains(region))))
        {
            return decision with { Records = [.. decision.Records.Cast<FederationRecord.MirrorRemoved>().Select(static removed => removed with { IsWithRegion = true })] };
        }

        return decision with
        {
            Records =
            [
                .. decision.Records,
                .. LeftoverRules.BeforeRemoval(image, region),
                .. image.Leaving.Values.Where(topic => topic.IsIn(region))
                    .SelectMany(topic => PlacementRules.Decide(image, new FederationCommand.NoteRemoved(topic.Tenant.Name, topic.Name, region.Name)).Records),
                .. image.Tenants.Tenants.Values.Where(account => account.Regions.Contains(region.Name)).Select(account => Without(account, account.Regions, region)),
                new FederationRecord.RegionRemoved(region.Name),
            ],
        };
    }

    internal static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.AllowRegion allow) =>
        image.RemovedRegions.GetValueOrDefault(allow.Region) is { MayJoin: false } ? new([new FederationRecord.RegionAllowed(allow.Region)], new FederationReply(FederationError.None))
        : image.RemovedRegions.ContainsKey(allow.Region) ? new([], new FederationReply(FederationError.None))
        : image.Regions.ContainsKey(allow.Region) ? Undo(image, new(allow.Region))
        : Refuse(FederationError.NotFound, $"no region {allow.Region} was removed. A new region needs no command: it joins when it starts");

    internal static FederationImage Apply(FederationImage image, FederationRecord.RegionAllowed allowed) => WithMayJoin(image, allowed.Region, true);

    internal static FederationImage Apply(FederationImage image, FederationRecord.RegionRemoved removed)
    {
        if (!image.Regions.TryGetValue(removed.Region, out var slot))
        {
            return WithMayJoin(image, removed.Region, false);
        }

        var (name, region) = (removed.Region, new RegionId(removed.Region));
        var nodes = image.Nodes.Values.Where(node => node.Region == region).ToList();
        return Links.LinkRules.Without(image, name) with
        {
            Regions = image.Regions.Remove(name),
            RemovedRegions = image.RemovedRegions.SetItem(name, new(slot, [.. nodes.Select(static node => node.Name)])),
            Nodes = image.Nodes.RemoveRange(nodes.Select(static node => node.Key)),
            Holders = image.Holders.RemoveRange(image.Holders.Keys.Where(key => key.StartsWith($"{name}/", StringComparison.Ordinal))),
            Topics = Change(image.Topics, region, topic => Abandon(topic, region)),

            // If the region joins again, it may have a disk from before it removed a deleted tenant.
            Tenants = image.Tenants.Tenants.Values.Where(account => account.Removed.ContainsKey(name))
                .Aggregate(image.Tenants, (tenants, account) => tenants.With(account with { Removed = account.Removed.Remove(name) })),
            Onboardings = image.Onboardings.SetItems(image.Onboardings.Where(static onboarding => !onboarding.Value.IsComplete).Select(onboarding => KeyValuePair.Create(
                onboarding.Key,
                onboarding.Value with { Topics = [.. onboarding.Value.Topics.Select(topic => topic with { Mirrors = [.. topic.Mirrors.Where(mirror => mirror != name)] })] }))),
        };
    }

    /// <summary>A removed region that joins again may still have its replicas. Records that only it has become forks, and then it deletes the replicas.</summary>
    internal static FederationImage Apply(FederationImage image, FederationRecord.RegionJoined joined)
    {
        var region = new RegionId(joined.Region);
        return image with
        {
            Regions = image.Regions.SetItem(joined.Region, joined.Slot),
            RemovedRegions = image.RemovedRegions.Remove(joined.Region),
            Topics = Change(image.Topics, region, topic => topic.FormerMirrorIn(region) is not { State: FormerMirrorState.Abandoned } former ? topic
                : MirrorRemovalRules.With(topic, new(region, image.Version)) with
                {
                    Cuts = former.Cut is { } cut ? topic.Cuts.Add(cut) : topic.Cuts,
                    Forks = former.Fork is { } fork ? topic.Forks.Add(fork) : topic.Forks,
                }),
        };
    }

    /// <summary>Why a region cannot be removed for some tenants with these topics, each with what to do about it.</summary>
    private static IEnumerable<string> WhyKept(
        FederationImage image, List<FederatedTopic> topics, IEnumerable<string> tenants, RegionId region, IReadOnlyList<string>? localTopics, bool acceptsLoss)
    {
        foreach (var tenant in tenants)
        {
            if (image.Tenants.Find(tenant) is { State: not TenantState.Deleted, Regions: var regions } && (regions.IsEmpty ? image.Regions.Count == 1 : regions is [var only] && only == region.Name))
            {
                yield return $"{region} is the only region of tenant {tenant}: add another one with `fed tenant add-region {tenant} --region REGION`, or delete the tenant";
            }

            if (image.Onboardings.GetValueOrDefault(tenant) is { IsComplete: false } onboarding
                && onboarding.Topics.Any(topic => topic.Home == region.Name && !image.Topics.ContainsKey(QualifiedName.Of(tenant, topic.Name))))
            {
                yield return $"the set-up of tenant {tenant} still has to create topics in {region}: wait for that, or delete the tenant";
            }
        }

        foreach (var reason in MirrorRemovalRules.WhyNeeded(image, topics, region))
        {
            yield return reason;
        }

        foreach (var topic in topics)
        {
            if (topic.Move is { } move && move.From == region && !topic.IsIn(region))
            {
                yield return $"the home of {topic.ClusterName} is moving to {move.To}; try again afterwards";
            }

            foreach (var fork in topic.Forks.Where(fork => fork.Region == region && ForkRules.IsWaiting(topic, fork)))
            {
                var arguments = Phrases.Arguments(topic, ForkRules.KeyOf(topic, fork));
                yield return $"{region} has the only copy of the records in the fork {fork.Topic}: append them with `fed moves reconcile {arguments}`, or delete them with `fed moves discard {arguments}`";
            }

            if (localTopics is not null && LossRules.Open(topic).Any(report => report.Home!.Region == region))
            {
                yield return $"{topic.ClusterName} may lack records that {region} has acknowledged: see `fed moves`, and accept that with `fed moves close {Phrases.Arguments(topic)} --region {region}`";
            }
        }

        foreach (var name in localTopics ?? [])
        {
            yield return $"{region} has the only copy of {name}, which is not a federated topic there: {HowToClear(name, region)}";
        }

        if (localTopics is null && !acceptsLoss)
        {
            yield return $"{region} does not answer, and may have the only copy of records: of topics that clients have created, or those in loss reports. "
                + "Start it with its brokers, or accept that with --accept-loss";
        }
    }

    /// <summary>Adds the mirrors again that an unfinished removal of the region has removed: all of them, or none.</summary>
    private static Decision<FederationRecord, FederationReply> Undo(FederationImage image, RegionId region)
    {
        var added = RemovedWith(image, region).Select(topic => PlacementRules.Decide(image, new FederationCommand.AddMirror(topic.Tenant.Name, topic.Name, region.Name))).ToList();
        return added.Select(static decision => decision.Reply).FirstOrDefault(static reply => reply.Error != FederationError.None) is { } refused ? new([], refused)
            : new([.. added.SelectMany(static decision => decision.Records)], new FederationReply(FederationError.None));
    }

    private static FederationRecord.TenantChanged Without(TenantAccount account, IEnumerable<string> regions, RegionId region) =>
        new(account.Id.Name, [.. regions.Where(other => other != region.Name)], account.Plan);

    private static FederationImage WithMayJoin(FederationImage image, string region, bool mayJoin) => image.RemovedRegions.TryGetValue(region, out var removed)
        ? image with { RemovedRegions = image.RemovedRegions.SetItem(region, removed with { MayJoin = mayJoin }) }
        : image;

    /// <summary>Changes the topics that have a former mirror in a region.</summary>
    private static ImmutableSortedDictionary<string, FederatedTopic> Change(
        ImmutableSortedDictionary<string, FederatedTopic> topics, RegionId region, Func<FederatedTopic, FederatedTopic> change) =>
        topics.SetItems(topics.Where(topic => topic.Value.FormerMirrorIn(region) is not null).Select(topic => KeyValuePair.Create(topic.Key, change(topic.Value))));

    /// <summary>Nothing waits for the region any more. What it would have had to do is kept for its return.</summary>
    private static FederatedTopic Abandon(FederatedTopic topic, RegionId region)
    {
        var (former, cut) = (topic.FormerMirrorIn(region)! with { IsWithRegion = false }, topic.CutOf(region));
        var begun = topic.Forks.FirstOrDefault(fork => fork.Region == region && fork.FencingEpoch == cut?.FencingEpoch);
        var after = MirrorRemovalRules.With(topic, former.HasReplica() ? former with { State = FormerMirrorState.Abandoned, Cut = cut, Fork = begun } : former) with
        {
            Cuts = topic.Cuts.RemoveAll(other => other.Region == region),
            Forks =
            [
                .. topic.Forks.Where(fork => !ReferenceEquals(fork, begun))
                    .Select(fork => fork.Region == region && fork.State == ForkState.Discarding ? fork with { State = ForkState.Discarded } : fork),
            ],
        };
        return LossRules.Apply(after, new(topic.Tenant.Name, topic.Name, region.Name));
    }
}
