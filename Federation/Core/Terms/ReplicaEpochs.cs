using Federation.Core.ApacheKafka;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Kernel.Ids;

namespace Federation.Core.Terms;

/// <summary>Where the leader epochs come from that a topic's clients see in one region.</summary>
internal enum EpochSource
{
    /// <summary>From the cluster. Each record has the epoch that its first home has given it.</summary>
    Cluster,

    /// <summary>
    /// From the cluster, moved into the home's range. The topic has been on Apache Kafka, which counts from 0 in each cluster.
    /// </summary>
    Home,

    /// <summary>From the ledger alone. The cluster has copied the records, and given them epochs that mean nothing elsewhere.</summary>
    Ledger,

    /// <summary>From the cluster, although they mean nothing elsewhere: gateways of release d0d43aa may still show them too.</summary>
    Unconverted,
}

/// <summary>
/// Decides which leader epochs a tenant's clients see for a federated topic in one region, and what theirs mean there. The epoch of a
/// record always names a fencing epoch in which the record was the topic's. So the topic's terms tell in any region, and at any time,
/// whether a consumer has read records that are lost. All epochs here are without the tenant's shift. Pure and immutable.
/// </summary>
internal sealed class ReplicaEpochs
{
    /// <summary>No cluster has this epoch, so it refuses the client. A low one would not do: the cluster's own may be 0.</summary>
    public const int Refused = int.MaxValue - 1;

    private readonly FederatedTopic _topic;
    private readonly int _slot;
    private readonly bool _isBehind;
    private readonly bool _isOnKafka;

    // The cluster has not written the records that the tenant has brought along, so it does not know where their epochs end.
    private readonly bool _hasArrivedOnKafka;

    /// <param name="isUpgraded">See <see cref="IFederationView.HasSafeDefaults"/>.</param>
    public ReplicaEpochs(FederationImage image, FederatedTopic topic, string tenant, RegionId region, bool isUpgraded)
    {
        var cluster = image.ClusterOf(region, new(tenant));
        var copy = CopyOf(image, topic, tenant, region);
        (_topic, _slot, _isBehind, _isOnKafka) = (topic, image.SlotOf(cluster), topic.IsBehind(region), topic.IsOnKafka(region));
        _hasArrivedOnKafka = image.MovesOf(region, tenant)?.Arrival.IsOnKafka == true;
        IsHome = topic.Home == region && topic.Tenant.Name == tenant && !_isBehind;
        Followed = topic.Bug == PlantedBug.ForkLabelledAsTopic ? topic.FencingEpoch : copy?.FencingEpoch ?? topic.FollowedBy(region);
        Source = !IsRebuiltFor(image, topic, tenant, region) || (IsHome && topic.HomeSince == 0) ? EpochSource.Cluster
            : !isUpgraded ? EpochSource.Unconverted
            : IsHome ? EpochSource.Home : EpochSource.Ledger;
        LedgerLabel = isUpgraded ? HomeEpochs.LabelOf(topic.FencingEpoch, slot: 0) : -1;
        Lowest = Source switch
        {
            EpochSource.Home => HomeEpochs.FirstLeaderEpochOf(topic.HomeSince),
            EpochSource.Ledger => HomeEpochs.LabelOf(Followed, slot: 0),
            _ => 0,
        };
    }

    public string Topic => _topic.ClusterName;

    public EpochSource Source { get; }

    /// <summary>The lowest epoch that a leader can have now. Clients with a lower one have to check their positions.</summary>
    public int Lowest { get; }

    /// <summary>
    /// The epoch with which a gateway asks our brokers before it answers from these terms. They refuse it if they know a later fencing
    /// epoch. It is -1 while brokers of release d0d43aa may run. On Apache Kafka, a truncated topic has another id instead.
    /// </summary>
    public int LedgerLabel { get; }

    /// <summary>Whether the gateway gives the batches their epochs.</summary>
    public bool Labels => Source is EpochSource.Home or EpochSource.Ledger;

    private bool IsHome { get; }

    private long Followed { get; }

    /// <summary>Whether a tenant reads a topic in other batches than its first home has written.</summary>
    public static bool IsRebuiltFor(FederationImage image, FederatedTopic topic, string tenant, RegionId region) =>
        image.IsRebuiltIn(topic, region) || (topic.Tenant.Name != tenant
            && (CopyOf(image, topic, tenant, region)?.IsOnKafka == true || image.MovesOf(region, tenant)?.Arrival.IsRebuilt() == true));

