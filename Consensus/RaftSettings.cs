using System.Collections.Immutable;

namespace Consensus;

/// <summary>Timeouts and limits of a replica. All voters should have the same timeouts.</summary>
public sealed record RaftSettings
{
    /// <summary>
    /// A voter without a leader starts an election after a random time between this and twice this. So does a follower whose connection to the leader failed.
    /// </summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>A follower gives up its leader after this long without a successful fetch. A leader that hears from no majority for this long resigns.</summary>
    public TimeSpan FetchTimeout { get; init; } = TimeSpan.FromMilliseconds(1500);

    /// <summary>How long a leader holds a fetch while there are no new entries. Must be well below <see cref="FetchTimeout"/>.</summary>
    public TimeSpan MaxFetchWait { get; init; } = TimeSpan.FromMilliseconds(400);

    /// <summary>A request without a response is sent again after this long.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromMilliseconds(800);

    /// <summary>The pause after a request that was refused.</summary>
    public TimeSpan RetryBackoff { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The leader forgets an observer that has not fetched for this long.</summary>
    public TimeSpan ObserverTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The limit for the payload bytes in a fetch response. A single larger entry is still sent. The response has to arrive within <see cref="RequestTimeout"/>, also
    /// over a slow connection between regions.
    /// </summary>
    public int MaxFetchBytes { get; init; } = 128 * 1024;

    /// <summary>The newest feature level that this version can read.</summary>
    public int Level { get; init; } = 1;

    /// <summary>A leader raises a lower level to this one at once, also if the level is held. That refuses replicas that read less.</summary>
    public int OldestLevel { get; init; } = 1;

    /// <summary>The nodes that a replica asks for the leader if its log names no voters.</summary>
    public ImmutableArray<(int Id, string Endpoint)> Contacts { get; init; } = [];

    /// <summary>Raises the feature level as soon as all replicas can read it.</summary>
    public bool RaisesLevel { get; init; } = true;

    /// <summary>How long a voter that <see cref="IsAlone"/> lets observers connect before it raises the feature level.</summary>
    public TimeSpan ObserverWait { get; init; }

    /// <summary>
    /// No other replica can connect to this one. While it is also the only voter, what it has on disk is committed, and no other replica needs its epoch or its vote.
    /// </summary>
    public bool IsAlone { get; init; }

    /// <summary>
    /// For this long after its start, a replica that has had no leader becomes a candidate only with the pre-votes of all voters. So voters that return with old disks do not
    /// elect one of themselves while a voter with the whole log starts too.
    /// </summary>
    public TimeSpan StartWait { get; init; }

    /// <summary>
    /// The lowest epoch in which this replica is a candidate. Voters with old disks do not know which epochs were used. If they repeat one, a replica with the whole log takes
    /// their entries for its own.
    /// </summary>
    public int MinEpoch { get; init; }

    /// <summary>
    /// The replicas may be far apart, and their hosts pass on <see cref="FetchMode"/>. They catch up by streams, and avoid split votes.
    /// </summary>
    internal bool IsDistant { get; init; }

    /// <summary>How long a follower waits for its leader's response; null for <see cref="RequestTimeout"/>.</summary>
    internal TimeSpan? LeaderRequestTimeout { get; init; }

    /// <summary>The nodes near this observer, from which it fetches instead of a distant leader.</summary>
    internal ImmutableArray<(int Id, string Endpoint)> Relays { get; init; } = [];

    /// <summary>How long a relay may be silent or behind, and the time between probes. Well above <see cref="MaxFetchWait"/>.</summary>
    internal TimeSpan RelayTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The size of a stream's parts. At 300 ms and 1 % loss, a TCP connection carries only about 60 KB in a second.</summary>
    internal int PartBytes => MaxFetchBytes / 4;

    /// <summary>A bug that the simulator has to find.</summary>
    internal PlantedBug Planted { get; init; }
}
