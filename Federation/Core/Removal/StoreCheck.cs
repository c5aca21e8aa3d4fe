using Federation.Core.ClusterCalls;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Removal;

/// <summary>
/// Asks the home of a tiered topic whether its object store has the records that its disks have deleted (rule N7). Its log's offsets do not
/// show that. The result is null if it has them, and else the reason. The first call starts the check, so the caller asks again.
/// </summary>
internal sealed record StoreCheck(FederatedTopic Topic) : Of<string?>
{
    /// <summary>The procedure that answers this call on the home's cluster.</summary>
    public static IEnumerable<RegionCall> Answer(Guid topicId, Action<string?> result)
    {
        var (brokers, request) = (new ClusterBrokers(), new DescribeHomesRequest { Topics = [topicId], ChecksStore = true });
        yield return All.One(brokers.Find([topicId]));
        yield return All.One(brokers.AskAll<DescribeHomesRequest, DescribeHomesResponse>(request, answers => result(WhyNot(answers))));
    }

    private static string? WhyNot(List<DescribeHomesResponse>? answers)
    {
        var views = answers?.SelectMany(static answer => answer.Topics).ToList() ?? [];
        var partitions = Enumerable.Range(0, views.Select(static view => view.LogEndOffsets.Count).DefaultIfEmpty(1).Max());
        return partitions.Except(views.SelectMany(static view => view.CompletePartitions)).ToList() is [var first, ..]
            ? $"has not found all records of partition {first} in its object store" : null;
    }
}
