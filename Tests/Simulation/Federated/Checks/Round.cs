using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Recovery;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Tests.Simulation.Federated.Operating;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Checks;

/// <summary>
/// The faults and commands between two audits, and the records that they excuse. An excuse names records by what the disks had at the
/// moment of a failover or a loss, and ends with the audit.
/// </summary>
internal sealed class Round(World world)
{
    private const int PollMs = 20;

    private readonly List<Failover> _failovers = [];
    private readonly int _earlierWarnings = world.Story.Warnings.Count;
    private HashSet<int> _removed = [];

    public List<(Fault Kind, string Region)> Faults { get; } = [];

    /// <summary>The regions of the faults that have begun and not ended.</summary>
    public List<string> Troubled { get; } = [];

    /// <summary>Those that the product has accepted.</summary>
    public HashSet<Command> Commands { get; } = [];

    /// <summary>The region that the operator has tried to remove; null for none.</summary>
    public string? RemovedRegion { get; set; }

    /// <summary>The offsets before which the operator has asked to delete records. A late request can also delete newer ones.</summary>
    public long[] DeletedBefore { get; } = new long[TopicPlan.Partitions];

    public bool IsOver { get; set; }

    public bool LosesDisks => Faults.Exists(static fault => fault.Kind >= Fault.EmptyDisks);

    /// <summary>The records whose last copy was on a lost disk.</summary>
    public HashSet<int> Destroyed { get; } = [];

    /// <summary>The cluster whose old or empty disks lack a stamp that the ledger remembers; null for none.</summary>
    public ClusterPlan? RolledBack { get; private set; }

    /// <summary>The topics on those disks.</summary>
    public HashSet<TopicPlan> RestoredTopics { get; } = [];

    /// <summary>Whether a replica may have records that its home lacks.</summary>
    public bool MayDiverge => _failovers.Count > 0 || LosesDisks || Has(Fault.OldLedger) || Has(Fault.WritesToMirror);

    /// <summary>Whether the bundle has failed over without a consistent cut, because of Apache Kafka or an unfilled mirror.</summary>
    public bool HasUncutFailover { get => field || HasUnfilledHome; private set; }

    /// <summary>Whether the operator has made a mirror the bundle's home while it refilled its disks, and it has warned of that.</summary>
    public bool HasUnfilledHome => _failovers.Exists(one =>
        one.Topic.IsInBundle && one.FencedMs == long.MaxValue && one.To != one.From && LosesDisksOf(one.To.Name)
        && world.Story.Warnings.Skip(_earlierWarnings)
            .Any(text => text.Contains($"the mirror in {one.To} has never been complete", StringComparison.Ordinal)));

    public bool LosesDisksOf(string? region) => Faults.Exists(fault => fault.Kind >= Fault.EmptyDisks && fault.Region == region);

    public bool IsCalm(string region) => !Faults.Exists(fault => fault.Region == region);

    public bool Has(Fault kind) => Faults.Exists(fault => fault.Kind == kind);

    public bool HasFailedOver(TopicPlan topic) => _failovers.Exists(one => one.Topic == topic);

    /// <summary>Replaces disks of a cluster, and notes which records that takes away.</summary>
    public void Damage(Fault fault, ClusterPlan cluster, int disks, Action replace)
    {
        var before = OnAnyBroker(cluster).ToList();
        replace();
        world.History.RegionsThatLostDisks.Add(cluster.Region);
        _removed = [.. before.Except(OnAllReplicas(cluster))];
        if (disks == cluster.Brokers)
        {
            var (brokers, ledger) = (world.BrokersOf(cluster.Name), world.Ledger);
            if (fault != Fault.LoseCluster && ledger.StampsOf(cluster.Name).Stamps.Any(stamp => !Disks.HaveStamp(brokers, stamp)))
            {
                RolledBack = cluster;
                RestoredTopics.UnionWith(world.Plan.Topics.Where(topic => Disks.HaveTopic(brokers, topic.ClusterName)));
            }

            var others = world.Plan.Regions.Select(region => world.ClusterIn(region)).Where(other => other != cluster);
            var held = others.SelectMany(other =>
                Holdings(other).Where(id => world.RegionsOf(world.History.Writes[id].Topic).Contains(other.Region)));
            Destroyed.UnionWith(_removed.Except(held).Except(fault == Fault.LoseCluster ? InKeptCopy(cluster.Region) : []));
        }
    }

