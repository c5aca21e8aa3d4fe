using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>Body of `POST /v1/tenants/{tenant}/drills`.</summary>
public sealed record DrillBody
{
    /// <summary>The region that the tenant's clients and homes leave.</summary>
    public string? Lose { get; init; }

    /// <summary>Where they go; null for the standby, or else the region with most mirrors.</summary>
    public string? To { get; init; }

    /// <summary>How long they stay there; null for a minute.</summary>
    public long? DurationMs { get; init; }

    /// <summary>Only says what would move.</summary>
    public bool DryRun { get; init; }
}

/// <summary>A running drill, or its report.</summary>
/// <param name="State">planned (a dry run), leaving, holding or returning; then passed, failed or interrupted.</param>
public sealed record DrillResource(string Tenant, int Number, string Lose, string To, string State, long DurationMs, string StartedBy)
{
    public DateTimeOffset? Started { get; init; }

    /// <summary>Null while it runs.</summary>
    public DateTimeOffset? Ended { get; init; }

    /// <summary>How long the clients and homes have been away.</summary>
    public long? HeldMs { get; init; }

    /// <summary>What applications have to cope with, beside a pause.</summary>
    public string? Warning { get; init; }

    /// <summary>Why it ends before its time.</summary>
    public string? EndReason { get; init; }

    /// <summary>Why it cannot return at present.</summary>
    public string? Problem { get; init; }

    /// <summary>How many applications it watches.</summary>
    public int WatchedApplications { get; init; }

    /// <summary>Those that have followed both ways.</summary>
    public int FollowedApplications { get; init; }

    /// <summary>Those that have not followed. Idle ones are in neither number.</summary>
    public int FailedApplications { get; init; }

    /// <summary>How many homes have moved; before that, how many are to move.</summary>
    public int MovedTopics { get; init; }

    public int FailedTopics { get; init; }

    /// <summary>The longest pause after which an application has continued.</summary>
    public long? LongestPauseMs { get; init; }

    /// <summary>The longest time that the move of a home has taken.</summary>
    public long? LongestMoveMs { get; init; }

    /// <summary>A kept report has the 100 worst. Lists have neither this nor the following members.</summary>
    public DrillApplicationResource[]? Applications { get; init; }

    /// <summary>The first 100 topics that have not followed.</summary>
    public DrillTopicResource[]? Topics { get; init; }

    /// <summary>What the drill cannot show.</summary>
    public string[]? Caveats { get; init; }
}

/// <summary>An application in a drill. A way is null until its moves have ended.</summary>
/// <param name="Region">Where it was at the start.</param>
/// <param name="Reason">Why it has not followed.</param>
public sealed record DrillApplicationResource(
    string Principal, string ClientId, string Library, string Region,
    DrillWayResource? Away = null, DrillWayResource? Back = null, string? Reason = null);

/// <summary>An application on one way. A pause is its longest time without an acknowledged write, or without a served fetch.</summary>
/// <param name="State">waiting, followed or idle; or, if it has not followed: stayed, stalled or gone.</param>
public sealed record DrillWayResource(string State, long? WritePauseMs = null, long? ReadPauseMs = null);

/// <summary>A topic that has not moved, or has not come back.</summary>
public sealed record DrillTopicResource(string Name, string Reason);

/// <summary>Answer of `GET /v1/drills`: the running ones, and then the newest.</summary>
public sealed record DrillList(DrillResource[] Drills, PageResource? Page = null);

/// <summary>The JSON of drills: camelCase, nulls left out.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(DrillBody))]
[JsonSerializable(typeof(DrillList))]
public sealed partial class DrillJson : JsonSerializerContext;
