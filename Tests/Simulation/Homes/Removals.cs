using Federation.Core.Homes;
using Federation.Core.Removal;
using Kernel.Ids;

namespace Tests.Simulation.Homes;

/// <summary>
/// Operators who remove mirrors and regions while the <see cref="Incidents"/> happen, and add some again. They repeat a refused command, and take the steps that the refusal
/// names. They do not check whether the home answers, as the control API does.
/// </summary>
internal sealed class Removals
{
    private const int MaxRemovals = 3;
    private const int FromMs = 2_000;
    private const int RetryMs = 700;
    private const int MaxAttempts = 8;
    private const int StopEveryMs = 300;

    private readonly HomeSimulation _world;
    private readonly Incidents _incidents;
    private readonly int _endMs;

    /// <summary>Schedules the removals.</summary>
    /// <param name="endMs">When the incidents are over.</param>
    public Removals(HomeSimulation world, Incidents incidents, int endMs)
    {
        (_world, _incidents, _endMs) = (world, incidents, endMs);
        for (var left = 1 + world.Random.Next(MaxRemovals); left > 0; left--)
        {
            world.After(FromMs + world.Random.Next(endMs - FromMs), Begin);
        }

        StopRemoved();
    }

    private enum Kind
    {
        Mirror,
        TenantRegion,
        Region,

        /// <summary>A region of an active-active topic.</summary>
        Writer,
    }

    private FederationImage Image => _world.Control.Image;

    /// <summary>After the faults, all removed regions join again, with the disks that they have or with older ones.</summary>
    public void AddRegions()
    {
        _world.RunUntil(() => _world.Control.HasLeader);
        Array.ForEach(HomeSimulation.Regions, AddRegion);
    }

    /// <summary>Adds some mirrors again, and one to each topic without any, because the advice for a lost topic needs one. Returns false if it has added none.</summary>
    public bool AddMirrors() => Image.Topics.Values
        .SelectMany(topic => topic.FormerMirrors.Where(_ => topic.Mirrors.IsEmpty || _world.Random.Chance(0.3))
            .Select(former => new FederationCommand.AddMirror(HomeSimulation.Tenant, topic.Name, former.Region.Name))).ToList()
        .ConvertAll(add => _world.Control.TryExecute(add)).Count > 0;

    /// <summary>The worst time to remove mirrors is when their home has lost records.</summary>
    public void DiskReplaced(RegionBroker broker)
    {
        if (_world.Topics[0].Image is var topic && topic.Home == broker.Id && _world.Random.Chance(0.4))
        {
            foreach (var mirror in topic.Mirrors)
            {
                Attempt(Kind.Mirror, mirror, acceptsLoss: false, MaxAttempts);
            }
        }
    }

    private void Begin()
    {
        // Often the region that a fault has hit last.
        var region = _world.Random.Chance(0.4) ? Array.IndexOf(_world.DisturbedUntilMs, _world.DisturbedUntilMs.Max()) : _world.Random.Next(HomeSimulation.Regions.Length);
        var (kind, id) = ((Kind)_world.Random.Next(_world.IsActiveActive ? 4 : 3), HomeSimulation.Regions[region]);
        Attempt(kind, id, acceptsLoss: _world.Random.Chance(0.7), MaxAttempts);
        if (_world.Random.Chance(0.3))
        {
            _world.After(_world.ChooseMs(10_000), () => AddAgain(id));
        }
    }

    private void Attempt(Kind kind, RegionId region, bool acceptsLoss, int left)
    {
        if (left == 0 || _world.NowMs >= _endMs || _world.Topics.Any(static topic => topic.IsForgotten))
        {
            return;
        }

        _world.After(RetryMs, () => Attempt(kind, region, acceptsLoss, left - 1));
        var (host, broker) = (_world.Hosts[_world.BrokerOf(region).Region], _world.BrokerOf(region));
        var answers = host.IsRunning && broker.IsRunning && _world.IsConnected(_world.Control.Leader, host.Address);
        var local = answers ? RegionRemovalRules.LocalTopics(Image, region, null, broker.Partitions.Topics.Select(static topic => topic.Name)) : null;
        var version = _world.Control.Version;
        var reply = kind == Kind.Region && !Image.RemovedRegions.IsEmpty ? null : _world.Control.TryExecute(kind switch
        {
            Kind.Mirror => new FederationCommand.RemoveMirror(HomeSimulation.Tenant, HomeSimulation.TopicName, region.Name),
            Kind.TenantRegion => new FederationCommand.RemoveTenantRegion(HomeSimulation.Tenant, region.Name, local, acceptsLoss),
            Kind.Writer => new FederationCommand.RemoveWriter(HomeSimulation.Tenant, HomeSimulation.TopicName, region.Name),
            _ => new FederationCommand.RemoveRegion(region.Name, local, acceptsLoss),
        });
        if (_world.Control.Version > version)
        {
            _world.Events.Add($"removal of {kind}{(answers ? "" : " that does not answer")}{(acceptsLoss && kind == Kind.Region ? " with --accept-loss" : "")}");
            _world.Note($"operator: removed {kind} {region}");
            if (kind == Kind.Region && Image.RemovedRegions.ContainsKey(region.Name))
            {
                Removed(broker, isLost: acceptsLoss && !answers);
            }
        }

        if (reply is { Error: FederationError.Conflict, Message: { } refusal })
        {
            _world.Events.Add("removal refused");
            Follow(refusal, region, answers);
        }
    }

