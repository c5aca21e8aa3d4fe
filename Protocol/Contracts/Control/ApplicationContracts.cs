namespace Protocol.Contracts.Control;

/// <summary>`GET /v1/clients`: the connected applications.</summary>
public sealed record ApplicationList(ApplicationResource[] Applications, UnknownRegion[] Unknown);

/// <summary>The clients with one principal, client id and library that a region serves.</summary>
/// <param name="Library">Empty if the client does not name it; so is its version then.</param>
public sealed record ApplicationResource(
    string Tenant, string Principal, string ClientId, string Library, string Version, string Region, int Connections)
{
    /// <summary>The region to which a switch would send it; absent if its tenant has no other one.</summary>
    public string? To { get; init; }

    /// <summary>Whether it would work there after a planned switch.</summary>
    public required bool FollowsSwitch { get; init; }

    /// <summary>
    /// Whether it would continue after a loss and a failover: yes, no, maybe (its library is not known to), manual (an operator has to
    /// send it), or cluster (only while its region's gateways run).
    /// </summary>
    public required string FollowsLoss { get; init; }

    /// <summary>What would keep it from working in the other region.</summary>
    public required string[] Obstacles { get; init; }

    /// <summary>The other reasons for these answers, and risks. They refuse no switch.</summary>
    public required string[] Remarks { get; init; }

    public required string[] ReadTopics { get; init; }
    public required string[] WrittenTopics { get; init; }
    public required string[] Groups { get; init; }
    public required string[] TransactionalIds { get; init; }
}
