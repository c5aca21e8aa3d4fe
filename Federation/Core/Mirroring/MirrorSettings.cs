namespace Federation.Core.Mirroring;

/// <summary>The bounds by which both sides of a link live.</summary>
public sealed record MirrorSettings
{
    /// <summary>
    /// The memory of one stream: the bytes of records that may be on the way or wait for the mirror's disk. Backlogs may use three
    /// quarters, which fill a round trip of 200 ms at 250 MB/s.
    /// </summary>
    public long WindowBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>Whether records are compressed on the link. Both sides have to agree.</summary>
    public bool Compresses { get; init; } = true;

    /// <summary>Pushes that wait behind an append are appended together up to this.</summary>
    public int MaxAppendBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>What one fetch at the source may answer at most, first batch excepted.</summary>
    public int MaxFetchBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>What one fetch may answer of one partition, so that a copy that catches up does not starve the ones that follow.</summary>
    public int MaxPartitionFetchBytes { get; init; } = 1024 * 1024;

    /// <summary>How long the source's broker holds a fetch that finds nothing.</summary>
    public TimeSpan FetchMaxWait { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Timeout of a fetch. Then the fetch is repeated on a new connection, because the old one may be dead without an error on either side. The timeout doubles
    /// with each consecutive failure, up to <see cref="MaxFetchLimit"/>, in case the broker is only slow.
    /// </summary>
    public TimeSpan FetchLimit { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Upper limit of the timeout of a fetch.</summary>
    public TimeSpan MaxFetchLimit { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>The longest time for which the link pauses when a broker throttles it.</summary>
    public TimeSpan MaxThrottle { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// A partition that is resumed during a long poll joins the next one. If that does not come within this, the poll is abandoned for one that has
    /// the partition: brokers answer a connection in order, so it cannot be called back.
    /// </summary>
    public TimeSpan JoinPatience { get; init; } = TimeSpan.FromMilliseconds(5);

    /// <summary>Polls are not abandoned more often than this: a thousand topics that are made together must not cost a thousand sessions.</summary>
    public TimeSpan JoinPause { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>Durable ends and small credits are gathered this long before they are sent, unless a producer waits for them.</summary>
    public TimeSpan AckInterval { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>The source says that it lives at least so often.</summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>A link on which nothing came for so long is closed and made anew: five heartbeats.</summary>
    public TimeSpan SilenceLimit { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long making a link may take.</summary>
    public TimeSpan ConnectLimit { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Wait after a first failure.</summary>
    public TimeSpan MinBackoff { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>Longest wait after failures in a row. Short, because a link that is down is a growing loss window.</summary>
    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>What only a person can mend is looked at again after so long: the person should not have to restart anything.</summary>
    public TimeSpan FailedRetry { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long the source may seem to have less than the copy before it counts as having lost records: a new leader of Apache Kafka finds its
    /// high watermark only when its followers have fetched.
    /// </summary>
    public TimeSpan AheadPatience { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long the home of a topic that was never seen there may not have it before that counts as trouble: it is made while its copies ask for it.
    /// </summary>
    public TimeSpan NewTopicPatience { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long a partition may have no responding leader before the source tells the destination that its mirror's lag is unknown. This is a few long polls: a
    /// broker answers each within <see cref="FetchMaxWait"/>, with or without records.
    /// </summary>
    public TimeSpan UnreadablePatience { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The source looks at its cluster's topics so often for partitions and settings that were changed behind the federation's back.</summary>
    public TimeSpan ResolveInterval { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Whether the source's brokers learn how far the mirrors are, for rpo.max. A mirror in the same region must not count for that.</summary>
    public bool NotesCopies { get; init; } = true;

    /// <summary>Whether records wait for their schemas. Clients use a copy in the same region only when it is complete.</summary>
    internal bool ChecksSchemas { get; init; } = true;

    /// <summary>How often idle mirrors are checked for lost records, and on Apache Kafka for those of other writers.</summary>
    public TimeSpan CheckInterval { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>A copy that is younger behind than this counts as following.</summary>
    public TimeSpan FollowingLag { get; init; } = TimeSpan.FromSeconds(1);
}
