using Federation.Core.RegionControl;
using Protocol.Wire;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.LogCopies;

/// <summary>Appends batches at their own offsets, like <see cref="AppendRecords"/>.</summary>
internal delegate IEnumerable<RegionCall> OffsetAppend(
    ReadOnlyMemory<byte> batches, long logStart, long completeFrom, Action<AppendAnswer> result);

/// <summary>
/// The procedure that copies a range of one log to the same offsets of another: from a mirror to a new home, or from a replica to its fork.
/// Create one for each attempt. Pure.
/// </summary>
/// <param name="end">The target's end offset.</param>
internal sealed class LogCopy(LogReader source, OffsetAppend append, long end)
{
    private long _logStart;

    /// <summary>
    /// Where the target's log starts if it is a fork. A fork keeps what it has when the source deletes records meanwhile, and has a gap
    /// then. Null for a replica, which follows the source's log start.
    /// </summary>
    public long? ForkStart { get; init; }

    /// <summary>The target's end offset.</summary>
    public long End { get; private set; } = end;

    /// <summary>The target's answer that has ended the copy early; null if there was none.</summary>
    public AppendAnswer? Refusal { get; private set; }

    public IEnumerable<RegionCall> Run()
    {
        yield return All.One(source.Run(Append));

        // The first batch may begin with deleted records, and a broker raises its log start only over records that it has committed.
        // If all records were deleted, this makes the log continue after them.
        if (source.IsComplete && FollowLogStart() > (ForkStart ?? 0))
        {
            yield return All.One(append(default, _logStart, End, answer => Take(answer, expectedEnd: 0)));
        }
    }

    private IEnumerable<RegionCall> Append(ReadOnlyMemory<byte> batches) =>
        append(batches, FollowLogStart() > End ? _logStart : 0, End, answer => Take(answer, source.Next));

    private long FollowLogStart() => _logStart = End > ForkStart ? _logStart : Math.Max(ForkStart ?? 0, source.DeletedTo);

    private void Take(AppendAnswer answer, long expectedEnd)
    {
        End = Math.Max(End, answer.LogEnd);
        if (answer.Error != ErrorCode.None || answer.LogEnd < expectedEnd)
        {
            var why = answer.Error == ErrorCode.None ? $"its log does not grow beyond offset {answer.LogEnd}" : $"{answer.Error}";
            Refusal = answer with { Message = answer.Message ?? why };
            source.Stop();
        }
    }
}
