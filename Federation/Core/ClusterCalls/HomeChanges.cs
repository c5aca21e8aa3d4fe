using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;
using TopicResult = Protocol.Wire.Messages.AlterHomesResponse.TopicResult;

namespace Federation.Core.ClusterCalls;

/// <summary>
/// The procedures for <see cref="AlterHome"/> on Federation's brokers. Each request goes to every broker, because each one refuses or
/// accepts writes for the partitions that it leads.
/// </summary>
internal static class HomeChanges
{
    /// <summary>
    /// Changes many topics with one request to each broker, and completes their calls. The result stays null for a call that needs
    /// <see cref="AlterOne"/>: it removes records or lowers offsets, or a broker has to wait for it.
    /// </summary>
    /// <param name="brokers">Has found the topics.</param>
    public static IEnumerable<RegionCall> AlterMany(ClusterBrokers brokers, IEnumerable<AlterHome> calls)
    {
        var changes = calls.Where(static call => call is { Cuts: [], Task: { DeletesMirror: false, HighestCommits: null } })
            .DistinctBy(static call => call.TopicId).ToList();
        if (changes.Count == 0)
        {
            yield break;
        }

        var request = new AlterHomesRequest
        {
            Topics = changes.ConvertAll(static call => new AlterHomesRequest.TopicHome
            {
                TopicId = call.TopicId,
                HomeRegion = call.Task.HomeRegion?.Name,
                FencingEpoch = call.Task.FencingEpoch,
                NeedsLease = call.Task.NeedsLease,
                LastFailover = call.Task.LastFailover,
            }),
        };
        List<AlterHomesResponse> answers = [];
        yield return All.One(brokers.AskAll<AlterHomesRequest, AlterHomesResponse>(request, all => answers = all ?? []));
        var results = answers.SelectMany(static answer => answer.Topics).ToLookup(static topic => topic.TopicId);
        foreach (var call in changes.Where(call => results[call.TopicId].Count() == brokers.Addresses.Count))
        {
            var join = All.One(Join([.. results[call.TopicId]], brokers.PartitionsOf(call.TopicId), call.Complete)) with { MayFail = true };
            yield return join;
            call.Failure = join.Failure;
        }
    }

    /// <summary>Changes one topic. The brokers wait until its records are committed.</summary>
    public static IEnumerable<RegionCall> AlterOne(AlterHome call, Action<AlterAnswer> result)
    {
        var brokers = new ClusterBrokers();
        var request = new AlterHomeRequest
        {
            TopicId = call.TopicId,
            HomeRegion = call.Task.HomeRegion?.Name,
            FencingEpoch = call.Task.FencingEpoch,
            Cuts = [.. call.Cuts.Select(static cut => new AlterHomeRequest.PartitionCut { Index = cut.Partition, Offset = cut.From })],
            NeedsLease = call.Task.NeedsLease,
            LastFailover = call.Task.LastFailover,
            DeletesMirror = call.Task.DeletesMirror,
            HighestCommits = [.. call.Task.HighestCommits ?? []],
        };

        // Only version 1 has the lease.
        var version = (short)(request.NeedsLease ? 1 : 0);
        List<AlterHomeResponse>? answers = null;
        yield return All.One(brokers.Find([call.TopicId]));
        yield return All.One(brokers.AskAll<AlterHomeRequest, AlterHomeResponse>(request, all => answers = all, version));
        if (answers is null)
        {
            yield return new Fail(
                $"a broker ended the connection at AlterHome version {version}, which only Federation's own broker serves");
        }

        var results = answers!.ConvertAll(static answer =>
            new TopicResult { ErrorCode = answer.ErrorCode, ErrorMessage = answer.ErrorMessage, Partitions = answer.Partitions });
        yield return All.One(Join(results, brokers.PartitionsOf(call.TopicId), result));
    }

    /// <summary>
    /// Returns the first error, or the end offset of each partition. That is the highest one: followers are never ahead of the leader.
    /// Fails if no broker has answered for a partition, because its records are unknown.
    /// </summary>
    /// <param name="partitions">How many the cluster has. The ledger may have more, if the region was unreachable for some time.</param>
    private static IEnumerable<RegionCall> Join(List<TopicResult> answers, int partitions, Action<AlterAnswer> result)
    {
        if (answers.Find(static answer => answer.ErrorCode != 0) is { } refused)
        {
            result(new((ErrorCode)refused.ErrorCode, refused.ErrorMessage, [], []));
            yield break;
        }

        if (partitions == 0)
        {
            yield return new Fail("a broker does not know the topic yet");
        }

        var led = answers.SelectMany(static answer => answer.Partitions).ToList();
        var ends = new SortedDictionary<int, long>();
        led.ForEach(partition => ends[partition.Index] = Math.Max(partition.LogEndOffset, ends.GetValueOrDefault(partition.Index)));

        // The broker that was asked for their number may not know the newest partitions yet.
        if (Enumerable.Range(0, Math.Max(partitions, ends.Keys.LastOrDefault() + 1)).Except(ends.Keys).ToList() is [var missing, ..])
        {
            yield return new Fail($"partition {missing} has no leader");
        }

        var skipped = led.Where(static partition => partition.SkippedRecords > 0 || partition.AbortedTransactions > 0)
            .Select(static partition => new SkippedRecords(partition.Index, partition.SkippedRecords)
            {
                Aborted = partition.AbortedTransactions > 0 ? new(partition.AbortedTransactions, partition.AbortedFrom) : null,
            });
        result(new(ErrorCode.None, null, [.. ends.Values], SkippedRules.Join(skipped)));
    }
}
