using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>Body of `POST /v1/clients/rules`.</summary>
/// <param name="Action">switch, back, standby, follow or stay.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record ClientRuleBody(string? Action)
{
    /// <summary>Absent for all tenants of the region <see cref="From"/>, with switch and back.</summary>
    public string? Tenant { get; init; }

    /// <summary>Absent for all principals.</summary>
    public string? Principal { get; init; }

    /// <summary>The region whose clients are meant. For a standby, the region that serves them.</summary>
    public string? From { get; init; }

    /// <summary>For a switch of all tenants: only those on this cluster of that region.</summary>
    public string? Cluster { get; init; }

    /// <summary>The new region, or the standby. Without it, the standby is removed.</summary>
    public string? To { get; init; }

    /// <summary>The principals that a switch leaves where they are.</summary>
    public string[]? Except { get; init; }

    /// <summary>Also send applications that would not work in the new region.</summary>
    public bool Force { get; init; }

    /// <summary>Take the clients of regions that do not answer, without their last commits.</summary>
    public bool SkipUnreachable { get; init; }

    /// <summary>How long members of groups may take to commit and leave.</summary>
    public long? CommitWaitMs { get; init; }

    /// <summary>Change nothing.</summary>
    public bool DryRun { get; init; }
}

/// <summary>Answer of `POST /v1/clients/rules`.</summary>
public sealed record SwitchList(SwitchResource[] Switches);

/// <summary>The change of one tenant's rules.</summary>
/// <param name="State">planned, running, done or refused. With `?leaveHarmed=true`, also stays.</param>
/// <param name="Reason">Why it is refused, or stays.</param>
/// <param name="Notes">What does not follow, and what else to know.</param>
public sealed record SwitchResource(string Tenant, string State, string? Reason, SwitchedClient[] Clients, string[] Notes);

/// <summary>A connected application that changes regions.</summary>
/// <param name="Obstacles">What keeps it from working there.</param>
/// <param name="HasArrived">The new region has served it.</param>
public sealed record SwitchedClient(string Principal, string ClientId, string From, string To, string[] Obstacles, bool HasArrived);

/// <summary>Answer of `GET /v1/clients/rules`.</summary>
/// <param name="Notes">The changes that run, or were given up.</param>
public sealed record ClientRuleList(ClientRuleResource[] Rules, string[] Notes);

/// <summary>A rule for the region of a tenant's clients. Switches apply in their order.</summary>
/// <param name="Kind">standby, follow, switch, or return: a switch back that ends by itself.</param>
/// <param name="Principal">Absent for all principals but those in <paramref name="Except"/>.</param>
/// <param name="From">Absent for all regions.</param>
/// <param name="To">Absent for the region of the new home.</param>
public sealed record ClientRuleResource(string Tenant, string Kind, string? Principal, string? From, string? To, string[] Except);

/// <summary>Reads and writes these types as JSON.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ClientRuleBody))]
[JsonSerializable(typeof(SwitchList))]
[JsonSerializable(typeof(ClientRuleList))]
public sealed partial class SwitchJson : JsonSerializerContext;
