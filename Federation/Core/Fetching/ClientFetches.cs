using Federation.Core.Routing;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using TopicAnswer = Protocol.Wire.Messages.FetchResponse.FetchableTopicResponse;

namespace Federation.Core.Fetching;

/// <summary>What a broker's answer means for the client's fetch.</summary>
public enum FetchOutcome
{
    /// <summary>It has no records and no errors for the client.</summary>
    Nothing,

    /// <summary>The client gets its response now.</summary>
    News,

    /// <summary>The broker has lost the session. Ask it again.</summary>
    AskAgain,
}

/// <summary>
/// The partitions that a client's connection fetches, divided by broker. If the client uses a fetch session (KIP-227), this is that session, and each broker has another one
/// with the gateway. An incremental fetch then takes time only for the partitions that have changed. Names and ids are the cluster's. For each fetch, call
/// <see cref="Update"/>, <see cref="Route"/>, <see cref="NextRequest"/> and <see cref="Take"/> for the brokers, and <see cref="Respond"/>. A broker's answer may also arrive
/// during a later fetch. Not thread-safe.
/// </summary>
/// <param name="version">The version of the client's requests.</param>
/// <param name="isolationLevel">Their isolation level.</param>
public sealed class ClientFetches(short version, sbyte isolationLevel)
{
    private const short FirstVersionWithIds = 13;

    /// <summary>How many partitions keep their watermarks after the client has stopped fetching them.</summary>
    private const int MaxFormerPartitions = 1000;

    /// <summary>So often, all partitions that are read from followers are checked.</summary>
    private static readonly TimeSpan ReviewInterval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<PartitionKey, FetchedPartition> _partitions = [];
    private readonly List<BrokerFetches> _brokers = [];
    private readonly List<FetchedPartition> _listed = [];

    // The partitions whose broker is chosen again: those that the client has named, and those with an error.
    private readonly List<FetchedPartition> _unrouted = [];
    private int _wanted;
    private int _nextEpoch;
    private FetchZones _zones;
    private Instant _reviewed;

    /// <summary>Whether the last routing has sent the client to another gateway for a partition. Then the response must not wait.</summary>
    internal bool HasRedirects { get; private set; }

    /// <summary>The id of the client's session; 0 if it has none.</summary>
    public int SessionId { get; private set; }

    /// <summary>How many partitions are remembered.</summary>
    public int Count => _partitions.Count;

    /// <summary>The brokers from which the client fetches. In a session, also those from which it has fetched.</summary>
    public IReadOnlyList<BrokerFetches> Brokers => _brokers;

    /// <summary>The topics that had errors in the last response. The next fetch needs their leaders, although it may not name them.</summary>
    public (string Name, Guid Id)[] FailedTopics() => _unrouted.Count == 0 ? [] : [.. _unrouted.Select(static p => (p.Key.Topic, p.Key.TopicId)).Distinct()];

    /// <summary>The offset from which the client fetches a partition; null if it does not.</summary>
    internal long? OffsetOf(PartitionKey partition) => _partitions.GetValueOrDefault(partition)?.Wanted?.FetchOffset;

    /// <summary>Whether a request names all its partitions. Otherwise, it names the changes of a session.</summary>
    public static bool IsFull(FetchRequest request) => request.SessionEpoch is BrokerFetches.NewSession or BrokerFetches.NoSession;

    /// <summary>Whether answers to earlier requests can be used for this one.</summary>
    public bool Fits(FetchRequest request, short requestVersion) => requestVersion == version && request.IsolationLevel == isolationLevel;

    /// <summary>The error for an incremental request that does not continue the session; otherwise None.</summary>
    public ErrorCode Check(FetchRequest request, short requestVersion) =>
        IsFull(request) ? ErrorCode.None
        : SessionId == 0 || request.SessionId != SessionId ? ErrorCode.FetchSessionIdNotFound
        : request.SessionEpoch != _nextEpoch ? ErrorCode.InvalidFetchSessionEpoch
        : (requestVersion >= FirstVersionWithIds) != (version >= FirstVersionWithIds) ? ErrorCode.FetchSessionTopicIdError
        : Fits(request, requestVersion) ? ErrorCode.None : ErrorCode.FetchSessionIdNotFound;

    /// <summary>Applies a request that has passed <see cref="Check"/> and <see cref="Fits"/>.</summary>
    /// <param name="newSessionId">The id for the session that the request may open; not 0.</param>
    public void Update(FetchRequest request, int newSessionId)
    {
        var isFull = IsFull(request);
        foreach (var topic in request.Topics)
        {
            foreach (var asked in topic.Partitions)
            {
                Want(new(topic.Topic, topic.TopicId, asked.Partition), asked, isFull);
            }
        }

        if (isFull)
        {
            (SessionId, _nextEpoch) = (request.SessionEpoch == BrokerFetches.NewSession ? newSessionId : 0, 1);
            ForgetUnlisted();
        }
        else
        {
            _nextEpoch = BrokerFetches.EpochAfter(_nextEpoch);
            Forget(request.ForgottenTopicsData);
        }

        // As in Kafka, a session ends with its last partition.
        SessionId = _wanted == 0 ? 0 : SessionId;
        if (_partitions.Count - _wanted > MaxFormerPartitions)
        {
            foreach (var former in _partitions.Values.Where(static p => p.Wanted is null).ToList())
            {
                _partitions.Remove(former.Key);
            }
        }
    }

