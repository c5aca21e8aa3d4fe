using Federation.Clusters.WriteGuards;
using Federation.Core.Homes;
using Federation.Core.WriteGuards;
using Federation.Gateway.Connections;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Protocol.Wire.SpecialTimestamps;
using Described = Protocol.Wire.Messages.DescribeTransactionsResponse.DescribedTransaction;

namespace Federation.Gateway.Apis;

/// <summary>
/// One attempt to commit a transaction on Apache Kafka in topics with rpo.max or automatic failover. The coordinator answers before it
/// writes the markers, and mirrors on Kafka get the records only after these. So the gateway holds the answer until a
/// <see cref="WriteGuard"/> confirms the markers. After CONCURRENT_TRANSACTIONS, clients repeat the request.
/// </summary>
/// <param name="id">The cluster's name for the transactional id.</param>
internal sealed class GuardedCommit(GatewayRequest r, WriteGuard guard, string id)
{
    private const short ListOffsetsVersion = 6;
    private static readonly TimeSpan FirstPoll = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan LongestPoll = TimeSpan.FromMilliseconds(100);

    private readonly Instant _deadline = r.Connection.Clock.Monotonic + WriteGuard.DefaultTimeout;
    private readonly List<(FederatedTopic Topic, List<int> Partitions)> _written = [];

    private RegionId Region => r.Tenant.View.Region;

    /// <summary>Finds the transaction's partitions. Returns the error with which the commit is refused, or none.</summary>
    public async Task<ErrorCode> PrepareAsync()
    {
        var state = await DescribeAsync().ConfigureAwait(false);
        if (state is null || (ErrorCode)state.ErrorCode is not (ErrorCode.None or ErrorCode.TransactionalIdNotFound))
        {
            return ErrorCode.NotCoordinator;
        }

        // Ask before the topics are read: the ledger may catch up in between.
        var whyWait = guard.WhyCommitsWait;
        var isOngoing = state.TransactionState == "Ongoing";
        r.Connection.LastCommit = isOngoing ? state : r.Connection.LastCommit;
        foreach (var (name, partitions) in PartitionsOf(state))
        {
            if (guard.Topics.Find(name) is not { } topic || !topic.IsOnKafka(Region))
            {
                continue;
            }

            if (topic.MayHaveLostRecordsOf(Region, state.TransactionStartTimeMs) || (isOngoing && topic.Home != Region))
            {
                r.Refusal = $"topic {topic.Name} has failed over to {topic.Home}, which may lack the transaction";
                return ErrorCode.ProducerFenced;
            }

            // Otherwise a planned move has taken all records along.
            if (topic.Home == Region)
            {
                _written.Add((topic, partitions));
                await (guard.FetchLease(topic) ?? Task.CompletedTask).ConfigureAwait(false);
            }
        }

        return Outcome(_written.Select(written => whyWait ?? guard.WhyNoLease(written.Topic)));
    }

    /// <summary>Call it when the coordinator has accepted the commit. Returns the error that the client gets instead, or none.</summary>
    public async Task<ErrorCode> ConfirmAsync()
    {
        var awaited = _written.FindAll(static written => RpoRules.Applies(written.Topic.Configs));
        var ends = _written.ToDictionary(
            static written => written.Topic.ClusterName, static written => written.Partitions.ToDictionary(static i => i, static _ => 0L));
        if (awaited.Count > 0
            && !(await AwaitMarkersAsync().ConfigureAwait(false) && await ReadEndsAsync(awaited, ends).ConfigureAwait(false)))
        {
            return ErrorCode.ConcurrentTransactions;
        }

        var timeout = _deadline - r.Connection.Clock.Monotonic;
        var verdicts = _written.Select(written => guard.ConfirmAsync(written.Topic, Region, ends[written.Topic.ClusterName], timeout));
        return Outcome((await Task.WhenAll(verdicts).ConfigureAwait(false)).Select(static verdict => verdict.Reason));
    }

