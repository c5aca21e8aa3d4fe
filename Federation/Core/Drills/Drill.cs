using System.Collections.Immutable;
using Federation.Core.Homes;

namespace Federation.Core.Drills;

/// <summary>How far a drill has come. It only goes forward. The control ledger stores the numbers.</summary>
public enum DrillPhase
{
    Leaving,
    Holding,
    Returning,
    Ended,
}

/// <summary>What an application has done on one way of a drill. The control ledger stores the numbers.</summary>
public enum FollowState
{
    /// <summary>It has not continued yet.</summary>
    Waiting,

    /// <summary>It has continued with all that it did before: writing, reading, or both.</summary>
    Followed,

    /// <summary>It has neither written nor read, before or since. So the drill proves nothing about it.</summary>
    Idle,

    /// <summary>The drill has left it in its region, because of an obstacle.</summary>
    Stayed,

    /// <summary>It is connected, but has not continued.</summary>
    Stalled,

    /// <summary>It is no longer connected. Gateways cannot tell whether it has finished, or failed.</summary>
    Gone,
}

/// <summary>An application on the way away or back. A pause is null if it does not do that, or if the pause is unknown.</summary>
public sealed record DrillLeg(FollowState State, long? WritePauseMs = null, long? ReadPauseMs = null)
{
    internal bool IsFailure => State is FollowState.Stayed or FollowState.Stalled or FollowState.Gone;

    internal long? PauseMs => new[] { WritePauseMs, ReadPauseMs }.Max();
}

/// <summary>An application that was connected when a drill began. Long names are shortened.</summary>
/// <param name="Region">Where it was. Outside the lost region, only the homes of its topics move.</param>
/// <param name="Writes">It was writing then, so it has to write again.</param>
/// <param name="Reads">The same for fetches.</param>
public sealed record DrillClient(string Principal, string ClientId, string Library, string Region, bool Writes, bool Reads)
{
    /// <summary>Null until the homes have moved.</summary>
    public DrillLeg? Away { get; init; }

    /// <summary>Null until they are back.</summary>
    public DrillLeg? Back { get; init; }

    /// <summary>Why it has not followed; null if it has, or still may.</summary>
    public string? Reason { get; init; }

    internal bool IsFailure => Away?.IsFailure == true || Back?.IsFailure == true;

    internal bool HasFollowed => Away?.State == FollowState.Followed && Back?.State == FollowState.Followed;

    internal long? PauseMs => new[] { Away?.PauseMs, Back?.PauseMs }.Max();
}

/// <summary>A topic that has not moved, or has not come back.</summary>
public sealed record DrillTopic(string Name, string Reason);

/// <summary>A topic that a drill is to move, or has moved.</summary>
/// <param name="Since">Its <see cref="FederatedTopic.HomeSince"/> after that move. With another one, others have moved it.</param>
public sealed record DrillHome(Guid Id, long Since);

/// <summary>What a drill has done and seen so far. Times are in milliseconds since the Unix epoch. Immutable.</summary>
public sealed record DrillProgress(DrillPhase Phase, ImmutableArray<DrillClient> Clients)
{
    /// <summary>When the clients' routes and the homes had moved.</summary>
    public long? AwayMs { get; init; }

    /// <summary>When the way back began.</summary>
    public long? ReturnMs { get; init; }

    /// <summary>When the routes and the homes were back.</summary>
    public long? BackMs { get; init; }

    public long? EndedMs { get; init; }

    /// <summary>How many topics have moved; while the drill leaves, how many are to move.</summary>
    public int MovedTopics { get; init; }

    /// <summary>The longest time that the move of a home has taken.</summary>
    public long? LongestMoveMs { get; init; }

    /// <summary>The first of the <see cref="FailedTopics"/>.</summary>
    public ImmutableArray<DrillTopic> Topics { get; init; } = [];

    /// <summary>How many topics have not followed.</summary>
    public int FailedTopics { get; init; }

    /// <summary>Those of all applications, once <see cref="Clients"/> is shortened; null before.</summary>
    public DrillTotals? Totals { get; init; }

    /// <summary>Why the last attempt to return has failed; null if it has not.</summary>
    public string? Problem { get; init; }

    internal DrillTotals Count() => Totals ?? new(
        Clients.Length, Clients.Count(static one => one.HasFollowed), Clients.Count(static one => one.IsFailure),
        Clients.Max(static one => one.PauseMs));

    internal DrillProgress WithFailed(IReadOnlyList<DrillTopic> more) => this with
    {
        Topics = [.. Topics.Concat(more).Take(DrillRules.MaxRows).Select(static one => one with { Reason = DrillRules.Short(one.Reason) })],
        FailedTopics = FailedTopics + more.Count,
    };
}

/// <summary>How many applications a drill has watched, have followed both ways, and have failed to.</summary>
public sealed record DrillTotals(int Clients, int Followed, int Failed, long? LongestPauseMs);

/// <summary>Why a drill ends before its time.</summary>
/// <param name="IsFailure">The drill cannot pass.</param>
/// <param name="Stays">It brings nothing back.</param>
public sealed record DrillStop(string Reason, bool IsFailure, bool Stays);

/// <summary>A planned move of a tenant's clients and homes out of a region and back; afterwards, its report. Immutable.</summary>
/// <param name="Number">Counts the tenant's drills from 1.</param>
public sealed record Drill(int Number, string Lost, string To, long DurationMs, string StartedBy, DrillProgress Progress)
{
    /// <summary>In milliseconds since the Unix epoch.</summary>
    public long StartedMs { get; init; }

    /// <summary>The principals that stay. Empty after the end.</summary>
    public ImmutableArray<string> Except { get; init; } = [];

    /// <summary>Empty after the end.</summary>
    public ImmutableArray<DrillHome> Homes { get; init; } = [];

    /// <summary>What this drill cannot show.</summary>
    public ImmutableArray<string> Caveats { get; init; } = [];

    /// <summary>What applications have to cope with, beside a pause; null for nothing.</summary>
    public string? Warning { get; init; }

    /// <summary>Null if it takes its whole time.</summary>
    public DrillStop? Stop { get; init; }

    internal bool IsRunning => Progress.Phase != DrillPhase.Ended;

    internal bool HasFailures => Progress.FailedTopics > 0 || Progress.Count().Failed > 0;

    /// <summary>The region that serves an application while the drill holds.</summary>
    internal string AwayOf(DrillClient client) => client.Region == Lost ? To : client.Region;

    internal static Drill? RunningOf(FederationImage image, string tenant) =>
        image.Tenants.Find(tenant)?.Drills is [.., { IsRunning: true } last] ? last : null;
}
