using Kernel.Machines;

namespace Broker.Core.Sharing;

/// <summary>A member's lock on records.</summary>
internal sealed record RecordLock(string Member, Instant Until);

/// <summary>Consecutive records with the same state and lock.</summary>
internal readonly record struct Stretch(long First, long Last, RecordState State = RecordState.Available, short Deliveries = 0, RecordLock? Lock = null)
{
    public long Count => Last - First + 1;

    public bool CanBeAcquired => Lock is null && State is RecordState.Available or RecordState.Abandoned;

    public bool AwaitsDeadLetter => State is RecordState.Rejected or RecordState.Exhausted;

    public Stretch AsDone() => new(First, Last, RecordState.Done);
}

/// <summary>
/// The records of a partition from a share group's start offset to the last one that was delivered. Between calls, the stretches cover that range, the first is not done,
/// and neighbours differ.
/// </summary>
internal sealed class RecordWindow
{
    private List<Stretch> _stretches = [];

    public RecordWindow(long start, IEnumerable<RecordRun> runs)
    {
        (Start, End) = (start, start);
        foreach (var run in runs.Where(run => run.Last >= start))
        {
            Extend(run.First);
            _stretches.Add(new(End, run.Last, run.State, run.Deliveries));
            End = run.Last + 1;
        }

        Change(static stretch => stretch);
    }

    /// <summary>All records before it are done.</summary>
    public long Start { get; private set; }

    /// <summary>No record from it on was delivered.</summary>
    public long End { get; private set; }

    public IReadOnlyList<Stretch> Stretches => _stretches;

    /// <summary>The records that are not done.</summary>
    public long InFlight { get; private set; }

    /// <summary>Adds available records up to an offset. Call <see cref="Change(Func{Stretch, Stretch})"/> next.</summary>
    public void Extend(long end)
    {
        if (end > End)
        {
            _stretches.Add(new(End, end - 1));
            End = end;
        }
    }

    /// <summary>Forgets the records from an offset on.</summary>
    public void Cut(long end)
    {
        _stretches = [.. Within(Start, end - 1)];
        (Start, End) = (Math.Min(Start, end), end);
        Change(static stretch => stretch);
    }

    /// <summary>The parts of the stretches that are in a range.</summary>
    public IEnumerable<Stretch> Within(long first, long last)
    {
        for (var i = IndexOf(first); i < _stretches.Count && _stretches[i].First <= last; i++)
        {
            yield return _stretches[i] with { First = Math.Max(first, _stretches[i].First), Last = Math.Min(last, _stretches[i].Last) };
        }
    }

    public void Change(Func<Stretch, Stretch> change) => Change([(Start, End - 1, change)]);

    /// <summary>Changes the records in ranges, which are in order and do not overlap. Visits each stretch once, however many ranges there are.</summary>
    public void Change(IEnumerable<(long First, long Last, Func<Stretch, Stretch> Change)> ranges)
    {
        var (changed, next) = (new List<Stretch>(_stretches.Count + 2), Start);
        foreach (var (first, last, change) in ranges.Append((End, End, static stretch => stretch)))
        {
            foreach (var stretch in (first > next ? Within(next, first - 1) : []).Concat(Within(first, last).Select(change)))
            {
                Add(changed, stretch);
            }

            next = Math.Max(next, last + 1);
        }

        _stretches = changed;
        Start = changed.Count > 0 ? changed[0].First : End;
        InFlight = changed.Where(static stretch => stretch.State != RecordState.Done).Sum(static stretch => stretch.Count);
    }

    private static void Add(List<Stretch> stretches, Stretch next)
    {
        if (stretches.Count > 0 && stretches[^1] with { First = next.First, Last = next.Last } == next)
        {
            stretches[^1] = stretches[^1] with { Last = next.Last };
        }
        else if (stretches.Count > 0 || next.State != RecordState.Done)
        {
            stretches.Add(next);
        }
    }

    /// <summary>The first stretch that ends at or after an offset.</summary>
    private int IndexOf(long offset)
    {
        var (low, high) = (0, _stretches.Count);
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            (low, high) = _stretches[middle].Last < offset ? (middle + 1, high) : (low, middle);
        }

        return low;
    }
}
