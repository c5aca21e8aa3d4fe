using Federation.Control.Clients;
using Federation.Control.Groups;
using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Control.Topics.Inventory;
using Federation.Core.Bundles;
using Federation.Core.Clients;
using Federation.Core.Connections;
using Federation.Core.Cuts;
using Federation.Core.Grants;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.Settings;
using Federation.Core.Tenancy.Policies;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Moves;

/// <summary>
/// Forecasts what a failover of a region would do now: which records would be missing, which groups would read records again, and which clients would have to be
/// restarted. Changes nothing.
/// </summary>
public sealed class FailoverPlanner(IControlLedger ledger, HomeMoves moves, GroupAdmin groups, Func<RegionId, IRegionPeer?> peerOf)
{
    /// <summary>Knows the topics that clients have created; null if the regions cannot be asked.</summary>
    internal TopicInventory? Inventory { get; init; }

    /// <summary>The forecast for all clusters of a region.</summary>
    public Task<(string? Problem, FailoverPlan? Plan)> PlanAsync(string? region, string? to, CancellationToken cancel, bool acceptsRecent = false) =>
        PlanAsync(region, to, cancel, acceptsRecent, cluster: null);

    /// <param name="region">The region that might be lost.</param>
    /// <param name="to">The new home for all topics; null: for each topic, the region with the most complete replica.</param>
    /// <param name="acceptsRecent">Whether a long list of groups may come from a recent reading, instead of from the brokers.</param>
    /// <param name="cluster">The region's cluster that might be lost; null for all.</param>
    /// <returns>The forecast, or the reason why the request is invalid.</returns>
    public Task<(string? Problem, FailoverPlan? Plan)> PlanAsync(
        string? region, string? to, CancellationToken cancel, bool acceptsRecent, string? cluster) =>
        PlanAsync(Audience.All, region, cluster, to, acceptsRecent, cancel);

