using System.Text.RegularExpressions;

namespace Kernel.Search;

/// <summary>
/// Reads one search, by recursive descent. A text needs no quotes, so nearly every mistyped comparison could be read as a text that no
/// record has. The parser refuses those instead. Throws <see cref="FormatException"/>.
/// </summary>
internal sealed partial class SearchParser(string text)
{
    private const string Sign = "(?<sign>==|!=|<=|>=|=|<|>)";
    private const string Field = """(?<field>(?<part>key|value|header)(\.(?>"(?<name>[^"]*)"|(?<name>[^\s=!<>."]*)))*)""";
    private const string OrQuote = ", or put the text in double quotes";

    private int _at;

    public RecordSearch Parse()
    {
        if (text.Length > Limits.MaxConsoleSearchChars)
        {
            throw Mistake(Limits.MaxConsoleSearchChars, $"a search has at most {Limits.MaxConsoleSearchChars} characters");
        }

        var whole = new SearchText(text.Trim(), IsQuoted: false);
        if (whole.Written.ToUpperInvariant() is "AND" or "OR" or "NOT")
        {
            return SearchTerms.Anywhere(whole);
        }

        var search = Either(depth: 0);
        if (_at == text.Length)
        {
            return search;
        }

        // Parentheses without an operator are part of a text, as in (555) 0123.
        if (!AnyOperator().IsMatch(text))
        {
            return SearchTerms.Anywhere(whole);
        }

        throw Mistake(_at, text[_at] == ')' ? "this parenthesis was not opened" : "expected 'and' or 'or'");
    }

    private static FormatException Mistake(int at, string what) => new($"the search has a mistake at position {at + 1}: {what}");

    private RecordSearch Either(int depth) => Joined("or", () => Joined("and", () => Operand(depth)));

    private RecordSearch Joined(string word, Func<RecordSearch> operand)
    {
        List<RecordSearch> operands = [operand()];
        while (Take(word))
        {
            operands.Add(operand());
        }

        return RecordSearch.Join(word, operands);
    }

    private RecordSearch Operand(int depth)
    {
        var start = SkipSpaces();
        if (depth > Limits.MaxSearchDepth)
        {
            throw Mistake(start, $"a search has at most {Limits.MaxSearchDepth} levels of parentheses and 'not'");
        }

        if (start == text.Length || text[start] == ')' || IsJoinAt(start))
        {
            throw Mistake(start, "expected a text or a comparison");
        }

        if (Take("not"))
        {
            return RecordSearch.Not(Operand(depth + 1));
        }

        if (text[start] != '(')
        {
            return ComparisonStart().Match(text, start) is { Success: true } left ? Comparison(left) : PlainText();
        }

        _at++;
        var inner = Either(depth + 1);
        if (_at == text.Length)
        {
            throw Mistake(start, "this parenthesis is not closed");
        }

        return text[_at++] == ')' ? inner : throw Mistake(_at - 1, "expected 'and', 'or' or ')'");
    }

    private RecordSearch PlainText()
    {
        var (start, wanted) = (_at, ReadText());
        RefuseIf(UnknownSign(), start, wanted, $"expected =, !=, <, <=, > or >={OrQuote}");
        RefuseIf(UnknownField(), start, wanted, $"begin a comparison with key, value or header, as in value.id = 42{OrQuote}");
        RefuseIf(ComparisonInText(), start, wanted, $"write 'and', 'or' or 'not' before a comparison{OrQuote}");
        return SearchTerms.Anywhere(wanted);
    }

    private RecordSearch Comparison(Match left)
    {
        var (part, sign, names) = (left.Groups["part"].Value, left.Groups["sign"], left.Groups["name"].Captures);
        if (part == "header" && names.Count == 0)
        {
            throw Mistake(_at, "a comparison with a header needs its name, as in header.trace = abc");
        }

        if (part != "header" && names.FirstOrDefault(name => text[name.Index - 1] != '"' && name.Value is "" or [.., ']']) is { } wrong)
        {
            throw Mistake(wrong.Index, "expected the name of a field; all items of an array are compared, as in value.items.id = 42");
        }

        _at += left.Length;
        if (MoreSigns().IsMatch(text, _at))
        {
            throw Mistake(sign.Index, "expected =, !=, <, <=, > or >=");
        }

        var (start, wanted) = (SkipSpaces(), ReadText());
        if (wanted is { Written: "", IsQuoted: false })
        {
            throw Mistake(start, $"expected a value after {sign.Value}; the empty text is \"\"");
        }

        RefuseIf(SingleQuotes(), start, wanted, "put a text in double quotes, not in single ones");
        RefuseIf(MoreThanValue(), start, wanted, $"join conditions with 'and' or 'or'{OrQuote}");
        if (sign.Value[0] is '<' or '>')
        {
            RefuseIf(MoreThanNumber(), start, wanted, $"write only a number, such as 10000.5{OrQuote}");
        }

        return SearchTerms.Comparison(left.Groups["field"].Value, part, [.. names.Select(static name => name.Value)], sign.Value, wanted);
    }

