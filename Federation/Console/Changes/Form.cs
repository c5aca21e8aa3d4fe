using System.Globalization;
using System.Numerics;

namespace Federation.WebConsole.Changes;

/// <summary>How a field is entered.</summary>
internal enum FieldKind
{
    Text,
    Secret,
    Area,
    Choice,
    Check,
    Checks,
}

/// <summary>A field of a form, with what the user has entered.</summary>
/// <param name="Example">Shown while it is empty.</param>
internal sealed record Field(FieldKind Kind, string Name, string Label, string[] Values, string? Hint = null, string? Example = null, bool IsRequired = false)
{
    public (string Value, string Label)[] Options { get; init; } = [];
}

/// <summary>Collects the fields of a change. Each method adds one and returns its value, so a change is described and read by the same code. One owner.</summary>
internal sealed class Form(Visit visit)
{
    public List<Field> Fields { get; } = [];

    /// <summary>The first reason why the change cannot be made with these values; null if there is none.</summary>
    public string? Mistake { get; private set; }

    /// <summary>Whether a value is refused. The command would then leave it out, and do something else than the user has asked for.</summary>
    public bool IsRefused { get; private set; }

    public void Refuse(string why) => (Mistake, IsRefused) = (Mistake ?? why, true);

    /// <summary>Null if it is empty.</summary>
    public string? Text(string name, string label, string? hint = null, string? example = null, bool isTrimmed = true) =>
        Add(new(FieldKind.Text, name, label, [], hint, example)) is { } text && (isTrimmed ? text.Trim() : text) is { Length: > 0 } value ? value : null;

    /// <summary>While it is empty, this returns its name in capitals, for the command.</summary>
    public string Required(string name, string label, string? hint = null, string? example = null)
    {
        var text = Text(name, label, hint, example);
        Fields[^1] = Fields[^1] with { IsRequired = true };
        if (text is null)
        {
            Mistake ??= $"the field {label} is empty";
        }

        return text ?? name.ToUpperInvariant();
    }

    public int? Number(string name, string label, string? hint = null, string? example = null) => Number<int>(name, label, hint, example);

    public T? Number<T>(string name, string label, string? hint = null, string? example = null)
        where T : struct, IBinaryInteger<T>, IMinMaxValue<T>
    {
        if (Text(name, label, hint, example) is not { } text)
        {
            return null;
        }

        if (T.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            return number;
        }

        Refuse($"the field {label} needs a whole number from 0 to {T.MaxValue}, not '{text}'");
        return null;
    }

    /// <summary>In milliseconds; null if it is empty.</summary>
    /// <param name="usual">What the API takes then.</param>
    public long? Duration(string name, string label, string usual)
    {
        if (Text(name, label, $"Empty: {usual}.", usual) is not { } text)
        {
            return null;
        }

        if (!Kernel.Durations.TryParse(text, out var ms, out var why))
        {
            Refuse(why);
        }

        return ms;
    }

    /// <summary>Names between commas or spaces; null if there are none.</summary>
    public string[]? Words(string name, string label, string hint, string example) =>
        Kernel.Choice.Split(Text(name, label, hint, example)) is [_, ..] words ? words : null;

    /// <summary>For names that may have commas and spaces; null if there are none.</summary>
    public string[]? Lines(string name, string label, string hint) =>
        Area(name, label, hint).Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries) is [_, ..] lines
            ? lines
            : null;

    /// <summary>An address cannot fill it in, because addresses are logged. Null if it is empty.</summary>
    public string? Secret(string name, string label, string hint)
    {
        var value = visit.Posted(name).FirstOrDefault() ?? "";
        Fields.Add(new(FieldKind.Secret, name, label, [value], hint));
        return value.Length > 0 ? value : null;
    }

    /// <summary>Browsers send line ends as CRLF, whatever the user has typed.</summary>
    public string Area(string name, string label, string? hint = null, string? example = null) =>
        Add(new(FieldKind.Area, name, label, [], hint, example))?.Replace("\r\n", "\n", StringComparison.Ordinal) ?? "";

    /// <summary>Lines of the form name=value.</summary>
    public List<KeyValuePair<string, string>> Pairs(string name, string label, string hint, string example, bool isTrimmed = true)
    {
        var lines = Area(name, label, hint, example).Split('\n').Where(static line => !string.IsNullOrWhiteSpace(line))
            .Select(line => line.Split('=', 2, isTrimmed ? StringSplitOptions.TrimEntries : StringSplitOptions.None)).ToList();
        if (lines.Find(static line => line is not [{ Length: > 0 }, _]) is { } wrong)
        {
            Refuse($"the field {label} has the line '{string.Join('=', wrong)}'; write name=value");
        }

        return [.. lines.Where(static line => line.Length == 2).Select(static line => KeyValuePair.Create(line[0], line[1]))];
    }

    /// <summary>The same, for names that may appear only once.</summary>
    public Dictionary<string, string> Settings(string name, string label, string hint, string example)
    {
        var settings = new Dictionary<string, string>();
        foreach (var (key, value) in Pairs(name, label, hint, example))
        {
            if (!settings.TryAdd(key, value))
            {
                Refuse($"the field {label} has {key} twice");
            }
        }

        return settings;
    }

    /// <summary>The first option is the default. Returns null for an option whose value is empty.</summary>
    public string? Choice(string name, string label, IEnumerable<(string Value, string Label)> options, string? hint = null)
    {
        var field = new Field(FieldKind.Choice, name, label, [], hint) { Options = [.. options] };
        var (sent, first) = (visit.Input(name), field.Options.FirstOrDefault().Value ?? "");
        var isKnown = Array.Exists(field.Options, option => option.Value == sent);
        if (sent is not null && !isKnown)
        {
            Refuse($"the field {label} has no option '{sent}'");
        }

        var value = isKnown ? sent! : first;
        Fields.Add(field with { Values = [value] });
        return value.Length > 0 ? value : null;
    }

    public string? Choice(string name, string label, IEnumerable<string> options, string? hint = null) =>
        Choice(name, label, options.Select(static option => (option, option)), hint);

    /// <param name="none">The label of the first option, for which this returns null.</param>
    public string? OptionalChoice(string name, string label, string none, IEnumerable<string> options) =>
        Choice(name, label, options.Select(static option => (option, option)).Prepend(("", none)));

    /// <summary>A link cannot check it, because checks accept risks.</summary>
    public bool Check(string name, string label, string? hint = null)
    {
        Fields.Add(new(FieldKind.Check, name, label, visit.Posted(name), hint));
        return Fields[^1].Values.Length > 0;
    }

    public string[] Checks(string name, string label, IEnumerable<string> options, string? hint = null)
    {
        Fields.Add(new(FieldKind.Checks, name, label, visit.Posted(name), hint) { Options = [.. options.Select(static option => (option, option))] });
        return Fields[^1].Values;
    }

    /// <summary>A refusal of an API, with this form's boxes instead of the flags of `fed`. What it repeats for each topic is said once, at the end.</summary>
    public string InOwnWords(string message) => Fields.Where(static field => field.Kind == FieldKind.Check).Aggregate(
        string.Join("; ", Enumerable.Reverse(message.Split("; ")).Distinct().Reverse()),
        static (text, field) => text.Replace($"--{field.Name}", $"the box \"{field.Label}\"", StringComparison.Ordinal));

    private string? Add(Field field)
    {
        var value = visit.Input(field.Name);
        Fields.Add(field with { Values = [value ?? ""] });
        return value;
    }
}
