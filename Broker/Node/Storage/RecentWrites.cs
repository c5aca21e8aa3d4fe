namespace Broker.Node.Storage;

/// <summary>
/// Knows which end of a file was appended in the last seconds. The page cache has these bytes, so readers at a log's end need not ask the
/// kernel. One thread writes. A reader that races with it only asks although it need not.
/// </summary>
internal struct RecentWrites
{
    private const int PeriodMs = 1000;

    // The first write of each of the last two periods.
    private (long Position, long ExpiresMs) _older;
    private (long Position, long ExpiresMs) _newer;

    public void Add(long position, long nowMs)
    {
        if (nowMs >= _newer.ExpiresMs - PeriodMs)
        {
            (_older, _newer) = (_newer, (position, nowMs + (2 * PeriodMs)));
        }
    }

    public readonly bool Contains(long position, long nowMs) =>
        (nowMs < _newer.ExpiresMs && position >= _newer.Position) || (nowMs < _older.ExpiresMs && position >= _older.Position);
}
