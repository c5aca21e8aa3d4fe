using Federation.Control.Grants;
using Federation.Core.Bundles;
using Federation.Core.Consumers;
using Kernel;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Groups;

/// <summary>
/// `fed group reset`: sets a group's offsets in all regions. Regions keep the newest commit, and their clocks may differ. So each region commits the same offsets itself: its
/// commit is newer than the one that it replaces, and whichever commit wins is the reset. Create one for each request.
/// </summary>
internal sealed class GroupResets(GroupRegions regions, FoundGroup group, OffsetReset reset)
{
    private const string Planned = "planned";

    /// <summary>Throws <see cref="RefusedException"/> if it has changed nothing.</summary>
    public static async Task<GroupReset> RunAsync(GroupRegions regions, string tenant, string name, ResetGroupBody body, CancellationToken cancel)
    {
        var reset = ResetOf(body);
        var group = await regions.FindGroupAsync(tenant, name, cancel).ConfigureAwait(false);
        if (!body.Create)
        {
            group.CheckExists("; --create gives a new group its first offsets");
        }

        // A dry run also shows what a reset would do once the members have stopped.
        var isRunning = body.DryRun && group.Places.Any(static place => place.Members > 0);
        (isRunning ? group with { Places = [] } : group).CheckEmpty(body.SkipUnreachable);
        var run = new GroupResets(regions, group, reset);
        var plan = await run.PlanAsync(body.Topics ?? [], cancel).ConfigureAwait(false);
        string[] notes = [.. regions.BundleNotes(group), .. isRunning ? [$"{name} has members. Stop them before the reset."] : Array.Empty<string>()];
        return body.DryRun ? new([.. plan], [.. notes, .. group.Troubles], []) : await run.ApplyAsync(plan, notes, cancel).ConfigureAwait(false);
    }

    private static OffsetReset ResetOf(ResetGroupBody body) => (Choice.Find<ResetKind>(body.To), body.Value) switch
    {
        (null, _) => throw RefusedException.Invalid("`to` is one of earliest, latest, offset, time and shift"),
        ((ResetKind.Earliest or ResetKind.Latest) and { } kind, null) => new(kind),
        (ResetKind.Shift, { } by) => new(ResetKind.Shift, by),
        ((ResetKind.Offset or ResetKind.Time) and { } kind, >= 0 and { } value) => new(kind, value),
        _ => throw RefusedException.Invalid("an offset or a time is a number from 0, a shift is any number, and earliest and latest have no value"),
    };

    private async Task<List<OffsetChange>> PlanAsync(ResetTopic[] asked, CancellationToken cancel)
    {
        var topics = TopicsOf(asked);
        regions.CheckNotMoving(group, topics.Keys);
        long? timeMs = reset.Kind == ResetKind.Time ? reset.Value : null;
        var answers = await Task.WhenAll(group.Reached.Select(at => regions.FindTopicsAsync(at, group.Tenant, topics.Keys, timeMs, cancel)))
            .ConfigureAwait(false);
        var found = answers.SelectMany(static some => some).ToLookup(static topic => topic.Name, StringComparer.Ordinal);
        var plan = new List<OffsetChange>();
        foreach (var (topic, partitions) in topics)
        {
            var replicas = ReplicasOf(topic, [.. found[topic]]);
            plan.AddRange(replicas.Count > 0 ? replicas.SelectMany(same => Plan(same, partitions))
                : throw RefusedException.NotFound($"tenant {group.Tenant} has no topic {topic}{(group.Troubles.Count > 0 ? " in the regions that answer" : "")}"));
        }

        return plan.Count > 0 ? plan : throw RefusedException.Invalid($"group {group.Name} has no offsets to shift in these partitions");
    }

    /// <summary>The chosen partitions by topic; null for all.</summary>
    private SortedDictionary<string, int[]?> TopicsOf(ResetTopic[] asked)
    {
        var committed = group.Places.SelectMany(static place => place.Positions).Select(static position => position.Topic).ToHashSet(StringComparer.Ordinal);
        var topics = new SortedDictionary<string, int[]?>(StringComparer.Ordinal);
        foreach (var topic in asked.Length > 0 ? asked : committed.Select(static name => new ResetTopic(name)))
        {
            var clusterName = GroupRegions.ClusterNameOf(group.Tenant, topic?.Name);

            // A group that reads an active-active topic has offsets for the regional topics that it has read.
            var regional = regions.Image.ActiveActive.GetValueOrDefault(clusterName)?.AllNames().ToList();
            List<string> names = regional is null ? [topic!.Name!] : regional.FindAll(committed.Contains);
            if (names.Count == 0)
            {
                throw RefusedException.Invalid($"{topic!.Name} is an active-active topic. Name those of its regional topics that the group reads: {string.Join(", ", regional!)}");
            }

            foreach (var name in names)
            {
                var before = topics.TryGetValue(name, out var partitions) ? partitions : [];
                topics[name] = before is null || topic!.Partitions is null or [] ? null : [.. before.Union(topic.Partitions).Order()];
            }
        }

        return topics.Count > 0 ? topics : throw RefusedException.Invalid($"group {group.Name} has no offsets; name its topics with --topic");
    }

