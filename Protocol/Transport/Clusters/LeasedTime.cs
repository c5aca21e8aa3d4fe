namespace Protocol.Transport.Clusters;

/// <summary>
/// The time of work that may use a cluster only while it has a lease. A <see cref="ClusterConnection"/> with this time checks the lease before it sends each request. A
/// timer that cancels the work would not be enough: a process that was frozen may send requests before its timers run.
/// </summary>
/// <param name="hasLease">Whether the lease lasts. Called from any thread; must not wait.</param>
public sealed class LeasedTime(TimeProvider time, Func<bool> hasLease) : TimeProvider
{
    public override long TimestampFrequency => time.TimestampFrequency;

    public override long GetTimestamp() => time.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => time.GetUtcNow();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) => time.CreateTimer(callback, state, dueTime, period);

    /// <summary>Throws <see cref="IOException"/> if the lease has ended.</summary>
    internal void CheckLease()
    {
        if (!hasLease())
        {
            throw new IOException("the lease of this process has ended, and another one may be active");
        }
    }
}
