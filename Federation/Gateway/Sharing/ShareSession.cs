using System.Buffers.Text;
using Federation.Gateway.Connections;
using Protocol.Wire;

namespace Federation.Gateway.Sharing;

/// <summary>A partition, by the id that the tenant knows for its topic.</summary>
internal readonly record struct SharedPartition(Guid TopicId, int Index);

/// <summary>
/// A client's share session with the gateway. Its partitions have several leaders, so it has a session with each of those. One request at a time holds it, from
/// <see cref="TryBegin"/> to <see cref="Dispose"/>.
/// </summary>
/// <param name="key">The tenant's name of the group, and the member's id.</param>
/// <param name="owner">The connection that has opened it.</param>
internal sealed class ShareSession((string Group, string Member) key, TenantConnection owner) : IDisposable
{
    // A consumer has sessions with several gateways, and these with the same brokers. A broker has one session for each member id, so each gateway uses its own.
    private readonly string _upstreamMember = Base64Url.EncodeToString(Guid.NewGuid().ToByteArray());
    private readonly Dictionary<int, ShareLane> _lanes = [];
    private int _epoch;
    private int _isHeld;

    public (string Group, string Member) Key => key;

    public TenantConnection Owner => owner;

    public HashSet<SharedPartition> Partitions { get; } = [];

    /// <summary>The broker from which the client has last got records of each partition. That one has their locks.</summary>
    public Dictionary<SharedPartition, int> Sources { get; } = [];

    /// <summary>The brokers' answers that the client has not got yet.</summary>
    public FetchedRecords Fetched { get; } = new();

    public IEnumerable<ShareLane> Lanes => _lanes.Values;

    /// <summary>The group's lock duration, as the brokers have last said it.</summary>
    public int LockTimeoutMs { get; set; } = 30_000;

    /// <summary>Counts the fetches from single brokers, so that they take turns.</summary>
    public int Turn { get; set; }

    /// <summary>Returns false if the epoch is not the next one, or if another request holds the session.</summary>
    public bool TryBegin(int epoch)
    {
        if ((epoch is not (0 or ShareSessions.LastEpoch) && epoch != _epoch) || Interlocked.Exchange(ref _isHeld, 1) == 1)
        {
            return false;
        }

        if (epoch == 0)
        {
            Partitions.Clear();
        }

        _epoch = epoch == int.MaxValue ? 1 : epoch + 1;
        return true;
    }

    public void Dispose() => Volatile.Write(ref _isHeld, 0);

    public ShareLane LaneTo(int nodeId) => _lanes.GetValueOrDefault(nodeId) ?? (_lanes[nodeId] = new(nodeId, key.Group, _upstreamMember, Fetched));

    /// <summary>The partition's leader. If that is unknown, any broker, which then answers with the error; -1 without one.</summary>
    public static int LeaderOf(GatewayRequest r, SharedPartition partition) =>
        r.Cluster.Routes.TryLeader(r.Translation.IdToCluster(partition.TopicId), partition.Index, out var node)
            ? node : r.Connection.AnyBroker()?.NodeId ?? -1;

    /// <summary>Looks up the topics whose leaders the gateway does not know, or whose names its ACLs need.</summary>
    public static ValueTask LookUpAsync(GatewayRequest r, IEnumerable<SharedPartition> partitions) => r.LookUpTopicsAsync(
        [.. partitions.Select(static p => p.TopicId).Distinct().Where(id => id != Guid.Empty && (!r.KnowsLeaders("", id) || (r.Access is not null && !r.KnowsName(id)))).Select(static id => ("", id))]);

    /// <summary>The error of the tenant's ACLs for reading a partition.</summary>
    public static ErrorCode Denial(GatewayRequest r, SharedPartition partition) => r.Access?.CheckRead(partition.TopicId) ?? ErrorCode.None;

    /// <summary>The next look-up finds the topic's new leaders.</summary>
    public static void ForgetLeaders(GatewayRequest r, Guid topicId)
    {
        if (!r.Cluster.Routes.IsSingle)
        {
            r.Cluster.Forget("", r.Translation.IdToCluster(topicId));
        }
    }
}