    /// <summary>Gives each partition to its leader. Returns the brokers that are not among <see cref="Brokers"/> any more.</summary>
    /// <param name="any">The broker for partitions without a known leader. It answers as Kafka answers a client with old metadata.</param>
    public IReadOnlyList<BrokerFetches> Route(RouteTable routes, BrokerAddress any) => Route(routes, any, zones: default);

    /// <summary>The same, but partitions are read in the client's zone where that is possible.</summary>
    internal IReadOnlyList<BrokerFetches> Route(RouteTable routes, BrokerAddress any, FetchZones zones)
    {
        _zones = zones;
        if (zones.Zone is not null && zones.Now - _reviewed >= ReviewInterval)
        {
            _reviewed = zones.Now;
            Review(routes);
        }

        foreach (var broker in _brokers)
        {
            if (!routes.Brokers.TryGetValue(broker.Address.NodeId, out var present) || present != broker.Address)
            {
                _unrouted.AddRange(broker.Partitions);
            }
        }

        foreach (var partition in _unrouted)
        {
            if (partition is { Wanted: not null, News: null })
            {
                Place(partition, routes, any);
            }
        }

        // A client that does not follow a redirect need not name the partition again.
        _unrouted.RemoveAll(static partition => partition.News is null);
        HasRedirects = _unrouted.Count > 0;

        // Consumers leave partitions out while they have records of them to process. So the session with a broker stays, even if it is empty.
        List<BrokerFetches>? ended = null;
        foreach (var broker in _brokers)
        {
            if (broker.IsEmpty && (SessionId == 0 || routes.Brokers.GetValueOrDefault(broker.Address.NodeId) != broker.Address))
            {
                (ended ??= []).Add(broker);
            }
        }

        ended?.ForEach(broker => _brokers.Remove(broker));
        return (IReadOnlyList<BrokerFetches>?)ended ?? [];
    }

    /// <summary>The next request to a broker that has answered the last one. It has the client's limits, which the caller may lower.</summary>
    public FetchRequest NextRequest(BrokerFetches broker, FetchRequest client)
    {
        var request = new FetchRequest
        {
            ReplicaId = client.ReplicaId,
            ReplicaState = client.ReplicaState,
            MaxWaitMs = client.MaxWaitMs,
            MinBytes = client.MinBytes,
            MaxBytes = client.MaxBytes,
            IsolationLevel = isolationLevel,
        };
        broker.Fill(request, usesSession: SessionId != 0);
        return request;
    }

    /// <summary>Takes a broker's answer. Its records must stay valid until <see cref="Respond"/>, if the outcome is <see cref="FetchOutcome.News"/>.</summary>
    /// <param name="answer">Null if the broker could not be reached.</param>
    public FetchOutcome Take(BrokerFetches broker, FetchResponse? answer)
    {
        if (broker.Answered(answer))
        {
            return FetchOutcome.AskAgain;
        }

        if (answer is not { ErrorCode: 0 })
        {
            // With an error for the whole response, the client would discard the other brokers' records too.
            foreach (var partition in broker.Partitions)
            {
                Tell(partition, new() { PartitionIndex = partition.Key.Index, ErrorCode = (short)ErrorCode.NotLeaderOrFollower, HighWatermark = -1, Records = WireRecords.Empty });
            }

            return broker.IsEmpty ? FetchOutcome.Nothing : FetchOutcome.News;
        }

        var hasNews = false;
        foreach (var topic in answer.Responses)
        {
            foreach (var said in topic.Partitions)
            {
                hasNews |= _partitions.TryGetValue(new(topic.Topic, topic.TopicId, said.PartitionIndex), out var partition) && partition.Broker == broker && Take(partition, said);
            }
        }

        return hasNews ? FetchOutcome.News : FetchOutcome.Nothing;
    }

    /// <summary>The request to a broker has failed, and the broker may or may not have received it.</summary>
    public static void Lose(BrokerFetches broker) => broker.Answered(null);

    /// <summary>
    /// The topics of the response; a topic may have several entries. For a full request, they have every partition, because clients discard a response that lacks one. Otherwise,
    /// they have the partitions with records, errors or new watermarks.
    /// </summary>
    public List<TopicAnswer> Respond()
    {
        var topics = PartitionKey.ToTopics<FetchedPartition, TopicAnswer>(
            _listed, static p => p.Key, static key => new() { Topic = key.Topic, TopicId = key.TopicId }, (topic, p) => topic.Partitions.Add(p.TakeAnswer(isolationLevel != 0)));
        _listed.Clear();
        return topics;
    }

