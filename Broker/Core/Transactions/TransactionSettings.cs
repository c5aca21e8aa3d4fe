using Broker.Core.Configs;
using Kernel;

namespace Broker.Core.Transactions;

/// <summary>How transactions are coordinated: Kafka's transaction.* broker settings, with Apache Kafka 4.3's defaults. Immutable.</summary>
public sealed record TransactionSettings
{
    /// <summary>transactional.id.expiration.ms: how long an id without an open transaction is kept after its last use.</summary>
    public long IdExpirationMs { get; init; } = 604_800_000;

    /// <summary>transaction.remove.expired.transaction.cleanup.interval.ms: time between two searches for expired ids.</summary>
    public TimeSpan ExpirationCheckInterval { get; init; } = TimeSpan.FromHours(1);

    /// <summary>How many ids one tenant may have in one partition of __transaction_state.</summary>
    public int MaxIdsPerTenant { get; init; } = Limits.MaxTransactionalIdsPerTenant;

    /// <summary>
    /// For how long after the end of a transaction requests wait for its markers. Then they get CONCURRENT_TRANSACTIONS. After that error, a client pauses for much
    /// longer than markers usually take.
    /// </summary>
    public TimeSpan MarkerWait { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>How long EndTxn waits for markers. They may wait for other regions, and kafkajs does not repeat this request after CONCURRENT_TRANSACTIONS.</summary>
    public TimeSpan EndWait { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The settings that a broker was started with. Kafka lets none of them change while the broker runs.</summary>
    /// <param name="partitions">The number of partitions of __transaction_state, which share each tenant's limit.</param>
    public static TransactionSettings Of(BrokerConfigView configs, int partitions) => new()
    {
        IdExpirationMs = configs.Int("transactional.id.expiration.ms"),
        ExpirationCheckInterval = TimeSpan.FromMilliseconds(Math.Max(1, configs.Int("transaction.remove.expired.transaction.cleanup.interval.ms"))),
        MaxIdsPerTenant = Math.Max(1, Limits.MaxTransactionalIdsPerTenant / partitions),
    };
}
