using Protocol.Wire.Records;
using static Protocol.Wire.SpecialTimestamps;

namespace Federation.Core.ApacheKafka;

/// <summary>
/// Corrects a broker's answer to a search by time. Kafka gives the markers in gaps the time of the copy, so it finds the first of them for
/// every earlier time, and its time index is useless after it. This reads the next records instead. If they are all too early, it bisects
/// the rest of the log, and reads the records before the result too. Create one for each search. Pure.
/// </summary>
/// <param name="timestamp">That of the request: a time, or <see cref="MaxTimestamp"/>.</param>
/// <param name="answered">The offset that the broker has found.</param>
/// <param name="scanBytes">How many bytes of records it reads first. It reads at least half as many before a bisection's result.</param>
internal sealed class TimeSearch(long timestamp, long answered, int scanBytes = 4 * 1024 * 1024)
{
    private const int PagesPerScan = 16;
    private const long FirstStepBack = 16;

    private Page _page;
    private long _start;
    private long _end;
    private long _next;
    private long _scannedBytes;

    /// <summary>Whether the broker has found a marker in a gap, so that <see cref="Found"/> replaces its answer.</summary>
    public bool IsCorrected { get; private set; }

    /// <summary>Null if no record is late enough.</summary>
    public TimedRecord? Found { get; private set; }

    /// <summary>The fetches of the search. Call <see cref="Take"/> after each one.</summary>
    public IEnumerable<(long Offset, int MaxBytes)> Fetches()
    {
        yield return (answered, 1);
        IsCorrected = _page is { FirstRun: not null } && _page.First == answered;
        foreach (var fetch in IsCorrected ? Search() : [])
        {
            yield return fetch;
        }
    }

    /// <summary>Takes the answer to a fetch. Throws <see cref="InvalidDataException"/> for a damaged batch.</summary>
    /// <param name="batches">Empty if the log has none from the offset on.</param>
    /// <param name="end">The offset up to which the client may read.</param>
    public void Take(long offset, ReadOnlySpan<byte> batches, long start, long end)
    {
        (_start, _end, _page) = (start, _end == 0 ? end : _end, new() { First = -1, Next = long.MaxValue });
        for (var walk = new RecordBatchReader(batches); walk.MoveNext();)
        {
            var header = walk.Header;
            _page.LastRun = header.BaseOffset - GapMarkers.NumberOf(walk.Current);
            (_page.First, _page.FirstRun) = _page.First < 0 ? (header.BaseOffset, _page.LastRun) : (_page.First, _page.FirstRun);
            _page.Next = Math.Max(offset + 1, header.NextOffset);
            if (_page.LastRun is null && header.RecordCount > 0)
            {
                _page.RecordBytes += walk.Current.Length;
                Match(walk.Current, offset);
            }
        }
    }

    private bool IsBetter(long time, TimedRecord? known) =>
        timestamp == MaxTimestamp ? time > (known?.Timestamp ?? -1) : known is null && time >= timestamp;

    private void Match(ReadOnlySpan<byte> batch, long from)
    {
        var header = new RecordBatchHeader(batch);
        if (!IsBetter(header.MaxTimestamp, _page.Match))
        {
            return;
        }

        using var record = new RecordReader(batch);
        while (record.MoveNext())
        {
            if (record.Offset >= from && IsBetter(record.Timestamp, _page.Match))
            {
                _page.Match = new(record.Offset, record.Timestamp, header.PartitionLeaderEpoch);
            }
        }

        if (record.IsMalformed)
        {
            throw new InvalidDataException($"the batch at offset {header.BaseOffset} is damaged");
        }
    }

    private IEnumerable<(long, int)> Search() => Steps().SelectMany(static step => step);

    private IEnumerable<IEnumerable<(long, int)>> Steps()
    {
        var isMax = timestamp == MaxTimestamp;
        yield return Scan(isMax ? _start : answered, _end, scanBytes);
        if (_next >= _end || (Found is not null && !isMax))
        {
            yield break;
        }

        // The highest timestamp is near the last record.
        var (scanned, low, high, best) = (_next, _next, _end, Found);
        while (low < high)
        {
            var middle = low + ((high - low) / 2);
            Found = null;
            yield return Scan(middle, high, bytes: 1);
            var isEarly = _scannedBytes > 0 && (isMax || Found is null);
            (low, high) = isEarly ? (_next, high) : (low, middle);
        }

        Found = best;
        yield return Scan(low, _end, long.MaxValue);

        // Offsets say little about bytes in a log with gaps, so the steps back grow until one has enough records and no better one.
        for (var (to, step) = (Math.Min(low, _end), FirstStepBack); to > scanned;)
        {
            (best, Found) = (Found, null);
            yield return Scan(Math.Max(scanned, to - step), to, 2L * scanBytes);
            if (_next < to && (isMax || Found is null))
            {
                // The step has crossed a gap, and has too many records.
                (Found, step) = (best, Math.Max(1, step / 2));
                continue;
            }

            (to, step) = (to - step, 2 * step);
            var isBetter = Found is { } earlier && earlier != best && (!isMax || earlier.Timestamp >= (best?.Timestamp ?? -1));
            var isLaterTwin = isMax && Found?.Timestamp == best?.Timestamp && Found?.Offset > best?.Offset;
            Found = isBetter && !isLaterTwin ? Found : best;
            if (Found == best && _scannedBytes >= scanBytes / 2)
            {
                yield break;
            }
        }
    }

    /// <summary>Reads until a record is late enough, or until an offset or an amount of records.</summary>
    private IEnumerable<(long, int)> Scan(long from, long to, long bytes)
    {
        for ((_next, _scannedBytes) = (from, 0); _next < to && _scannedBytes < bytes && (Found is null || timestamp == MaxTimestamp);)
        {
            yield return (_next, scanBytes / PagesPerScan);
            (_next, _scannedBytes) = (_page.Next, _scannedBytes + _page.RecordBytes);
            Found = _page.Match is { } match && IsBetter(match.Timestamp, Found) ? match : Found;
            if (_page.FirstRun is not { } run || run != _page.LastRun)
            {
                continue;
            }

            // A gap can have millions of markers.
            for (var high = to; _next < high;)
            {
                var middle = _next + ((high - _next) / 2);
                yield return (middle, 1);
                (_next, high) = _page.FirstRun == run ? (_page.First + 1, high) : (_next, middle);
            }
        }
    }

    /// <summary>What one fetch has returned.</summary>
    /// <param name="FirstRun">Null unless the first batch is a marker in a gap. It is the same for all markers of one gap.</param>
    private record struct Page(long First, long Next, long? FirstRun, long? LastRun, long RecordBytes, TimedRecord? Match);
}

/// <summary>The result of a <see cref="TimeSearch"/>.</summary>
internal readonly record struct TimedRecord(long Offset, long Timestamp, int LeaderEpoch);
