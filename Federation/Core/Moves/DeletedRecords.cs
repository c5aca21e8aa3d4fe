using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Protocol.Wire;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Moves;

/// <summary>
/// A link learns of deleted records only when its fetch ends. A planned move waits for that, and otherwise deletes them itself, or the new
/// home would serve them again. Pure.
/// </summary>
internal static class DeletedRecords
{
    /// <summary>Twice as long as a link's fetch waits. Producers wait meanwhile.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(50);

    /// <summary>Ends when the region's logs start where those of the fenced home do.</summary>
    public static IEnumerable<RegionCall> Await(RegionMachine machine, RegionId home, IEnumerable<FederatedTopic> topics)
    {
        var moving = topics.Where(static topic => !topic.IsCommitLog).ToDictionary(static topic => topic.HomeId!.Value);
        var end = machine.Now + Timeout;
        var source = new ReadReplicas(home, [.. moving.Keys]) { Limit = Timeout, MayFail = true };
        yield return source;
        var due = (source.Result ?? []).Where(static replica => replica.Starts.Any(static start => start > 0))
            .ToDictionary(static replica => replica.TopicId, static replica => replica.Starts);
        while (due.Count > 0)
        {
            var own = new ReadReplicas(null, [.. due.Keys]);
            yield return own;
            var behind = (own.Result ?? [])
                .Where(replica => replica.Starts.Zip(due[replica.TopicId]).Any(static both => both.First < both.Second)).ToList();
            if (behind.Count > 0 && machine.Now >= end)
            {
                yield return new All(behind.Select(replica => Delete(machine, moving[replica.TopicId], replica, due[replica.TopicId])));
                yield break;
            }

            due = behind.ToDictionary(static replica => replica.TopicId, replica => due[replica.TopicId]);
            yield return All.Calls(due.Count > 0 ? [new Pause(Poll)] : []);
        }
    }

    /// <summary>An append without records raises the log start. After a failure, the move tries again.</summary>
    private static IEnumerable<RegionCall> Delete(RegionMachine machine, FederatedTopic topic, ReplicaState own, IReadOnlyList<long> starts)
    {
        if (topic.IsOnKafka(machine.Region))
        {
            // Only the link writes to a mirror there, and Apache Kafka may refuse the deletion for good.
            yield return new Log($"{topic.ClusterName}: {machine.Region} keeps records that {topic.Home} has deleted", IsWarning: true);
            yield break;
        }

        foreach (var (partition, (present, start)) in own.Starts.Zip(starts).Index())
        {
            if (present >= start)
            {
                continue;
            }

            var append = new AppendRecords(topic, partition, Records: default, start, CompleteFrom: own.Ends[partition]);
            yield return append;
            if (append.Result.Error != ErrorCode.None)
            {
                var why = append.Result.Message ?? $"{append.Result.Error}";
                yield return new Fail($"{machine.Region} has not deleted the records of {topic.Name} that its home has deleted: {why}");
            }
        }
    }
}
