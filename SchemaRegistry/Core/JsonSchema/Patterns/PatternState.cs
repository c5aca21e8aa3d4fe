namespace SchemaRegistry.Core.JsonSchema.Patterns;

/// <summary>A state of a pattern's automaton. Immutable after parsing. States are compared by identity.</summary>
/// <param name="next">Null: the pattern has matched.</param>
internal abstract class PatternState(PatternState? next)
{
    public PatternState? Next => next;

    /// <summary>Reads one code point.</summary>
    public sealed class Character(CharacterSet set, PatternState? next) : PatternState(next)
    {
        public CharacterSet Set => set;
    }

    /// <summary>Continues with two states.</summary>
    public sealed class Choice(PatternState? other, PatternState? next) : PatternState(next)
    {
        public PatternState? Other => other;
    }

    /// <summary>Continues only at some positions of the text.</summary>
    public sealed class Anchor(Func<string, int, bool> holds, PatternState? next) : PatternState(next)
    {
        public Func<string, int, bool> Holds => holds;
    }

    /// <summary>Continues if another automaton matches here, or if it does not.</summary>
    public sealed class LookAround(PatternState? body, bool isBehind, bool isNegative, PatternState? next) : PatternState(next)
    {
        public PatternState? Body => body;
        public bool IsBehind => isBehind;
        public bool IsNegative => isNegative;
    }

    /// <summary>Begins a repetition. A path counts its rounds, so large bounds need no further states.</summary>
    /// <param name="groups">The groups in its body. Each round forgets what they have matched.</param>
    public sealed class Loop(int min, int? max, Range groups, PatternState? next) : PatternState(next)
    {
        public int Min => min;
        public int? Max => max;
        public Range Groups => groups;
        public PatternState? Body { get; set; }

        /// <summary>The number of counts that differ. Without a maximum, counting stops at the minimum.</summary>
        public long Radix => (max ?? min) + 1L;
    }

    /// <summary>Ends a round of a repetition.</summary>
    public sealed class Round(Loop loop) : PatternState(null)
    {
        public Loop Of => loop;
    }

    /// <summary>Records where a group begins or ends.</summary>
    public sealed class Mark(int group, PatternState? next) : PatternState(next)
    {
        public int Group => group;
    }

    /// <summary>Reads what a group has matched.</summary>
    public sealed class BackReference(int group, PatternState? next) : PatternState(next)
    {
        public int Group => group;
    }
}