    /// <summary>The answer has no field for a reason, so only the access log has it.</summary>
    private ErrorCode Outcome(IEnumerable<string?> reasons) =>
        (r.Refusal = reasons.FirstOrDefault(static why => why is not null)) is null ? ErrorCode.None : ErrorCode.ConcurrentTransactions;

    /// <summary>
    /// The coordinator forgets a partition when it has written its marker. So if the first attempt came on another connection, the
    /// transaction may have written to any topic of the tenant.
    /// </summary>
    private IEnumerable<(string Name, List<int> Partitions)> PartitionsOf(Described state)
    {
        if (state.TransactionState is not ("Ongoing" or "PrepareCommit" or "CompleteCommit"))
        {
            return [];
        }

        return r.Connection.LastCommit is { } first && first.TransactionalId == id
            && (first.ProducerId, first.TransactionStartTimeMs) == (state.ProducerId, state.TransactionStartTimeMs)
            ? first.Topics.Select(static topic => (topic.Topic, topic.Partitions))
            : r.Connection.Image!.TopicsOf(r.Tenant.Names.Tenant).Where(GuardRules.NeedsGuard)
                .Select(static topic => (topic.ClusterName, Enumerable.Range(0, topic.Partitions).ToList()));
    }

    private async Task<bool> AwaitMarkersAsync()
    {
        var clock = r.Connection.Clock;
        for (var polls = 1; clock.Monotonic < _deadline; polls++)
        {
            if (await DescribeAsync().ConfigureAwait(false) is { ErrorCode: 0, TransactionState: not ("Ongoing" or "PrepareCommit") })
            {
                return true;
            }

            await Task.Delay(Backoff.After(polls, FirstPoll, LongestPoll), clock.Provider).ConfigureAwait(false);
        }

        return false;
    }

    /// <summary>Reads the high watermarks, which are beyond the markers by now. Returns false if one stays unknown.</summary>
    private async Task<bool> ReadEndsAsync(
        List<(FederatedTopic Topic, List<int> Partitions)> topics, Dictionary<string, Dictionary<int, long>> ends)
    {
        var logs = topics.SelectMany(static one => one.Partitions.Select(index => (Name: one.Topic.ClusterName, Index: index))).ToList();
        var any = r.Connection.AnyBroker();
        var parts = logs.GroupBy(log => r.Cluster.Routes.TryLeader(log.Name, log.Index, out var node) ? r.Cluster.Broker(node) : any);
        var answers = await Task.WhenAll(parts.Where(static part => part.Key is not null).Select(async part =>
        {
            var question = new ListOffsetsRequest { ReplicaId = -1 };
            foreach (var topic in part.GroupBy(static log => log.Name, static log => log.Index))
            {
                question.Topics.Add(new() { Name = topic.Key });
                topic.ToList().ForEach(index => question.Topics[^1].Partitions.Add(new() { PartitionIndex = index, Timestamp = Latest }));
            }

            using var reply = await r.AskFirstAsync<ListOffsetsResponse>(part.Key!, question, ListOffsetsVersion).ConfigureAwait(false);
            return reply?.Message.Topics ?? [];
        })).ConfigureAwait(false);

        var unknown = logs.ToHashSet();
        foreach (var topic in answers.SelectMany(static topics => topics))
        {
            foreach (var found in topic.Partitions.Where(static found => found is { ErrorCode: 0, Offset: >= 0 }))
            {
                unknown.Remove((topic.Name, found.PartitionIndex));
                ends[topic.Name][found.PartitionIndex] = found.Offset;
            }
        }

        if (unknown.Count > 0)
        {
            await r.LookUpLeadersAsync(r.Cluster, unknown.Select(static log => log.Name).Distinct()).ConfigureAwait(false);
        }

        return unknown.Count == 0;
    }

    private Task<Described?> DescribeAsync() => CoordinatorCalls.DescribeTransactionAsync(r, id);
}
