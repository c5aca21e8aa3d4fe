using Kernel.Machines;

namespace Federation.Core.Mirroring;

/// <summary>A partition may read so much of its backlog.</summary>
internal readonly record struct BacklogTurn(SourcePartition Partition, int Bytes);

/// <summary>
/// The turns of the backlogs that one broker has. They are read with fetches of their own, one at a time, so that the long poll for
/// current records waits neither for old segments nor for room on the path. Pure.
/// </summary>
internal sealed class BacklogReads
{
    // A broker that takes longer must not keep the room on the path from the others.
    private static readonly TimeSpan SlowAfter = TimeSpan.FromMilliseconds(100);

    private readonly List<BacklogTurn> _waiting = [];
    private readonly List<BacklogTurn> _reading = [];
    private long _bytes;

    /// <summary>Attempt of the fetch under way, 0 for none.</summary>
    public int Attempt { get; private set; }

    public Instant StartedAt { get; private set; }

    public Instant RetryAt { get; set; }

    public int Failures { get; set; }

    /// <summary>Whether turns wait, and no fetch is under way.</summary>
    public bool IsDue => Attempt == 0 && _waiting.Count > 0;

    /// <summary>When the fetch under way begins to count as slow; null if there is none.</summary>
    public Instant? SlowAt => Attempt == 0 ? null : StartedAt + SlowAfter;

    /// <summary>The room on the path that these turns will soon need.</summary>
    public long ReservedAt(Instant now) => SlowAt <= now || RetryAt > now ? 0 : _bytes;

    public void Add(BacklogTurn turn) => Insert(_waiting.Count, [turn]);

    /// <summary>Lets turns begin the next fetch. Only the first partition of a fetch may exceed its limit with a large batch.</summary>
    public void PutFirst(List<BacklogTurn> turns) => Insert(0, turns);

    /// <summary>Ends a partition's turn, if it has one. A fetch that is under way no longer counts for it.</summary>
    public void Cancel(SourcePartition partition)
    {
        foreach (var turns in (List<BacklogTurn>[])[_waiting, _reading])
        {
            if (turns.FindIndex(turn => turn.Partition == partition) is >= 0 and var index)
            {
                _bytes -= turns[index].Bytes;
                turns.RemoveAt(index);
            }
        }
    }

    /// <summary>Begins a fetch, and returns its turns: at least one, and as many as fit.</summary>
    public IReadOnlyList<BacklogTurn> Begin(int attempt, int maxBytes, Instant now)
    {
        var bytes = 0L;
        _reading.AddRange(_waiting.TakeWhile((turn, index) => (bytes += turn.Bytes) <= maxBytes || index == 0));
        _waiting.RemoveRange(0, _reading.Count);
        (Attempt, StartedAt) = (attempt, now);
        return _reading;
    }

    /// <summary>Ends the fetch, and returns its turns that were not cancelled.</summary>
    public List<BacklogTurn> End()
    {
        List<BacklogTurn> ended = [.. _reading];
        _reading.Clear();
        (Attempt, _bytes) = (0, _bytes - ended.Sum(static turn => (long)turn.Bytes));
        return ended;
    }

    private void Insert(int index, List<BacklogTurn> turns)
    {
        _waiting.InsertRange(index, turns);
        _bytes += turns.Sum(static turn => (long)turn.Bytes);
    }
}
