using Federation.Core.Connections;
using Federation.Core.RegionControl;
using Kernel.Ids;

namespace Federation.Core.Clients;

/// <summary>
/// The clients with one principal, client id and library that a region serves, or has served in the last minutes. Names are the tenant's,
/// and times are in milliseconds since the Unix epoch. It is sent to other processes as JSON. Immutable.
/// </summary>
/// <param name="Principal">Without the prefix that ACLs have.</param>
public sealed record ClientApplication(string Tenant, string Principal, string ClientId, ClientSoftware Software)
{
    /// <summary>The names under which gateways announce the listeners that it uses.</summary>
    public IReadOnlyList<string> Listeners { get; init; } = [];

    /// <summary>Its open connections on which the region has served a request; 0 if it has left or stopped.</summary>
    public int Connections { get; init; }

    /// <summary>When the region has first served it, after its last long absence.</summary>
    public long SinceMs { get; init; }

    /// <summary>When the region has last served it.</summary>
    public long LastMs { get; init; }

    /// <summary>The topics that it reads, by the names that it uses.</summary>
    public IReadOnlyList<string> ReadTopics { get; init; } = [];

    /// <summary>The topics that it writes to, by the names that it uses.</summary>
    public IReadOnlyList<string> WrittenTopics { get; init; } = [];

    /// <summary>The groups of all types of which it is a member, or for which it commits.</summary>
    public IReadOnlyList<string> Groups { get; init; } = [];

    /// <summary>Those of them that are share groups.</summary>
    public IReadOnlyList<string> ShareGroups { get; init; } = [];

    /// <summary>Its members of groups. Brokers see only the gateways' addresses.</summary>
    public IReadOnlyList<MemberHost> Members { get; init; } = [];

    /// <summary>The ids of its transactional producers.</summary>
    public IReadOnlyList<string> TransactionalIds { get; init; } = [];

    /// <summary>The passwords with which its open connections have signed in.</summary>
    public IReadOnlyList<PasswordUse> Passwords { get; init; } = [];

    /// <summary>It has written records without a producer id, so a retry can store them twice.</summary>
    public bool LacksIdempotence { get; init; }

    /// <summary>It uses more or longer names than gateways keep, so these lists are incomplete.</summary>
    public bool HasMoreNames { get; init; }

    /// <summary>The last periods in which its writes were acknowledged, the oldest first.</summary>
    public IReadOnlyList<BusyPeriod> Writes { get; init; } = [];

    /// <summary>The last periods in which its fetches were served, each from its arrival to its answer, the oldest first.</summary>
    public IReadOnlyList<BusyPeriod> Reads { get; init; } = [];
}

/// <summary>One password of a credential, by its <see cref="Tenancy.Accounts.Credential.Generation"/>.</summary>
public sealed record PasswordUse(string Credential, long Generation);

/// <summary>The address from which a gateway has the connection of a group's member.</summary>
public sealed record MemberHost(string Group, string MemberId, string Host)
{
    /// <summary>That connection is closed. The application may still have others.</summary>
    public bool IsGone { get; init; }
}

/// <summary>A time in which requests of a client have succeeded without a noticeable pause.</summary>
public sealed record BusyPeriod(long FromMs, long ToMs);

/// <summary>What the gateways of a region report about their clients.</summary>
/// <param name="Version">All gateways that are not silent had this version of the ledger before they made their reports.</param>
/// <param name="Silent">The processes whose gateways have not reported lately.</param>
/// <param name="Listeners">The names of the listeners that the other gateways have; empty if none runs.</param>
public sealed record RegionClients(
    IReadOnlyList<ClientApplication> Applications, long Version, IReadOnlyList<string> Silent, IReadOnlyList<string> Listeners);

/// <summary>Asks a region for its clients. Fails if the region does not answer.</summary>
/// <param name="Tenant">Null for all tenants.</param>
internal sealed record ReadClients(RegionId Region, string? Tenant) : RegionCall.Of<RegionClients>;