    /// <summary>An incremental fetch does not name a partition whose follower has stopped getting records.</summary>
    private void Review(RouteTable routes) => _unrouted.AddRange(
        _partitions.Values.Where(p => p is { IsAtFollower: true, Broker: { } broker } && FollowerOf(p, routes) != broker.Address.NodeId));

    private int FollowerOf(FetchedPartition partition, RouteTable routes) =>
        partition.Choice?.FollowerOf(routes.Find(partition.Key.Topic, partition.Key.TopicId, partition.Key.Index), routes, _zones) ?? -1;

    private void Place(FetchedPartition partition, RouteTable routes, BrokerAddress any)
    {
        var (name, id, index) = partition.Key;
        partition.Choice ??= _zones is { Zone: null, NearerGateway: null } ? null : new(_zones.Now);
        if (partition.Choice?.Redirect(partition.Key, _zones) is { } gateway)
        {
            partition.Broker?.Remove(partition);
            var answer = new TopicAnswer.PartitionData { PartitionIndex = index, HighWatermark = -1, Records = WireRecords.Empty };
            answer.PreferredReadReplica = gateway;
            Tell(partition, answer);
            return;
        }

        var follower = FollowerOf(partition, routes);
        var isKnown = id == Guid.Empty ? routes.TryLeader(name, index, out var leader) : routes.TryLeader(id, index, out leader);
        partition.IsAtFollower = isKnown && follower >= 0;
        BrokerAt(isKnown ? routes.Brokers[partition.IsAtFollower ? follower : leader] : any).Put(partition);
    }

    private void Want(PartitionKey key, FetchRequest.FetchTopic.FetchPartition asked, bool isListed)
    {
        if (!_partitions.TryGetValue(key, out var partition))
        {
            _partitions.Add(key, partition = new(key));
        }

        if (!partition.Repeats(asked))
        {
            _wanted += partition.Wanted is null ? 1 : 0;
            partition.Wanted = asked;
            partition.Broker?.Change(partition);
        }

        _unrouted.Add(partition);
        if (isListed)
        {
            List(partition);
        }
    }

    private void ForgetUnlisted()
    {
        if (_wanted > _listed.Count)
        {
            foreach (var partition in _partitions.Values.Where(static p => !p.IsListed))
            {
                Forget(partition);
            }
        }
    }

    private void Forget(List<FetchRequest.ForgottenTopic> topics)
    {
        foreach (var topic in topics)
        {
            foreach (var index in topic.Partitions)
            {
                Forget(_partitions.GetValueOrDefault(new(topic.Topic, topic.TopicId, index)));
            }
        }
    }

    private void Forget(FetchedPartition? partition)
    {
        if (partition?.Wanted is not null)
        {
            _wanted--;
            partition.Wanted = null;
            partition.Broker?.Remove(partition);
        }
    }

    /// <summary>Returns whether the client must not wait longer.</summary>
    private bool Take(FetchedPartition partition, TopicAnswer.PartitionData said)
    {
        // A broker's choice would name a real broker.
        said.PreferredReadReplica = -1;
        if (said.ErrorCode == 0 && partition.NoteWatermarks(said))
        {
            List(partition);
        }

        var hasRecords = said.Records.LengthBytes > 0;
        if (!partition.Broker!.IsCurrent(partition) || (said.ErrorCode == 0 && !hasRecords && said.DivergingEpoch.Epoch < 0))
        {
            return false;
        }

        Tell(partition, said);
        if (hasRecords)
        {
            partition.Choice?.OnRecords(_zones.Now);

            // If the broker has no room for a session, the gateway's order decides which partitions get their turn.
            partition.Broker.Put(partition);
        }

        return true;
    }

    private void Tell(FetchedPartition partition, TopicAnswer.PartitionData news)
    {
        // Only the leader knows whether an offset is out of range, or the log was truncated. The client's next fetch asks it.
        if (partition.IsAtFollower && (news.ErrorCode != 0 || news.DivergingEpoch.Epoch >= 0))
        {
            partition.Choice!.OnFollowerFailed(_zones.Now);
            _unrouted.Add(partition);
            return;
        }

        partition.News = news;
        List(partition);
        if (news.ErrorCode != 0)
        {
            _unrouted.Add(partition);
        }
    }

    private void List(FetchedPartition partition)
    {
        if (!partition.IsListed)
        {
            partition.IsListed = true;
            _listed.Add(partition);
        }
    }

    private BrokerFetches BrokerAt(BrokerAddress address)
    {
        foreach (var broker in _brokers)
        {
            if (broker.Address == address)
            {
                return broker;
            }
        }

        _brokers.Add(new(address));
        return _brokers[^1];
    }
}