    /// <summary>Why a record may be in a fork instead of its topic; null if it must not.</summary>
    public Excuse? ExcuseForFork(Write write)
    {
        // A home gets its records back only from the replicas that answer in time.
        if (_removed.Contains(write.Id) && Faults.Count > 1)
        {
            return Excuse.ForkAfterLostDisk;
        }

        // Two brokers have continued with old metadata, and the operator has moved their folders aside.
        if (Has(Fault.OldDiskOfOne) && Faults.Count > 1 && world.History.Saved.Contains(write.Id))
        {
            return Excuse.ForkAfterLostDisk;
        }

        // It was written to a deleted topic that an old disk has brought back, or to one that a restored ledger does not know.
        if ((LosesDisks || Has(Fault.OldLedger)) && write.Topic.Name == Plan.DeletedTopic && world.History.Saved.Contains(write.Id))
        {
            return Excuse.ForkOfReturnedTopic;
        }

        // It was written to a cluster that the tenant had left.
        if (write.IsDirect && world.History.Saved.Contains(write.Id))
        {
            return Excuse.DirectWriteInOldCopy;
        }

        var unit = world.Plan.Topics.Where(topic => topic == write.Topic || (topic.IsInBundle && write.Topic.IsInBundle));
        var isPromised =
            unit.All(static topic => topic.HasRpoZero) && write.IsOwed && Faults.DistinctBy(static one => one.Region).Count() < 2;
        var failovers = _failovers.FindAll(one => one.Topic == write.Topic);

        // Apache Kafka has no sequences for the records that it has mirrored. As the new home, it acknowledges a retry at another offset,
        // which the next home may lack although it has the first copy.
        var isStoredTwice = failovers.SkipLast(1).Any(one =>
            world.ClusterIn(one.To.Name).IsKafka && one.Safe.Contains(write.Id) && write.AcknowledgedMs > one.BegunMs);
        var isUnsafe = failovers.Exists(one => write.SentMs <= one.FencedMs && !one.Safe.Contains(write.Id));
        if (isPromised || !(isStoredTwice || isUnsafe))
        {
            return null;
        }

        return isUnsafe ? Excuse.ForkAfterFailover : Excuse.ForkAfterRetryOnKafka;
    }

    public bool MayFork(Write write) => ExcuseForFork(write) is not null;

    /// <summary>Whether a coordinator knew that a failover had taken a transaction's record, when it was asked to commit.</summary>
    public bool WasKnownLost(Write write) => world.Plan.Clusters.TrueForAll(static cluster => !cluster.IsKafka)
        && _failovers.Exists(one =>
            one.Topic == write.Topic && write.SentMs < one.BegunMs && one.RejoinedMs < write.Transaction!.EndSentMs);

    /// <summary>Whether a home has warned that it aborts the transaction that begins with this record in its partition.</summary>
    public bool WasAbortedByHome(Write write) => world.Story.Warnings.Skip(_earlierWarnings).Any(text =>
        text.Contains($"{write.Topic.ClusterName}-{write.Partition}: the transaction of producer", StringComparison.Ordinal)
        && text.Contains($"from offset {write.Offset} on was open at a failover or a restore", StringComparison.Ordinal));

    /// <summary>Whether a record was on a lost disk.</summary>
    public bool WasRemoved(Write write) => _removed.Contains(write.Id);

