using Kernel;

namespace SchemaRegistry.Core.JsonSchema.Patterns;

/// <summary>
/// Turns a pattern of ECMA-262 into an automaton. A character is a code point, as with the flag u. As without it, any punctuation may
/// be escaped, and brackets that begin nothing are characters. It also reads what schemas for Java and Python often have: (?i), (?m),
/// (?s), \A, \z, \Z and groups that are named with P. Create one for each pattern. Throws <see cref="FormatException"/>.
/// </summary>
internal sealed class PatternParser(string pattern)
{
    private readonly PatternReader _text = new(pattern);
    private readonly List<Scope> _groups = [];
    private readonly Dictionary<string, int> _names = [];

    /// <summary>The names and numbers that back-references use. Only these groups are recorded.</summary>
    private readonly HashSet<string?> _referenced = [];
    private int _references;
    private int _depth;

    /// <summary>Makes the states of a part, and returns its first one.</summary>
    /// <param name="counts">The number of combinations of the counts of the repetitions around it.</param>
    private delegate PatternState? Part(PatternState? next, long counts);

    /// <summary>The first state.</summary>
    public PatternState? Parse()
    {
        if (pattern.Length > Limits.MaxEcmaPatternChars)
        {
            throw new FormatException($"it has more than {Limits.MaxEcmaPatternChars} characters");
        }

        var whole = Alternatives(new(null, isBehind: false));
        return _text.Rest.IsEmpty ? whole(null, 1) : throw new FormatException("a ) closes no group");
    }

    private static Part Anchor(Func<string, int, bool> holds) => (next, _) => new PatternState.Anchor(holds, next);

    private static bool IsBoundary(string text, int at) =>
        (at > 0 && CharacterSet.Word.Has(text[at - 1])) != (at < text.Length && CharacterSet.Word.Has(text[at]));

    private Part Alternatives(Scope scope)
    {
        var choices = new List<List<Part>>();
        do
        {
            var terms = new List<Part>();
            while (_text.Rest is [not ('|' or ')'), ..])
            {
                terms.Add(Term(scope));
            }

            // States are made from the last one to the first, and a look-behind reads backwards.
            choices.Add(scope.IsBehind ? terms : [.. Enumerable.Reverse(terms)]);
        }
        while (_text.Take("|"));

        return (next, counts) => choices.Select(terms => terms.Aggregate(next, (after, term) => term(after, counts)))
            .Aggregate(static (one, other) => new PatternState.Choice(one, other));
    }

    private Part Term(Scope scope)
    {
        var (before, atom) = (_groups.Count, Atom(scope));
        if (_text.Quantifier() is not var (min, max))
        {
            return atom;
        }

        // A lazy quantifier matches the same texts.
        _text.Take("?");
        var groups = before.._groups.Count;
        return (next, counts) =>
        {
            var loop = new PatternState.Loop(min, max, groups, next);
            loop.Body = counts <= long.MaxValue / loop.Radix
                ? atom(new PatternState.Round(loop), counts * loop.Radix)
                : throw new FormatException("its nested counts are too large");
            return loop;
        };
    }

