using Broker.Core.Append;
using Broker.Core.Fetching;
using Broker.Node.Partitions;
using Protocol.Wire;
using Protocol.Wire.Codec;

namespace Broker.Node.Fetching;

/// <summary>A partition of a fetch session on this node, with the results of the current fetch. Guarded by its session's lock.</summary>
internal sealed class WatchedPartition : FetchSessionPartition, IReadWaiter
{
    private ColdReader? _cold;

    /// <summary>The session that it stands in.</summary>
    public required WatchedSession Session { get; set; }

    /// <summary>The partition that is read; null when there is none.</summary>
    public Partition? Found { get; set; }

    /// <summary>The error if there is none.</summary>
    public ErrorCode Missing { get; set; }

    /// <summary>Whether <see cref="Found"/> will call <see cref="OnReadable"/> when it has more records.</summary>
    public bool IsWatched { get; set; }

    /// <summary>Whether a follower fetches. It reads up to the log's end; a consumer reads up to the high watermark.</summary>
    public bool IsFollower { get; set; }

    /// <summary>Whether the reader copies or compares the log. Other readers get <see cref="ConsumerBatches"/>.</summary>
    public bool NeedsEmptyBatches { get; set; }

    /// <summary>Whether a consumer with isolation.level=read_committed fetches. It reads up to the last stable offset.</summary>
    public bool ReadsCommitted { get; set; }

    /// <summary>
    /// Whether this broker did not note the follower's position, because its metadata did not yet have this broker as the leader, or the follower as a replica; or
    /// whether it has lost the position, because the network delivered an older request late. Then the follower must get an error, even if the metadata is up to date
    /// by now: only after an error does it send the same position again, and this broker cannot commit records without it.
    /// </summary>
    public bool IsIgnored { get; set; }

    /// <summary>The high watermark that the follower has, if it waits for a higher one (KIP-1166); else long.MaxValue.</summary>
    public long KnownHighWatermark { get; set; } = long.MaxValue;

    /// <summary>Whether a throttle delays the follower's next records.</summary>
    public bool IsHeldBack { get; set; }

    /// <summary>
    /// Whether the consumer has a rack, and therefore may read from a follower (KIP-392). Leaders send only such consumers to followers. So if a consumer without a rack
    /// fetches from a follower, the leader has changed, and the consumer must get an error to find the new leader. Kafka's followers rely on the leader epoch in
    /// the request, which some clients omit.
    /// </summary>
    public bool HasRack { get; set; }

    /// <summary>The follower from which the consumer should read instead of this leader; -1: none (KIP-392).</summary>
    public int PreferredReplica { get; set; } = -1;

    /// <summary>Where reading ended at the last look. Records above it are new.</summary>
    public long SeenEnd { get; set; }

    /// <summary>Whether the records at the fetch offset had not arrived from the object store at the last look.</summary>
    public bool AwaitsDownload { get; set; }

    /// <summary>Whether a thread reads the next records from the disk.</summary>
    public bool AwaitsDisk => _cold is { IsReading: true };

    /// <summary>Whether the last read left out the records. Then <see cref="WatchedSession.OnDiskRead"/> follows.</summary>
    public bool IsCold { get; set; }

    /// <summary>Bytes that count towards the fetch's min_bytes.</summary>
    public long CountedBytes { get; set; }

    /// <summary>The error in the response. The next properties are also for the response.</summary>
    public ErrorCode Error { get; set; }

    public long HighWatermark { get; set; }

    public long LastStableOffset { get; set; }

    /// <summary>The aborted transactions that the consumer must skip in <see cref="Records"/>; null if there are none.</summary>
    public List<AbortedTransaction>? Aborted { get; set; }

    /// <summary>Where reading ends now; -1 if there is an error.</summary>
    public long ReadableEnd { get; set; }

    public long LogStartOffset { get; set; }

    public WireRecords Records { get; set; }

    /// <summary>
    /// If the client's log has diverged from this one: the largest epoch that is not above the client's, and where it ends here. Else -1
    /// (KIP-595).
    /// </summary>
    public (int Epoch, long EndOffset) Diverging { get; set; } = (-1, -1);

    /// <inheritdoc/>
    public void OnReadable() => Session.OnReadable(this);

    /// <summary>Reads without waiting for the disk. Most partitions never need a <see cref="ColdReader"/>.</summary>
    public FetchSlice Read(Partition found, in LogRead read)
    {
        var slice = _cold?.Read(found, read) ?? read.From(found, mayBlock: false);
        if (slice.IsCold && _cold is null)
        {
            _cold = new(() => Session.OnDiskRead(this));
            _cold.Begin(found, read);
        }

        return slice;
    }

    /// <summary>Prepares the object for another partition.</summary>
    public void Reset()
    {
        Found = null;
        _cold = null;
        Missing = Error = ErrorCode.None;
        SeenEnd = CountedBytes = 0;
        IsFollower = NeedsEmptyBatches = ReadsCommitted = IsIgnored = IsHeldBack = HasRack = AwaitsDownload = false;
        CurrentLeaderEpoch = LastFetchedEpoch = PreferredReplica = -1;
        KnownHighWatermark = long.MaxValue;
        Records = default;
        Aborted = null;
        Diverging = (-1, -1);
    }
}
