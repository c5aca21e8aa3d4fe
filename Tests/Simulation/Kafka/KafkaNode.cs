using Federation.Clusters;
using Federation.Control.Ledger;
using Federation.Control.Moves;
using Federation.Control.Regions;
using Federation.Core.ApacheKafka;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Hosting;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Tests.Simulation.Kafka;

/// <summary>
/// A process of a region on Apache Kafka, with a gateway and links. The region's first one is also its control node. Region control, the links' machines and the gateway's
/// fence are production code.
/// </summary>
internal sealed class KafkaNode : SimulatedProcess, IControlLedger
{
    public const int AnswerLimitMs = 1_000;

    private readonly int _maxLagMs;
    private KafkaPeer[] _peers = [];
    private KafkaLink[] _links = [];
    private HomeReconciler? _reconciler;
    private HomeMoves _moves = null!;
    private int _version;

    public KafkaNode(KafkaSimulation world, int region, int address)
    {
        (World, Region, Address, Clock) = (world, region, address, new(new NodeTime(this)));
        _maxLagMs = 1 + world.Random.Next(world.Random.Chance(0.3) ? 1_000 : 50);
    }

    public event Action? Changed;

    public KafkaSimulation World { get; }

    public int Region { get; }

    public RegionId Id => KafkaSimulation.Regions[Region];

    public int Address { get; }

    public Clock Clock { get; }

    public bool IsControl => Address == Region;

    public bool IsRunning => IsUp && World.NowMs >= PausedUntilMs;

    /// <summary>Whether it mirrors records. Two processes of a region do so while one takes over from the other.</summary>
    public bool HasLinks { get; set; }

    public FederationImage Image => World.Images[_version];

    public WriteFence Fence { get; private set; } = null!;

    public ClusterReplicas Replicas { get; private set; } = null!;

    public IEnumerable<PartitionMirrorStatus> Mirrors => _links.SelectMany(static link => link.Status);

    /// <summary>What `fed status` shows about the region's mirrors and tasks.</summary>
    public IEnumerable<string> Problems =>
        MirrorChecks.Of([.. Mirrors], Image).Select(static finding => $"{finding}").Concat(_reconciler!.Troubles.Values).Concat(_reconciler.MissingMirrors.Values);

    public override string ToString() => $"process {Address} of {Id}";

    public void Start()
    {
        (IsUp, Life, Changed, _version) = (true, Life + 1, null, Math.Max(_version, World.FirstVersion));
        var cluster = new ModelCluster(this);
        (Fence, Replicas) = (new(this), new(Id, this, cluster, Clock));
        _peers = [.. World.Controls.Select(node => new KafkaPeer(this, node))];
        _links = HasLinks ? [.. World.Controls.Where(source => source.Region != Region).Select(source => new KafkaLink(this, source))] : [];
        if (IsControl)
        {
            // These end with the process, because its timers and calls do.
            _moves = new(this, new PeerMirrors(PeerOf), Clock);
            _reconciler = new(Id, this, cluster, Clock, World.Notes, PeerOf);
            _ = new ForkSettler(Id, this, cluster, PeerOf, Clock, World.Notes);
        }

        Follow();
    }

    public void Crash() => (IsUp, PausedUntilMs) = (false, 0);

    public IRegionPeer PeerOf(RegionId region) => _peers[Array.IndexOf(KafkaSimulation.Regions, region)];

    /// <summary>Runs an action later, unless the process ends before.</summary>
    public void After(int delayMs, Action action)
    {
        var life = Life;
        World.After(delayMs, () => World.Run(this, life, action));
    }

    /// <summary>Calls another process. Throws <see cref="IOException"/> if there is no answer in time. If the caller ends, it never continues.</summary>
    public Task<T> CallAsync<T>(int to, Action<Action<T>> serve, int limitMs = AnswerLimitMs, int delayMs = 0)
    {
        var (answer, life) = (new TaskCompletionSource<T>(), Life);
        World.After(delayMs, () => World.Send(Address, to, () => serve(result => World.Send(to, Address, () => World.Run(this, life, () => answer.TrySetResult(result))))));
        After(limitMs, () => _ = answer.Task.IsCompleted || answer.TrySetException(new IOException($"{to} does not answer")));
        return answer.Task;
    }

    /// <summary>Lets the region's cluster do something. That may happen long after the call has failed, also after the end of this process.</summary>
    public Task<T> AskKafkaAsync<T>(Func<KafkaModel, T> ask, int? region = null, bool mayBeLate = false)
    {
        var cluster = World.Clusters[region ?? Region];
        return CallAsync<T>(cluster.Address, respond => respond(ask(cluster.Model)), delayMs: mayBeLate ? World.ChooseDelayMs() : 0);
    }

    /// <summary>Sends a procedure's request. As on a socket, its bytes are copied at once.</summary>
    public Task<object> SendAsync(KafkaCall call, Action? carriedOut = null)
    {
        var isAppend = call is KafkaCall<Protocol.Wire.Messages.WriteTxnMarkersRequest, Protocol.Wire.Messages.WriteTxnMarkersResponse>;
        if (call is KafkaCall<Protocol.Wire.Messages.ProduceRequest, Protocol.Wire.Messages.ProduceResponse> { Request.TopicData: [{ PartitionData: [var partition] }] })
        {
            (partition.Records, isAppend) = (new(partition.Records.Memory.ToArray()), true);
        }

        // No request is delayed for as long as an operator needs to delete the topic.
        var before = World.Clusters[Region].Deletions;
        return AskKafkaAsync(
            model =>
            {
                var answer = isAppend && World.Clusters[Region].Deletions != before ? call.SendWith(new KafkaModel(World.Random, static () => 0)) : call.SendWith(model);
                carriedOut?.Invoke();
                return answer;
            },
            mayBeLate: isAppend);
    }

    public async ValueTask<FederationReply> ExecuteAsync(FederationCommand command, CancellationToken cancel = default)
    {
        var (reply, version) = await CallAsync<(FederationReply, int)>(KafkaSimulation.Ledger, respond => respond((World.Decide(command), World.Images.Count - 1)));
        Learn(version);
        return reply;
    }

    /// <summary>`fed topic move` or `fed failover`. If it fails, the operator sees an error.</summary>
    public async Task MoveAsync(MoveBody body)
    {
        try
        {
            await _moves.MoveAsync(body, CancellationToken.None);
        }
        catch (IOException)
        {
        }
    }

    /// <summary>Changes of the ledger arrive late, and not at all while the process is cut off.</summary>
    private void Follow()
    {
        if (World.IsConnected(KafkaSimulation.Ledger, Address))
        {
            Learn(World.Images.Count - 1);
        }

        After(20 + World.Random.Next(_maxLagMs), Follow);
    }

    private void Learn(int version)
    {
        if (version > _version)
        {
            _version = version;
            Changed?.Invoke();
        }
    }

    /// <summary>Its timers end with the process, and wait while it is frozen.</summary>
    private sealed class NodeTime(KafkaNode node) : TimeProvider
    {
        public override long TimestampFrequency => 1_000;

        public override long GetTimestamp() => node.World.NowMs;

        public override DateTimeOffset GetUtcNow() => node.World.Clock.GetUtcNow();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = new SimulatedTimer((delay, action) => node.After((int)Math.Clamp(Math.Ceiling(delay.TotalMilliseconds), 1, 1_000_000), action), () => callback(state));
            timer.Change(dueTime, period);
            return timer;
        }
    }
}
