using Federation.Core.Bundles;
using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Clients;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Checks;

/// <summary>Transactions are whole (N10, B1), and a bundle processes each input once (B2, B3).</summary>
internal static class TransactionChecks
{
    /// <summary>A prepared transaction has no timeout, so its coordinator has to end it, wherever its topics are by now.</summary>
    public static async Task RequireNonePreparedAsync(World world)
    {
        var request = new ListTransactionsRequest { StateFilters = ["PrepareCommit", "PrepareAbort"] };
        foreach (var broker in world.Plan.Regions.SelectMany(region => world.BrokersOf(world.ClusterIn(region).Name)))
        {
            using var client = new KafkaClient(world, broker.Region) { Server = (broker, MachineConfig.BrokerPort) };
            await World.EventuallyAsync("N10", async () =>
                await client.SendAsync<ListTransactionsRequest, ListTransactionsResponse>(request, 0) switch
                {
                    { TransactionStates: [var one, ..] } => $"{one.TransactionalId} stays in {one.TransactionState} on {broker.Name}",
                    { ErrorCode: 0 } => null,
                    _ => $"{broker.Name} does not list its transactions",
                });
        }
    }

    public static void RequireWhole(World world, Round round, TopicLogs logs)
    {
        foreach (var transaction in world.History.Transactions.Where(static one => one.Writes is [{ WasAudited: null }, ..]))
        {
            var writes = transaction.Writes;
            var isSeen = writes.Exists(logs.Has);
            Rules.Require("N10", !isSeen || transaction.Outcome != Outcome.Aborted, $"consumers get {transaction}");
            var wasRefused = transaction.Outcome == Outcome.Unknown && !isSeen;
            Rules.Require("N10", !wasRefused || round.Faults.Count > 0, $"a planned move has aborted {transaction}");
            if (isSeen && writes[0].Topic.IsInBundle)
            {
                Rules.Count("B1");
            }

            foreach (var write in writes.Where(write => isSeen && !logs.Has(write) && !logs.Replaces(write)))
            {
                var mayBeSplit = !write.Topic.IsInBundle || round.HasUncutFailover;
                Rules.Require("B1", mayBeSplit, $"record {write.Id} is missing from {transaction}");
                var isExcused = (round.MayFork(write) && !round.WasKnownLost(write)) || round.WasRemoved(write);
                Rules.Require("N10", isExcused, $"record {write.Id} is missing from {transaction}");
                Excuse.MissingFromTransaction.Use();
            }
        }
    }

    public static async Task RequireExactlyOnceAsync(World world, Round round, TopicLogs logs)
    {
        var forked = ForkedWithoutCut(world, round, logs);
        bool IsExcused(object subject, bool isOfFork = false)
        {
            var isSettled = world.History.Settled.Contains(subject) && !round.HasUnfilledHome;
            if ((round.HasUncutFailover || isOfFork) && !isSettled && world.History.Uncut.Add(subject))
            {
                Excuse.BundleWithoutCut.Use();
            }

            return world.History.Uncut.Contains(subject);
        }

        var input = world.Plan["app-input"];
        var offset = await world.AskAsync(world.HomeOf(input), "read offsets", client => client.CommittedAsync(BundleJob.Group, input));
        var processed = logs.Records[world.Plan["app-output"]]
            .SelectMany(output => world.History.Writes[output.Id].Transaction!.Input).ToList();
        var missing = processed.Except(logs.Records[input]).FirstOrDefault(record => !IsExcused(record));
        Rules.Require("B2", missing is null, $"the home lacks the input {missing}, but has its output");
        foreach (var record in logs.Records[input].Where(static record => record.Partition == 0))
        {
            var times = processed.Count(record.Equals);
            var isRight = times == (record.Offset < offset ? 1 : 0)
                || IsExcused(record, times == 0 && forked.Exists(one => one.Input.Contains(record)));
            Rules.Require("B3", isRight, $"the group is at {offset}, and {record} has {times} outputs");
            world.History.Settled.UnionWith(record.Offset < offset ? [record] : []);
        }

        var committing = world.History.Transactions.Where(static one => one.Commit is not null);
        foreach (var group in committing.GroupBy(static one => one.Commit!.Value.Group))
        {
            var found = await world.AskAsync(world.HomeOf(input), "read offsets", client => client.CommittedAsync(group.Key, input));
            var kept = group.LastOrDefault(one => logs.Has(one.Writes[0]))?.Commit!.Value.Offset ?? -1;

            // A truncation of the whole input lowers an offset to 0, also one that the commit log has forgotten. That skips nothing.
            var hasLostAllInput = world.History.Transactions.Exists(one =>
                one.Input is [{ Offset: 0 } first, ..] && !logs.Records[input].Contains(first));
            var isRight = found == kept || Excuse.BundleLostAllInput.If((found, kept) == (0, -1) && hasLostAllInput)
                || IsExcused(group.Key, found > kept && group.Intersect(forked).Any(one => found <= one.Commit!.Value.Offset));
            Rules.Require("B3", isRight, $"{group.Key} is at {found}, but its last transaction in the home has {kept}");
            world.History.Settled.UnionWith(group.Count() == BundleJob.CommitsPerGroup ? [group.Key] : []);
        }
    }

    /// <summary>
    /// With Apache Kafka, offsets travel apart from their transactions. So a mirror returns those of the transactions that the home has
    /// lost with a disk, also if no failover follows.
    /// </summary>
    private static List<Transaction> ForkedWithoutCut(World world, Round round, TopicLogs logs)
    {
        var isUncut = world.Plan.Has(Feature.ApacheKafka)
            && world.Ledger.CutBundleOf(world.Ledger.Topics[world.Plan["app-output"].ClusterName]) is null;
        return [.. world.History.Transactions.Where(one => isUncut && round.LosesDisks
            && one is { Outcome: Outcome.Committed or Outcome.Unknown, Writes: [var output, ..] }
            && !logs.Has(output) && round.MayFork(output))];
    }
}
