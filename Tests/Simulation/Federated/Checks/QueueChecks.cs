using Tests.Simulation.Federated.Clients;

namespace Tests.Simulation.Federated.Checks;

/// <summary>A share group skips no record (N9), and each record that it has rejected becomes a dead letter (N8).</summary>
internal static class QueueChecks
{
    /// <summary>A group that gets the same records for ever has to reach the time limit.</summary>
    private const int MaxStepsWithoutPause = 100;

    public static async Task RequireAsync(World world, Round round, QueueWorker worker, TopicLogs logs)
    {
        var wanted = logs.Records[worker.Topic].FindAll(record => !logs.Replaces(world.History.Writes[record.Id]));
        await RequireDeliveredAsync("N9", worker, worker.Delivered, wanted);

        // A dead-letter topic is local, so it is lost with its disks. And a dead letter is made only of a record that is still there.
        var owed = worker.Rejected.FindAll(one => !round.LosesDisksOf(one.Region) && wanted.Exists(record => record.Id == one.Id));
        worker.Rejected.Clear();
        if (!QueueWorker.HasDeadLetters(world.Plan))
        {
            return;
        }

        await World.EventuallyAsync("N8", async () =>
        {
            foreach (var region in world.Plan.Regions)
            {
                var letters = await world.ReadAsync(region, QueueWorker.DeadLetters, isCommitted: false);
                owed.RemoveAll(one => letters.Exists(letter => letter.Id == one.Id));
            }

            return owed.Count == 0 ? null
                : await worker.TryStepAsync() ?? $"{owed[0].Region} has dropped the rejected record {owed[0].Id}";
        });
    }

    public static Task RequireDeliveredAsync(string rule, Application consumer, List<int> delivered, IEnumerable<Stored> wanted) =>
        World.EventuallyAsync(rule, async () =>
        {
            // A fetch ends with its segment, and a tiered topic has dozens.
            var missing = wanted.ExceptBy(delivered, static record => record.Id);
            var steps = 0;
            int before;
            string? failure;
            do
            {
                before = delivered.Count;
                failure = await consumer.TryStepAsync();
            }
            while (delivered.Count > before && missing.Any() && ++steps < MaxStepsWithoutPause);

            return failure ?? missing.Select(record => $"the {consumer.GetType().Name} has skipped {record}").FirstOrDefault();
        });
}
