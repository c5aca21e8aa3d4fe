using System.Collections.Immutable;
using Kernel.Machines;

namespace Federation.Core.Mirroring;

/// <summary>A topic that a destination follows, as a <see cref="SourceMachine"/> knows it.</summary>
internal sealed class SourceTopic(uint handle, string name, long fencingEpoch)
{
    public uint Handle => handle;
    public string Name => name;
    public long FencingEpoch => fencingEpoch;

    /// <summary>Whose topic it is.</summary>
    public string Tenant { get; } = Kernel.Ids.QualifiedName.Parse(name).Tenant;

    /// <summary>The name that its tenant's schema log has, or would have.</summary>
    public string SchemaLog => field ??= Kernel.Ids.QualifiedName.Of(Tenant, Homes.FederatedTopic.SchemaLogName);

    /// <summary>Empty before the cluster said it.</summary>
    public Guid Id { get; set; }

    public ImmutableSortedDictionary<string, string> Configs
    {
        get;
        set
        {
            field = value;
            HasRpo = Homes.RpoRules.Applies(value);
        }
    } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Its producers wait for the destination. See <see cref="Homes.RpoRules"/>.</summary>
    public bool HasRpo { get; private set; }

    /// <summary>See <see cref="Recovery.StampRules.HasDoubtfulStart"/>.</summary>
    public bool HidesStart { get; set; }

    public List<SourcePartition> Partitions { get; } = [];

    /// <summary>What was pushed of it.</summary>
    public RecentBytes Traffic { get; } = new(LinkFlow.RecentSeconds);
}

/// <summary>One partition of it. Its position is where the next push begins.</summary>
internal sealed class SourcePartition(SourceTopic topic, int index)
{
    public SourceTopic Topic => topic;
    public int Index => index;

    /// <summary>The leader; -1 for none known.</summary>
    public int Leader { get; set; } = -1;

    /// <summary>Since when this one leads, or none does.</summary>
    public Instant LeaderSince { get; set; }

    /// <summary>The destination was told that it cannot be read, and not yet that it can again.</summary>
    public bool IsStallTold { get; set; }

    /// <summary>The destination wants pushes.</summary>
    public bool IsWanted { get; set; }

    /// <summary>The log's bounds are being asked for.</summary>
    public bool IsBoundsAsked { get; set; }

    /// <summary>Where to read next.</summary>
    public long Position { get; private set; }

    /// <summary>The offset after the last pushed batch. Between it and <see cref="Position"/>, there are only records of aborted transactions.</summary>
    public long PushedTo { get; private set; }

    /// <summary>Something was pushed since the newest Resume, so that the next push is compared with nothing.</summary>
    public bool IsPushed { get; set; }

    /// <summary>Leader epoch of the last batch that was pushed; meaningless before.</summary>
    public int PushedEpoch { get; set; }

    /// <summary>The newest leader epoch on whose sight the destination was asked to resume: that its batches follow older ones is no news any more.</summary>
    public int ComparedEpoch { get; set; } = -1;

    /// <summary>What the leader's fetch session has for it; -1 when it is not in the session.</summary>
    public long SessionOffset { get; set; } = -1;

    /// <summary>The destination's number of the newest Resume.</summary>
    public uint Session { get; set; }

    public long HighWatermark { get; set; } = -1;
    public long LogStart { get; set; } = -1;

    /// <summary>Since when the destination asks for more than the log has; null while it does not.</summary>
    public Instant? AheadSince { get; set; }

    /// <summary>Durable end of the copy; -1 before the destination said it.</summary>
    public long AckedEnd { get; set; } = -1;

    /// <summary>
    /// The durable end of the copy that the destination has reported on this stream; -1 before its first report. Reports on earlier streams do not count, because the
    /// home may have moved since.
    /// </summary>
    public long CopiedEnd { get; set; } = -1;

