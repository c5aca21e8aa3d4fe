namespace SchemaRegistry.Serdes;

/// <summary>
/// Says that an input is JSON as people write it: the string "10.67" for an Avro decimal has its digits. In Avro's own notation, it would
/// have its bytes. Create one for each input, which cannot mix the two. One owner.
/// </summary>
/// <param name="alternative">How the user chooses Avro's notation instead, for messages.</param>
public sealed class PlainNotation(string alternative)
{
    private bool? _hasBytes;

    internal string Hint { get; } = $"If the input is in Avro's JSON encoding, {alternative}";

    internal void CheckUnmixed(bool isBytes, Conversion at)
    {
        if ((_hasBytes ??= isBytes) != isBytes)
        {
            throw at.Limit($"some strings for decimals have digits, and others have bytes. {Hint}");
        }
    }
}
