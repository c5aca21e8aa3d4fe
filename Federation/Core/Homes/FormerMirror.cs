using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>What has become of the replica of a removed mirror. The control ledger stores the numbers.</summary>
public enum FormerMirrorState
{
    /// <summary>The region may have records that no other region has.</summary>
    Kept,

    /// <summary>The region may delete the replica at any time, so it cannot become a mirror again.</summary>
    Deleting,

    /// <summary>The region has no replica. If an old disk brings one back, it is kept again.</summary>
    Deleted,

    /// <summary>The region was removed as lost. If it joins again, the replica is kept again.</summary>
    Abandoned,
}

/// <summary>
/// A mirror that an operator has removed. It gets no more records and cannot become the home. But until its region has deleted it, failovers and repairs treat it as a mirror:
/// the home copies records from it, and records that the home lacks become a fork. Immutable.
/// </summary>
/// <param name="Since">The ledger's version at the removal, or when a deleted replica came back. Late reports about an earlier replica have another one.</param>
public sealed record FormerMirror(RegionId Region, long Since, FormerMirrorState State = FormerMirrorState.Kept)
{
    /// <summary>It was removed as a step of its region's removal, which is neither finished nor undone.</summary>
    public bool IsWithRegion { get; init; }

    /// <summary>Its records have been compared with the home's, and the ledger has accepted its deletion at least once.</summary>
    public bool WasCompared { get; init; }

    /// <summary>While it is abandoned: what the region has to remove if it returns; null for nothing.</summary>
    public ReplicaCut? Cut { get; init; }

    /// <summary>While it is abandoned: the fork that the region had begun to copy; null for none.</summary>
    public TopicFork? Fork { get; init; }

    /// <summary>Whether a region of the federation may still have the replica.</summary>
    public bool HasReplica() => State is FormerMirrorState.Kept or FormerMirrorState.Deleting;

    /// <summary>The command with which the region tells the ledger another state.</summary>
    internal FederationCommand.NoteFormerMirror Report(FederatedTopic topic, FormerMirrorState state) =>
        new(topic.Tenant.Name, topic.Name, Region, topic.FencingEpoch, Since, state) { SeenTopicId = topic.HomeId };
}
