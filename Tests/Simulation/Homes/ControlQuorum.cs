using Federation.Core.Homes;

namespace Tests.Simulation.Homes;

/// <summary>
/// The control ledger of the three regions: the production rules behind a quorum that always agrees. The production quorum has simulations of its own. Only a leader that
/// reaches a second node accepts commands. The other nodes learn of them later.
/// </summary>
internal sealed class ControlQuorum(HomeSimulation world)
{
    private const int TickMs = 100;
    private const int ElectionMs = 1_500;

    private readonly FederationLedger _ledger = new();
    private readonly long[] _sentAtMs = new long[2 * HomeSimulation.Regions.Length];
    private int _epoch;
    private long _heardAtMs;

    /// <summary>The ledger after each command, oldest first.</summary>
    public List<FederationImage> Images { get; } = [FederationImage.Empty];

    public int Version => Images.Count - 1;

    public int Leader { get; private set; }

    public bool HasLeader => world.Hosts[Leader].LeadingEpoch == _epoch && IsInTouch(world.Hosts[Leader]);

    public FederationImage Image => _ledger.Image;

    /// <summary>Creates topics in the ledger, and on the clusters of their homes.</summary>
    public void CreateTopics(FederationCommand[] commands)
    {
        foreach (var region in HomeSimulation.Regions)
        {
            Decide(new FederationCommand.JoinRegion(region));
        }

        Array.ForEach(commands, create => Decide(create));
        foreach (var topic in Image.Topics.Values)
        {
            _ledger.Return(Image with { Topics = Image.Topics.SetItem(topic.ClusterName, topic with { Bug = world.Bug }) });
            Decide(new FederationCommand.NoteHome(HomeSimulation.Tenant, topic.Name, world.BrokerOf(topic.Home).CreateTopic(topic)));
        }
    }

    /// <summary>Does what `fed control recover --from` does. No process may run.</summary>
    public void Restore(int version)
    {
        _ledger.Return(RepairRules.AfterRestore(Images[version]));
        Images.Add(Image);
        Array.ForEach(world.Topics, topic => topic.Take(null, Image));
    }

    /// <summary>Begins when all control nodes run.</summary>
    public void Start()
    {
        Elect(world.Hosts[world.Random.Next(world.Hosts.Length)]);
        Tick();
    }

    /// <summary>Decides a command on the node that leads. Without a majority there is no answer, and the caller asks again.</summary>
    public void Execute(RegionHost node, FederationCommand command, Action<(FederationReply Reply, int Version)> respond)
    {
        if (node.Region == Leader && HasLeader)
        {
            var version = Version;
            var reply = Decide(command);
            if (Version > version)
            {
                node.Learn(Version);
                Array.ForEach(world.Processes, Replicate);
            }

            respond((reply, Version));
        }
    }

    /// <summary>Decides a command of an operator who reaches the leader at once; null if there is no leader.</summary>
    public FederationReply? TryExecute(FederationCommand command)
    {
        FederationReply? reply = null;
        Execute(world.Hosts[Leader], command, answer => reply = answer.Reply);
        return reply;
    }

    private FederationReply Decide(FederationCommand command)
    {
        var (records, reply) = _ledger.Decide(command, world.Hosts[Leader].Clock.Now);
        foreach (var record in records)
        {
            _ledger.Apply(record);
            if (record is FederationRecord.OfRemoval)
            {
                world.Events.Add(record is FederationRecord.FormerMirrorChanged changed ? $"former mirror {changed.State}" : record.GetType().Name);
            }

            if (record is FederationRecord.OfTenant tenant)
            {
                new TenantReuse(world).Changed(tenant);
            }

            Array.ForEach(world.Topics, topic => topic.Take(record, Image));
        }

        world.Bundle?.Decided(command, records);
        if (records.Count > 0)
        {
            Images.Add(_ledger.Image);
        }
        else if (command is FederationCommand.FailOverTopic { Lease: not null } && reply.Error != FederationError.None)
        {
            world.Events.Add("automatic failover refused");
        }

        return reply;
    }

    private void Tick()
    {
        world.After(TickMs, Tick);
        world.ThrowIfFailed();
        if (HasLeader)
        {
            _heardAtMs = world.NowMs;
            world.Hosts[Leader].Learn(Version);
            Array.ForEach(world.Processes, Replicate);
        }
        else if (world.NowMs - _heardAtMs > ElectionMs && world.Hosts.Where(IsInTouch).ToList() is { Count: > 0 } candidates)
        {
            Elect(candidates[world.Random.Next(candidates.Count)]);
        }
    }

    /// <summary>The new leader has every record that is committed. The old leader learns of it later.</summary>
    private void Elect(RegionHost node)
    {
        (Leader, _heardAtMs) = (node.Region, world.NowMs);
        node.LeadingEpoch = ++_epoch;
        node.Learn(Version);
        world.Note($"{node} leads the control quorum in epoch {_epoch}");
    }

    /// <summary>Whether a majority of the control nodes is connected to this one.</summary>
    private bool IsInTouch(RegionHost node) => node.IsRunning && Array.Exists(world.Hosts, other =>
        other != node && other.IsRunning && world.IsConnected(node.Address, other.Address) && world.IsConnected(other.Address, node.Address));

    /// <summary>Sends the newest version to a node. If it gets lost, the next tick sends it again.</summary>
    private void Replicate(RegionProcess node)
    {
        if (node == world.Hosts[Leader] || node.Version == Version || world.NowMs < _sentAtMs[node.Address])
        {
            return;
        }

        var delayMs = world.Random.Next(node.MaxLagMs);
        _sentAtMs[node.Address] = world.NowMs + delayMs + 1;
        world.After(delayMs, () =>
        {
            var version = Version;
            world.Send(world.Hosts[Leader].Address, node.Address, () => node.Learn(version));
        });
    }
}
