using Tests.Simulation.Federated.Clients;
using Tests.Simulation.Federated.Grants;
using Tests.Simulation.Federated.Operating;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Checks;

/// <summary>
/// Follows the advice after a round, and compares what clients can read with the history. What it finds is owed from then on.
/// </summary>
internal sealed class Audit(World world, Fed fed, Advice advice, Applications applications)
{
    /// <summary>Regions compare their clusters with the ledger every 5 s, and check old copies every 10 s.</summary>
    private const int NoticeMs = 6_000;

    private readonly SettingChecks _settings = new(world);
    private readonly ReplicaChecks _replicas = new(world);
    private readonly GrantChecks? _grants = applications.Reading is { } tenant ? new(world, tenant) : null;

    /// <summary>The first records reach all mirrors, so the first round has a history to lose too.</summary>
    public async Task BeginAsync()
    {
        await _settings.BeginAsync();
        await applications.ProveAsync();
        var logs = await TopicLogs.ReadAsync(world, isCommitted: true);
        await _replicas.MirrorsAsync(logs);
        var plain = world.History.Writes.Where(write => write is { Transaction: null, Topic.IsInBundle: false } && logs.Has(write));
        plain.ToList().ForEach(write => (write.WasAudited, write.Offset) = (true, logs[write].Last().Offset));
    }

    public async Task EndAsync()
    {
        await (_grants?.RevokeAsync() ?? Task.CompletedTask);
        await (world.Plan.Has(Feature.Bundle) ? AssignmentChecks.RequireKnownIdsAsync(world) : Task.CompletedTask);
    }

    public async Task RunAsync(Round round)
    {
        _grants?.FollowAdvice = round.LosesDisks ? advice.RepairAsync : null;
        await advice.RepairAsync();
        if (round.LosesDisks || round.Has(Fault.OldLedger) || round.Has(Fault.DirectWrites) || round.Has(Fault.WritesToMirror))
        {
            await AwaitNoticeAsync(round);
        }

        await applications.CreateLocalTopicsAsync();
        await MoveWithForksAsync(round);
        var (records, before) = (new RecordChecks(world, round), await TopicLogs.ReadAsync(world, isCommitted: true));
        await records.BeforeDecisionsAsync(before);
        TransactionChecks.RequireWhole(world, round, before);
        applications.Followers?.RequireOrder(before);

        await advice.DecideAsync();
        applications.Followers?.RestartIfNeeded();
        await (applications.Followers?.RepeatLostSwitchAsync(fed) ?? Task.CompletedTask);
        await (_grants?.AttachAgainAsync() ?? Task.CompletedTask);

        // The owner's old copy can be in the way of the reader's new one.
        await (applications.Reading is { AwaitsCopy: true } ? advice.DecideAsync() : Task.CompletedTask);
        await applications.ProveAsync();
        var after = await TopicLogs.ReadAsync(world, isCommitted: true);
        records.AfterDecisions(before, after);
        world.History.Writes.ForEach(write => (write.WasAudited, write.Offset) = (after.Has(write), after[write].LastOrDefault()?.Offset));
        if (world.Plan.Has(Feature.Bundle))
        {
            await TransactionChecks.RequireExactlyOnceAsync(world, round, after);
        }

        await (round.LosesDisks ? RepairCompactedAsync(after) : Task.CompletedTask);
        await _replicas.MirrorsAsync(after);
        await (_grants?.RequireAsync(after, _replicas) ?? Task.CompletedTask);
        await Task.WhenAll(applications.Readers.Select(reader => _replicas.ReaderAsync(reader, round)));
        await (applications.Member is { } member ? _replicas.OffsetsAsync(member) : Task.CompletedTask);
        await (world.Plan.Has(Feature.Groups) ? _replicas.IdleGroupAsync(world.Plan["orders"]) : Task.CompletedTask);
        await (applications.Followers?.RequireCaughtUpAsync(after) ?? Task.CompletedTask);
        await TransactionChecks.RequireNonePreparedAsync(world);
        await _settings.RequireUnchangedAsync();
        await _settings.RequireLastChangeAsync(round);
        await new DeletionChecks(world, round).RequireAsync();
        await (applications.Schemas is { } schemas ? schemas.RequireAsync(round) : Task.CompletedTask);
        await (applications.Worker is { } worker ? QueueChecks.RequireAsync(world, round, worker, after) : Task.CompletedTask);
        world.History.CopiedAgain.Clear();
        (world.History.LedgerBeforeRestore, round.IsOver) = (null, true);
    }

    /// <summary>
    /// A region may have compacted a record away whose successor a home with an old disk lacks. The background verification has to report
    /// that mirror, and its advice has to repair it.
    /// </summary>
    private async Task RepairCompactedAsync(TopicLogs home)
    {
        foreach (var topic in world.Plan.Topics.Where(static topic => topic.IsCompacted))
        {
            var forked = (world.Find(topic)?.Forks ?? []).Where(static fork => fork.Ranges.Count > 0).Select(fork => fork.Region.Name);
            foreach (var region in world.RegionsOf(topic).Skip(1).Intersect(forked))
            {
                await World.EventuallyAsync("N3", async () => await _replicas.CompareAsync(topic, region, home) is { } why
                    && !await advice.CopyAgainAsync(topic, region) ? why : null);
            }
        }
    }

    /// <summary>Only now do forks wait for long enough. The checks then read them on the new cluster.</summary>
    private async Task MoveWithForksAsync(Round round)
    {
        var region = world.Plan.SharedRegion;
        var forks = world.Ledger.Topics.Values.SelectMany(static topic => topic.Forks);
        if (!forks.Any(fork => fork.Region.Name == region && fork.Waiting().Count > 0))
        {
            return;
        }

        var target = world.Plan.Clusters.First(cluster => cluster.Region == region && cluster != world.ClusterIn(region));
        if (await fed.RunAsync($"tenant move demo --to-cluster {target.Name} --replace --no-wait", target.Region) == 0)
        {
            round.Commands.Add(Command.MoveTenant);
            world.Story.Count("moves of the tenant with a fork");
            await advice.RepairAsync();
        }
    }

    /// <summary>If the tenant's move ends meanwhile, links begin again, and have to notice a difference once more.</summary>
    private async Task AwaitNoticeAsync(Round round)
    {
        // A mirror on Apache Kafka that is one offset ahead takes two checks, and a region's clusters take turns.
        var mayBeAhead = (round.LosesDisks && world.Plan.Has(Feature.ApacheKafka)) || round.Has(Fault.WritesToMirror);
        List<ClusterPlan> clusters;
        do
        {
            clusters = [.. world.Plan.Regions.Select(region => world.ClusterIn(region))];
            await Task.Delay(NoticeMs * (mayBeAhead ? 5 : round.Has(Fault.DirectWrites) ? 2 : 1));
            await advice.RepairAsync();
        }
        while (!clusters.SequenceEqual(world.Plan.Regions.Select(region => world.ClusterIn(region))));
    }
}
