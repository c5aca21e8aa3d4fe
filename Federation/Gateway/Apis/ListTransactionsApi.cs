using System.Text.RegularExpressions;
using Federation.Core.Tenancy;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Kernel;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Apis;

/// <summary>
/// ListTransactions: the tenant's transactions from all brokers. If the region has several gateways, each lists those that it coordinates for clients. Brokers never see
/// the client's pattern: it is written for names without the tenant's prefix.
/// </summary>
internal sealed class ListTransactionsApi : GatewayApi<ListTransactionsRequest, ListTransactionsResponse>
{
    private const short FirstWithPattern = 2;

    /// <summary>How long the client's pattern may take for all ids together.</summary>
    private static readonly TimeSpan MatchTimeout = TimeSpan.FromSeconds(2);

    protected override ListTransactionsResponse Refused(GatewayRequest r, ListTransactionsRequest request, ErrorCode error, string? reason) => new() { ErrorCode = (short)error };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, ListTransactionsRequest request)
    {
        if (r.Tenant.Aliases.IsAlias(r))
        {
            return r.Write(new ListTransactionsResponse());
        }

        var pattern = request.TransactionalIdPattern;
        var answer = await ListAsync(r, request).ConfigureAwait(false);
        answer.TransactionStates.RemoveAll(transaction => !r.Brokers.Lists(transaction.TransactionalId));
        if (!string.IsNullOrEmpty(pattern))
        {
            // This can take long, so it takes turns with the tenant's other work of this kind.
            await r.CheckLargeBatchAsync(() => answer = TryKeepMatches(r, answer, pattern) ? answer : Refused(r, request, ErrorCode.InvalidRegularExpression, reason: null))
                .ConfigureAwait(false);
        }

        return r.Write(answer);
    }

    private static async Task<ListTransactionsResponse> ListAsync(GatewayRequest r, ListTransactionsRequest request)
    {
        // With a pattern, brokers leave out the transactions of other tenants. Earlier versions of the request do not send it.
        request.TransactionalIdPattern = $"(?s){Regex.Escape(r.Tenant.Names.Prefix)}.*";
        var asked = CoordinatorLists.ClustersOf(r).Select(cluster => ListInAsync(r, request, cluster));
        var parts = (await Task.WhenAll(asked).ConfigureAwait(false)).SelectMany(static answers => answers).ToArray();
        var merged = new ListTransactionsResponse
        {
            ErrorCode = Array.Find(parts, static part => part.ErrorCode != 0)?.ErrorCode ?? 0,
            ThrottleTimeMs = parts.Aggregate(0, static (most, part) => Throttle(most, part.ThrottleTimeMs)),
            UnknownStateFilters = [.. parts.SelectMany(static part => part.UnknownStateFilters).Distinct()],

            // While a transaction gets another coordinator, two brokers may list it.
            TransactionStates = [.. parts.SelectMany(static part => part.TransactionStates).DistinctBy(static transaction => transaction.TransactionalId)],
        };
        r.Tenant.Filter.Transactions(merged);
        if (r.Tenant.Incarnation > 0 && !await TryRemoveRetiredAsync(r, merged).ConfigureAwait(false))
        {
            return new() { ErrorCode = (short)ErrorCode.CoordinatorLoadInProgress };
        }

        r.ToTenant(merged);
        return merged;
    }

    /// <summary>Removes the ids of a deleted tenant with the same name. False if a coordinator has not said which these are.</summary>
    private static async Task<bool> TryRemoveRetiredAsync(GatewayRequest r, ListTransactionsResponse answer)
    {
        var idle = answer.TransactionStates.Where(static one => one.TransactionState == RetiredTransactionalIds.State)
            .Select(static one => one.TransactionalId);
        var hidden = new HashSet<string>(StringComparer.Ordinal);
        foreach (var ids in idle.Chunk(RetiredTransactionalIds.PerRequest))
        {
            await CoordinatorCalls.LookUpAsync(r, isTransaction: true, [.. ids]).ConfigureAwait(false);
            foreach (var part in ids.GroupBy(id => CoordinatorCalls.Find(r, isTransaction: true, id)))
            {
                var question = new DescribeTransactionsRequest { TransactionalIds = [.. part] };
                using var reply = part.Key is null ? null
                    : await r.AskFirstAsync<DescribeTransactionsResponse>(part.Key, question, 0).ConfigureAwait(false);
                if (reply?.Message.TransactionStates is not { } described
                    || described.Exists(static one => (ErrorCode)one.ErrorCode is not (ErrorCode.None or ErrorCode.TransactionalIdNotFound)))
                {
                    part.ToList().ForEach(id => CoordinatorCalls.Forget(r, isTransaction: true, id));
                    return false;
                }

                hidden.UnionWith(described.Where(static one => one.ErrorCode != 0 || RetiredTransactionalIds.IsRetired(one))
                    .Select(static one => one.TransactionalId));
            }
        }

        answer.TransactionStates.RemoveAll(one => hidden.Contains(one.TransactionalId));
        return true;
    }

    private static async Task<List<ListTransactionsResponse>> ListInAsync(
        GatewayRequest r, ListTransactionsRequest request, UpstreamCluster? cluster)
    {
        var version = cluster?.Apis?.Serves((short)ApiKey.ListTransactions, FirstWithPattern) == true ? FirstWithPattern : r.Version;
        var parts = await CoordinatorLists.AskAllAsync(
            r, cluster, broker => r.AskFirstAsync<ListTransactionsResponse>(broker, request, version)).ConfigureAwait(false);

        // A bundle's former home still has its ids, and another region has transactions of its own.
        parts?.ForEach(part => part.TransactionStates.RemoveAll(t => CoordinatorCalls.ClusterOf(r, t.TransactionalId) != cluster));

        // Java's admin client repeats the request only after this error.
        return parts ?? [new() { ErrorCode = (short)ErrorCode.CoordinatorLoadInProgress }];
    }

    /// <summary>Keeps the ids that the pattern matches as a whole. False if the pattern is invalid, or takes too long.</summary>
    private static bool TryKeepMatches(GatewayRequest r, ListTransactionsResponse answer, string pattern)
    {
        const RegexOptions options = RegexOptions.NonBacktracking | RegexOptions.CultureInvariant;
        if (pattern.Length > Limits.MaxListPatternChars)
        {
            return false;
        }

        try
        {
            // An unbalanced parenthesis would pair with one of those around the pattern.
            _ = new Regex(pattern, RegexOptions.CultureInvariant);
            var whole = new Regex($@"\A(?:{pattern})\z", options, MatchTimeout);
            var clock = r.Connection.Clock;
            var end = clock.Monotonic + MatchTimeout;
            answer.TransactionStates.RemoveAll(transaction => clock.Monotonic > end || !whole.IsMatch(transaction.TransactionalId));
            return clock.Monotonic <= end;
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException or RegexMatchTimeoutException)
        {
            return false;
        }
    }
}
