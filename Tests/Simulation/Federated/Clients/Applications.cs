using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Following;
using Tests.Simulation.Federated.Grants;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Clients;

/// <summary>The clients that the features of a plan need. They keep their sessions while they are stopped for an audit.</summary>
internal sealed class Applications
{
    private const int MaxPauseMs = 800;

    private readonly World _world;
    private readonly List<Application> _all = [];
    private readonly HashSet<Application> _wanted = [];
    private readonly Dictionary<Application, Task> _running = [];

    public Applications(World world)
    {
        _world = world;
        var (plan, orders) = (world.Plan, world.Plan["orders"]);
        _all.AddRange(plan.Regions.Select(region => new Producer(world, orders, region)));
        foreach (var part in plan.Topics.Where(static topic => topic.PlainName is not null))
        {
            _all.Add(new Producer(world, part, part.FirstHome));
            _all.Add(new EpochReader(world, part, world.RandomOf($"reader of {part}").Pick(plan.Regions)));
        }

        if (plan.Has(Feature.Followers))
        {
            Followers = new(world);
            _all.Add(new Producer(world, Followers.Topic, Followers.Seed) { Followers = Followers });
            _all.Add(new EpochReader(world, Followers.Topic, Followers.Seed) { Followers = Followers });
        }

        if (plan.Has(Feature.Transactions))
        {
            _all.Add(new HomeJob(world));
        }

        if (plan.Has(Feature.Bundle))
        {
            _all.Add(new Producer(world, plan["app-input"], world.RandomOf("region of the input").Pick(plan.Regions)));
            _all.Add(new Producer(world, plan["app-state"], plan.Home));
            _all.Add(new BundleJob(world) { Followers = Followers });
        }

        if (plan.Has(Feature.Groups))
        {
            _all.Add(Member = new GroupMember(world, orders));
        }

        if (plan.Has(Feature.ShareGroups))
        {
            _all.Add(Worker = new QueueWorker(world, orders));
        }

        if (plan.Has(Feature.Deletions))
        {
            _all.Add(new Producer(world, plan[Plan.DeletedTopic], world.RandomOf("region of the notes").Pick(plan.Regions)));
        }

        if (plan.Has(Feature.Schemas))
        {
            _all.Add(Schemas = new SchemaWriter(world));
        }

        if (plan.SharedRegion is { } shared)
        {
            _all.Add(new Administrator(world, shared));
        }

        _all.AddRange(plan.Regions.Select(region => new EpochReader(world, orders, region)));
        Reading = plan.Has(Feature.SharedTopics) ? new(world) : null;
        _all.AddRange(Reading?.Applications ?? []);
    }

    public ReadingTenant? Reading { get; }

    public Followers? Followers { get; }

    public GroupMember? Member { get; }

    public QueueWorker? Worker { get; }

    public SchemaWriter? Schemas { get; }

    public IEnumerable<EpochReader> Readers => _all.OfType<EpochReader>();

    public void Start() => _all.ForEach(Start);

    public Task StopAsync() => Task.WhenAll(_all.Select(StopAsync));

    /// <summary>Without faults, each client can work.</summary>
    public async Task ProveAsync()
    {
        await CreateLocalTopicsAsync();
        await Task.WhenAll(_all.Select(static application => World.EventuallyAsync("N6", application.TryStepAsync)));
    }

    /// <summary>Also after their cluster has lost them.</summary>
    public async Task CreateLocalTopicsAsync()
    {
        var deadLetters = (QueueWorker.HasDeadLetters(_world.Plan) ? _world.Plan.Regions : [])
            .Select(static region => new TopicPlan(QueueWorker.DeadLetters, region));
        foreach (var topic in _world.Plan.Topics.Where(static topic => topic.IsLocal).Concat(deadLetters))
        {
            var request = new CreateTopicsRequest { TimeoutMs = 5_000 };
            request.Topics.Add(new() { Name = topic.Name, NumPartitions = TopicPlan.Partitions, ReplicationFactor = -1 });
            request.Topics[0].Configs.AddRange(
                topic.IsLocal ? [] : [new() { Name = "errors.deadletterqueue.group.enable", Value = "true" }]);
            await _world.AskAsync(topic.FirstHome, $"create {topic}", client =>
                client.CallAsync<CreateTopicsRequest, CreateTopicsResponse>(request, 7, ErrorOf));
        }

        static short ErrorOf(CreateTopicsResponse answer) =>
            answer.Topics[0].ErrorCode == (short)ErrorCode.TopicAlreadyExists ? default : answer.Topics[0].ErrorCode;
    }

    /// <summary>Stops the group for a planned move. When that is done, the new home has the group's last commit (N9).</summary>
    public async Task<int> MoveWithGroupAsync(Func<Task<int>> move, Round round)
    {
        if (Member is null || round.LosesDisks || round.Has(Fault.OldLedger))
        {
            return await move();
        }

        await StopAsync(Member);

        // Otherwise the member has crashed. Apache Kafka would take no offsets until the crashed members there have timed out.
        var leaves = _world.Plan.Has(Feature.ApacheKafka) || _world.RandomOf("end of the group").Chance(0.5);
        var hasStopped = await Member.StopAsync(leaves);
        var before = _world.Find(Member.Topic)!;
        var code = await move();
        if (code == 0 && hasStopped && before.Home.Name == Member.Region && _world.HomeOf(Member.Topic) is var home)
        {
            var offset = await _world.AskAsync(home, "read offsets", client => client.CommittedAsync(GroupMember.Group, Member.Topic));
            var hasFailedOver = _world.Find(Member.Topic)!.LastFailover != before.LastFailover;
            var last = Member.LastCommits[0];
            Rules.Require("N9", hasFailedOver || Member.IsLast(offset), $"after the move, {home} has {offset}, not {last}");
        }

        Start(Member);
        return code;
    }

    private void Start(Application application)
    {
        _wanted.Add(application);
        World.Watch(_running[application] = RunAsync(application));
    }

    private Task StopAsync(Application application)
    {
        _wanted.Remove(application);
        return _running[application];
    }

    private async Task RunAsync(Application application)
    {
        while (_wanted.Contains(application))
        {
            await application.TryStepAsync();
            await Task.Delay(1 + application.Random.Next(MaxPauseMs));
        }
    }
}