    /// <summary>The forecast for some tenants. It has nothing about other tenants.</summary>
    internal async Task<(string? Problem, FailoverPlan? Plan)> PlanAsync(
        Audience audience, string? region, string? cluster, string? to, bool acceptsRecent, CancellationToken cancel)
    {
        foreach (var name in new[] { region, to ?? region })
        {
            if (name is null || !ledger.Image.Regions.ContainsKey(name))
            {
                return (ledger.Image.UnknownRegion(name), null);
            }
        }

        var lost = new RegionId(region!);
        var image = ledger.Image;
        if (Core.Clusters.ClusterRules.WhyNotIn(image, region, cluster) is { } why)
        {
            return (why, null);
        }

        bool IsLost(string tenant) => audience.Sees(tenant) && (cluster is null || image.PlacementOf(lost, tenant) == cluster);
        var homes = image.Topics.Values.Where(topic => topic.Home == lost && IsLost(topic.Tenant.Name)).ToList();
        var bundles = image.BundlesAt(lost).Where(bundle => IsLost(bundle.Tenant.Name)).ToList();
        var mirrors = await moves.ReadMirrorsAsync(homes, cancel).ConfigureAwait(false);
        var inventory = Inventory?.ReadAsync(lost, cluster, audience, cancel);
        var ofBundles = bundles.ToDictionary(static bundle => bundle.LogClusterName, bundle => mirrors.MostComplete(image.MembersOf(bundle)));
        var topics = homes.ConvertAll(topic =>
        {
            var best = image.BundleOf(topic) is { } bundle ? ofBundles[bundle.LogClusterName] : mirrors.MostComplete(topic);
            RegionId? target = to is null ? best : topic.Mirrors.Contains(new RegionId(to)) ? new RegionId(to) : null;
            var refusal = target is { } chosen ? DataRegions.WhyRefused(image.Tenants.Find(topic.Tenant.Name), chosen.Name) : null;
            var replicas = target is { } home && refusal is null ? mirrors.Gathered(topic, home) : [];
            return (Topic: topic, To: replicas.Count > 0 ? target : null, Replicas: replicas, Refusal: refusal);
        });
        var differences = DifferencesAsync(
            [.. topics.Where(static one => one.To is not null).Select(static one => (one.Topic, one.To!.Value))], cancel);
        var silent = homes.SelectMany(topic => topic.Mirrors.Where(mirror => topic.CutOf(mirror) is null && !mirrors.IsUsable(topic, mirror))).Distinct();
        var report = peerOf(lost) is { } peer ? await peer.ReportAsync(cancel).ConfigureAwait(false) : null;
        var survey = report is { SilentSinceMs: null }
            ? new ClientSurvey(ledger, peerOf) { WithRecent = true }.ListAsync(audience, region, to, cancel) : null;
        var known = await GroupsAsync(audience, acceptsRecent, cancel).ConfigureAwait(false);
        var clients = report is { SilentSinceMs: null } ? report.Clients.Where(c => IsLost(c.Tenant)) : null;
        var isSilent = clients is null;
        var (unmirrored, unlistedTopics) = inventory is null ? ([], []) : await inventory.ConfigureAwait(false);
        var atRisk = unmirrored.ExceptBy(homes.Select(static one => (one.Tenant.Name, one.Name)), static one => (one.Tenant, one.Name))
            .Select(one => new PlannedFailover(one.Tenant, one.Name, To: null, one.Records ?? -1, LagMs: -1, [])
            {
                MayLackMore = isSilent,
            }).ToList();
        var counts = unmirrored.ToLookup(static one => (one.Tenant, one.Name), static one => one.Records);
        string[] unknown = isSilent
            ? [$"the clients of {region}, and which records it has acknowledged since its last message: it does not answer", .. known.Troubles]
            : known.Troubles;
        unknown = [.. unknown, .. unlistedTopics, .. await differences.ConfigureAwait(false)];
        var listed = survey is null ? null : await survey.ConfigureAwait(false);

        // While all clusters answer, an application without a connection has ended.
        var applications = listed?.Applications.Where(one => IsLost(one.Tenant) && (one.Connections > 0 || known.Troubles.Length > 0))
            .ToArray();
        var unlisted = listed?.Unknown.Where(one => one.Region == region).Select(one => $"some applications of {region}: {one.Reason}");
        unknown = [.. unknown, .. unlisted ?? []];
        string? WhyNoCut(FederatedBundle one) => CutRules.WhyNoCut(image.LogOf(one)) ?? CutForecast.WhyUncertain(image, one, mirrors);
        var cuts = bundles.Select(bundle => WhyNoCut(bundle) is { } noCut
            ? $"which transactions of bundle {bundle.Tenant}.{bundle.Name} stay whole: {noCut}"
            : $"how many more records the cut of bundle {bundle.Tenant}.{bundle.Name} removes: "
            + (atRisk.Where(topic => topic.Tenant == bundle.Tenant.Name && bundle.Covers(topic.Topic)).Select(static topic => topic.Topic).FirstOrDefault() is { } alone
                ? $"ALL its transactions since the first one that has used topic {alone}, which no other region has"
                : "all its transactions since the first one with a missing record"));

        // The offsets of a bundle's transactions are in its commit log, so the mirrors show older ones than a failover gives the groups.
        var followed = known.Groups
            .Where(group => image.BundleOfId(group.Tenant, group.Name) is not { } bundle || !image.LogOf(bundle).HasCut())
            .SelectMany(static group => group.Regions.SelectMany(static place => place.Positions).Select(static at => at.Topic).Distinct().Select(topic => (Topic: topic, Group: group)))
            .ToLookup(static read => (read.Group.Tenant, read.Topic), static read => read.Group);
        var shared = SharedTopicsIn(image, lost, to).Where(one => IsLost(one.Reader)).ToList();
        return (null, new(
            lost.Name,
            [
                .. topics.Select(one => Describe(one.Topic, one.To, one.Replicas, mirrors.Gateways.Of(one.Topic).Ends) with
                    {
                        Refusal = one.Refusal,
                        MayLackMore = (one.To is null && isSilent) || one.Replicas.Any(replica => isSilent || !HearsHome(replica)),
                    })
                    .Select(one => one with { Records = counts[(one.Tenant, one.Topic)].FirstOrDefault() ?? one.Records }),
                .. atRisk,
            ],
            [
                .. topics.SelectMany(one =>
                    Repeating(one.Topic, one.To, one.Replicas, lost, followed[(one.Topic.Tenant.Name, one.Topic.Name)])),
                .. shared.SelectMany(one => Repeating(one.Topic, one.To, [], lost, followed[(one.Reader, one.Topic.Name)])),
            ],
            [.. Describe(clients ?? [], applications ?? [], keepsGateways: cluster is not null)],
            [
                .. unknown, .. cuts,
                .. shared.Where(static one => one.To is null).Select(static one =>
                    $"where tenant {one.Reader} would read the shared topic {one.Topic.Name}: its clients' next region has no mirror"),
                .. silent.Select(static mirror => $"which records the mirrors in {mirror} have: it does not report them"),
            ])
        {
            Applications = applications,
        });
    }

    /// <summary>The shared topics of a region, under their aliases, each with the region in which its reader would continue.</summary>
    internal static IEnumerable<(string Reader, FederatedTopic Topic, RegionId? To)> SharedTopicsIn(
        FederationImage image, RegionId lost, string? to)
    {
        foreach (var grants in image.AllGrants().Where(grant => image.Serves(grant, lost)).GroupBy(static grant => grant.Reader))
        {
            var target = to ?? RegionWishes.TargetOf(image, grants.Key, principal: null, lost.Name);
            foreach (var grant in grants)
            {
                RegionId? next = target is not null && image.Serves(grant, new(target)) ? new RegionId(target) : null;
                yield return (grant.Reader, image.Topics[grant.ClusterName] with { Name = grant.Alias! }, next);
            }
        }
    }

