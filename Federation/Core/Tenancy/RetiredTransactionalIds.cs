using Protocol.Wire.Messages;

namespace Federation.Core.Tenancy;

/// <summary>
/// Kafka's protocol cannot delete a transactional id. So the removal of a tenant initializes each of its ids with a timeout that no
/// producer can work with, and gateways hide such ids from the next tenant with that name. A producer that uses the id again replaces the
/// timeout.
/// </summary>
public static class RetiredTransactionalIds
{
    public const int TimeoutMs = 1;

    /// <summary>The state of a retired id, as of every id that was only initialized.</summary>
    public const string State = "Empty";

    /// <summary>So many ids are described with one request.</summary>
    public const int PerRequest = 1_000;

    public static bool IsRetired(DescribeTransactionsResponse.DescribedTransaction id) =>
        id is { ErrorCode: 0, TransactionState: State, TransactionTimeoutMs: TimeoutMs };
}
