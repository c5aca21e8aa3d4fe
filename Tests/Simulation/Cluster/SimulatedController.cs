using Broker.Core.Controllers;
using Broker.Core.Metadata;
using Broker.Node.Cluster;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Simulation.Storage;

namespace Tests.Simulation.Cluster;

/// <summary>
/// The cluster's controller: the production ledger and <see cref="ControllerMachine"/>, on a node that is no broker. While a new controller is elected, brokers get no response.
/// The quorum behind it has a simulation of its own.
/// </summary>
internal class SimulatedController(ClusterSimulation world)
{
    private const int ProbeLimitMs = 500;

    private readonly ClusterLedger _ledger = new();
    private readonly ControllerMachine _machine = new(TimeSpan.FromMilliseconds(world.Times.SessionMs));
    private long _isBackAtMs;

    protected ClusterSimulation World => world;

    /// <summary>The machine of the node that leads the metadata log. Only valid while there is one.</summary>
    protected virtual ControllerMachine Leader => _machine;

    /// <summary>The metadata log.</summary>
    public List<ClusterRecord> Records { get; } = [];

    /// <summary>The metadata after each command, oldest first.</summary>
    public List<ClusterImage> Images { get; } = [ClusterImage.Empty];

    public ClusterImage Image => Images[^1];

    /// <summary>A new controller is being elected.</summary>
    public virtual bool IsAway => world.NowMs < _isBackAtMs;

    /// <summary>Decides a broker's command. Null: there is no answer.</summary>
    public byte[]? Execute(byte[] json) => IsAway ? null : ClusterJson.Write(Decide(Leader.Complete(ClusterJson.ReadCommand(json), world.Now)));

    /// <summary>Answers a heartbeat. Null: there is no answer.</summary>
    public byte[]? Hear(byte[] bytes, object connection)
    {
        var heartbeat = new ControllerInput.Heartbeat(Image, MessageBytes.Read<BrokerHeartbeatRequest>(bytes, MessageBytes.HeartbeatVersion), connection);
        return !IsAway && Step(Leader, heartbeat) is [.., ControllerEffect.Answer answer] ? MessageBytes.Write(answer.Response, MessageBytes.HeartbeatVersion) : null;
    }

    /// <summary>A broker's connection has closed.</summary>
    public void Disconnect(int broker, object connection)
    {
        if (!IsAway)
        {
            Step(Leader, new ControllerInput.Disconnected(broker, connection));
        }
    }

    /// <summary>Another node becomes the controller, which takes some time. It has heard from no broker yet.</summary>
    public void Change()
    {
        _isBackAtMs = world.NowMs + 100 + world.Random.Next(1_000);
        TickMachines();
    }

    /// <summary>Moves leadership back to the preferred leaders.</summary>
    public void MoveLeaders()
    {
        if (!IsAway)
        {
            Decide(new ClusterCommand.ElectLeaders(ElectionKind.Preferred, null));
        }
    }

    /// <summary>
    /// Moves a partition to two or three random brokers, whether or not they have it already, or cancels its current move. Returns whether the ledger accepted this.
    /// </summary>
    public bool MoveReplicas(string topic, int partition)
    {
        if (IsAway)
        {
            return false;
        }

        int[] replicas = [.. world.Brokers.Select(static broker => broker.Id).OrderBy(_ => world.Random.NextBits()).Take(2 + world.Random.Next(2))];
        var move = new PartitionMove(topic, partition, world.Random.Chance(0.1) ? null : replicas);
        return Decide(new ClusterCommand.ReassignPartitions([move], AllowsOtherFactor: true)) is ClusterReply.Operations { Results: [{ Error: ErrorCode.None }] };
    }

    /// <summary>Ticks at intervals from now on. Creates the topics once all brokers are unfenced.</summary>
    public void Tick()
    {
        world.After((int)ControllerMachine.Interval.TotalMilliseconds, Tick);
        TickMachines();
        if (!IsAway && Image.Topics.IsEmpty && world.Brokers.All(broker => Image.IsActive(broker.Id)))
        {
            CreateTopics();
        }
    }

    protected virtual void TickMachines() => Step(_machine, new ControllerInput.Tick(Image, IsAway ? -1 : world.Brokers.Count, !IsAway, BalanceSeconds: null));

    /// <summary>Steps a machine. Its commands take some time, and fail if its node no longer leads the metadata log by then.</summary>
    protected IReadOnlyList<ControllerEffect> Step(ControllerMachine machine, ControllerInput input)
    {
        var outbox = new Outbox<ControllerEffect>();
        machine.Step(input, world.Now, outbox);
        foreach (var decide in outbox.Effects.OfType<ControllerEffect.Decide>())
        {
            world.After(world.Random.Next(20), () =>
            {
                if (!IsAway && machine == Leader)
                {
                    Decide(decide.Command);
                }

                Step(machine, new ControllerInput.Decided(decide.Command));
            });
        }

        foreach (var probe in outbox.Effects.OfType<ControllerEffect.Probe>())
        {
            // A machine without power does not answer, and neither does one that is cut off.
            var isReached = false;
            world.Send(ClusterSimulation.Controllers, probe.NodeId, () => isReached = world.Brokers[probe.NodeId].IsUp);
            world.After(ProbeLimitMs, () =>
            {
                if (!isReached)
                {
                    Step(machine, new ControllerInput.Unreachable(probe.NodeId, probe.BrokerEpoch));
                }
            });
        }

        return outbox.Effects;
    }

    private void CreateTopics()
    {
        // Segments are closed every few seconds.
        KeyValuePair<string, string?>[] configs =
            [new("min.insync.replicas", $"{world.MinInSync}"), new("segment.ms", "5000"), new("index.interval.bytes", "200"), new("retention.ms", "-1")];
        KeyValuePair<string, string?>[] keyed = world.Compaction is null ? configs : [.. configs, .. CompactionHistory.Configs!];
        var reply = Decide(new ClusterCommand.CreateTopics(
            [
                new NewTopic(ClusterSimulation.Records, -1, -1, [.. Enumerable.Range(0, ClusterSimulation.Partitions).Select(Place)], keyed),
                new NewTopic(TopicNames.ConsumerOffsets, -1, -1, [Place(0)], keyed),
                new NewTopic(ClusterSimulation.Mirror, -1, -1, [Place(0)], configs, new MirrorOrigin("home", ModelLink.FencingEpoch)),
            ],
            ValidateOnly: false,
            world.Random.NextBits()));
        Invariant.Require("A1", reply is ClusterReply.Topics { Results: var results } && results.All(static topic => topic.Error == ErrorCode.None), $"no topics: {reply}");
    }

    private PartitionAssignment Place(int partition) => new(partition, [.. Enumerable.Range(partition, 3).Select(id => id % world.Brokers.Count)]);

    private ClusterReply Decide(ClusterCommand command)
    {
        var decision = _ledger.Decide(command, world.Now);
        foreach (var record in decision.Records)
        {
            _ledger.Apply(record);
            Records.Add(record);
        }

        if (decision.Records.Count > 0)
        {
            Images.Add(_ledger.Image);
            ClusterChecks.MetadataChanged(_ledger.Image);
        }

        return decision.Reply;
    }
}
