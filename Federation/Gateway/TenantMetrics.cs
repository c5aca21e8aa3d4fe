namespace Federation.Gateway;

/// <summary>Counts one tenant's use of a gateway. Thread-safe.</summary>
internal sealed class TenantMetrics
{
    private long _requests;
    private long _receivedBytes;
    private long _answeredBytes;
    private long _refusals;
    private long _zoneBytes;

    public long Requests => Interlocked.Read(ref _requests);

    public long ReceivedBytes => Interlocked.Read(ref _receivedBytes);

    public long AnsweredBytes => Interlocked.Read(ref _answeredBytes);

    /// <summary>Requests of which an ACL, a policy or a quota refused at least a part.</summary>
    public long Refusals => Interlocked.Read(ref _refusals);

    public long ZoneBytes => Interlocked.Read(ref _zoneBytes);

    public void CrossedZones(long bytes) => Interlocked.Add(ref _zoneBytes, bytes);

    public void Request(int bytes)
    {
        Interlocked.Increment(ref _requests);
        Interlocked.Add(ref _receivedBytes, bytes);
    }

    public void Answered(int bytes, bool isRefused)
    {
        Interlocked.Add(ref _answeredBytes, bytes);
        if (isRefused)
        {
            Interlocked.Increment(ref _refusals);
        }
    }
}
