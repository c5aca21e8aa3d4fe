using Federation.Core.Homes;
using Protocol.Transport.Clusters;
using Protocol.Wire.Messages;

namespace Federation.Control.Moves;

/// <summary>Asks all brokers of a cluster for the states of federated topics. Each broker knows the end offsets of the partitions that it leads.</summary>
internal static class ReplicaReader
{
    /// <summary>
    /// Returns the topics that the cluster has; null if it does not know the request. Throws <see cref="IOException"/> when a broker does not answer: it may have a topic that the
    /// others do not know yet.
    /// </summary>
    public static async Task<IReadOnlyList<ReplicaState>?> ReadAsync(ClusterClient calls, IReadOnlyList<Guid> topics, CancellationToken cancel)
    {
        var brokers = (await calls.LayoutAsync([], cancel).ConfigureAwait(false)).Brokers;
        var request = new DescribeHomesRequest { Topics = [.. topics] };
        var answers = await Task.WhenAll(brokers.Select(broker => calls.AskPrivateAsync<DescribeHomesRequest, DescribeHomesResponse>(broker, request, cancel))).ConfigureAwait(false);
        return answers.Length == 0 ? throw new IOException("the cluster has no broker yet")
            : Array.Exists(answers, static answer => answer is null) ? null
            : Join(answers.OfType<DescribeHomesResponse>());
    }

    /// <summary>Brokers learn of changes one after the other, so the highest fencing epoch counts.</summary>
    public static IReadOnlyList<ReplicaState> Join(IEnumerable<DescribeHomesResponse> answers) =>
    [
        .. answers.SelectMany(static answer => answer.Topics).GroupBy(static topic => topic.TopicId).Select(static views =>
        {
            var newest = views.MaxBy(static view => (view.FencingEpoch, view.HomeRegion is null))!;
            var ends = Enumerable.Range(0, views.Max(static view => view.LogEndOffsets.Count))
                .Select(i => views.Max(view => i < view.LogEndOffsets.Count ? view.LogEndOffsets[i] : -1));
            return new ReplicaState(views.Key, newest.HomeRegion, Math.Max(1, newest.FencingEpoch), [.. ends]);
        }),
    ];
}
