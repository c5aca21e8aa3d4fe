using Federation.Core.Tenancy;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Described = Protocol.Wire.Messages.DescribeTransactionsResponse.DescribedTransaction;

namespace Federation.Gateway.Apis;

/// <summary>DescribeTransactions: each transaction is described by its coordinator, without the partitions of internal topics.</summary>
internal sealed class DescribeTransactionsApi : GroupsApi<DescribeTransactionsRequest, DescribeTransactionsResponse, string, Described>
{
    protected override bool IsTransaction => true;

    protected override List<string> Groups(GatewayRequest r, DescribeTransactionsRequest request) => request.TransactionalIds;

    protected override string GroupId(string group) => group;

    protected override DescribeTransactionsRequest With(DescribeTransactionsRequest request, List<string> groups) => new() { TransactionalIds = groups };

    protected override List<Described> Answers(DescribeTransactionsResponse response) => response.TransactionStates;

    protected override Described Refused(string group, ErrorCode error) => new() { TransactionalId = group, ErrorCode = (short)error };

    protected override bool IsElsewhere(DescribeTransactionsResponse response) =>
        response.TransactionStates.Exists(static transaction => CoordinatorTable.IsElsewhere(transaction.ErrorCode));

    /// <summary>With this error, Java's admin client repeats the request, and the gateway looks up the new coordinator.</summary>
    protected override void OnCoordinatorLost(DescribeTransactionsResponse response)
    {
        foreach (var transaction in response.TransactionStates.Where(static transaction => CoordinatorTable.IsElsewhere(transaction.ErrorCode)))
        {
            transaction.ErrorCode = (short)ErrorCode.CoordinatorLoadInProgress;
        }
    }

    protected override void Clean(GatewayRequest r, DescribeTransactionsResponse response)
    {
        r.Tenant.Filter.Transactions(response);
        if (r.Tenant.Incarnation > 0)
        {
            response.TransactionStates = response.TransactionStates.ConvertAll(
                one => RetiredTransactionalIds.IsRetired(one) ? Refused(one.TransactionalId, ErrorCode.TransactionalIdNotFound) : one);
        }
    }

    protected override void Merge(DescribeTransactionsResponse into, DescribeTransactionsResponse part) =>
        into.ThrottleTimeMs = Throttle(into.ThrottleTimeMs, part.ThrottleTimeMs);
}
