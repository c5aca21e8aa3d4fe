using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Kernel;

namespace SchemaRegistry.Serdes;

/// <summary>
/// The position in one key or value that is being converted, and the work that is left for it. Work is counted, because a small schema can demand any amount: defaults
/// that contain defaults, or a billion items of no bytes. One owner.
/// </summary>
/// <param name="budget">Counts the work too; null if nothing else limits it.</param>
internal sealed class Conversion(int inputBytes, ConversionBudget? budget = null)
{
    private const int ExcerptChars = 60;

    private readonly List<(string? Name, int Index)> _path = [];
    private long _stepsLeft = Math.Min(budget?.StepsOfValue ?? long.MaxValue, Limits.MaxConversionSteps + ((long)Limits.MaxConversionStepsPerByte * inputBytes));
    private long _stepsOfResult;

    /// <summary>The number of objects and arrays around the current value.</summary>
    public int Depth => _path.Count;

    /// <summary>Null if the sender has not named it.</summary>
    public InputNotation? Notation { get; set; }

    /// <summary>The notation, if it is JSON as people write it; otherwise null.</summary>
    public InputNotation? Plain => Notation == InputNotation.Avro ? null : Notation;

    /// <summary>Converts a JSON value.</summary>
    public static byte[] Run(JsonElement json, ConversionBudget? budget, Func<Conversion, byte[]> convert)
    {
        var at = new Conversion(JsonMarshal.GetRawUtf8Value(json).Length, budget);
        try
        {
            var bytes = convert(at);
            at.CheckSize(bytes.Length);
            return bytes;
        }
        catch (InvalidOperationException)
        {
            // System.Text.Json checks a string only when it is read.
            throw at.Error("a string is not valid Unicode");
        }
    }

    /// <summary>The beginning of a user's text, for a message.</summary>
    public static string Excerpt(string text) =>
        text.Length <= ExcerptChars ? text : $"{text[..(char.IsLowSurrogate(text[ExcerptChars]) ? ExcerptChars - 1 : ExcerptChars)]}…";

    /// <summary>The first of some names, for a message.</summary>
    public static string List(IEnumerable<string> names)
    {
        const int Shown = 12;
        var first = names.Take(Shown + 1).Select(Excerpt).ToList();
        return string.Join(", ", first.Take(Shown)) + (first.Count > Shown ? ", …" : "");
    }

    public void Enter(string name) => Enter(name, 0);

    public void Enter(int index) => Enter(null, index);

    public void Leave() => _path.RemoveAt(_path.Count - 1);

    /// <summary>Returns to an outer value after an error.</summary>
    public void ReturnTo(int depth) => _path.RemoveRange(depth, _path.Count - depth);

    public void Spend(long steps = 1)
    {
        budget?.Spent += steps;
        if ((_stepsLeft -= steps) < 0)
        {
            throw Limit("with this schema, the value needs more work than is allowed for its size");
        }
    }

    /// <summary>Counts steps that each read, hash or compare a text of this length.</summary>
    public void SpendOnText(int length, int times = 1) => Spend(times * (1L + (length / Limits.SchemaJsonCharsPerStep)));

    /// <summary>Takes the size of the result so far. A default or a symbol of the schema can make it large in one step, so the budget counts it.</summary>
    public void CheckSize(long bytes)
    {
        if ((bytes / Limits.SchemaJsonCharsPerStep) - _stepsOfResult is > 0 and var more)
        {
            _stepsOfResult += more;
            budget?.Spent += more;
        }

        if (bytes > Limits.MaxConvertedBytes)
        {
            throw Limit($"the converted value has more than {Limits.MaxConvertedBytes} bytes");
        }
    }

    public ConversionException Error(string reason) => new(Path(), reason);

    public ConversionException Limit(string reason) => new(Path(), reason) { IsLimit = true };

    public ConversionException Ambiguous(string reason) => new(Path(), reason) { IsLimit = true, IsAmbiguous = true };

    public ConversionException Expected(string what, JsonElement found, string? hint = null)
    {
        var text = JsonMarshal.GetRawUtf8Value(found);
        var shown = found.ValueKind switch
        {
            JsonValueKind.Object => "an object",
            JsonValueKind.Array => "an array",
            _ => Excerpt(Encoding.UTF8.GetString(text[..Math.Min(text.Length, 4 * ExcerptChars)])),
        };
        return Error($"expected {what}, found {shown}{(hint is null ? "" : $". {hint}")}");
    }

    private void Enter(string? name, int index)
    {
        SpendOnText(name?.Length ?? 0);
        if (_path.Count == Limits.MaxConvertedDepth)
        {
            throw Limit($"the value is nested more than {Limits.MaxConvertedDepth} levels deep");
        }

        _path.Add((name, index));
    }

    private string Path() =>
        "$" + string.Concat(_path.Select(static part => part.Name is { } name ? $".{Excerpt(name)}" : string.Create(CultureInfo.InvariantCulture, $"[{part.Index}]")));
}
