namespace Broker.Node;

/// <summary>Which part of a broker has a problem.</summary>
public enum BrokerProblemKind
{
    /// <summary>The broker has stopped by itself.</summary>
    Stopped,

    /// <summary>Its disk or some of its logs refuse appends.</summary>
    Disk,

    /// <summary>Its replica of the cluster's metadata.</summary>
    Metadata,

    /// <summary>Producers wait for other regions, because of a topic's rpo.max.</summary>
    Rpo,

    /// <summary>Its replicas of a topic have committed records that their leaders lack, so they do not follow.</summary>
    Diverged,

    /// <summary>A share group's dead letters for a topic cannot be stored, so its records wait.</summary>
    DeadLetters,

    /// <summary>The object store fails, or is not fit for use. Nothing is uploaded, so the disk fills.</summary>
    RemoteStore,

    /// <summary>A tiered topic has a damaged object, or the store has other records than its log.</summary>
    RemoteLog,

    /// <summary>The object store keeps the records that retention or a deletion has removed.</summary>
    RemoteVersions,

    /// <summary>It keeps records that a leader lacked, and that may have been acknowledged.</summary>
    KeptRecords,
}

/// <summary>A current problem of a broker.</summary>
/// <param name="Text">A readable description.</param>
/// <param name="Topic">The topic that has the problem; null if the whole broker has it.</param>
public sealed record BrokerProblem(BrokerProblemKind Kind, string Text, string? Topic = null);