    /// <summary>Refuses a text in which a pattern matches outside of quotes.</summary>
    private static void RefuseIf(Regex pattern, int start, SearchText read, string what)
    {
        var masked = Quoted().Replace(read.Written, static quoted => $"\"{new string('_', quoted.Length - 2)}\"");
        if (!read.IsQuoted && pattern.Match(masked) is { Success: true } match)
        {
            throw Mistake(start + match.Index, what);
        }
    }

    /// <summary>Reads up to the next `and`, `or` or closing parenthesis that is not part of the text.</summary>
    private SearchText ReadText()
    {
        var (start, open) = (_at, 0);
        var endOfFirstQuote = EndOfQuoteAt(start);
        if (endOfFirstQuote is null && text.AsSpan(start) is ['"', ..])
        {
            throw Mistake(start, "this quote is not closed");
        }

        while (_at < text.Length && (text[_at] != ')' || open > 0))
        {
            var beginsWord = _at > start && (char.IsWhiteSpace(text[_at - 1]) || _at == endOfFirstQuote);
            if (beginsWord && IsJoinAt(_at))
            {
                break;
            }

            open += text[_at] switch { '(' => 1, ')' => -1, _ => 0 };
            _at = EndOfQuoteAt(_at) ?? _at + 1;
        }

        var written = text[start.._at].TrimEnd();
        return start + written.Length == endOfFirstQuote ? new(written[1..^1], IsQuoted: true) : new(written, IsQuoted: false);
    }

    private int? EndOfQuoteAt(int at) =>
        text.AsSpan(at) is ['"', ..] && Quoted().Match(text, at) is { Success: true } match && match.Index == at ? at + match.Length : null;

    private bool IsJoinAt(int at) => IsWordAt(at, "and") || IsWordAt(at, "or");

    private bool IsWordAt(int at, string word) => Word().Match(text, at).Value.Equals(word, StringComparison.OrdinalIgnoreCase);

    private bool Take(string word)
    {
        var isThere = IsWordAt(SkipSpaces(), word);
        _at += isThere ? word.Length : 0;
        return isThere;
    }

    private int SkipSpaces() => _at = text.Length - text.AsSpan(_at).TrimStart().Length;

    // Mixed case is text, as in "Not Found".
    [GeneratedRegex("""\G(and|or|not|AND|OR|NOT)(?=[\s()"]|$)""")]
    private static partial Regex Word();

    // A quote after a letter or a digit opens nothing: it is an inch, or ends a string whose start was not copied.
    [GeneratedRegex("""(?<![\p{L}\d](?<!\b(and|or|not|AND|OR|NOT)))("(\\.|[^"\\])*"|"[^"]*")""")]
    private static partial Regex Quoted();

    [GeneratedRegex($@"\G{Field}\s*{Sign}")]
    private static partial Regex ComparisonStart();

    [GeneratedRegex($@"\b(and|or|not|AND|OR|NOT)\b|\b{Field}\s*{Sign}")]
    private static partial Regex AnyOperator();

    [GeneratedRegex(@"(?<=^(key|value|header)\.\S+\s+)\S")]
    private static partial Regex UnknownSign();

    [GeneratedRegex($"""^[\w.$"-]+(\s+{Sign}\s|\s*([<>]=?|!=)\s*-?\d+$)|^{Sign}\s""")]
    private static partial Regex UnknownField();

    [GeneratedRegex($@"(?<=[\s(!&|])((key|value|header)\.[^\s=!<>]+\s*|(key|value)\s+){Sign}")]
    private static partial Regex ComparisonInText();

    [GeneratedRegex(@"\G([=>~]|\s*[=!<>]+[\s\d])")]
    private static partial Regex MoreSigns();

    [GeneratedRegex("^'.*'$")]
    private static partial Regex SingleQuotes();

    [GeneratedRegex($"""(?<=\s)(&&|\|\||{Sign}\s)|(?<=[\s(,;|]|&&){Field}\s*{Sign}|(?<=^"_*"\s*)\S""")]
    private static partial Regex MoreThanValue();

    [GeneratedRegex(@"(?<=^[-+]?\d+(\.\d+)?)[\s,_<>=&|]")]
    private static partial Regex MoreThanNumber();
}