    /// <summary>What an earlier stream said of <see cref="SourceProgress.SinceMs"/>, before this one has seen the log; null otherwise.</summary>
    public long? EarlierMs { get; set; }

    /// <summary>The destination does not know the high watermark or log start yet.</summary>
    public bool IsEndDue { get; set; }

    /// <summary>When the source saw the ends that the copy has not reached.</summary>
    public LagMarks Marks { get; } = new();

    /// <summary>
    /// While the partition has a backlog: the end of its log. The long poll asks from there, and pushes nothing, so that the lag stays
    /// known.
    /// </summary>
    public long? WatchFrom { get; set; }

    /// <summary>A fetch for its backlog was answered since it joined the session. That answer may be newer than the long poll's.</summary>
    public bool HasHadTurn { get; set; }

    /// <summary>Where its last push on the lanes ended, among all bytes there.</summary>
    public long LanesEnd { get; set; }

    /// <summary>The size of its records in the last fetch; a guess before that.</summary>
    public double BytesPerOffset { get; set; } = 1024;

    /// <summary>The size of the first batch in the last fetch.</summary>
    public int BatchBytes { get; set; }

    /// <summary>The offset that its next long poll has.</summary>
    public long FetchOffset => WatchFrom ?? Position;

    /// <summary>A fetch of it makes sense now.</summary>
    public bool IsFetchable => IsWanted && !IsBoundsAsked && Leader >= 0;

    /// <summary>Continues reading and pushing from this offset.</summary>
    public void Seek(long offset) => Position = PushedTo = offset;

    /// <summary>Sets both offsets after a fetch.</summary>
    public void Advance(long readTo, long pushedTo) => (Position, PushedTo) = (readTo, pushedTo);
}

/// <summary>A broker of the source's cluster, and the fetch session with it.</summary>
internal sealed class SourceBroker(int id)
{
    public int Id => id;

    /// <summary>Attempt of the fetch under way, 0 for none.</summary>
    public int FetchAttempt { get; set; }

    /// <summary>When the fetch under way was sent.</summary>
    public Instant FetchedAt { get; set; }

    /// <summary>Since when the broker has not answered a fetch, including fetches that were abandoned for a new one; null if no fetch is waiting.</summary>
    public Instant? OwingSince { get; set; }

    /// <summary>Its last response contained only a throttle time, because the link's quota is used up.</summary>
    public bool IsThrottled { get; set; }

    /// <summary>A partition waits to join the session, which the fetch under way does not know of.</summary>
    public bool IsJoinDue { get; set; }

    /// <summary>
    /// It has not answered since a long poll was abandoned. The next fetch does not wait for records, and is not abandoned. Otherwise a
    /// slow broker would never get to answer while topics are created, and would seem to be silent.
    /// </summary>
    public bool OwesPromptAnswer { get; set; }

    /// <summary>When a fetch was last abandoned for one that joined.</summary>
    public Instant? JoinedAt { get; set; }

    public BacklogReads Backlog { get; } = new();

    /// <summary>The next fetch opens a session.</summary>
    public bool IsSessionNew { get; set; } = true;

    public Instant RetryAt { get; set; }
    public int Failures { get; set; }

    /// <summary>Since when fetches have failed with an error; null while they succeed.</summary>
    public Instant? FailingSince { get; set; }

    /// <summary>Since when its high watermarks have been unknown, because fetches fail or have waited longer than a long poll can take; null if they are known.</summary>
    public Instant? SilentSince(Instant now, TimeSpan patience) =>
        FailingSince ?? (OwingSince is { } owing && now - owing >= patience ? owing : null);

    /// <summary>Partitions that are to be fetched from here.</summary>
    public HashSet<SourcePartition> Assigned { get; } = [];

    /// <summary>Those of which the session does not know the newest offset.</summary>
    public HashSet<SourcePartition> Changed { get; } = [];

    /// <summary>Those that the session has and should not have.</summary>
    public HashSet<ForgetOf> Forget { get; } = [];
}
