namespace Federation.Core.Tenancy.Accounts;

/// <summary>What a tenant was used for. The control ledger stores the names and the numbers.</summary>
public enum UseKind
{
    /// <summary>A principal sent a request that does not read or write records.</summary>
    Other,

    /// <summary>A principal sent a request to read records.</summary>
    Read,

    /// <summary>A principal sent a request to write records.</summary>
    Write,

    /// <summary>A consumer group committed offsets.</summary>
    Commit,

    /// <summary>A topic on Apache Kafka got a write with an idempotency key, whose partitions depend on their number.</summary>
    Key,
}

/// <summary>A use of a tenant.</summary>
/// <param name="Name">The principal as ACLs name it, the consumer group, or the topic.</param>
public sealed record TenantUse(string Tenant, UseKind Kind, string Name);
