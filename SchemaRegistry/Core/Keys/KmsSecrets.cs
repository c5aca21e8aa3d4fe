namespace SchemaRegistry.Core.Keys;

/// <summary>
/// Recognizes the credentials for a key service among the kmsProps of a KEK. This registry calls no key service, and all principals of a
/// tenant can read a KEK, so it keeps none of them. Pure.
/// </summary>
public static class KmsSecrets
{
    // Each driver has its own names, such as token.id, secret.access.key, client.secret, private.key and alicloud.kms.securityToken.
    private static readonly string[] Words = ["secret", "token", "password", "passphrase", "privatekey", "apikey", "credential"];

    /// <summary>The names that are those of secrets.</summary>
    public static string[] Among(IEnumerable<string> names) => [.. names.Where(IsSecret)];

    private static bool IsSecret(string name)
    {
        var letters = string.Concat(name.Where(char.IsLetter));
        return Array.Exists(Words, word => letters.Contains(word, StringComparison.OrdinalIgnoreCase));
    }
}
