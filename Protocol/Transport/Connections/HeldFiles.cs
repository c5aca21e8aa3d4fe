using Protocol.Transport.Files;
using Protocol.Transport.Loops;
using Protocol.Wire.Codec;

namespace Protocol.Transport.Connections;

/// <summary>
/// Limits how long the answers of one connection keep their server's files open (<see cref="FrameClient.ForwardAsync"/>). After that time, their ranges are copied to
/// memory, where they would be if they had come over a socket. Otherwise a client that does not read could use up file descriptors, and keep deleted segments on the disk.
/// Used on the loop's thread. It continues after the connection is closed.
/// </summary>
internal sealed class HeldFiles
{
    private readonly Queue<(FileSlice Slice, long DueMs)> _slices = new();
    private readonly FrameConnection _connection;
    private readonly LoopTimer _timer;
    private readonly long _limitMs;

    public HeldFiles(FrameConnection connection, TimeSpan limit) => (_connection, _limitMs, _timer) = (connection, (long)limit.TotalMilliseconds, new(MoveDue));

    /// <summary>Notes an answer whose splices are all ranges of files.</summary>
    public void Add(FrameWriter answer)
    {
        ForgetReleased();
        var dueMs = Environment.TickCount64 + _limitMs;
        for (var i = 0; i < answer.Splices.Count; i++)
        {
            _slices.Enqueue(((FileSlice)answer.Splices[i].Records.External!, dueMs));
        }

        Schedule();
    }

    private void MoveDue()
    {
        var due = new List<FileSlice>();
        while (_slices.TryPeek(out var first) && first.DueMs <= Environment.TickCount64)
        {
            due.Add(_slices.Dequeue().Slice);
        }

        if (due.Exists(static slice => slice.HoldsFile))
        {
            _ = DiskReads.RunAsync(_connection.Tenant, () => due.ForEach(static slice => slice.MoveToMemory()));
        }

        ForgetReleased();
        Schedule();
    }

    private void ForgetReleased()
    {
        while (_slices.TryPeek(out var first) && !first.Slice.HoldsFile)
        {
            _slices.Dequeue();
        }
    }

    private void Schedule()
    {
        if (_timer.DueMs == LoopTimer.Idle && _slices.TryPeek(out var first))
        {
            _connection.Loop.Timers.Schedule(_timer, TimeSpan.FromMilliseconds(first.DueMs - Environment.TickCount64));
        }
    }
}
