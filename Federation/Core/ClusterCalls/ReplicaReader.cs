using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Protocol.Wire.Messages;

namespace Federation.Core.ClusterCalls;

/// <summary>Asks all brokers of a cluster for the states of federated topics. Each broker knows the end offsets of the partitions that it leads.</summary>
internal static class ReplicaReader
{
    /// <summary>
    /// Completes each call with the topics that the cluster has, or with null if it does not know the request. Fails if a broker does not
    /// answer: it may have a topic that the others do not know yet.
    /// </summary>
    public static IEnumerable<RegionCall> Read(ClusterBrokers brokers, List<RegionCall.ReadReplicas> calls)
    {
        var request = new DescribeHomesRequest { Topics = [.. calls.SelectMany(static call => call.Topics).Distinct()] };
        return calls.Count == 0 ? [] : brokers.AskAll<DescribeHomesRequest, DescribeHomesResponse>(request, answers =>
        {
            var replicas = answers is null ? null : Join(answers).ToLookup(static replica => replica.TopicId);
            calls.ForEach(call => call.Complete(replicas is null ? null : call.Topics.Distinct().SelectMany(id => replicas[id]).ToList()));
        });
    }

    /// <summary>Brokers learn of changes one after the other, so the highest fencing epoch counts.</summary>
    public static IReadOnlyList<ReplicaState> Join(IEnumerable<DescribeHomesResponse> answers) =>
    [
        .. answers.SelectMany(static answer => answer.Topics).GroupBy(static topic => topic.TopicId).Select(static views =>
        {
            var newest = views.MaxBy(static view => (view.FencingEpoch, view.HomeRegion is null))!;
            var ends = Highest([.. views.Select(static view => view.LogEndOffsets)]);
            return new ReplicaState(views.Key, newest.HomeRegion, Math.Max(1, newest.FencingEpoch), ends)
            {
                Starts = Highest([.. views.Select(static view => view.LogStartOffsets)]),
                HasContinued = views.Any(view => view.HasContinued && view.FencingEpoch == newest.FencingEpoch),
                SettingsNumber = views.All(static view => view.SettingsChangedMs >= 0)
                    ? views.Max(static view => view.SettingsChangedMs) : null,
            };
        }),
    ];

    private static List<long> Highest(List<List<long>> views) =>
        [.. Enumerable.Range(0, views.Max(static view => view.Count)).Select(i => views.Max(view => i < view.Count ? view[i] : -1))];
}
