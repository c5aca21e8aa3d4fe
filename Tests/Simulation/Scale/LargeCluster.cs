using Broker.Core.Configs;
using Broker.Core.Controllers;
using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Metadata;
using Broker.Node.Partitions;
using Hosting;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Simulation.Cluster;
using Tests.Simulation.Storage;

namespace Tests.Simulation.Scale;

/// <summary>
/// A cluster with many brokers and partitions, but without records. The controller, the metadata log and broker 1 are production code. The other brokers do the same work as
/// broker 1, so they only send heartbeats and ISR changes. A tenth of the partitions are in one topic, and the others in topics of ten.
/// </summary>
internal sealed class LargeCluster
{
    public const string Controller = "controller";
    public const string Broker = "each broker";
    public const int TopicPartitions = 10;

    private const int Racks = 3;
    private const int MaxWaitMs = 60_000;
    private static readonly StaticBrokerConfigs Configs = StaticBrokerConfigs.Default;

    private readonly ControllerMachine _controller = new(TimeSpan.FromSeconds(3));
    private readonly SimulatedClock _time = new();
    private readonly Clock _clock;
    private readonly Prng _random = new(1);
    private readonly Guid _incarnation;
    private readonly ErrorLog _errors = new();
    private readonly PartitionFollower _follower;
    private readonly IsrCounts _isrCounts = new(Configs.NodeId);
    private readonly SortedSet<int> _running = [];

    public LargeCluster(int brokers, int partitions)
    {
        (_clock, _incarnation) = (new(_time), _random.NextGuid());
        (Partitions, _follower) = NewBroker();
        for (var id = 1; id <= brokers; id++)
        {
            Register(id);
        }

        RunUntil(() => _running.All(Image.IsActive));
        CreateTopic("large", partitions / 10);
        for (var i = 0; i < (partitions - (partitions / 10)) / TopicPartitions; i++)
        {
            CreateTopic($"tenant-{i}.orders", TopicPartitions);
        }

        // An open log has the state machine of its replica.
        foreach (var topic in Image.Topics.Values)
        {
            Assert.All(Enumerable.Range(0, topic.PartitionCount).Where(i => topic.Partitions[i].Replicas.Contains(Configs.NodeId)), i => Assert.True(Partitions.Find(topic.Id, i)!.HasLog));
        }
    }

    public CostMeter Meter { get; } = new();

    public LedgerPair<ClusterCommand, ClusterRecord, ClusterReply, ClusterImage> Ledger { get; } = new(static () => new ClusterLedger(), new ClusterLedgerCodec(Configs));

    /// <summary>Those of broker 1.</summary>
    public PartitionTable Partitions { get; }

    /// <summary>The metadata as broker 1 has it.</summary>
    public ClusterImage Image => Ledger.Follower.Image;

    public void CreateTopic(string name, int partitions)
    {
        var topic = new NewTopic(name, partitions, 3, [], [new("min.insync.replicas", "2")]);
        Assert.True(Execute(new ClusterCommand.CreateTopics([topic], ValidateOnly: false, _random.NextBits())) is ClusterReply.Topics { Results: [{ Error: ErrorCode.None }] });
    }

    public void SetMinInSync(string topic, int replicas)
    {
        var changes = new ConfigChanges((sbyte)ConfigResourceType.Topic, topic, [new("min.insync.replicas", 0, $"{replicas}")]);
        Assert.True(Execute(new ClusterCommand.AlterConfigs([changes], ValidateOnly: false)) is ClusterReply.Configs { Results: [{ Error: ErrorCode.None }] });
    }

    /// <summary>The last follower of a topic's first partition leaves the ISR, or returns to it.</summary>
    public void ChangeIsr(string name)
    {
        var topic = Image.Find(name)!;
        var replicas = topic.Partitions[0].Replicas;
        AlterIsrs(topic.Partitions[0].Leader, [(topic, 0, topic.Partitions[0].InSync == replicas ? replicas.Without(replicas[^1]) : replicas)]);
    }

    /// <summary>A broker's heartbeats stop. Returns when the controller has fenced it.</summary>
    public void Lose(int broker)
    {
        _running.Remove(broker);
        RunUntil(() => !Image.IsActive(broker));
    }

    /// <summary>The broker starts again, joins its ISRs, and gets its leaderships back.</summary>
    public void Return(int broker)
    {
        Register(broker);
        RunUntil(() => Image.IsActive(broker));
        var behind = Image.Topics.Values.SelectMany(static topic => topic.Partitions.Select((partition, index) => (Topic: topic, Index: index, State: partition)))
            .Where(partition => partition.State.Replicas.Contains(broker)).ToLookup(static partition => partition.State.Leader);
        foreach (var led in behind)
        {
            AlterIsrs(led.Key, led.Select(static partition => (partition.Topic, partition.Index, partition.State.Replicas)));
        }

        Execute(new ClusterCommand.ElectLeaders(ElectionKind.Preferred, null));
    }