    /// <summary>What clients see for the epoch of the cluster's leader.</summary>
    public int OfLeader(int epoch) => Source == EpochSource.Ledger && epoch >= 0 ? Lowest : OfRecord(epoch);

    /// <summary>What clients see for the epoch of a record.</summary>
    public int OfRecord(int epoch) => Source switch
    {
        _ when epoch < 0 => epoch,
        EpochSource.Ledger => HomeEpochs.LabelOf(Followed, _slot),
        EpochSource.Home when _topic.Bug != PlantedBug.HomeShowsOwnEpochs => _isOnKafka ? Lowest + epoch : Math.Max(Lowest, epoch),
        _ => epoch,
    };

    /// <summary>
    /// The cluster's epoch for the leader that a client knows. It is negative if it is from before the tenant's last shift.
    /// </summary>
    public int ToLeader(int known) => Source switch
    {
        EpochSource.Ledger => known == Lowest || _topic.Bug == PlantedBug.OldTermNotFenced ? -1 : Refused,
        EpochSource.Home => known < Lowest ? Refused : _isOnKafka ? known - Lowest : known,
        _ => Math.Max(0, known),
    };

    /// <summary>The cluster's epoch for that of a consumer's last record; -1 if the cluster cannot know where it ends.</summary>
    public int ToRecord(int epoch) => Source switch
    {
        _ when epoch < 0 || _hasArrivedOnKafka || HomeEpochs.IsLabel(epoch) => -1,
        EpochSource.Cluster or EpochSource.Unconverted => epoch,
        EpochSource.Home when epoch >= Lowest => _isOnKafka ? epoch - Lowest : epoch,
        _ => -1,
    };

    /// <summary>
    /// Whether a consumer has to wait until this log follows the home. One from a later term would read records that the topic has lost.
    /// And if the cluster's epochs are shown, they need not rise then, so the consumer would not ask again.
    /// </summary>
    /// <param name="isKnown">Whether the cluster knows where the consumer's epoch ends.</param>
    public bool IsUndecided(int epoch, bool isKnown) =>
        _isBehind && epoch >= 0 && (HomeEpochs.FencingEpochOf(epoch) > Followed || (Source == EpochSource.Cluster && !isKnown));

    /// <summary>Where the epoch of a consumer's last record ends. The cluster also knows of truncations by its own elections.</summary>
    /// <param name="found">The cluster's answer about <see cref="ToRecord"/>; negative if it has none.</param>
    public (int Epoch, long Offset) EndOf(int partition, int epoch, (int Epoch, long Offset) found)
    {
        // A log that lacks the epoch may have replaced its records with those of an earlier one, which then ends too late.
        var isInLog = Source == EpochSource.Cluster && found.Offset >= 0 && found.Epoch == epoch;
        var end = isInLog ? Term.NotTruncated : _topic.EndOf(partition, epoch, Followed);
        return found.Offset >= 0 && found.Offset <= end ? (OfRecord(found.Epoch), found.Offset) : (epoch, end);
    }

    /// <summary>
    /// The highest offset that a consumer can commit with an epoch. The next one would skip the records that replace others.
    /// </summary>
    public long HighestCommit(int partition, int epoch) =>
        epoch < 0 || Source == EpochSource.Unconverted || Keeps(epoch) || _topic.Bug == PlantedBug.CommitPassesTerm
            ? Term.NotTruncated : _topic.EndOf(partition, epoch);

    /// <summary>
    /// Whether a commit keeps its epoch. A consumer that later connects to the cluster would wait for a leader with any other.
    /// </summary>
    public bool Keeps(int epoch) => Source == EpochSource.Cluster && ToRecord(epoch) >= 0;

    /// <summary>
    /// Whether a position that is beyond this log may be in the topic. Then the consumer has to wait: with a reset to the end, it would
    /// skip the records that arrive meanwhile.
    /// </summary>
    public bool MayArrive(int partition, long offset) => !IsHome && offset > 0
        && (_isBehind || offset <= _topic.HomeStart.ElementAtOrDefault(partition)
            || (_topic.Terms?[^1].StartOf(partition) is < Term.NotTruncated and var start && offset <= start));

    private static SharedCopy? CopyOf(FederationImage image, FederatedTopic topic, string tenant, RegionId region) =>
        image.PlacementOf(region, tenant) is var cluster && cluster != image.PlacementOf(region, topic.Tenant.Name)
            ? image.CopyOn(cluster, topic.ClusterName) : null;
}
