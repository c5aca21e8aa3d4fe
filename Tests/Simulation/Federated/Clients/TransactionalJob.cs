using Protocol.Wire;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Scenarios;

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

        // A long transaction that can meet no fault and no command would only delay the audit.
        var isLong = Random.Chance(World.Plan.Has(Feature.LongTransactions) ? 0.25 : 0.01) && ProtocolSteps.Current is not null;
        if (isLong)
        {
            ProtocolSteps.Current?.Reach(ProtocolSteps.LongTransaction);
        }

        await Task.Delay(isLong ? 25_000 : Random.Pick([0, 0, 0, 300, 2_500]));
        var commits = Random.Chance(0.85);
        (transaction.Outcome, transaction.EndSentMs) = (commits ? Outcome.Unknown : Outcome.Aborted, World.NowMs);
        await _session.EndAsync(commits);
        (transaction.Outcome, transaction.EndedMs) = (commits ? Outcome.Committed : Outcome.Aborted, World.NowMs);
        Story.Detail($"{transaction}");
    }

    protected override void Restart() => _session = null;

    protected abstract Task FillAsync(ProducerSession session, Transaction transaction);

    protected async Task WriteAsync(ProducerSession session, Transaction transaction, string topic)
    {
        var partition = Random.Next(TopicPlan.Partitions);
        await session.AddPartitionAsync(World.Plan[topic], partition);
        await session.WriteAsync(World.Plan[topic], partition, transaction);
    }
}

/// <summary>Outside bundles: writes to a mirrored and a local topic, and follows the home.</summary>
internal sealed class HomeJob(World world) : TransactionalJob(world, "job")
{
    /// <summary>With librdkafka, each transaction begins with a group's offset.</summary>
    protected override string? Software { get; } = world.RandomOf("library of the job").Chance(0.5) ? "librdkafka" : null;

    protected override string ChooseRegion(string? present) => World.HomeOf(World.Plan["orders"]);

    /// <summary>These errors end an application.</summary>
    protected override void Check(RequestFailedException failure) => Rules.Require(
        "N10",
        !World.IsCalm || failure.Error is not (ErrorCode.ProducerFenced or ErrorCode.InvalidProducerIdMapping),
        $"without a fault, the job gets {failure.Message}");

    /// <summary>librdkafka asks for no new producer id after this.</summary>
    protected override bool KeepsSession(RequestFailedException failure) =>
        failure is { Api: ApiKey.AddOffsetsToTxn, Error: ErrorCode.UnknownProducerId };

    protected override async Task FillAsync(ProducerSession session, Transaction transaction)
    {
        await (Software is null ? Task.CompletedTask : session.SendOffsetAsync("job-group", World.Plan["orders"], new([], 0, null, 0)));
        await WriteAsync(session, transaction, "orders");
        await WriteAsync(session, transaction, $"local-{session.Client.Region}");
    }
}

/// <summary>In a bundle, and in any region: processes the first partition of its input exactly once.</summary>
internal sealed class BundleJob(World world) : TransactionalJob(world, "app-job")
{
    public const string Group = "app-group";
    public const int CommitsPerGroup = 2;

    private readonly TopicPlan _input = world.Plan["app-input"];
    private int _commits;

    protected override string ChooseRegion(string? present) => AnyRegionOf(_input, Random.Chance(0.05) ? null : present);

    protected override async Task FillAsync(ProducerSession session, Transaction transaction)
    {
        var offset = Math.Max(0, await session.Client.CommittedAsync(Group, _input));
        var fetched = await session.Client.FetchAsync(_input.Name, partition: 0, offset, isCommitted: true);
        transaction.Input.AddRange(fetched.Records);
        Story.Detail($"the bundle's job reads {offset} to {fetched.Next}");
        await WriteAsync(session, transaction, "app-output");
        await WriteAsync(session, transaction, "app-state");
        await session.SendOffsetAsync(Group, _input, fetched);

        // After a failover, only the absence of an offset undoes a group's first transactions.
        if (Random.Chance(0.3))
        {
            transaction.Commit = ($"{Group}-{_commits++ / CommitsPerGroup}", fetched.Next);
            await session.SendOffsetAsync(transaction.Commit.Value.Group, _input, fetched);
        }
    }
}
