namespace Broker.Core.Tiering;

/// <summary>What a <see cref="TierMachine"/> asks its host to do. The host reports the result, or calls <see cref="TierMachine.Failed"/>.</summary>
public abstract record TierAction
{
    private TierAction()
    {
    }

    /// <summary>Read the manifest. Result: <see cref="TierMachine.Loaded"/>.</summary>
    public sealed record Load : TierAction;

    /// <summary>Replace the manifest if it has this version. Result: <see cref="TierMachine.Written"/>.</summary>
    public sealed record Write(RemoteManifest Manifest, string? Version) : TierAction;

    /// <summary>
    /// Upload the batches of a local segment from the name's base offset on, as many as fit into a remote segment, and read them back. Result: <see cref="TierMachine.Uploaded"/>.
    /// </summary>
    /// <param name="Bytes">About how many they are.</param>
    public sealed record Upload(SegmentName Name, int Bytes) : TierAction;

    /// <summary>Delete the objects of segments.</summary>
    public sealed record Delete(IReadOnlyList<SegmentName> Names) : TierAction
    {
        /// <summary>Delete these pages of earlier manifests too.</summary>
        internal IReadOnlyList<SegmentName> Pages { get; init; } = [];
    }

    /// <summary>Read the manifest's pages, and write those again that are damaged or missing.</summary>
    internal sealed record CheckPages(IReadOnlyList<ManifestPage> Pages) : TierAction;

    /// <summary>List the partition's objects. Result: <see cref="TierMachine.Listed"/>.</summary>
    public sealed record List : TierAction;

    /// <summary>Check a segment's objects, and write them again if they are damaged. Result: <see cref="TierMachine.Repaired"/>.</summary>
    public sealed record Repair(RemoteManifest Manifest, RemoteSegment Segment, int Attempt) : TierAction;

    /// <summary>Store a manifest on the disk, and then delete the local segments before an offset, unless the log was truncated meanwhile.</summary>
    public sealed record Keep(RemoteManifest Manifest, long LocalStart) : TierAction;

    /// <summary>Close the active segment.</summary>
    public sealed record Roll : TierAction;

    /// <summary>Raise the log start offset.</summary>
    public sealed record RaiseStart(long Offset) : TierAction;

    /// <summary>
    /// Copy a mirror's local records to a folder, and begin to truncate all replicas at an offset in their history. Do not wait for the
    /// truncation: it needs a <see cref="Prepare"/>.
    /// </summary>
    internal sealed record Truncate(long Offset) : TierAction;

    /// <summary>Ask the controller for a higher leader epoch. It refuses if this broker does not lead any more.</summary>
    public sealed record RaiseEpoch(int AtLeast) : TierAction;

    /// <summary>Read the producers' state at the manifest's end, and let the log continue there, unless it has changed meanwhile.</summary>
    public sealed record Adopt(RemoteManifest Manifest) : TierAction;

    /// <summary>Read the producers' state at an offset, for a replica that will continue there.</summary>
    public sealed record Prepare(BaseRequest Request, RemoteManifest Manifest, long Offset) : TierAction;
}

/// <summary>A replica must continue at an offset that it does not have on its disk: it is too far behind its leader, or it truncates its log into its history.</summary>
/// <param name="LeaderEpoch">The request holds only in this leader epoch.</param>
/// <param name="EpochBefore">The epoch that the leader has for the record before the offset; null for a truncation.</param>
public sealed record BaseRequest(int LeaderEpoch, long Offset, int? EpochBefore);
