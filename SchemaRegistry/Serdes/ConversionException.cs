namespace SchemaRegistry.Serdes;

/// <summary>A key or value does not match its schema, or exceeds a limit. The message begins with <see cref="Path"/>.</summary>
public sealed class ConversionException(string path, string reason) : Exception($"{path}: {reason}")
{
    /// <summary>The position in the JSON value, such as `$.legs[2].delay`.</summary>
    public string Path { get; } = path;

    /// <summary>Whether a limit was exceeded. Then it is useless to try another branch of a union.</summary>
    internal bool IsLimit { get; init; }
}