    /// <summary>
    /// The sets of regions that have the same records of a topic. The first region of a set decides the offsets. Topics that clients have created have nothing in common but
    /// their name, so each is a set of its own.
    /// </summary>
    private List<List<FoundTopic>> ReplicasOf(string topic, List<FoundTopic> found)
    {
        if (regions.Image.Topics.GetValueOrDefault(OnClusters(topic)) is { } federated)
        {
            return found.Where(replica => federated.IsIn(replica.Region)).OrderBy(replica => replica.Region != federated.Home).ToList() is [_, ..] replicas ? [replicas] : [];
        }

        var read = found.FindAll(local => PlaceIn(local.Region)?.Positions.Any(position => position.Topic == topic) == true);
        return (read.Count > 0 ? read : found).ConvertAll(static local => new List<FoundTopic> { local });
    }

    private IEnumerable<OffsetChange> Plan(List<FoundTopic> replicas, int[]? partitions)
    {
        var (first, image) = (replicas[0], regions.Image);
        var committed = replicas.ConvertAll(replica =>
            (PlaceIn(replica.Region)?.Positions ?? []).Where(position => position.Topic == first.Name).ToDictionary(static position => position.Partition, static position => (long?)position.Offset));
        foreach (var partition in partitions ?? Enumerable.Range(0, first.Logs.Count))
        {
            // A copy of an offset can be behind. Outside a bundle's home, it can also be ahead.
            var from = image.BundleOfId(group.Tenant, group.Name) is null ? committed.Max(offsets => offsets.GetValueOrDefault(partition)) : committed[0].GetValueOrDefault(partition);
            if (reset.In(first.BoundsOf(partition), from, first.Logs[partition].AtTime) is not var (to, remark))
            {
                continue;
            }

            foreach (var (at, replica) in replicas.Index())
            {
                var start = replica.Logs.ElementAtOrDefault(partition)?.Bounds?.Start;
                yield return new(
                    replica.Region.Name, first.Name, partition, committed[at].GetValueOrDefault(partition), to, Planned, to < start ? $"the log in {replica.Region} starts at {start}" : remark);
            }
        }
    }

    private async Task<GroupReset> ApplyAsync(List<OffsetChange> plan, string[] notes, CancellationToken cancel)
    {
        var share = GroupResources.NameOf(GroupType.Share);
        var answers = await Task.WhenAll(plan.GroupBy(static change => new RegionId(change.Region)).Select(async changes =>
        {
            var isShare = (PlaceIn(changes.Key) ?? group.Places.FirstOrDefault())?.Details?.Type == share;
            var set = new GroupCall.SetOffsets(
                group.ClusterName, isShare,
                [.. changes.Select(change => new PartitionOffset(new(OnClusters(change.Topic), change.Partition), change.To))]);
            return (Region: changes.Key.Name, (await regions.CallAsync(changes.Key, set, cancel).ConfigureAwait(false)).Refusal);
        })).ConfigureAwait(false);
        var failed = answers.Where(static answer => answer.Refusal is not null).ToDictionary(static answer => answer.Region, static answer => answer.Refusal!);
        if (failed.Count == answers.Length)
        {
            throw new RefusedException(answers[0].Refusal!);
        }

        string[] troubles = [.. group.Troubles, .. failed.Values.Select(static refusal => refusal.Message)];
        const string Later = "The other regions copy the new offsets of federated topics when they can, unless the group has members there or commits there later. Check them with `fed group describe`.";
        return new([.. plan.Select(change => change with { State = failed.ContainsKey(change.Region) ? "failed" : "done" })], troubles.Length > 0 ? [.. notes, Later] : notes, troubles);
    }

    private string OnClusters(string topic) => Aliases.Resolve(regions.Image, group.Tenant, topic);

    private GroupInRegion? PlaceIn(RegionId region) => group.Places.FirstOrDefault(place => place.Region == region.Name);
}
