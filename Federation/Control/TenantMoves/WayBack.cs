using Federation.Control.Clusters;
using Federation.Control.Groups;
using Federation.Control.Ledger;
using Federation.Control.Measurements;
using Federation.Core.Homes;
using Federation.Core.Importing;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.TenantMoves;
using Kernel.Ids;

namespace Federation.Control.TenantMoves;

/// <summary>
/// Keeps the way back to Apache Kafka open. Its checks throw <see cref="RefusedException"/> before a log is deleted there that Kafka could
/// not take again. Thread-safe; keeps no state.
/// </summary>
internal sealed class WayBack(IControlLedger ledger, ClusterMembership regions)
{
    private const string HowToInsist = "Nothing was deleted. With --no-way-back, the command deletes it all the same";
    private const int UnmarkAttempts = 2;

    /// <summary>Before an old copy is given up.</summary>
    public Task CheckOldCopyAsync(string tenant, string name, CancellationToken cancel)
    {
        var image = ledger.Image;
        if (image.FindCluster(name) is not { } cluster || image.Tenants.Find(tenant) is not { State: not TenantState.Deleted }
            || image.OldCopyOn(cluster, tenant) is not { Kind: ClusterKind.ApacheKafka, IsGivenUp: false } old)
        {
            return Task.CompletedTask;
        }

        return CheckAsync(cluster.Region, new(tenant, [.. old.Topics.Keys]), $"the old copy on {name}", needsAnswer: true, cancel);
    }

    /// <summary>Before a mirror is removed.</summary>
    public Task CheckMirrorAsync(FederatedTopic topic, string region, CancellationToken cancel)
    {
        if (!topic.Mirrors.Any(mirror => mirror.Name == region && topic.IsOnKafka(mirror)))
        {
            return Task.CompletedTask;
        }

        var question = new MeasureCall.CheckOffsetLimits(topic.Tenant.Name, [topic.ClusterName]);
        return CheckAsync(topic.Home, question, $"the mirror in {region}", needsAnswer: topic.IsCompacted(), cancel);
    }

    /// <summary>Before a fork is discarded. On Apache Kafka, that deletes the whole mirror.</summary>
    public Task CheckForkAsync(string tenant, string name, string fork, CancellationToken cancel)
    {
        var topic = ledger.Image.Topics.GetValueOrDefault(QualifiedName.Of(tenant, name));
        return topic is not null && ForkRules.Find(topic, fork) is { InTopic: not null, State: not ForkState.Discarding } found
            ? CheckMirrorAsync(topic, found.Region.Name, cancel) : Task.CompletedTask;
    }

    /// <summary>What differs for clients that use an imported cluster directly again.</summary>
    public string[] WarningsBeforeLeaving(string tenant)
    {
        var image = ledger.Image;
        return
        [
            .. from cluster in ImportRules.OwnedBy(image, tenant)
               where cluster.Kind == ClusterKind.ApacheKafka && image.PlacementOf(cluster.Region, tenant) == cluster.Name
               let topics = CopiedTo(cluster.Region)
               where topics.Length > 0
               select $"records of {topics} were copied to {cluster.Name}. {MovePlan.TimeWarning}",
        ];

        string CopiedTo(RegionId region)
        {
            var copied = image.TopicsOf(new(tenant)).Where(topic => topic.IsIn(region) && !topic.HasEqualBytes(region));
            var hasMovedBack = image.MovesOf(region, tenant)?.Arrival.IsRebuilt() == true;
            return hasMovedBack ? "the tenant's topics" : MovePlan.Named(copied.Select(static topic => topic.Name));
        }
    }

    /// <summary>Gives the commits on a released cluster their own metadata back. Returns what is left to do; null for nothing.</summary>
    public async Task<string?> UnmarkCommitsAsync(string name, CancellationToken cancel)
    {
        if (ledger.Image.FindCluster(name) is not { Kind: ClusterKind.ApacheKafka } cluster)
        {
            return null;
        }

        var (call, answer) = (new MeasureCall.UnmarkCommits(name, ledger.Image.Version), (MeasureAnswer?)null);
        for (var attempts = 0; answer is not { Problem: null, Objection: null } && attempts < UnmarkAttempts; attempts++)
        {
            answer = await regions.TryAskAsync(cluster.Region, call, cancel).ConfigureAwait(false);
        }

        return (answer?.Problem ?? answer?.Objection) is not { } why ? null
            : $"copied commits on {name} keep `federation@TIME;` before their metadata until their groups commit again: {why}";
    }

    /// <param name="needsAnswer">Whether to refuse also if the region cannot tell.</param>
    private async Task CheckAsync(
        RegionId region, MeasureCall.CheckOffsetLimits question, string what, bool needsAnswer, CancellationToken cancel)
    {
        var answer = await regions.TryAskAsync(region, question, cancel).ConfigureAwait(false);
        if (answer.Objection is { } why)
        {
            throw RefusedException.Conflict($"Apache Kafka could never get {what} again, because of {why}. {HowToInsist}");
        }

        if (answer.Problem is { } problem && needsAnswer)
        {
            throw RefusedException.Unavailable($"{region} cannot check that Apache Kafka could get {what} again: {problem}. {HowToInsist}");
        }
    }
}
