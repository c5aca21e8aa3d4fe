using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Clients;

namespace Tests.Simulation.Federated.Following;

/// <summary>
/// Finds its brokers as client libraries do. It asks its seed or any broker of the last metadata, and sends each request to the leader or
/// the coordinator that it was told. Like the Java client, it ignores a leader whose epoch is lower than one that it has seen.
/// </summary>
internal sealed class FollowingClient(World world, Followers followers, Prng random) : KafkaClient(world, followers.Seed)
{
    private const int MetadataMaxAgeMs = 15_000;
    private const int IdleMs = 15_000;
    private const sbyte Group = 0;
    private const sbyte Transaction = 1;

    private readonly Dictionary<Machine, KafkaClient> _connections = [];
    private readonly Dictionary<(string Topic, int Partition), Leader> _leaders = [];
    private readonly Dictionary<(sbyte Type, string Key), Machine> _coordinators = [];
    private readonly SortedSet<string> _topics = new(StringComparer.Ordinal);
    private Dictionary<int, Machine> _brokers = [];
    private long _refreshesMs;
    private long _usedMs;

    /// <summary>The gateway of its last request, as it was when that request was sent.</summary>
    public GatewayView Last { get; private set; } = null!;

    public override async Task<int> LeaderEpochAsync(string topic, int partition) => await LeaderAsync(topic, partition) is null
        ? throw new RequestFailedException(ApiKey.Metadata, ErrorCode.LeaderNotAvailable)
        : _leaders[(topic, partition)].Epoch;

    /// <summary>What a restart of the application does.</summary>
    public void ForgetEpochs() => _leaders.Clear();

    /// <summary>A library asks for the brokers when one closes a connection, also while its application is idle.</summary>
    public async Task WatchConnectionsAsync()
    {
        for (var usedMs = _usedMs; ; usedMs = _usedMs)
        {
            await Task.Delay(IdleMs);
            if (usedMs != _usedMs || !_connections.Values.Any(static connection => connection.IsClosed))
            {
                continue;
            }

            using var probe = Connect(AnyBroker());
            var answer = await probe.SendAsync<MetadataRequest, MetadataResponse>(new() { Topics = [] }, 12);
            if (usedMs == _usedMs && answer is { Brokers.Count: > 0 })
            {
                _brokers = BrokersOf(answer);
                _coordinators.Clear();
            }
        }
    }

    public override void Dispose()
    {
        _connections.Values.ToList().ForEach(static connection => connection.Dispose());
        base.Dispose();
    }

    public override async Task<TResponse?> SendAsync<TRequest, TResponse>(TRequest request, short version)
        where TResponse : class
    {
        if (await BrokerForAsync(request) is not { } broker)
        {
            return null;
        }

        if (!_connections.TryGetValue(broker, out var connection))
        {
            _connections[broker] = connection = Connect(broker);
        }

        (Last, _usedMs) = (new(World, broker), World.NowMs);
        return await connection.SendAsync<TRequest, TResponse>(request, version);
    }

    protected override void OnError(ApiKey? api, ErrorCode error)
    {
        Story.Detail($"a follower has got that from {Last?.Machine.Name}");
        var isOfLeader = api is ApiKey.Produce or ApiKey.Fetch or ApiKey.ListOffsets or ApiKey.OffsetForLeaderEpoch;
        if (isOfLeader || error == ErrorCode.NetworkException)
        {
            _refreshesMs = 0;
        }

        if (!isOfLeader && error is ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.NetworkException)
        {
            _coordinators.Clear();
        }
    }

    private Task<Machine?> BrokerForAsync(object request) => request switch
    {
        ProduceRequest { TopicData: [var topic] } => LeaderAsync(topic.Name, topic.PartitionData[0].Index),
        FetchRequest { Topics: [{ Partitions: [var one] } topic] } => LeaderAsync(topic.Topic, one.Partition, one.CurrentLeaderEpoch),
        OffsetForLeaderEpochRequest { Topics: [{ Partitions: [var one] } topic] } =>
            LeaderAsync(topic.Topic, one.Partition, one.CurrentLeaderEpoch),
        ConsumerGroupHeartbeatRequest one => CoordinatorAsync(Group, one.GroupId),
        JoinGroupRequest one => CoordinatorAsync(Group, one.GroupId),
        SyncGroupRequest one => CoordinatorAsync(Group, one.GroupId),
        HeartbeatRequest one => CoordinatorAsync(Group, one.GroupId),
        OffsetCommitRequest one => CoordinatorAsync(Group, one.GroupId),
        OffsetFetchRequest one => CoordinatorAsync(Group, one.GroupId),
        TxnOffsetCommitRequest one => CoordinatorAsync(Group, one.GroupId),
        InitProducerIdRequest { TransactionalId: { } id } => CoordinatorAsync(Transaction, id),
        AddPartitionsToTxnRequest one => CoordinatorAsync(Transaction, one.V3AndBelowTransactionalId),
        AddOffsetsToTxnRequest one => CoordinatorAsync(Transaction, one.TransactionalId),
        EndTxnRequest one => CoordinatorAsync(Transaction, one.TransactionalId),
        _ => Task.FromResult<Machine?>(AnyBroker()),
    };