    private void Removed(RegionBroker broker, bool isLost)
    {
        foreach (var topic in _world.Topics.Where(topic => !isLost && !topic.IsDeleted))
        {
            topic.Checks.Leaves(broker);
        }

        if (_world.Random.Chance(0.25))
        {
            _world.After(_world.ChooseMs(3_000), DeleteTopic);
        }
    }

    private void DeleteTopic()
    {
        if (_world.NowMs < _endMs && !_world.Topics[0].IsDeleted)
        {
            _incidents.RecreateTopic();
        }
    }

    private void Follow(string refusal, RegionId region, bool answers)
    {
        bool Says(string step) => refusal.Contains(step, StringComparison.Ordinal);
        if (Says("`fed topic remove-region"))
        {
            _world.Control.TryExecute(new FederationCommand.RemoveWriter(HomeSimulation.Tenant, HomeSimulation.TopicName, region.Name));
        }

        if (Says("--failover manual`"))
        {
            _world.Control.TryExecute(new FederationCommand.SetFailover(HomeSimulation.Tenant, HomeSimulation.TopicName, FailoverMode.Manual));
        }

        if (Says("`fed topic delete") && !answers)
        {
            DeleteTopic();
        }

        if (Says("`fed topic move") && _world.Hosts.FirstOrDefault(host => host.IsRunning && host.Id != region) is { } other)
        {
            _world.Watch(other.MoveAsync(answers ? new() { From = region.Name, AcceptWait = true } : new() { From = region.Name, Failover = true, AcceptLoss = true }));
        }
    }

    private void AddAgain(RegionId region)
    {
        if (_world.NowMs < _endMs)
        {
            AddRegion(region);
            _world.Note($"operator: add {region} again");
            _world.Control.TryExecute(new FederationCommand.AddTenantRegion(HomeSimulation.Tenant, region.Name));
            _world.Control.TryExecute(_world.IsActiveActive && region != HomeSimulation.Regions[^1]
                ? new FederationCommand.AddWriters(HomeSimulation.Tenant, HomeSimulation.TopicName, [region.Name])
                : new FederationCommand.AddMirror(HomeSimulation.Tenant, HomeSimulation.TopicName, region.Name));
        }
    }

    private void AddRegion(RegionId region)
    {
        if (!Image.Regions.ContainsKey(region.Name) && _world.Control.TryExecute(new FederationCommand.AllowRegion(region.Name)) is not null)
        {
            _world.Control.TryExecute(new FederationCommand.JoinRegion(region));
            _world.Events.Add("removed region added again");
            if (_world.Random.Chance(0.25) && !_world.Topics.Any(static topic => topic.IsForgotten))
            {
                _world.Events.Add("removed region added again with an older disk");
                _world.Note($"incident: {region} joins with an older disk");
                _incidents.OldDisk(_world.BrokerOf(region));
            }

            foreach (var process in _world.Processes.Where(process => process.Id == region && !process.IsUp))
            {
                process.Start();
            }
        }
    }

    /// <summary>A process stops when it learns that its region was removed. Until then, it acts on its old copy of the ledger.</summary>
    private void StopRemoved()
    {
        if (_world.NowMs + StopEveryMs < _endMs)
        {
            _world.After(StopEveryMs, StopRemoved);
        }

        foreach (var process in _world.Processes.Where(process =>
            process.IsRunning && process.Ledger.Image.RemovedRegions.ContainsKey(process.Id.Name) && Image.RemovedRegions.ContainsKey(process.Id.Name)))
        {
            _world.Restart(process, isPowerCut: false, (int)(_endMs - _world.NowMs));
        }
    }
}
