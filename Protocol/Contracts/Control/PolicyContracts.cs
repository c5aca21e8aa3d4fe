namespace Protocol.Contracts.Control;

/// <summary>Body of `POST /v1/tenants/{tenant}/policies`: sets all these rules, or none.</summary>
public sealed record SetPolicyBody
{
    /// <summary>The topic. Absent: all topics of the tenant that do not have the same rule themselves.</summary>
    public string? Topic { get; init; }

    /// <summary>
    /// The rules by name: `acks` (all or any), `idempotence` (required or any), `max-batch` and `max-record` (as 1MB), `max-retention` (as 7d or 12h, or any),
    /// `topic-names` (as orders-*,billing-*), `key-schema` and `value-schema` (registered or any),
    /// `mirrors` (as us,ap, or any), `data-regions` (as eu) and `sharing` (on or off). `none` removes a rule.
    /// </summary>
    public Dictionary<string, string>? Rules { get; init; }
}

/// <summary>The operator's rules for a tenant's topics.</summary>
/// <param name="Topic">The topic; absent: all topics that do not have the same rule themselves.</param>
/// <param name="Rules">The rules by name, as in <see cref="SetPolicyBody"/>.</param>
public sealed record PolicyResource(string? Topic, Dictionary<string, string> Rules);

/// <summary>Answer of `GET /v1/tenants/{tenant}/policies`.</summary>
public sealed record PolicyList(PolicyResource[] Policies)
{
    /// <summary>After `mirrors` or `data-regions` was set: what that means for existing topics. Absent if nothing.</summary>
    public string[]? Warnings { get; init; }
}
