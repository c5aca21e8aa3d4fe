using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;
using static Federation.Core.Clusters.ClusterRules;
using Decision = Kernel.Machines.Decision<Federation.Core.Homes.FederationRecord, Federation.Core.Homes.FederationReply>;

namespace Federation.Core.Recovery;

/// <summary>
/// The ledger's rules for the stamps of clusters. If a cluster lacks a remembered stamp, each topic with its home there gets a loss report,
/// and is restored. Without a mirror, that only sends its consumers back. A part of <see cref="FederationLedger"/>. Pure.
/// </summary>
internal static class StampRules
{
    public static RememberedStamps StampsOf(this FederationImage image, string cluster) =>
        image.ClusterStamps.GetValueOrDefault(cluster, RememberedStamps.None);

    /// <summary>An import changes nothing on its cluster. So that gets its first stamp when one of its topics gets a mirror.</summary>
    /// <param name="image">That of the cluster.</param>
    public static bool NeedsStamps(FederationImage image, RegionId region) => image.FindCluster(image.ViewedCluster(region)) switch
    {
        null => false,
        { Owner: null } => !image.Tenants.Tenants.IsEmpty,
        var imported => !image.StampsOf(imported.Name).Stamps.IsEmpty
            || image.Topics.Values.Any(topic => topic.Home == region && topic is { Mirrors.IsEmpty: false, IsSchemaLog: false }),
    };

    /// <summary>Whether the home's cluster was rolled back, and the topic has not got its settings and records back yet.</summary>
    public static bool AwaitsRestore(this FederatedTopic topic) => !topic.EarlierLosses.IsEmpty && topic.EarlierLosses.Any(facts =>
        facts.NeedsRestore && facts.Home.Region == topic.Home && facts.FencingEpoch >= topic.HomeSince);

    /// <summary>
    /// Whether the home's log starts must not reach the mirrors. Apache Kafka may have applied an old retention before its rollback was
    /// noticed, and the mirrors then have the only copy. This lasts until the home moves, or an operator closes the report.
    /// </summary>
    public static bool HasDoubtfulStart(this FederatedTopic topic) => !topic.EarlierLosses.IsEmpty && topic.IsOnKafka(topic.Home)
        && topic.EarlierLosses.Any(facts => facts is { Rollback: not null, IsClosed: false } && facts.Home.Region == topic.Home);

    public static bool HasLocalLoss(FederationImage image, string tenant, string topic, string region) =>
        image.Tenants.Find(tenant)?.LocalLosses.Any(loss => loss.Topic == topic && loss.Region.Name == region) == true;

    public static Decision Decide(FederationImage image, FederationCommand.NoteStamp note)
    {
        // Otherwise the cluster was not checked for a newer stamp, which the ledger would forget.
        var isCurrent = image.StampsOf(note.Cluster).Stamps.SequenceEqual(note.Checked) || note.Bug == StampBug.LateNoteAccepted;
        if (!isCurrent || image.FindCluster(note.Cluster) is not { } cluster)
        {
            return Accept();
        }

        var noted = Accept(
            new FederationRecord.StampNoted(cluster.Name, cluster.Region.Name, note.Stamp, note.Rollback) { IsOnKafka = note.IsOnKafka });
        return note.Rollback is null ? noted : cluster.HasLostData(noted);
    }

    public static Decision Decide(FederationImage image, FederationCommand.NoteLocalLosses note)
    {
        if (image.FindCluster(note.Cluster) is not { } cluster || image.StampsOf(cluster.Name).Unlisted != note.Rollback)
        {
            return Accept();
        }

        var names = note.Topics.Where(name => image.Topics.GetValueOrDefault(name)?.IsIn(cluster.Region) != true);
        return Accept(new FederationRecord.LocalLossesNoted(cluster.Name, cluster.Region.Name, note.Rollback, [.. names], note.IsLast));
    }

    public static FederationImage Apply(FederationImage image, FederationRecord.StampNoted noted)
    {
        var (before, region) = (image.StampsOf(noted.Cluster), new RegionId(noted.Region));
        image = With(image, noted.Cluster, new([noted.Stamp], noted.Rollback ?? before.Unlisted)
        {
            ReturnedMs = noted.Rollback is null ? before.ReturnedMs : noted.Stamp.AtMs, IsOnKafka = noted.IsOnKafka,
        });
        if (noted.Rollback is not { } rollback)
        {
            return image;
        }

        // A region that has returned after a failover may have ended its report before it was checked.
        bool HasLeft(FederatedTopic topic) => topic.LastMove is { IsFailover: true, AtRisk.StampMs: { } ms } last && last.From == region
            && topic.CutOf(region) is null && before.Stamps.Any(stamp => stamp.AtMs == ms);

        var topics = image.Topics.Values.Where(topic => topic.HomeId is not null && (topic.Home == region || HasLeft(topic))
            && image.PlacementOf(region, topic.Tenant.Name) == noted.Cluster);
        return topics.Aggregate(image, (all, topic) => all.WithTopic(topic with
        {
            EarlierLosses = LossRules.With(topic.EarlierLosses,
            [
                new(new(region, null), topic.FencingEpoch, Start: [-1])
                {
                    HasReturned = true, Rollback = rollback, NeedsRestore = topic.Home == region,
                },
            ]),
        }));
    }

    public static FederationImage Apply(FederationImage image, FederationRecord.LocalLossesNoted noted)
    {
        foreach (var names in noted.Topics.Select(QualifiedName.Parse).GroupBy(static name => name.Tenant, static name => name.Name))
        {
            if (image.Tenants.Find(names.Key) is { State: not TenantState.Deleted } account)
            {
                var losses = account.LocalLosses.Union(names.Select(name => new LocalLoss(name, new(noted.Region), noted.Rollback)));
                image = image with { Tenants = image.Tenants.With(account with { LocalLosses = [.. losses] }) };
            }
        }

        return noted.IsLast ? With(image, noted.Cluster, image.StampsOf(noted.Cluster) with { Unlisted = null }) : image;
    }

    public static TenantAccount Apply(TenantAccount account, FederationRecord.LocalLossClosed closed) => account with
    {
        LocalLosses = account.LocalLosses.RemoveAll(loss => loss.Topic == closed.Topic && loss.Region.Name == closed.Region),
    };

    /// <summary>Adds a stamp from a lost copy of the ledger. The ledger may have been rolled back together with the cluster.</summary>
    public static FederationImage Remember(FederationImage image, string cluster, ClusterStamp stamp) =>
        image.FindCluster(cluster) is null || image.StampsOf(cluster).Stamps.Contains(stamp) ? image
        : With(image, cluster, image.StampsOf(cluster) with { Stamps = image.StampsOf(cluster).Stamps.Add(stamp) });

    private static FederationImage With(FederationImage image, string cluster, RememberedStamps stamps) =>
        image with { ClusterStamps = image.ClusterStamps.SetItem(cluster, stamps) };
}
