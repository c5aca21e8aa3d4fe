namespace SchemaRegistry.Serdes;

/// <summary>
/// What a string for an Avro decimal means in an input. In JSON as people write it, "10.67" has the digits. In Avro's JSON encoding, it has
/// the bytes, which are another amount. An input cannot mix the two.
/// </summary>
public sealed class InputNotation
{
    private bool? _hasBytes;

    private InputNotation(string? hint) => Hint = hint;

    /// <summary>Avro's JSON encoding.</summary>
    public static InputNotation Avro { get; } = new(hint: null);

    /// <summary>How the user chooses Avro's notation instead; null if that is the notation.</summary>
    internal string? Hint { get; }

    /// <summary>JSON as people write it. Create one for each input. One owner.</summary>
    /// <param name="alternative">How the user chooses Avro's notation instead, for messages.</param>
    public static InputNotation Plain(string alternative) => new($"If the input is in Avro's JSON encoding, {alternative}");

    internal void CheckUnmixed(bool isBytes, Conversion at)
    {
        if ((_hasBytes ??= isBytes) != isBytes)
        {
            throw at.Limit($"some strings for decimals have digits, and others have bytes. {Hint}");
        }
    }
}
