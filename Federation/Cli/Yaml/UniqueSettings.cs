using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Federation.Cli.Yaml;

/// <summary>
/// A YAML parser that skips duplicate settings and reports them. YAML forbids duplicates: the whole document would fail to load, and its other mistakes would
/// not be reported.
/// </summary>
/// <param name="report">Receives the line of each duplicate setting, and a message.</param>
internal sealed class UniqueSettings(TextReader text, Action<int, string> report) : IParser
{
    private readonly Parser _parser = new(text);
    private readonly Stack<Collection> _open = new();

    public ParsingEvent? Current => _parser.Current;

    public bool MoveNext()
    {
        if (!_parser.MoveNext())
        {
            return false;
        }

        while (_parser.Current is Scalar name && _open.TryPeek(out var section) && section.LineOf(name) is { } line)
        {
            report((int)name.Start.Line, $"{name.Value} is in line {line} already; write it once");
            _parser.MoveNext();
            _parser.SkipThisAndNestedEvents();
        }

        Follow(_parser.Current);
        return true;
    }

    private void Follow(ParsingEvent? next)
    {
        if (next is MappingEnd or SequenceEnd)
        {
            _open.Pop();
        }
        else if (next is NodeEvent or AnchorAlias)
        {
            if (_open.TryPeek(out var parent))
            {
                parent.Add(next);
            }

            if (next is MappingStart or SequenceStart)
            {
                _open.Push(new(next is MappingStart));
            }
        }
    }

    /// <summary>A section or a list that has not ended yet.</summary>
    private sealed class Collection(bool isSection)
    {
        private readonly Dictionary<string, long> _lines = new(StringComparer.Ordinal);
        private bool _isValueNext;

        /// <summary>The line in which the section has a setting already; null if this is a new one, or not the name of a setting.</summary>
        public long? LineOf(Scalar name) => isSection && !_isValueNext && _lines.TryGetValue(name.Value, out var line) ? line : null;

        /// <summary>Adds the next name or value.</summary>
        public void Add(ParsingEvent next)
        {
            if (isSection && !_isValueNext && next is Scalar name)
            {
                _lines.Add(name.Value, name.Start.Line);
            }

            _isValueNext = isSection && !_isValueNext;
        }
    }
}
