using Federation.Control.Clusters;
using Federation.Control.Groups;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Topics;

/// <summary>
/// Deletes a topic's oldest records in its home, as a Kafka client would, and waits until the mirrors have followed. Thread-safe.
/// </summary>
internal sealed class RecordDeletions(ControlNode control, ControlOptions options)
{
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromMilliseconds(200);

    /// <summary>Throws <see cref="RefusedException"/> only before it has deleted anything.</summary>
    public async Task<RecordDeletion> RunAsync(string tenant, string name, string? region, DeleteRecordsBody body, CancellationToken cancel)
    {
        if (new[] { body.All, body.BeforeOffset is not null, body.BeforeMs is not null }.Count(static isSet => isSet) != 1
            || (body.BeforeOffset ?? body.BeforeMs) < 0)
        {
            throw RefusedException.Invalid("set one of `all`, `beforeOffset` and `beforeMs`; the last two are not negative");
        }

        var topics = (await control.Finder.FindAsync(tenant, name, region, isChange: true, cancel).ConfigureAwait(false)).Parts;
        if (topics[0].IsSchemaLog || topics[0].IsCommitLog)
        {
            var owner = topics[0].IsSchemaLog ? "the schema registry" : "a bundle";
            throw RefusedException.Invalid($"{name} is the log of {owner}, which needs its records");
        }

        if (topics.Count > 1 && body.BeforeOffset is not null)
        {
            throw RefusedException.Invalid($"each region of {name} has its own offsets: name one of its topics, as {topics[0].Name}");
        }

        var plans = await Task.WhenAll(topics.Select(topic => PlanAsync(topic, body, cancel))).ConfigureAwait(false);
        if (body.DryRun)
        {
            return new([.. plans.SelectMany(static plan => plan)], []);
        }

        var results = await Task.WhenAll(topics.Zip(plans, (topic, plan) => DeleteAsync(topic, plan, cancel))).ConfigureAwait(false);
        return new([.. results.SelectMany(static one => one.Partitions)], [.. results.SelectMany(static one => one.Unfinished)]);
    }

    private static DeletedRange RangeOf(FoundTopic topic, int partition, DeleteRecordsBody body)
    {
        var (bounds, atTime) = (topic.BoundsOf(partition), topic.Logs[partition].AtTime);
        if (body.BeforeOffset > bounds.End)
        {
            throw RefusedException.Invalid($"partition {partition} of {topic.Name} ends at offset {bounds.End}, so nothing was deleted");
        }

        var start = body.BeforeOffset ?? (body.All || atTime < 0 ? bounds.End : atTime);
        return new(topic.Name, partition, bounds.Start, Math.Max(bounds.Start, Math.Min(start, bounds.End)));
    }

    private async Task<DeletedRange[]> PlanAsync(FederatedTopic topic, DeleteRecordsBody body, CancellationToken cancel)
    {
        var check = new AdminCall.DeleteRecords(topic.ClusterName, [], ValidateOnly: true);
        await control.Admin.AskAsync(topic.Home, topic.Tenant.Name, check, cancel).ConfigureAwait(false);
        var read = new GroupCall.ReadLogs([topic.ClusterName], body.BeforeMs);
        var logs = (await control.GroupRegions.AskAsync(topic.Home, read, cancel).ConfigureAwait(false)).Logs;
        if (logs.Count == 0)
        {
            throw RefusedException.Unavailable($"{topic.Home} does not have topic {topic.Name} at the moment");
        }

        if (logs.Count > 1 && body is { BeforeOffset: not null, Partition: null })
        {
            throw RefusedException.Invalid($"topic {topic.Name} has {logs.Count} partitions with their own offsets: name the partition");
        }

        var partitions = body.Partition is { } only ? [only] : Enumerable.Range(0, logs.Count);
        DeletedRange[] ranges = [.. partitions.Select(partition => RangeOf(new(topic.Home, logs), partition, body))];
        var image = control.GroupRegions.Image;
        if (body.BeforeMs is { } time && (topic.IsOnKafka(topic.Home)
            || image.FindCluster(image.PlacementOf(topic.Home, topic.Tenant.Name))?.Kind == ClusterKind.ApacheKafka))
        {
            await Parallel.ForEachAsync(
                ranges.Where(range => range.To < logs[range.Partition].Bounds!.End), cancel,
                (range, end) => CheckTimeAsync(topic, range, time, end)).ConfigureAwait(false);
        }

        return ranges;
    }

