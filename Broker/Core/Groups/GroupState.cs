namespace Broker.Core.Groups;

/// <summary>The state of a group. The APIs that list and describe groups return these names.</summary>
public enum GroupState
{
    /// <summary>No members; perhaps offsets.</summary>
    Empty,

    /// <summary>Members are asked to join again; the next generation begins when all have, or the time is up.</summary>
    PreparingRebalance,

    /// <summary>A generation has begun; its leader has not handed in the assignments yet.</summary>
    CompletingRebalance,

    /// <summary>Every member has its assignment.</summary>
    Stable,

    /// <summary>There is no such group.</summary>
    Dead,

    /// <summary>Consumer protocol: the members or their topics have changed, and the coordinator has not computed the new assignment yet.</summary>
    Assigning,

    /// <summary>Consumer protocol: some members do not have their new assignment yet.</summary>
    Reconciling,
}