    public async Task WatchFailoversAsync()
    {
        var topics = world.Plan.Topics.FindAll(static topic => !topic.IsLocal);
        var known = topics.ToDictionary(static topic => topic, world.Find);
        while (!IsOver)
        {
            await Task.Delay(PollMs);
            var ledger = world.Ledger;
            foreach (var topic in topics)
            {
                var (before, now) = (known[topic], known[topic] = ledger.Topics.GetValueOrDefault(topic.ClusterName));
                if (topic.Name == Plan.DeletedTopic)
                {
                    // The topic may be deleted and created again between two looks.
                    var isGone = now is null || (before is { HomeId: not null } && now.HomeId is null);
                    NoteDeletions(topic, isDeleted: isGone && (before is null || world.History.LedgerBeforeRestore is null));
                }

                if (before is null || now is null || before.HomeId != now.HomeId)
                {
                    continue;
                }

                if (now.FencingEpoch > before.FencingEpoch && (now.Move is { IsFailover: true } || now.LastFailover > before.LastFailover))
                {
                    AddFailover(topic, before, now);
                }

                world.History.Cuts.UnionWith(topic.IsInBundle ? [] : now.Cuts.Select(static cut => (cut.Region.Name, cut.At(0))));

                // Apache Kafka does not store where the home is. So a restored ledger gives it back to an earlier region at once.
                // If the backup has caught a move, that is the region to which it went.
                var restoredHome = now.Home == before.Home ? now.Move?.To ?? now.Home : now.Home;
                if (now.FencingEpoch < before.FencingEpoch && restoredHome != before.Home && !before.KafkaReplicas.IsEmpty)
                {
                    AddFailover(topic, before, now with { Home = restoredHome });
                }

                foreach (var failover in _failovers.Where(one => one.Topic == topic && now.Move is null && now.CutOf(one.From) is null))
                {
                    failover.RejoinedMs ??= World.NowMs;
                }

                // The report has to outlast later moves. But a restored ledger makes none about a home on Apache Kafka.
                if (before.Move is { } ended && now.Move is null && (ended.IsFailover || !Has(Fault.OldLedger))
                    && _failovers.Exists(one => one.Topic == topic && now.CutOf(one.From) is not null))
                {
                    var held = OnAnyBroker(world.ClusterIn(now.Home.Name)).Concat(_removed);
                    FailoverChecks.RequireReport(world, topic, now, held.Concat(WrittenAfterReturn(topic)).Concat(InForks(now)));
                }
            }
        }
    }

    private void NoteDeletions(TopicPlan topic, bool isDeleted)
    {
        foreach (var write in world.History.Writes.Where(write => write.Topic == topic))
        {
            write.MayBeDeleted |= isDeleted || write.Offset < DeletedBefore[write.Partition];
            write.DeletedBefore = Math.Max(write.DeletedBefore, DeletedBefore[write.Partition]);
        }
    }

    private void AddFailover(TopicPlan topic, FederatedTopic before, FederatedTopic now)
    {
        world.Story.Tell($"{topic} fails over from {before.Home} to {now.Home}");
        world.Story.Count("failovers");
        HasUncutFailover |= topic.IsInBundle && world.Plan.Has(Feature.ApacheKafka) && world.Ledger.CutBundleOf(now) is null;
        Rules.Require("N4", Faults.Count > 0, $"{topic} fails over without a fault");

        // N4: the new home also gets what the mirrors have that it reaches. Apache Kafka gets only a part of that.
        var gathers = IsCalm(now.Home.Name) && !world.ClusterIn(now.Home.Name).IsKafka;
        var sources = now.Mirrors.Where(mirror => gathers && mirror != before.Home && IsCalm(mirror.Name)).Append(now.Home);
        var held = sources.SelectMany(region => Holdings(world.ClusterIn(region.Name))).Select(id => world.History.Writes[id]);

        // Disks do not show whether a record's marker has arrived, or where a bundle will be cut.
        // Nor do they show whether a client's write to a mirror has shifted a record.
        var safe = held.Where(write =>
            write.WasAudited is not null || (write.Transaction is null && !topic.IsInBundle && !Has(Fault.WritesToMirror)));

        // Only a home whose lease has ended is known to accept no more writes.
        var isFenced = before.IsLeased && now.Move?.Cause is not null && now.Home != before.Home;
        if (isFenced)
        {
            var mirrors = before.Mirrors.Select(mirror => world.ClusterIn(mirror.Name));
            var lost = Faults.Contains((Fault.EmptyDisks, now.Home.Name)) ? _removed : [];
            FailoverChecks.RequireHistory(world, topic, mirrors.SelectMany(OnAnyBroker), lost);
        }

        var fencedMs = isFenced ? World.NowMs : long.MaxValue;
        _failovers.Add(new(topic, before.Home, now.Home, [.. safe.Select(static write => write.Id)], fencedMs));
    }

