namespace SchemaRegistry.Core.Keys;

/// <summary>
/// Recognizes the credentials for a key service among the kmsProps of a KEK. This registry calls no key service, and all principals of a
/// tenant can read a KEK, so it keeps none of them. Pure.
/// </summary>
public static class KmsSecrets
{
    // Each driver has its own names, such as token.id, secret.access.key, client.secret, private.key and alicloud.kms.securityToken.
    private static readonly string[] Words =
        ["secret", "token", "password", "passwd", "pwd", "passphrase", "privatekey", "apikey", "credential"];

    /// <summary>The names of the properties that are secrets.</summary>
    public static string[] Among(IEnumerable<KeyValuePair<string, string>> properties) =>
        [.. properties.Where(static one => NamesSecret(one.Key) || HoldsSecret(one.Value)).Select(static one => one.Key)];

    /// <summary>A service account's whole file, or the value of an HTTP header.</summary>
    private static bool HoldsSecret(string? value) => value is not null
        && (value.Contains("PRIVATE KEY-----", StringComparison.Ordinal)
            || value.StartsWith("Bearer ", StringComparison.OrdinalIgnoreCase));

    private static bool NamesSecret(string name)
    {
        var letters = string.Concat(name.Where(char.IsLetter));
        return Array.Exists(Words, word => letters.Contains(word, StringComparison.OrdinalIgnoreCase));
    }
}
