using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Moves;

/// <summary>
/// A link learns of deleted records only when its fetch ends. A planned move waits for that, or the new home would serve them again. Pure.
/// </summary>
internal static class DeletedRecords
{
    /// <summary>Twice as long as a link's fetch waits. Producers wait meanwhile, so the move then continues with these records.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(50);

    /// <summary>Waits until the region's logs start where those of the fenced home do.</summary>
    public static IEnumerable<RegionCall> Await(RegionMachine machine, RegionId home, IEnumerable<FederatedTopic> topics)
    {
        var names = topics.Where(static topic => !topic.IsCommitLog)
            .ToDictionary(static topic => topic.HomeId!.Value, static topic => topic.ClusterName);
        var end = machine.Now + Timeout;
        var source = new ReadReplicas(home, [.. names.Keys]) { Limit = Timeout, MayFail = true };
        yield return source;
        var due = (source.Result ?? []).Where(static replica => replica.Starts.Any(static start => start > 0))
            .ToDictionary(static replica => replica.TopicId, static replica => replica.Starts);
        while (due.Count > 0)
        {
            var own = new ReadReplicas(null, [.. due.Keys]);
            yield return own;
            due = (own.Result ?? []).Where(replica => replica.Starts.Zip(due[replica.TopicId]).Any(static both => both.First < both.Second))
                .ToDictionary(static replica => replica.TopicId, replica => due[replica.TopicId]);
            if (due.Count > 0 && machine.Now >= end)
            {
                var kept = string.Join(", ", due.Keys.Select(id => names[id]));
                yield return new Log($"{kept}: {machine.Region} keeps records that {home} has deleted", IsWarning: true);
                yield break;
            }

            yield return All.Calls(due.Count > 0 ? [new Pause(Poll)] : []);
        }
    }
}
