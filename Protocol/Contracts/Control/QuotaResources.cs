namespace Protocol.Contracts.Control;

/// <summary>
/// Body of `POST /v1/quotas`: sets all these limits, or none. Also of `POST /v1/quotas/capacity`, with limits only: what all tenants together may use in each region.
/// </summary>
public sealed record SetQuotasBody
{
    /// <summary>The tenant. Absent: demo, the tenant of the development ports.</summary>
    public string? Tenant { get; init; }

    /// <summary>An application of the tenant, by the name that it authenticates with; `*`: each one without its own limit. Absent: the whole tenant.</summary>
    public string? Application { get; init; }

    /// <summary>A client id; `*`: each one without its own limit.</summary>
    public string? Client { get; init; }

    /// <summary>Limits by dimension, for example `produce`: `2MB/s`. `none` removes a limit.</summary>
    public Dictionary<string, string>? Limits { get; init; }
}

/// <summary>One limit, for all regions together.</summary>
public sealed record QuotaResource
{
    /// <summary>Empty: the capacity of each region, for all tenants together.</summary>
    public required string Tenant { get; init; }
    public string? Application { get; init; }
    public string? Client { get; init; }

    /// <summary>produce, fetch, requests, topic-changes, connections, new-connections, partitions, topics or storage.</summary>
    public required string Dimension { get; init; }

    /// <summary>The limit as text, for example `2MB/s`.</summary>
    public required string Limit { get; init; }

    /// <summary>Units per second, or the largest amount at any time.</summary>
    public required long Rate { get; init; }
}

/// <summary>Answer of `GET /v1/quotas`.</summary>
public sealed record QuotaList(QuotaResource[] Quotas)
{
    /// <inheritdoc cref="PageResource"/>
    public PageResource? Page { get; init; }
}

/// <summary>How much of a limit a tenant uses in a region, and whether its clients must wait.</summary>
public sealed record QuotaUsageResource
{
    public required QuotaResource Quota { get; init; }

    /// <summary>The region that answered.</summary>
    public required string Region { get; init; }

    /// <summary>Recent use in this region: units per second, stored bytes, partitions, or the connections of the gateway that has most.</summary>
    public required long Used { get; init; }

    /// <summary>The total time that clients were told to pause because of this limit. Starts again at 0 after 10 minutes without use.</summary>
    public required long ThrottledMs { get; init; }

    /// <summary>Milliseconds until the next request is served without a pause; 0: now.</summary>
    public required long WaitMs { get; init; }
}

/// <summary>Answer of `GET /v1/quotas/usage`: the usage in the region that answers. With `?regions=true`: in all regions that the tenant may use.</summary>
public sealed record QuotaUsageList(QuotaUsageResource[] Usage)
{
    /// <summary>Messages about regions that did not answer; absent if all did.</summary>
    public string[]? Troubles { get; init; }
}
