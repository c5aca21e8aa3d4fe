using Federation.Control.Moves;
using Federation.Control.Regions;
using Federation.Control.Tenants.Removal;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Protocol.Contracts.Control;
using Protocol.Wire;

namespace Tests.Simulation.Homes;

/// <summary>A region's process with its control node, its links, its gateway and operators' commands. Region control and the links' machines are production code.</summary>
internal sealed class RegionHost(HomeSimulation world, int region, int address) : RegionProcess(world, region, address)
{
    private const int AddPartitionsEveryMs = 1_000;

    private readonly Dictionary<RegionHost, LinkStream> _streams = [];
    private RegionLink[] _links = [];
    private HomeReconciler _reconciler = null!;
    private HomeMoves _moves = null!;
    private RemoteHomes _homes = RemoteHomes.None;
    private AcknowledgedEnds _acknowledged = new();
    private object? _topics;

    public RegionBroker Broker => World.Brokers[Region];

    /// <summary>The epoch in which the node leads the control quorum, as far as it knows; null if it does not.</summary>
    public int? LeadingEpoch { get; set; }

    /// <summary>Whether no task is blocked, and all mirrors follow their home.</summary>
    public bool IsCalm => _reconciler.Troubles.Count == 0 && Mirrors.All(static mirror => mirror.State is MirrorState.Following or MirrorState.CatchingUp);

    private IEnumerable<PartitionMirrorStatus> Mirrors => _links.SelectMany(static link => link.Status);

    public override string ToString() => $"the control node of {Id}";

    public string Describe() =>
        $"{this}{(IsRunning ? "" : IsUp ? " (frozen)" : " (down)")}: ledger version {Version}, {string.Join("; ", _reconciler.Troubles.Values)}\n  " + string.Join("\n  ", Mirrors);

    public override void Start()
    {
        Begin();
        (LeadingEpoch, _topics, _acknowledged) = (null, null, new());
        _streams.Clear();
        _links = [.. World.Hosts.Where(host => host != this).Select(source => new RegionLink(this, source))];
        Ledger.Changed += OnLedgerChanged;
        OnLedgerChanged();

        // These end with the process, because its timers and calls do.
        var cluster = new RegionCluster(this);
        _moves = new HomeMoves(Ledger, new PeerMirrors(PeerOf), Clock);
        _reconciler = new HomeReconciler(Id, Ledger, cluster, Clock, World.Notes, PeerOf);
        _ = new ForkSettler(Id, Ledger, cluster, PeerOf, Clock, World.Notes);
        _ = new SkippedRecordsReader(Id, Ledger, cluster, Clock, World.Notes);
        _ = new RegionLease(Id, Ledger, cluster, PeerOf, Clock, World.Notes);
        _ = new AutomaticFailover(Ledger, () => LeadingEpoch, _moves, Clock, World.Notes);
        _ = new TenantSweeper(new(Ledger, Clock) { Region = Id, SweepTenant = (_, cancel) => cluster.SweepAsync(cancel), Logger = World.Notes });
        AddPartitions();
    }

    public override void Learn(int version)
    {
        if (World.Control.Leader != Region)
        {
            LeadingEpoch = null;
        }

        base.Learn(version);
    }

    /// <summary>A region opens a stream to this one. It replaces the earlier one.</summary>
    public void Accept(RegionHost destination, LinkStream stream)
    {
        if (_streams.TryGetValue(destination, out var earlier))
        {
            earlier.Break();
            World.Events.Add("link opened again");
        }

        _streams[destination] = stream;
    }

    /// <summary>The partition's leader epoch in the gateway's metadata; null if the gateway does not answer, or the region does not have the partition.</summary>
    public int? AnnouncedEpoch(SimulatedTopic topic, int partition) => IsRunning && Broker.IsRunning ? topic.ReplicaIn(Broker)?.Find(partition)?.AnnouncedEpoch : null;

    /// <summary>Forwards a write to the topic's home, as a gateway does.</summary>
    public void Produce(SimulatedTopic topic, int partition, byte[] batch, Action<ErrorCode, int> respond)
    {
        var forwarded = _homes.Find(topic.Image.ClusterName, Guid.Empty);
        var broker = World.Brokers[Array.IndexOf(HomeSimulation.Regions, forwarded?.Home ?? Id)];
        var life = Life;
        World.Send(Address, broker.Address, () => broker.Produce(topic, partition, batch, (error, offset, leaderEpoch) => World.Send(
            broker.Address, Address, () => World.Run(this, life, () => Answered(error, offset, leaderEpoch)))));

        void Answered(ErrorCode error, long offset, int leaderEpoch)
        {
            if (forwarded is { HomeId: { } topicId } && error == ErrorCode.None)
            {
                _acknowledged.Note(new(topicId, partition, forwarded.HomeSince, offset + 1));
            }

            respond(error == ErrorCode.PolicyViolation ? ErrorCode.NotLeaderOrFollower : error, leaderEpoch);
        }
    }

    /// <summary>An operator's command. If it fails, the operator sees an error.</summary>
    public Task ExecuteAsync(FederationCommand command) => TryAsync(Ledger.ExecuteAsync(command).AsTask());

    /// <summary>`fed topic move` or `fed failover`.</summary>
    public Task MoveAsync(MoveBody body) => TryAsync(_moves.MoveAsync(body, CancellationToken.None));

    /// <summary>The region's report to other regions.</summary>
    public RegionReport Report()
    {
        _acknowledged.Keep(_homes);
        return new([.. Mirrors], new Dictionary<string, string?>(), []) { Gateways = new([.. _acknowledged.All], []) };
    }

    /// <summary>What the region's health checks say about its topics.</summary>
    public IEnumerable<Finding> Findings()
    {
        var (image, mirrors) = (Ledger.Image, Mirrors.ToList());
        var unready = image.Topics.Values.Where(topic => topic.Home == Id)
            .ToDictionary(static topic => topic.ClusterName, topic => MissingTopicChecks.WhyNotInHome(topic, Broker.Partitions.FindTopic(topic.ClusterName)?.Id));
        return MirrorChecks.Of(mirrors, image)
            .Concat(MissingTopicChecks.Of(Id, image, mirrors, Broker.Partitions.Topics.Select(static topic => topic.Name).ToHashSet(), image))
            .Concat(TopicChecks.OfUnready(unready, image))
            .Select(finding => finding.In(Id));
    }

    private static async Task TryAsync(Task request)
    {
        try
        {
            await request;
        }
        catch (IOException)
        {
        }
    }

    /// <summary>The region's TopicReconciler is not simulated, because it speaks the Kafka protocol. Of its work, running topics need only this.</summary>
    private void AddPartitions()
    {
        foreach (var topic in Ledger.Image.Topics.Values)
        {
            if (topic is { HomeId: { } id } && topic.Home == Id && Broker.Partitions.FindTopic(id)?.Partitions.Count < topic.Partitions)
            {
                World.Send(Address, Broker.Address, () => Broker.AddPartitions(id, topic.Partitions));
            }
        }

        After(AddPartitionsEveryMs, AddPartitions);
    }

    private void OnLedgerChanged()
    {
        if (ReferenceEquals(_topics, Ledger.Image.Topics))
        {
            return;
        }

        _topics = Ledger.Image.Topics;
        _homes = RemoteHomes.Of(Ledger.Image, Id);
        foreach (var link in _links)
        {
            link.OnImage(Ledger.Image);
        }

        foreach (var stream in _streams.Values)
        {
            stream.OnImage(Ledger.Image);
        }
    }
}
