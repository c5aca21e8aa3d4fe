using System.Globalization;

namespace Federation.WebConsole.Changes;

/// <summary>A command of `fed` for a POSIX shell. Values are quoted, so a name cannot add a command when the user pastes it. Immutable.</summary>
internal sealed record FedCommand
{
    private readonly string _verb;
    private readonly string[] _arguments;

    /// <param name="verb">The words after `fed`.</param>
    public FedCommand(string verb, params IEnumerable<string> arguments) => (_verb, _arguments) = (verb, [.. arguments]);

    private string Options { get; init; } = "";

    private string Pipe { get; init; } = "";

    /// <summary>Adds an option, unless its value is null or empty.</summary>
    public FedCommand With(string option, object? value) => Convert.ToString(value, CultureInfo.InvariantCulture) is { Length: > 0 } text
        ? this with { Options = $"{Options} {option}{(IsAmbiguous(text) && text is not ['-', >= '0' and <= '9', ..] ? '=' : ' ')}{Quote(text)}" }
        : this;

    /// <summary>Adds an option once for each value.</summary>
    public FedCommand WithEach(string option, IEnumerable<string>? values) =>
        (values ?? []).Aggregate(this, (command, value) => command.With(option, value));

    public FedCommand WithDuration(string option, long? ms) => With(option, ms is { } known ? Kernel.Durations.Text(known) : null);

    public FedCommand WithFlag(string option, bool isSet = true) => isSet ? this with { Options = $"{Options} {option}" } : this;

    /// <summary>Opens the records and schemas of the page's tenant, as the console does.</summary>
    public FedCommand WithPass(Visit visit) =>
        With("--tenant", visit.Need("tenant")).With("--reason", visit.User is { Records: "with-reason" } ? "REASON" : null);

    /// <summary>Gives it a text as its standard input.</summary>
    public FedCommand WithInput(string text) => this with { Pipe = $"printf %s {Quote(text)} | " };

    /// <summary>After two dashes, all words are arguments.</summary>
    public override string ToString()
    {
        var arguments = string.Concat(_arguments.Select(static argument => $" {Quote(argument)}"));
        return Array.Exists(_arguments, IsAmbiguous) ? $"{Pipe}fed {_verb}{Options} --{arguments}" : $"{Pipe}fed {_verb}{arguments}{Options}";
    }

    /// <summary>Whether `fed` could take a word for an option, such as -x or /h, or for the start of a comment.</summary>
    private static bool IsAmbiguous(string word) => word is ['-', _, ..] or ['@', ..] or "/h" or "/?" or "#";

    /// <summary>A terminal acts on control characters as soon as they are pasted, also within quotes. So they are written as escapes.</summary>
    private static string Quote(string text) =>
        text.Length > 0 && text[0] != '=' && text.All(static c => char.IsAsciiLetterOrDigit(c) || "-_.,:/=+".Contains(c, StringComparison.Ordinal)) ? text
        : !text.Any(IsControl) ? $"'{text.Replace("'", "'\\''", StringComparison.Ordinal)}'"
        : $"$'{string.Concat(text.Select(static c => IsControl(c) || c is '\'' or '\\' ? $"\\x{(int)c:x2}" : $"{c}"))}'";

    private static bool IsControl(char c) => c is < ' ' or '\u007f';
}