    /// <summary>
    /// The records that a former home on Apache Kafka has taken after its loss report was closed, from a gateway that had missed the
    /// failover. A frozen one may have got them much earlier. The audit requires a fork for them.
    /// </summary>
    private IEnumerable<int> WrittenAfterReturn(TopicPlan topic) => _failovers
        .Where(one => one.Topic == topic && world.ClusterIn(one.From.Name).IsKafka)
        .SelectMany(one => OnAnyBroker(world.ClusterIn(one.From.Name))
            .Where(id => world.History.Writes[id].AcknowledgedMs > one.RejoinedMs));

    /// <summary>The records of forks that wait for a decision. These need no loss report.</summary>
    private IEnumerable<int> InForks(FederatedTopic topic) => topic.Forks.SelectMany(fork =>
        OnDisks(topic, fork).Where(id => world.History.Writes[id] is var write
            && fork.Waiting().Any(range => range.Partition == write.Partition && range.From <= write.Offset && write.Offset < range.To)));

    private IEnumerable<int> OnDisks(FederatedTopic topic, TopicFork fork) => fork switch
    {
        { InTopic: not null } => OnAnyBroker(world.ClusterIn(fork.Region.Name)),
        _ when fork.Waiting().Count == 0 => [],
        _ => world.BrokersOf(world.ClusterIn(fork.Region.Name).Name)
            .SelectMany(broker => Disks.RecordsOfTopic(broker, fork.ClusterNameOf(topic.Tenant))),
    };

    /// <summary>The records on the target of the tenant's move, or in an old copy that the operator keeps.</summary>
    private IEnumerable<int> InKeptCopy(string region) =>
        world.Ledger.MovesOf(new(region), "demo") is { } moves && (moves.Move?.To ?? KeptCluster(moves)) is { } name
            ? OnAllReplicas(world.Plan.Clusters.Single(cluster => cluster.Name == name && cluster.Region == region))
                .Where(_ => name != world.ClusterIn(region).Name)
            : [];

    private static string? KeptCluster(MovedTenant moves) => moves.OldCopies.LastOrDefault(static copy => !copy.IsGivenUp)?.Cluster;

    private IEnumerable<int> Holdings(ClusterPlan cluster) => OnAllReplicas(cluster).Concat(InBucket(cluster));

    private IEnumerable<int> OnAnyBroker(ClusterPlan cluster) => world.RecordsOn(cluster.Name);

    private IEnumerable<int> OnAllReplicas(ClusterPlan cluster) => world.BrokersOf(cluster.Name).SelectMany(Disks.RecordsOf)
        .CountBy(static id => id).Where(copies => copies.Value >= cluster.Replicas).Select(static copies => copies.Key);

    private IEnumerable<int> InBucket(ClusterPlan cluster) => Disks.RecordsIn(world.BucketOf(cluster.Name));

    /// <param name="Safe">The records that the new home has to keep.</param>
    /// <param name="FencedMs">The old home cannot have acknowledged a record that was sent later.</param>
    private sealed record Failover(TopicPlan Topic, RegionId From, RegionId To, HashSet<int> Safe, long FencedMs)
    {
        public long BegunMs { get; } = World.NowMs;

        /// <summary>When the old home had removed what the new one lacks; null until then.</summary>
        public long? RejoinedMs { get; set; }
    }
}
