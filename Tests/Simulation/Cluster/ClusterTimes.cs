namespace Tests.Simulation.Cluster;

/// <summary>The time limits of a simulated cluster.</summary>
/// <param name="SessionMs">broker.session.timeout.ms.</param>
/// <param name="HeartbeatMs">broker.heartbeat.interval.ms.</param>
/// <param name="MaxLagMs">replica.lag.time.max.ms.</param>
internal sealed record ClusterTimes(int SessionMs, int HeartbeatMs, int MaxLagMs)
{
    /// <summary>Short ones, so that a run has many fenced brokers and ISR changes.</summary>
    public static readonly ClusterTimes Short = new(500, 60, 800);

    /// <summary>Kafka's defaults, for runs that measure how long clients wait. Brokers detect failures sooner by default, see BrokerOptionsCheck.</summary>
    public static readonly ClusterTimes Default = new(9_000, 2_000, 30_000);
}
