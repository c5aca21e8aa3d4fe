using Federation.Core.ApacheKafka;
using Federation.Core.Cuts;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Kernel.Machines;

namespace Tests.Simulation.Bundles;

/// <summary>A region, and the process that runs the production procedures for moves, failovers and checkpoints there. Each call is delayed, and may fail before or after its effect.</summary>
internal sealed class ModelRegion : SimulatedProcess
{
    private readonly BundleSimulation _world;
    private readonly Outbox<RegionCall> _outbox = new();
    private RegionMachine _machine = null!;
    private ReplicaChecks? _startChecks;
    private Instant? _wakeAt;

    public ModelRegion(BundleSimulation world, string name)
    {
        (_world, Id, Cluster) = (world, new(name), new(world, name));
        Coordinator = new(world, this);
    }

    public RegionId Id { get; }

    public ModelCluster Cluster { get; }

    public ModelCoordinator Coordinator { get; }

    /// <summary>Neither other regions nor the ledger can be reached. Its brokers continue to serve the clients that they have.</summary>
    public bool IsLost { get; set; }

    /// <summary>The last warning of its procedures.</summary>
    public string? Warning { get; private set; }

    /// <summary>How often its disks were replaced.</summary>
    public int Disk { get; private set; }

    /// <summary>Its brokers have started, and have not been compared with the mirrors yet.</summary>
    public bool IsHeld => Cluster.Topics.Values.Any(Holds);

    private bool IsStarting { get; set; }

    public bool Holds(ModelTopic topic) => IsStarting || _startChecks?.IsHeld(topic.Id) == true || _startChecks?.IsUncompared(topic.Id) == true;

    public bool AcceptsWrites(ModelTopic topic) => topic.Source is null && !Holds(topic);

    /// <summary>Runs steps of its brokers or their clients, which end when the disks are replaced.</summary>
    public void Spawn(IEnumerable<int> steps)
    {
        var disk = Disk;
        _world.Spawn(steps, () => disk == Disk);
    }

    /// <summary>Returns what restarts the region with the present state of its disks.</summary>
    public Action BackUp()
    {
        var (cluster, coordinator) = (Cluster.BackUp(), Coordinator.BackUp());
        return () =>
        {
            (Disk, IsStarting) = (Disk + 1, true);
            cluster();
            coordinator();
            Crash();
        };
    }

    public void Start()
    {
        (IsUp, Life, _wakeAt) = (true, Life + 1, null);
        _machine = new(Id, maxCalls: 16) { CutBug = _world.CutBug };
        _ = new ReplicaChecks(_machine, new HomeTasks(_machine, compares: true));
        _startChecks = IsHeld ? new(_machine, _world.Image) : null;
        IsStarting = false;
        _ = new BundleUpkeep(_machine);
        Step();
    }

    public void Crash() => IsUp = false;

    /// <summary>Shows the machine the ledger and the time, and the end of a call.</summary>
    public void Step(RegionCall? ended = null, object? result = null, RegionFailure? failure = null)
    {
        _machine.Step(new(_world.Image, null, ended, result, failure), _world.Now, _outbox);
        foreach (var call in _outbox.Effects)
        {
            Later(1 + _world.Random.Next(20), () => CarryOut(call));
        }

        _outbox.Clear();
        if (_machine.Deadline is { } deadline && !(_wakeAt <= deadline))
        {
            _wakeAt = deadline;
            Later(Math.Max(1, (int)Math.Ceiling((deadline - _world.Now.Monotonic).TotalMilliseconds)), () =>
            {
                _wakeAt = _wakeAt == deadline ? null : _wakeAt;
                Step();
            });
        }
    }

    public void Later(int delayMs, Action action)
    {
        var life = Life;
        _world.After(delayMs, () => _world.Run(this, life, action));
    }

