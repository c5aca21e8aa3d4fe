using System.Net;
using Federation.Core.ApacheKafka;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ClusterCalls;

/// <summary>One reading of the transactions that a cluster's coordinators have not completed. Pure; not thread-safe.</summary>
internal sealed class OpenTransactions
{
    private static readonly string[] OpenStates = ["Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"];

    public List<OpenTransaction> Found { get; } = [];

    /// <summary>Also lists the ids without an open transaction, for <see cref="Tenants"/>.</summary>
    public bool ListsIdle { get; init; }

    /// <summary>Finds these of the listed ids, whatever their state is; null for those with an open transaction.</summary>
    public Func<string, bool>? IsWanted { get; init; }

    /// <summary>The tenants of the listed ids.</summary>
    public HashSet<string> Tenants { get; } = new(StringComparer.Ordinal);

    /// <summary>Fails if a broker does not answer, or is still loading transactions.</summary>
    public RegionCall Read(IEnumerable<DnsEndPoint> brokers) => new All(brokers.Select(ReadFrom));

    /// <summary>Finds the cluster's brokers first.</summary>
    public IEnumerable<RegionCall> ReadAll()
    {
        var brokers = new ClusterBrokers();
        yield return All.One(brokers.Find([]));
        yield return Read(brokers.Addresses);
    }

    private IEnumerable<RegionCall> ReadFrom(DnsEndPoint broker)
    {
        var question = new ListTransactionsRequest { StateFilters = ListsIdle ? [] : [.. OpenStates] };
        var list = new KafkaCall<ListTransactionsRequest, ListTransactionsResponse>(broker, question, 0);
        yield return list;
        if (list.Answer.ErrorCode != 0)
        {
            yield return new Fail($"the cluster does not list its transactions: {(ErrorCode)list.Answer.ErrorCode}");
        }

        var listed = list.Answer.TransactionStates;
        Tenants.UnionWith(listed.Select(static id => QualifiedName.Parse(id.TransactionalId).Tenant));
        List<string> ids = [.. listed.Where(id => IsFound(id.TransactionalId, id.TransactionState)).Select(id => id.TransactionalId)];
        if (ids.Count == 0)
        {
            yield break;
        }

        var request = new DescribeTransactionsRequest { TransactionalIds = ids };
        var describe = new KafkaCall<DescribeTransactionsRequest, DescribeTransactionsResponse>(broker, request, 0);
        yield return describe;
        Found.AddRange(describe.Answer.TransactionStates.Where(state => IsFound(state.TransactionalId, state.TransactionState))
            .Select(state => new OpenTransaction(broker, state)));
    }

    private bool IsFound(string id, string state) =>
        IsWanted?.Invoke(id) ?? state is not ("Empty" or "CompleteCommit" or "CompleteAbort" or "Dead");
}

/// <summary>A transaction that is ongoing, or whose markers are being written. Names are the cluster's.</summary>
internal sealed class OpenTransaction(DnsEndPoint coordinator, DescribeTransactionsResponse.DescribedTransaction state)
{
    private const short InitVersion = 4;

    private bool _isAborted;

    public string Id => state.TransactionalId;

    /// <summary>False if the coordinator has changed during the reading, so that the topics are unknown.</summary>
    public bool IsDescribed => state.ErrorCode == 0;

    public IEnumerable<string> Topics => state.Topics.Select(static topic => topic.Topic);

    public bool IsOngoing => state is { ErrorCode: 0, TransactionState: "Ongoing" };

    /// <summary>Has the coordinator abort it and fence its producer, unless it is ending. The next reading shows the result.</summary>
    public IEnumerable<RegionCall> Abort()
    {
        if (_isAborted || !IsOngoing)
        {
            yield break;
        }

        _isAborted = true;
        yield return Init();
        yield return new Log($"the transaction of {Id} is aborted, because one of its topics gets another home", IsWarning: true);
    }

    /// <summary>Fences its producer. Fails while the coordinator is still ending a transaction.</summary>
    public IEnumerable<RegionCall> Fence()
    {
        var init = Init();
        yield return init;
        if (init.Answer.ErrorCode != 0)
        {
            yield return new Fail($"the earlier producer of {Id} is not fenced yet: {(ErrorCode)init.Answer.ErrorCode}");
        }
    }

    /// <summary>For the coordinator, this is a new instance of the producer.</summary>
    private KafkaCall<InitProducerIdRequest, InitProducerIdResponse> Init() =>
        new(coordinator, new() { TransactionalId = Id, TransactionTimeoutMs = state.TransactionTimeoutMs }, InitVersion);
}
