using System.Text;
using Consensus;
using Federation.Core.Regions;
using Hosting.Ledgers;
using Kernel;

namespace Federation.Control.Quorum;

/// <summary>A replica of the control ledger, and the nodes that vote.</summary>
public sealed record QuorumOptions
{
    /// <summary>The folder of the ledger and the federation's secret.</summary>
    public required string Folder { get; init; }

    /// <summary>This node's name: a voter when <see cref="Voters"/> has it, else an observer, whose name is its key in the ledger's list of processes.</summary>
    public required string Node { get; init; }

    /// <summary>The control nodes by name, with their addresses. The first one creates a new ledger, once it can reach all of them.</summary>
    public required IReadOnlyList<KeyValuePair<string, Uri>> Voters { get; init; }

    /// <summary>If <see cref="Voters"/> no longer has a node, the leader removes its vote after the node has been silent for this long.</summary>
    public TimeSpan FormerVoterLimit { get; init; } = VoterChange.FormerVoterLimit;

    /// <summary>The timeouts of the quorum. See <see cref="TimeoutsFor"/>.</summary>
    public RaftSettings Raft { get; init; } = TimeoutsFor(default);

    /// <summary>The largest round trip between regions, for connections and calls. Less than 300 ms counts as 300 ms.</summary>
    public TimeSpan MaxRoundTrip { get; init; }

    /// <summary>How long a command waits for a leader and for its confirmation.</summary>
    internal TimeSpan CommandLimit { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Sets up TLS; null for connections without it.</summary>
    public Action<SocketsHttpHandler>? Secure { get; init; }

    /// <summary>The quorum's timeouts for the largest round trip between regions.</summary>
    public static RaftSettings TimeoutsFor(TimeSpan maxRoundTrip)
    {
        var (trip, near) = (new RoundTrip(maxRoundTrip), new RaftSettings());

        // Enough for the leader's wait, the round trip, and two lost packets.
        var fetchTimeout = trip.Scale(TimeSpan.FromSeconds(2));
        return new()
        {
            IsDistant = true,
            ElectionTimeout = trip.Scale(near.ElectionTimeout),
            RequestTimeout = trip.Scale(near.RequestTimeout),
            RelayTimeout = trip.Scale(near.RelayTimeout),
            FetchTimeout = fetchTimeout,

            // TCP sends a lost packet again. A second request would wait behind it, and discard the response to the first one.
            LeaderRequestTimeout = fetchTimeout,

            // This does not grow, so a leader also answers in time for followers with a lower setting.
            MaxFetchWait = TimeSpan.FromMilliseconds(300),
        };
    }

    /// <summary>A node's id in the quorum. It is derived from the name, so that the order in the configuration does not matter.</summary>
    public static int IdOf(string node) => (int)(Crc32C.Compute(Encoding.UTF8.GetBytes(node)) & int.MaxValue);
}