    private void CarryOut(RegionCall call)
    {
        var (result, failure) = (default(object), default(RegionFailure));
        try
        {
            result = ResultOf(call);
            if (_world.History is not null && call is RegionCall.AlterHome alter)
            {
                var answer = (AlterAnswer)result!;
                _world.Note($"{Id} {Cluster.Topics[alter.TopicId].Name} {alter.Task.Step}, mirror of {alter.Task.HomeRegion} in epoch {alter.Task.FencingEpoch}: "
                    + $"{answer.Error} {string.Join(' ', answer.Ends)}");
            }

            failure = call is not RegionCall.Log && _world.Random.Chance(_world.CallFailures) ? new("the answer is lost") : null;
        }
        catch (IOException e)
        {
            failure = new(e.Message);
        }

        Later(1 + _world.Random.Next(20), () => Step(call, result, failure));
        _world.AfterCall(this);
    }

    private object? ResultOf(RegionCall call)
    {
        switch (call)
        {
            case RegionCall.Log log:
                _world.Note($"{Id}: {log.Text}");
                Warning = log.IsWarning ? log.Text : Warning;
                _world.Count(log.Text.Contains("beyond the cut", StringComparison.Ordinal) ? "truncations" : "messages");
                if (log.Text.Contains("has never been complete", StringComparison.Ordinal))
                {
                    _world.NoteIncomplete();
                }

                return null;
            case RegionCall.Execute execute:
                return IsLost ? throw new IOException("the ledger does not answer") : _world.Execute(execute.Command);
            case RegionCall.CountPartitions count:
                return Cluster.Topics[count.TopicId].Logs.Length;
            case RegionCall.AlterHome alter:
                return Cluster.AlterHome(alter);
            case RegionCall.AppendRecords append:
                return Cluster.Append(append);
            case RegionCall.ReadReplicas read:
                return (read.Region is { } region ? Reach(region) : Cluster).States(read.Topics);
            case RegionCall.ReadRecords read:
                return Reach(read.Region).Topics[read.Topic.HomeId!.Value].Logs[read.Partition].Read(read.Offset, 200);
            case RegionCall.Compare compare:
                var (own, home) = (Cluster.Topics[compare.Topic.HomeId!.Value], Reach(compare.Topic.Home).Topics[compare.Topic.HomeId!.Value]);
                return compare.Cut with { Offsets = [.. compare.Ends.Select((end, i) => Compare(own.Logs[i], home.Logs[i], new(compare.Cut.At(i), end, isCompacted: false)))] };
            case KafkaCall:
                throw new IOException("the model does not list its transactions, so moves wait for them behind the fence");
            case ReadGroupOffsets:
                return Array.Empty<RegionOffset>();
            case RegionCall.KeepFork:
                return null;
            case RegionCall.OpenReplica open:
                var opened = Cluster.Topics[open.Topic.HomeId!.Value];
                (opened.Exists, opened.Source, opened.FencingEpoch) = (true, Id.Name, Math.Max(opened.FencingEpoch, open.Topic.FencingEpoch));
                return null;
            case RegionCall.SkipLeaderEpochs skip:
                skip.Topics.SelectMany(id => Cluster.Topics[id].Logs).ToList().ForEach(static log => log.LeaderEpoch += 256);
                return null;
            case RegionCall.ReadReports:
                return new MirrorReports([(Id, [.. _world.Image.Topics.Values.Where(topic => topic.Home != Id).SelectMany(StatusOf)], null)]);
            default:
                return Cluster.CarryOut(call);
        }
    }

    private IEnumerable<PartitionMirrorStatus> StatusOf(FederatedTopic topic) => Cluster[topic.ClusterName].Logs.Select((log, index) => new PartitionMirrorStatus(
        topic.ClusterName, index, topic.Home.Name, Id.Name, log.DiffersFrom(Reach(topic.Home)[topic.ClusterName].Logs[index]) ? MirrorState.Failed : MirrorState.Following, -1, log.End, -1, null));

    private static long Compare(ModelLog own, ModelLog home, ForkSearch search)
    {
        while (search.Next is { } next)
        {
            search.Take(own.Read(next, 1), home.Read(next, 1));
        }

        return search.DiffersFrom;
    }

    private ModelCluster Reach(RegionId region) => _world[region] is { IsLost: false } other && !IsLost ? other.Cluster : throw new IOException($"{region} does not answer");
}
