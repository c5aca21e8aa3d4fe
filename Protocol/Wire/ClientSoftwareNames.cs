namespace Protocol.Wire;

/// <summary>The rule for the name and the version of a client's library in ApiVersions (KIP-511). Brokers and gateways refuse the same requests.</summary>
public static class ClientSoftwareNames
{
    /// <summary>Whether the text has only ASCII letters and digits, with '-' and '.' between them. The empty text is illegal.</summary>
    public static bool IsLegal(string text) =>
        text.Length > 0 && char.IsAsciiLetterOrDigit(text[0]) && char.IsAsciiLetterOrDigit(text[^1]) && text.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.');
}
