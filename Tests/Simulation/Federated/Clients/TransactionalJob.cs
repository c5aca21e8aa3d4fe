using Tests.Simulation.Federated.Checks;

namespace Tests.Simulation.Federated.Clients;

/// <summary>Writes each transaction to two topics. Like Flink, it may commit some seconds after its last write.</summary>
internal abstract class TransactionalJob(World world, string transactionalId) : Application(world)
{
    private ProducerSession? _session;

    protected override async Task StepAsync(KafkaClient client)
    {
        _session ??= await ProducerSession.BeginAsync(World, client, transactionalId);
        var transaction = new Transaction();
        World.History.Transactions.Add(transaction);
        await FillAsync(_session, transaction);
        await Task.Delay(World.Random.Chance(0.02) ? 25_000 : World.Random.Pick([0, 0, 0, 300, 2_500]));
        var commits = World.Random.Chance(0.85);
        transaction.Outcome = commits ? Outcome.Unknown : Outcome.Aborted;
        await _session.EndAsync(commits);
        (transaction.Outcome, transaction.EndedMs) = (commits ? Outcome.Committed : Outcome.Aborted, World.NowMs);
        Story.Detail($"{transaction}");
    }

    protected override void Restart() => _session = null;

    protected abstract Task FillAsync(ProducerSession session, Transaction transaction);

    protected async Task WriteAsync(ProducerSession session, Transaction transaction, string topic)
    {
        var partition = World.Random.Next(TopicPlan.Partitions);
        await session.AddPartitionAsync(World.Plan[topic], partition);
        await session.WriteAsync(World.Plan[topic], partition, transaction);
    }
}

/// <summary>Outside bundles: writes to a mirrored and a local topic, and follows the home.</summary>
internal sealed class HomeJob(World world) : TransactionalJob(world, "job")
{
    protected override string ChooseRegion(string? present) => World.HomeOf(World.Plan["orders"]);

    protected override async Task FillAsync(ProducerSession session, Transaction transaction)
    {
        await WriteAsync(session, transaction, "orders");
        await WriteAsync(session, transaction, $"local-{session.Client.Region}");
    }
}

/// <summary>In a bundle, and in any region: processes the first partition of its input exactly once.</summary>
internal sealed class BundleJob(World world) : TransactionalJob(world, "app-job")
{
    public const string Group = "app-group";

    private readonly TopicPlan _input = world.Plan["app-input"];

    protected override string ChooseRegion(string? present) => AnyRegionOf(_input, World.Random.Chance(0.05) ? null : present);

    protected override async Task FillAsync(ProducerSession session, Transaction transaction)
    {
        var offset = Math.Max(0, await session.Client.CommittedAsync(Group, _input));
        var fetched = await session.Client.FetchAsync(_input.Name, partition: 0, offset, isCommitted: true);
        transaction.Input.AddRange(fetched.Records);
        await WriteAsync(session, transaction, "app-output");
        await WriteAsync(session, transaction, "app-state");
        await session.SendOffsetAsync(Group, _input, fetched.Next);
    }
}
