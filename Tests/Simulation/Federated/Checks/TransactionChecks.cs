using Tests.Simulation.Federated.Clients;

namespace Tests.Simulation.Federated.Checks;

/// <summary>Transactions are whole (N10, B1), and a bundle processes each input once (B2, B3).</summary>
internal static class TransactionChecks
{
    public static void RequireWhole(World world, Round round, TopicLogs logs)
    {
        foreach (var transaction in world.History.Transactions.Where(static one => one.Writes is [{ WasAudited: null }, ..]))
        {
            var writes = transaction.Writes;
            var isSeen = writes.Exists(logs.Has);
            Invariant.Require("N10", !isSeen || transaction.Outcome != Outcome.Aborted, $"consumers get {transaction}");
            var wasRefused = transaction.Outcome == Outcome.Unknown && !isSeen;
            Invariant.Require("N10", !wasRefused || round.Faults.Count > 0, $"a planned move has aborted {transaction}");
            foreach (var write in writes.Where(write => isSeen && !logs.Has(write) && !logs.Replaces(write)))
            {
                Invariant.Require("B1", !write.Topic.IsInBundle, $"record {write.Id} is missing from {transaction}");
                var isExcused = (round.MayFork(write) && !round.WasKnownLost(write)) || round.WasRemoved(write);
                Invariant.Require("N10", isExcused, $"record {write.Id} is missing from {transaction}");
                world.Story.Count("records excused: missing from a transaction outside bundles");
            }
        }
    }

    public static async Task RequireExactlyOnceAsync(World world, TopicLogs logs)
    {
        var input = world.Plan["app-input"];
        var offset = await world.AskAsync(world.HomeOf(input), "read offsets", client => client.CommittedAsync(BundleJob.Group, input));
        var processed = logs.Records[world.Plan["app-output"]]
            .SelectMany(output => world.History.Writes[output.Id].Transaction!.Input).ToList();
        var missing = processed.Except(logs.Records[input]).FirstOrDefault();
        Invariant.Require("B2", missing is null, $"the home lacks the input {missing}, but has its output");
        foreach (var record in logs.Records[input].Where(static record => record.Partition == 0))
        {
            var times = processed.Count(record.Equals);
            Invariant.Require(
                "B3", times == (record.Offset < offset ? 1 : 0), $"the group is at {offset}, and {record} has {times} outputs");
        }

        var committing = world.History.Transactions.Where(static one => one.Commit is not null);
        foreach (var group in committing.GroupBy(static one => one.Commit!.Value.Group))
        {
            var found = await world.AskAsync(world.HomeOf(input), "read offsets", client => client.CommittedAsync(group.Key, input));
            var kept = group.LastOrDefault(one => logs.Has(one.Writes[0]))?.Commit!.Value.Offset ?? -1;

            // A truncation of the whole input lowers an offset to 0, also one that the commit log has forgotten. That skips nothing.
            var hasLostAllInput = world.History.Transactions.Exists(one =>
                one.Input is [{ Offset: 0 } first, ..] && !logs.Records[input].Contains(first));
            var isRight = found == kept || ((found, kept) == (0, -1) && hasLostAllInput);
            Invariant.Require("B3", isRight, $"{group.Key} is at {found}, but its last transaction in the home has {kept}");
        }
    }
}
