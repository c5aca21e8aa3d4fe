namespace Federation.Core.Mirroring;

/// <summary>
/// Puts the messages of a stream's main connection and its lanes in order. The lanes together are one sequence, which never overtakes
/// the main connection. A message on the main connection overtakes the lanes, unless it has batches that follow some on the lanes. Pure.
/// </summary>
internal sealed class LaneOrder<TMessage>
{
    private readonly PriorityQueue<(TMessage Message, int Bytes, bool IsLate), (long After, long Number)> _main = new();
    private readonly Dictionary<long, (TMessage Message, int Bytes, long After)> _lanes = [];
    private long _mainMessages;
    private long _heldBytes;

    /// <summary>So many bytes of the lanes have been taken.</summary>
    public long Position { get; private set; }

    /// <summary>The messages that wait for others.</summary>
    public IEnumerable<TMessage> Held =>
        _main.UnorderedItems.Select(static held => held.Element.Message).Concat(_lanes.Values.Select(static held => held.Message));

    /// <summary>Adds a message of the main connection. Throws <see cref="InvalidDataException"/> if too much waits.</summary>
    /// <param name="after">It follows so many bytes of the lanes.</param>
    public void AddMain(TMessage message, int bytes, long after)
    {
        Hold(bytes);
        _main.Enqueue((message, bytes, after > Position), (after, ++_mainMessages));
    }

    /// <summary>Adds a message of a lane. Throws <see cref="InvalidDataException"/> if it does not fit, or too much waits.</summary>
    /// <param name="after">It follows so many messages of the main connection.</param>
    public void AddLane(TMessage message, int bytes, long position, long after)
    {
        if (bytes <= 0 || position < Position || _lanes.ContainsKey(position))
        {
            throw new InvalidDataException($"the source sent {bytes} bytes at position {position} of its lanes, which does not fit");
        }

        Hold(bytes);
        _lanes.Add(position, (message, bytes, after));
    }

    /// <summary>The next message; null if it has not arrived. Take all that there are before you add another one.</summary>
    /// <returns>With IsLate, later messages of the main connection may have been taken before this one.</returns>
    public (TMessage Message, bool IsLate)? Take()
    {
        if (_main.TryPeek(out var main, out var order) && order.After <= Position)
        {
            _main.Dequeue();
            _heldBytes -= main.Bytes;
            return (main.Message, main.IsLate);
        }

        if (!_lanes.TryGetValue(Position, out var next) || next.After > _mainMessages)
        {
            return null;
        }

        _lanes.Remove(Position);
        (Position, _heldBytes) = (Position + next.Bytes, _heldBytes - next.Bytes);
        return (next.Message, true);
    }

    private void Hold(int bytes)
    {
        if ((_heldBytes += bytes) > Kernel.Limits.MaxLinkHeldBytes)
        {
            throw new InvalidDataException($"more than {Kernel.Limits.MaxLinkHeldBytes} bytes wait for a message that has not arrived");
        }
    }
}
