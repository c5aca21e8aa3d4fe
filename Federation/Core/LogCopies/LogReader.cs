using Federation.Core.RegionControl;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.LogCopies;

/// <summary>Reads once, like <see cref="ClusterCalls.TopicLogs.Read"/>.</summary>
internal delegate IEnumerable<RegionCall> SingleRead(long offset, Action<(byte[] Records, long From)> result);

/// <summary>Does something with whole batches.</summary>
internal delegate IEnumerable<RegionCall> BatchSteps(ReadOnlyMemory<byte> batches);

/// <summary>
/// The procedure that reads a range of a log in order. Another region's records come over the link. Whenever the link has none, a single
/// read follows. So only a broker's direct answer says that records are deleted or missing, and a region whose link is down can
/// still be read. Create one for each pass. Pure.
/// </summary>
internal sealed class LogReader(LogRange range, SingleRead read)
{
    // After most failovers, one read brings all that is missing. Opening a stream would make producers wait five round trips more.
    private const int MaxOffsetsOfOneRead = 1000;

    private bool _isStopped;
    private bool _hasUsedLink;

    /// <summary>Whether the log is in another region.</summary>
    public bool IsRemote { get; init; }

    /// <summary>The offset after the batches that were passed on.</summary>
    public long Next { get; private set; } = range.From;

    /// <summary>The offset up to which records of the range were deleted before they were read; 0 if none were.</summary>
    public long DeletedTo { get; private set; }

    /// <summary>After the run: false if it was stopped, or if the log had no committed records at <see cref="Next"/>.</summary>
    public bool IsComplete => Next >= range.To && !_isStopped;

    /// <summary>Reads no further batches.</summary>
    public void Stop() => _isStopped = true;

    /// <param name="take">Gets each batch that has offsets of the range once.</param>
    public IEnumerable<RegionCall> Run(BatchSteps take)
    {
        var reading = All.One(ReadAll(take)) with { MayFail = true };
        yield return reading;
        if (_hasUsedLink)
        {
            yield return new LinkRead(range, range.To) { MayFail = true };
        }

        if (reading.Failure is { } failure)
        {
            yield return new Fail(failure.Message);
        }
    }

    private bool IsWorthAStream() => Next > Math.Max(range.From, DeletedTo) || range.To - Next > MaxOffsetsOfOneRead;

    private IEnumerable<RegionCall> ReadAll(BatchSteps take)
    {
        while (Next < range.To && !_isStopped)
        {
            var offset = Next;
            (byte[]? Records, long From) found = (null, offset);
            if (IsRemote && IsWorthAStream())
            {
                var pushed = new LinkRead(range, offset) { MayFail = true };
                yield return pushed;
                (_hasUsedLink, found.Records) = (true, pushed.Result);
            }

            if (found.Records is null)
            {
                yield return All.One(read(offset, answer => found = answer));
            }

            if (found.From > offset)
            {
                Next = DeletedTo = Math.Min(found.From, range.To);
            }
            else if (Advance(found.Records) is { IsEmpty: false } batches)
            {
                yield return All.One(take(batches));
            }

            _isStopped |= Next == offset;
        }
    }

    /// <summary>Returns the batches that are new and in the range, and moves <see cref="Next"/> after them.</summary>
    private ReadOnlyMemory<byte> Advance(ReadOnlyMemory<byte> records)
    {
        var (start, end, offset) = (0, 0, Next);
        var walk = new RecordBatchReader(records.Span);
        while (Next < range.To && walk.MoveNext())
        {
            if (walk.Header.BaseOffset >= range.To)
            {
                // Compaction has removed the rest of the range.
                Next = range.To;
            }
            else if (Next == offset && walk.Header.NextOffset <= offset)
            {
                start = end = walk.NextPositionBytes;
            }
            else
            {
                (end, Next) = (walk.NextPositionBytes, Math.Max(Next, walk.Header.NextOffset));
            }
        }

        return records[start..end];
    }
}
