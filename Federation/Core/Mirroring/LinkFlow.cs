using Kernel.Machines;

namespace Federation.Core.Mirroring;

/// <summary>The connection on which batches cross to the destination.</summary>
internal enum PushPath
{
    /// <summary>The stream's own connection. It has little traffic, so nothing waits on it.</summary>
    Main,

    /// <summary>The stream's further connections, which share all large traffic.</summary>
    Lanes,
}

/// <summary>
/// Decides whether a stream may push batches now, and on which path. Small writes come first, then the other current records, and then
/// backlogs. Each kind leaves credits and room on the path for those before it. Pure.
/// </summary>
internal sealed class LinkFlow
{
    /// <summary>The most that one push on the main path has, and that one topic may have sent there recently.</summary>
    public const int MaxMainBytes = 256 * 1024;

    /// <summary>How long a push counts as recent.</summary>
    public const double RecentSeconds = 0.25;

    private const int MinMainBytes = 16 * 1024;
    private const int MainBytesOfAllTopics = 8 * MaxMainBytes;
    private const int MinTurnBytes = 64 * 1024;

    private readonly LinkWindow _window = new();
    private readonly RecentBytes _main = new(RecentSeconds);
    private long _mostCredits;

    /// <summary>The bytes that the destination still has memory for. The last push may have made it negative.</summary>
    public long Credits { get; private set; }

    public void Grant(long bytes) => _mostCredits = Math.Max(_mostCredits, Credits += bytes);

    /// <inheritdoc cref="LinkWindow.Receive"/>
    public void Receive(long position, Instant now) => _window.Receive(position, now);

    /// <summary>The bytes of backlogs that may be pushed now.</summary>
    public long RoomAt(Instant now) => _window.IsDraining ? 0
        : Math.Min(Credits - (_mostCredits / 4), _window.SizeAt(now) - _window.InFlight);

    /// <summary>How much of one backlog to read at once. On a slow path, a large push would delay the others.</summary>
    public long TurnBytesAt(Instant now) => Math.Max(MinTurnBytes, _window.IsMeasuring ? 0 : _window.SizeAt(now) / 8);

    /// <summary>The path for a partition's last batches; null if they have to wait like a backlog.</summary>
    public PushPath? PathOfCurrent(SourceTopic topic, int bytes, Instant now)
    {
        // The more the main path has, the smaller the topics that may use it.
        var allowed = Math.Max(MinMainBytes, (MainBytesOfAllTopics - _main.At(now)) * MaxMainBytes / MainBytesOfAllTopics);
        if (topic.Traffic.At(now) + bytes <= allowed)
        {
            return Credits > 0 ? PushPath.Main : null;
        }

        return Credits > _mostCredits / 8 && _window.InFlight < 2 * _window.SizeAt(now) ? PushPath.Lanes : null;
    }

    /// <summary>The path for batches of a backlog; null if they have to wait.</summary>
    public PushPath? PathOfBacklog(Instant now) => RoomAt(now) <= 0 ? null : PushPath.Lanes;

    /// <summary>Whether batches of a partition may still be on the lanes.</summary>
    public bool IsOnLanes(SourcePartition partition) => partition.LanesEnd > _window.Received;

    /// <summary>Pays for a push. Returns its position among all bytes on the lanes; null for the main path.</summary>
    public long? Push(SourcePartition partition, int bytes, PushPath path, Instant now)
    {
        Credits -= bytes;
        partition.Topic.Traffic.Add(bytes, now);
        if (path == PushPath.Main)
        {
            _main.Add(bytes, now);
            return null;
        }

        _window.Send(bytes, now);
        partition.LanesEnd = _window.Sent;
        return _window.Sent - bytes;
    }
}