    private Part Atom(Scope scope) => _text switch
    {
        { Flags.IsMultiline: true } when _text.Take("^") => Anchor(static (text, at) => at == 0 || !CharacterSet.Dot.Has(text[at - 1])),
        { Flags.IsMultiline: true } when _text.Take("$") =>
            Anchor(static (text, at) => at == text.Length || !CharacterSet.Dot.Has(text[at])),
        _ when _text.Take(@"\Z") => Anchor(static (text, at) => text.AsSpan(at) is "" or "\n"),
        _ when _text.Take("^") || _text.Take(@"\A") => Anchor(static (_, at) => at == 0),
        _ when _text.Take("$") || _text.Take(@"\z") => Anchor(static (text, at) => at == text.Length),
        _ when _text.Take(@"\b") => Anchor(IsBoundary),
        _ when _text.Take(@"\B") => Anchor(static (text, at) => !IsBoundary(text, at)),
        _ when _text.Take(@"\k<") => BackReference(_text.Until('>'), scope),
        { Rest: ['\\', >= '1' and <= '9', ..] } when _text.Take(@"\") => BackReference($"{_text.Number()}", scope),
        _ when _text.Take("(?=") => LookAround(new(scope, isBehind: false), isNegative: false),
        _ when _text.Take("(?!") => LookAround(new(scope, isBehind: false), isNegative: true),
        _ when _text.Take("(?<=") => LookAround(new(scope, isBehind: true), isNegative: false),
        _ when _text.Take("(?<!") => LookAround(new(scope, isBehind: true), isNegative: true),
        _ when _text.Take("(?<") || _text.Take("(?P<") => Group(_text.Until('>'), scope),
        _ when _text.Take("(?") => WithFlags(scope),
        _ when _text.Take("(") => Group(null, scope),
        _ when _text.Quantifier() is not null => throw new FormatException("a quantifier has nothing to repeat"),
        _ => Character(_text.Set()),
    };

    private static Part Character(CharacterSet set) => (next, _) => new PatternState.Character(set, next);

    /// <summary>A group such as (?:a) or (?i:a), or flags such as (?i), which apply until the group around them ends.</summary>
    private Part WithFlags(Scope scope)
    {
        var (outer, isEmpty) = (_text.Flags, _text.Rest is [')', ..]);
        _text.TakeFlags();
        if (!isEmpty && _text.Take(")"))
        {
            return _text.Quantifier() is null ? static (next, _) => next : throw new FormatException("a quantifier has nothing to repeat");
        }

        var body = _text.Take(":") ? Body(scope) : throw new FormatException("atomic groups, and flags but i, m and s, are not supported");
        _text.Flags = outer;
        return body;
    }

    private Part Body(Scope scope)
    {
        if (++_depth > Limits.MaxEcmaPatternDepth)
        {
            throw new FormatException($"its groups are nested more than {Limits.MaxEcmaPatternDepth} levels deep");
        }

        var (outer, body) = (_text.Flags, Alternatives(scope));
        _text.Flags = outer;
        _depth--;
        return _text.Take(")") ? body : throw new FormatException("a ) is missing");
    }

    private Part LookAround(Scope scope, bool isNegative)
    {
        var body = Body(scope);
        return (next, _) => new PatternState.LookAround(body(null, 1), scope.IsBehind, isNegative, next);
    }

    private Part Group(string? name, Scope scope)
    {
        if (name is not null && (char.IsAsciiDigit(name[0]) || !_names.TryAdd(name, _groups.Count)))
        {
            throw new FormatException("the name of a group begins with a digit, or is used twice");
        }

        _groups.Add(scope);
        var (index, body) = (_groups.Count - 1, Body(scope));
        return (next, counts) => _referenced.Contains(name) || _referenced.Contains($"{index + 1}")
            ? new PatternState.Mark(index, body(new PatternState.Mark(index, next), counts))
            : body(next, counts);
    }

    private Part BackReference(string name, Scope scope)
    {
        if (++_references > Limits.MaxEcmaPatternReferences)
        {
            throw new FormatException($"it has more than {Limits.MaxEcmaPatternReferences} back-references");
        }

        if (_text.Flags.IgnoresCase)
        {
            throw new FormatException("a back-reference cannot ignore letter case");
        }

        _referenced.Add(name);
        return (next, _) =>
        {
            var index = int.TryParse(name, out var number) ? number - 1 : _names.GetValueOrDefault(name, -1);
            return index >= 0 && index < _groups.Count && scope.IsWithin(_groups[index])
                ? new PatternState.BackReference(index, next)
                : throw new FormatException("a back-reference names no group, or one inside another look-around");
        };
    }

    /// <summary>The whole pattern, or a look-around.</summary>
    private sealed class Scope(Scope? outer, bool isBehind)
    {
        public bool IsBehind => isBehind;

        public bool IsWithin(Scope other) => this == other || outer?.IsWithin(other) == true;
    }
}
