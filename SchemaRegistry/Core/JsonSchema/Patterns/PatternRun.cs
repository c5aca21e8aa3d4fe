using System.Text;

namespace SchemaRegistry.Core.JsonSchema.Patterns;

/// <summary>
/// Reads a text once, and follows all paths through an automaton together. Equal paths become one, so no pattern backtracks, and memory
/// does not grow with the text. Create one for each match.
/// </summary>
internal sealed class PatternRun(string text, bool isBackwards, PatternWork work)
{
    private const int VisitsToStart = 12;
    private const int TestsPerVisit = 8;

    private HashSet<Path> _seen = [];
    private Stack<Path> _here = [];
    private Stack<Path> _after = [];

    /// <param name="isSearch">Whether the match may begin later too.</param>
    public bool Matches(PatternState? start, int at, Marks? marks, bool isSearch)
    {
        work.Add(VisitsToStart);
        var outerPaths = work.Paths;
        for (_here.Push(new(start, 0, marks)); _here.Count > 0 && !work.IsUsedUp;)
        {
            var rune = RuneAt(at);
            while (!work.IsUsedUp && _here.TryPop(out var path))
            {
                work.Paths = outerPaths + _seen.Count;
                work.Add(1 + (path.Marks?.Count ?? 0));
                if (path.State is null)
                {
                    return true;
                }

                if (_seen.Add(path))
                {
                    Follow(path, at, rune);
                }
            }

            // Clearing takes time in proportion to the capacity.
            _seen = _seen.Capacity > 32 * _seen.Count ? [] : _seen;
            _seen.Clear();
            (_here, _after) = (_after, _here);
            at += (rune?.Utf16SequenceLength ?? 0) * (isBackwards ? -1 : 1);
            if (isSearch && rune is not null)
            {
                _here.Push(new(start, 0, marks));
            }
        }

        return false;
    }

    /// <summary>The code point that is read next from a position; null at the end.</summary>
    private Rune? RuneAt(int at)
    {
        _ = isBackwards
            ? Rune.DecodeLastFromUtf16(text.AsSpan(0, at), out var rune, out var length)
            : Rune.DecodeFromUtf16(text.AsSpan(at), out rune, out length);
        return length > 0 ? rune : null;
    }

    private void Follow(Path path, int at, Rune? rune)
    {
        var next = path with { State = path.State!.Next, Compared = 0 };
        switch (path.State)
        {
            case PatternState.Character { Set: var set }:
                work.Add(set.Cost / TestsPerVisit);
                if (rune is { Value: var code } && set.Has(code))
                {
                    _after.Push(next);
                }

                break;
            case PatternState.Choice choice:
                _here.Push(next);
                _here.Push(path with { State = choice.Other });
                break;
            case PatternState.Anchor anchor when anchor.Holds(text, at):
            case PatternState.LookAround look
                when new PatternRun(text, look.IsBehind, work).Matches(look.Body, at, path.Marks, isSearch: false) != look.IsNegative:
                _here.Push(next);
                break;
            case PatternState.Loop loop:
                Repeat(loop, path.Counts, 0, path.Marks);
                break;
            case PatternState.Round { Of: var loop }:
                Repeat(loop, path.Counts / loop.Radix, Math.Min((path.Counts % loop.Radix) + 1, loop.Radix - 1), path.Marks);
                break;
            case PatternState.Mark mark:
                _here.Push(next with { Marks = new(mark.Group, at, path.Marks) });
                break;
            case PatternState.BackReference reference:
                var (from, to) = path.Marks?.SpanOf(reference.Group) ?? default;
                if (path.Compared == to - from)
                {
                    _here.Push(next);
                }
                else if (rune is { } read && read == RuneAt(isBackwards ? to - path.Compared : from + path.Compared))
                {
                    _after.Push(path with { Compared = path.Compared + read.Utf16SequenceLength });
                }

                break;
        }
    }

    private void Repeat(PatternState.Loop loop, long outerCounts, long rounds, Marks? marks)
    {
        if (loop.Max is null || rounds < loop.Max)
        {
            _here.Push(new(loop.Body, (outerCounts * loop.Radix) + rounds, marks?.Without(loop.Groups)));
        }

        if (rounds >= loop.Min)
        {
            _here.Push(new(loop.Next, outerCounts, marks));
        }
    }

    /// <summary>The positions at which a path has entered and left groups, the latest first.</summary>
    internal sealed record Marks(int Group, int At, Marks? Earlier)
    {
        public int Count { get; } = 1 + (Earlier?.Count ?? 0);

        /// <summary>What a group has matched; empty if it has not ended.</summary>
        public (int From, int To) SpanOf(int group) => Find(group) is { } left && left.Earlier?.Find(group) is { } entered
            ? (Math.Min(entered.At, left.At), Math.Max(entered.At, left.At))
            : default;

        /// <summary>Without the marks of the last round of a repetition.</summary>
        public Marks? Without(Range groups) => Group >= groups.Start.Value && Group < groups.End.Value ? Earlier?.Without(groups) : this;

        private Marks? Find(int group) => Group == group ? this : Earlier?.Find(group);
    }

    /// <param name="Counts">The rounds of the open repetitions, as the digits of one number.</param>
    /// <param name="Compared">The characters that a back-reference has read.</param>
    private readonly record struct Path(PatternState? State, long Counts, Marks? Marks, int Compared = 0);
}