    /// <summary>The controller writes a snapshot, and a broker starts from it. Returns the snapshot and that broker's state.</summary>
    public (ReadOnlyMemory<byte> Snapshot, ClusterImage Image, PartitionTable Partitions) StartFromSnapshot()
    {
        var (snapshot, image, (partitions, follower)) = (ReadOnlyMemory<byte>.Empty, ClusterImage.Empty, NewBroker());
        Meter.Run(Controller, () => snapshot = Ledger.WriteSnapshot(Ledger.Leader.Image));
        Meter.Run(Broker, () => follower.Apply(ClusterImage.Empty, image = Ledger.ReadSnapshot(snapshot), []));
        return (snapshot, image, partitions);
    }

    private (PartitionTable Partitions, PartitionFollower Follower) NewBroker()
    {
        var partitions = new PartitionTable(new(CrashingDisk.Root, FlushMode.Batch, _clock, _errors, Storage: new CrashingDisk()) { FlusherThreads = 0 });
        return (partitions, new(partitions, Configs, _incarnation, _errors));
    }

    private void Register(int id)
    {
        var (incarnation, directory) = (id == Configs.NodeId ? _incarnation : _random.NextGuid(), Image.Brokers.GetValueOrDefault(id)?.DirectoryId ?? _random.NextGuid());
        var broker = new BrokerRegistration("large", id, incarnation, directory, [new("PLAINTEXT", $"broker-{id}.example", 9092)], $"rack-{id % Racks}");
        Assert.True(Execute(new ClusterCommand.RegisterBroker(broker, KeptRecords: true, IsOtherAlive: false)) is ClusterReply.Registered { Error: ErrorCode.None });
        _running.Add(id);
    }

    private void AlterIsrs(int leader, IEnumerable<(TopicImage Topic, int Index, NodeList InSync)> wanted)
    {
        var changes = wanted.Select(change => new PartitionChange(
            change.Topic.Id,
            change.Index,
            Image.LeaderEpochOf(change.Topic, change.Index),
            change.Topic.Partitions[change.Index].PartitionEpoch,
            [.. change.InSync.Select(id => new InSyncReplica(id, Image.Brokers[id].BrokerEpoch))]));
        var reply = Assert.IsType<ClusterReply.Partitions>(Execute(new ClusterCommand.AlterPartitions(leader, Image.Brokers[leader].BrokerEpoch, [.. changes])));
        Assert.Equal([ErrorCode.None], reply.Results.Select(static result => result.Error).Distinct());
    }

    private void RunUntil(Func<bool> isDone)
    {
        for (var endMs = _time.NowMs + MaxWaitMs; !isDone(); _time.NowMs += (long)ControllerMachine.Interval.TotalMilliseconds)
        {
            Assert.True(_time.NowMs < endMs, "the controller does not act");
            Step(new ControllerInput.Tick(Ledger.Leader.Image, LeaderId: 0, IsLeader: true, BalanceSeconds: null));
            foreach (var id in _running.Where(_ => _time.NowMs % 500 == 0))
            {
                var heartbeat = new BrokerHeartbeatRequest { BrokerId = id, BrokerEpoch = Image.Brokers[id].BrokerEpoch, CurrentMetadataOffset = Image.Version };
                Step(new ControllerInput.Heartbeat(Ledger.Leader.Image, heartbeat, id));
            }
        }
    }

    private void Step(ControllerInput input)
    {
        var outbox = new Outbox<ControllerEffect>();
        Meter.Run(Controller, () => _controller.Step(input, _clock.Now, outbox));
        foreach (var decide in outbox.Effects.OfType<ControllerEffect.Decide>())
        {
            Execute(decide.Command);
            Step(new ControllerInput.Decided(decide.Command));
        }
    }

    private ClusterReply Execute(ClusterCommand command)
    {
        (ClusterReply Reply, byte[] Entry) decided = (null!, []);
        Meter.Run(Controller, () => decided = Ledger.Decide(command, _clock.Now));
        Meter.Run(Broker, () =>
        {
            var (before, records) = (Image, Ledger.Follow(decided.Entry));
            _follower.Apply(before, Image, records);
            _isrCounts.Apply(before, Image, records);
        });
        Assert.Null(_errors.First);
        return decided.Reply;
    }
}