    /// <param name="validated">The epoch in which a consumer has checked its position. It has to do that again in another one.</param>
    private async Task<Machine?> LeaderAsync(string topic, int partition, int validated = -1)
    {
        Machine? Find() => _leaders.TryGetValue((topic, partition), out var leader) ? _brokers.GetValueOrDefault(leader.Node) : null;

        _topics.Add(topic);
        if (World.NowMs >= _refreshesMs || Find() is null)
        {
            await RefreshAsync();
        }

        var isOutdated = validated >= 0 && _leaders.GetValueOrDefault((topic, partition))?.Epoch != validated;
        return isOutdated ? throw new RequestFailedException(ApiKey.Metadata, ErrorCode.FencedLeaderEpoch) : Find();
    }

    private async Task<Machine?> CoordinatorAsync(sbyte type, string key)
    {
        if (!_coordinators.ContainsKey((type, key))
            && await SendAsync<FindCoordinatorRequest, FindCoordinatorResponse>(new() { KeyType = type, CoordinatorKeys = [key] }, 4)
                is { Coordinators: [{ ErrorCode: 0 } found] })
        {
            _coordinators[(type, key)] = MachineAt(found.Host);
        }

        return _coordinators.GetValueOrDefault((type, key));
    }

    private async Task RefreshAsync()
    {
        var request = new MetadataRequest { Topics = [], AllowAutoTopicCreation = false };
        _topics.ToList().ForEach(topic => request.Topics.Add(new() { Name = topic }));
        if (await SendAsync<MetadataRequest, MetadataResponse>(request, 12) is not { Brokers.Count: > 0 } answer)
        {
            return;
        }

        _brokers = BrokersOf(answer);
        _refreshesMs = World.NowMs + MetadataMaxAgeMs;
        foreach (var topic in answer.Topics)
        {
            topic.Partitions.ForEach(one => Learn((topic.Name!, one.PartitionIndex), one.LeaderId, one.LeaderEpoch));
        }
    }

    private void Learn((string Topic, int Partition) partition, int node, int epoch)
    {
        var (known, leader) = (_leaders.GetValueOrDefault(partition), _brokers.GetValueOrDefault(node));
        Story.Detail($"{Last.Machine.Name} names {leader?.Name} for {partition} in epoch {epoch}; the follower has {known?.Epoch}");
        if (known is not null && leader is not null && known.Region != leader.Region && epoch >= known.Epoch)
        {
            Rules.Count("F3");
        }

        if (epoch >= 0 && epoch < known?.Epoch)
        {
            // Within a region, a broker's metadata may be behind. And a gateway may not know yet that the client has left.
            var hasArrived = leader?.Region == followers.Region && known.Region != leader.Region && Last.IsCurrent;
            Rules.Require(
                "F3",
                !hasArrived || Excuse.LowerEpochForFollowers.If(followers.MayBeginAgain),
                $"the leader epoch of {partition} goes down from {known.Epoch} in {known.Region} to {epoch} in {leader?.Region}");
            return;
        }

        // Without an epoch, the Java client takes the leader, and forgets the epoch that it had.
        _leaders[partition] = new(node, epoch, leader?.Region ?? _brokers.Values.First().Region);
    }

    private KafkaClient Connect(Machine broker) => new(World, broker.Region)
    {
        Server = (broker, MachineConfig.SignInPort), Software = "apache-kafka-java", Access = followers.Access, Zone = Server.Machine.Zone,
    };

    private Machine AnyBroker() => random.Pick(_brokers.Values.Append(Server.Machine));

    private Dictionary<int, Machine> BrokersOf(MetadataResponse answer) =>
        answer.Brokers.ToDictionary(static broker => broker.NodeId, broker => MachineAt(broker.Host));

    private Machine MachineAt(string host) => World.Machines.Single(machine => $"{machine.Address}" == host);

    private sealed record Leader(int Node, int Epoch, string Region);
}
