using Hosting;
using Kernel.Machines;

namespace Broker.Node.Cluster;

/// <summary>Measures on a controller how long partitions wait for new leaders: from the last sign of life of a broker until it is fenced. Thread-safe.</summary>
/// <param name="start">When this controller has started.</param>
internal sealed class ElectionTimes(Instant start)
{
    private readonly DurationHistogram _times = new(500, 1000, 2000, 3000, 4000, 5000, 10_000, 30_000);
    private readonly Dictionary<int, Instant> _heardAt = [];
    private Instant _followedAt = start;

    /// <summary>This controller has accepted a broker's heartbeat.</summary>
    public void NoteHeartbeat(int nodeId, Instant now)
    {
        lock (_heardAt)
        {
            _heardAt[nodeId] = now;
        }
    }

    /// <summary>Another controller is active, and gets the heartbeats. If this one takes over, all brokers count as alive until now.</summary>
    public void NoteOtherController(Instant now)
    {
        lock (_heardAt)
        {
            _heardAt.Clear();
            _followedAt = now;
        }
    }

    /// <summary>The last time at which a broker counted as alive.</summary>
    public Instant LastSignOf(int nodeId)
    {
        lock (_heardAt)
        {
            return _heardAt.GetValueOrDefault(nodeId, _followedAt);
        }
    }

    /// <summary>The partitions of a lost broker have got their new leaders after this time.</summary>
    public void Add(TimeSpan duration) => _times.Add(duration);

    public void Write(MetricWriter metrics) =>
        _times.Write(metrics, "broker_election_seconds", "Time from the last heartbeat of a lost leader until its partitions had new ones, on the controller that elected them.");
}
