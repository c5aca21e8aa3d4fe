using Entry = Federation.Core.Clusters.ReplicaLayout.Entry;

namespace Federation.Core.Clusters;

/// <summary>
/// Moves replicas from fuller brokers to emptier ones, or exchanges a large replica for a smaller one. Each step narrows the gap between
/// two brokers, so the steps end. It takes more to begin than to continue, so a balanced cluster stays as it is while its sizes drift.
/// </summary>
internal sealed class ByteBalance
{
    /// <summary>How many replicas on each side of the best size are compared for one move.</summary>
    private const int Candidates = 16;

    private static readonly Threshold ToBegin = new(Gap: 0.1, Gain: 0.4);
    private static readonly Threshold ToContinue = new(Gap: 0.05, Gain: 0.2);

    private readonly ReplicaLayout _layout;
    private readonly long _mean;

    // For each broker, the smallest first.
    private readonly Dictionary<int, List<(long Bytes, int Index)>> _replicas;

    /// <param name="layout">All replicas must be on its brokers. Move those with bytes only through this object.</param>
    public ByteBalance(ReplicaLayout layout)
    {
        (_layout, _mean) = (layout, layout.Racks.Keys.Sum(layout.BytesOn) / Math.Max(1, layout.Racks.Count));
        _replicas = layout.Racks.Keys.ToDictionary(static broker => broker, static _ => new List<(long, int)>());
        foreach (var entry in layout.Entries.Where(static entry => entry.Bytes > 0).OrderBy(static entry => entry.Bytes))
        {
            entry.Brokers.ForEach(broker => _replicas[broker].Add((entry.Bytes, entry.Index)));
        }
    }

    /// <summary>Whether the bytes are uneven enough to copy any.</summary>
    public bool IsNeeded() => Pairs(ToBegin).Any(pair => (FindMove(pair, ToBegin) ?? FindExchange(pair, ToBegin)) is not null);

    /// <summary>Whether a move is possible, and takes neither broker beyond the mean.</summary>
    public bool Fits(Entry entry, int from, int to) => _layout.CanMove(entry, from, to) && entry.Bytes <= RoomOf(from, to);

    public void Move(Entry entry, int from, int to)
    {
        var replica = (entry.Bytes, entry.Index);
        _replicas[from].RemoveAt(_replicas[from].BinarySearch(replica));
        _replicas[to].Insert(~_replicas[to].BinarySearch(replica), replica);
        _layout.Move(entry, from, to);
    }

    /// <summary>Takes steps until none is worth its copying. Exchanges copy more, so they come last.</summary>
    public void Level()
    {
        bool hasChanged;
        do
        {
            hasChanged = TakeSteps(FindMove) || TakeSteps(FindExchange);
        }
        while (hasChanged);
    }

    private bool TakeSteps(Func<Pair, Threshold, Step?> find)
    {
        var (hasChanged, exhausted) = (false, new HashSet<(int, int)>());
        while (Next() is var ((from, to, _), (entry, back)))
        {
            hasChanged = true;
            Move(entry, from, to);
            if (back is not null)
            {
                Move(back, to, from);
            }
        }

        return hasChanged;

        (Pair, Step)? Next()
        {
            foreach (var pair in Pairs(ToContinue).Where(pair => !exhausted.Contains((pair.From, pair.To))))
            {
                if (find(pair, ToContinue) is { } step)
                {
                    return (pair, step);
                }

                exhausted.Add((pair.From, pair.To));
            }

            return null;
        }
    }

    /// <summary>The brokers that differ by more than a threshold, beginning with the fullest and the emptiest.</summary>
    private IEnumerable<Pair> Pairs(Threshold threshold)
    {
        var brokers = _replicas.Keys.OrderBy(broker => (_layout.BytesOn(broker), broker)).ToList();
        return Enumerable.Reverse(brokers).SelectMany(from => brokers
            .Select(to => new Pair(from, to, _layout.BytesOn(from) - _layout.BytesOn(to)))
            .TakeWhile(pair => pair.Gap > threshold.Gap * _mean));
    }

    private long RoomOf(int from, int to) => Math.Min(_layout.BytesOn(from) - _mean, _mean - _layout.BytesOn(to));

    private Step? FindMove(Pair pair, Threshold threshold)
    {
        var (from, to, gap) = pair;
        var best = RoomOf(from, to) is > 0 and var room ? room : gap / 2;
        var at = ~_replicas[from].BinarySearch((best, int.MaxValue));

        // A replica that the plan copies anyway costs nothing more. After that, topics should stay spread.
        var found = Movable(from, to, at - 1, -1).Take(Candidates).Concat(Movable(from, to, at, 1).Take(Candidates))
            .Where(entry => threshold.IsWorth(gap, entry.Bytes, 0))
            .MinBy(entry => (
                entry.Bytes > best + (ToContinue.Gap * _mean / 2),
                entry.Before.Brokers.Contains(from) && !entry.Before.Brokers.Contains(to),
                _layout.Replicas.Of(entry.Topic, from) <= _layout.Replicas.Of(entry.Topic, to),
                Math.Abs(entry.Bytes - best)));
        return found is null ? null : new(found, null);
    }

    private Step? FindExchange(Pair pair, Threshold threshold)
    {
        var (from, to, gap) = pair;
        var (others, at) = (Movable(to, from, 0, 1).ToList(), 0);
        foreach (var entry in others.Count == 0 ? [] : Movable(from, to, 0, 1))
        {
            // The best partner is smaller by half of the gap, so it is one of the two around that size.
            while (at + 1 < others.Count && others[at + 1].Bytes <= entry.Bytes - (gap / 2))
            {
                at++;
            }

            if (others.Skip(at).Take(2).FirstOrDefault(back => threshold.IsWorth(gap, entry.Bytes, back.Bytes)) is { } partner)
            {
                return new(entry, partner);
            }
        }

        return null;
    }

    /// <summary>A broker's replicas that can go to another one, from a place in its list upwards or downwards.</summary>
    private IEnumerable<Entry> Movable(int from, int to, int first, int direction)
    {
        var replicas = _replicas[from];
        for (var at = first; at >= 0 && at < replicas.Count; at += direction)
        {
            if (_layout.Entries[replicas[at].Index] is var entry && _layout.CanMove(entry, from, to))
            {
                yield return entry;
            }
        }
    }

    /// <param name="Gap">How many more bytes the first broker has.</param>
    private readonly record struct Pair(int From, int To, long Gap);

    /// <param name="Back">Moves in the other direction; null if no replica does.</param>
    private sealed record Step(Entry Moved, Entry? Back);

    /// <param name="Gap">The accepted difference between two brokers, as a part of the mean.</param>
    /// <param name="Gain">By how much each copied byte must narrow the difference. The best moves have 2.</param>
    private sealed record Threshold(double Gap, double Gain)
    {
        public bool IsWorth(long gap, long moved, long back) => gap - Math.Abs(gap - (2 * (moved - back))) >= Gain * (moved + back);
    }
}