    /// <summary>In a log that was copied to Apache Kafka, a search by time can stop at a marker before older records.</summary>
    private async ValueTask CheckTimeAsync(FederatedTopic topic, DeletedRange range, long timeMs, CancellationToken cancel)
    {
        var read = new GroupCall.ReadRecords(new(topic.ClusterName, range.Partition), range.To, long.MaxValue, 1, WithUncommitted: true);
        if ((await control.GroupRegions.AskAsync(topic.Home, read, cancel).ConfigureAwait(false)).Page?.Records is [var first]
            && first.TimestampMs < timeMs)
        {
            throw RefusedException.Conflict(
                $"Apache Kafka does not find that time in partition {range.Partition} of {topic.Name}, so nothing was deleted. "
                + "Find the offset with `fed consume --from TIME`, and delete before it");
        }
    }

    private async Task<RecordDeletion> DeleteAsync(FederatedTopic topic, DeletedRange[] plan, CancellationToken cancel)
    {
        var call = new AdminCall.DeleteRecords(topic.ClusterName, plan.ToDictionary(at => at.Partition, at => at.To), ValidateOnly: false);
        ILookup<int, NewStart> starts;
        try
        {
            starts = (await control.Admin.AskAsync(topic.Home, topic.Tenant.Name, call, cancel).ConfigureAwait(false)).Starts
                .ToLookup(static start => start.Partition);
        }
        catch (RefusedException e)
        {
            return new([], [$"topic {topic.Name}: {e.Message}"]);
        }

        var (deleted, unfinished) = (new List<DeletedRange>(), new List<string>());
        foreach (var range in plan)
        {
            var (start, subject) = (starts[range.Partition].FirstOrDefault(), $"partition {range.Partition} of {topic.Name}");
            if (start is not { Problem: null })
            {
                unfinished.Add($"{subject} has not confirmed the deletion: {start?.Problem ?? "no answer"}. Try again");
                continue;
            }

            deleted.Add(range with { To = start.Offset });
            if (start.Offset < range.To)
            {
                unfinished.Add($"{subject} keeps its records from offset {start.Offset} on, because a failover of its bundle "
                    + "may need them. Try again later");
            }
        }

        var mirrors = await Task.WhenAll(topic.Mirrors.Select(at => AwaitMirrorAsync(topic, at, deleted, cancel))).ConfigureAwait(false);
        var forks = control.Forks.List(topic.Tenant.Name).Where(fork => fork.Topic == topic.Name && fork.State is "kept" or "reconciled")
            .Select(static fork => $"{fork.Region} keeps other records of {fork.Topic} until `fed moves discard {fork.Fork}`");
        return new([.. deleted], [.. unfinished, .. mirrors.OfType<string>(), .. forks]);
    }

    /// <summary>Returns null when the mirror has none of the records, or the reason if it may still have some.</summary>
    private async Task<string?> AwaitMirrorAsync(
        FederatedTopic topic, RegionId region, List<DeletedRange> deleted, CancellationToken cancel)
    {
        var end = options.Clock.Monotonic + options.Patience;
        var read = new GroupCall.ReadLogs([topic.ClusterName]);
        while (true)
        {
            var answer = await control.GroupRegions.CallAsync(region, read, cancel).ConfigureAwait(false);
            if (deleted.TrueForAll(range => answer.Logs.ElementAtOrDefault(range.Partition)?.Bounds?.Start >= range.To))
            {
                return null;
            }

            if (answer.Refusal is not null || options.Clock.Monotonic >= end)
            {
                return $"the mirror of {topic.Name} in {region} has not confirmed the deletion. It follows its home when it can; "
                    + "a failover before that brings the records back";
            }

            await Task.Delay(AskAgainAfter, options.Clock.Provider, cancel).ConfigureAwait(false);
        }
    }
}