    private static bool HearsHome(PartitionMirrorStatus replica) => replica.State is MirrorState.Following or MirrorState.CatchingUp;

    private async Task<GroupList> GroupsAsync(Audience audience, bool acceptsRecent, CancellationToken cancel)
    {
        var index = acceptsRecent
            ? (await groups.Recent.GetAsync(cancel).ConfigureAwait(false)).Value
            : new(await groups.ListAsync(audience.Tenants is [var only] ? only : null, name: null, cancel).ConfigureAwait(false));

        // A reason may have the names and addresses of the federation's machines.
        string[] problems = index.Troubles(audience.Sees) is [] ? [] : ["the offsets of some groups: they cannot be read at the moment"];
        return audience.Tenants is null ? index.All : index.All with { Troubles = problems };
    }

    private static IEnumerable<PlannedClients> Describe(
        IEnumerable<ConnectedClients> clients, ApplicationResource[] applications, bool keepsGateways)
    {
        var following = applications.GroupBy(static one => (one.Tenant, new ClientSoftware(one.Library, one.Version)))
            .Where(same => same.All(one => one.FollowsLoss is "yes" || (keepsGateways && one.FollowsLoss is "cluster" or "maybe")))
            .Select(static same => same.Key).ToHashSet();
        foreach (var (tenant, software, connections) in clients)
        {
            var follow = following.Contains((tenant, software));
            var needRestart = follow ? false : software.NeedsRestart;
            yield return new(tenant, software.Name, software.Version, connections, needRestart) { Follow = follow };
        }
    }

    /// <summary>What would not travel with the topics.</summary>
    private async Task<IEnumerable<string>> DifferencesAsync(List<(FederatedTopic, RegionId)> topics, CancellationToken cancel)
    {
        TravelCheck check = null!;
        await RegionDriver.RunAsync(machine => [(check = new(machine, topics)).Run()], moves.Effects, moves.Effects.Clock, cancel)
            .ConfigureAwait(false);
        return check.Differences.Where(static one => one.Effect != DifferenceEffect.BlocksGroup)
            .Select(static one => $"how this affects tenant {one.Topic.Tenant}: {one.Text}").Distinct();
    }

    /// <param name="acknowledged">What the home has acknowledged to gateways of other regions, maybe after its last message to the replica.</param>
    private static PlannedFailover Describe(
        FederatedTopic topic, RegionId? to, IReadOnlyList<PartitionMirrorStatus> replicas, IReadOnlyList<PartitionEnd> acknowledged)
    {
        var isKnown = replicas.Count > 0 && replicas.All(static replica => replica.LagRecords >= 0);
        var ends = acknowledged.ToDictionary(static end => end.Partition, static end => end.Offset);
        AtRiskResource[] missing =
        [
            .. replicas.Where(static replica => replica.LagRecords >= 0)
                .Select(replica => new AtRiskResource(replica.Partition, replica.CopyLogEnd, Math.Max(replica.SourceLogEnd, ends.GetValueOrDefault(replica.Partition))))
                .Where(static range => range.To > range.From),
        ];
        return new(
            topic.Tenant.Name,
            topic.Name,
            to?.Name,
            isKnown ? missing.Sum(static range => range.To - range.From) : -1,
            isKnown ? replicas.Max(static replica => replica.LagMs) : -1,
            missing);
    }

    /// <summary>The groups whose last commits in the lost region have not reached the new home.</summary>
    /// <param name="groups">The tenant's groups with offsets for the topic.</param>
    internal static IEnumerable<PlannedGroup> Repeating(
        FederatedTopic topic, RegionId? to, IReadOnlyList<PartitionMirrorStatus> replicas, RegionId lost, IEnumerable<GroupResource> groups)
    {
        if (to is not { } home)
        {
            yield break;
        }

        foreach (var group in groups)
        {
            var there = PositionsIn(group, home.Name, topic.Name);
            var (again, isKnown) = (0L, true);
            foreach (var (partition, offset) in PositionsIn(group, lost.Name, topic.Name))
            {
                // Records that the new home lacks cannot be read there.
                var end = Math.Min(offset, replicas.FirstOrDefault(replica => replica.Partition == partition)?.CopyLogEnd ?? offset);
                isKnown &= there.ContainsKey(partition);
                again += Math.Max(0, end - there.GetValueOrDefault(partition, end));
            }

            if (again > 0 || !isKnown)
            {
                yield return new(group.Tenant, group.Name, topic.Name, home.Name, isKnown ? again : -1);
            }
        }
    }

    private static Dictionary<int, long> PositionsIn(GroupResource group, string region, string topic) =>
        group.Regions.Where(place => place.Region == region).SelectMany(static place => place.Positions).Where(position => position.Topic == topic)
            .ToDictionary(static position => position.Partition, static position => position.Offset);
}
