namespace SchemaRegistry.Serdes;

/// <summary>A key or value does not match its schema, or exceeds a limit. The message begins with <see cref="Path"/>.</summary>
public sealed class ConversionException(string path, string reason) : Exception($"{path}: {reason}")
{
    /// <summary>The position in the JSON value, such as `$.legs[2].delay`.</summary>
    public string Path { get; } = path;

    /// <summary>Whether the value fits several branches of a union.</summary>
    public bool IsAmbiguous { get; internal init; }

    /// <summary>Whether a limit was exceeded, or the value is ambiguous. Then no other branch of a union is tried.</summary>
    internal bool IsLimit { get; init; }
}
