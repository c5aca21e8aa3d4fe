using System.Security.Cryptography;
using System.Text.Json;
using Microsoft.IdentityModel.Tokens;

namespace Federation.Core.Tenancy.Authentication.Tokens;

/// <summary>The public keys of an identity provider, from a JSON Web Key Set (RFC 7517). Immutable.</summary>
public sealed class SigningKeys
{
    private const int MaxKeys = 100;
    private const int MinRsaBits = 1024;

    /// <summary>The algorithms with which tokens may be signed.</summary>
    internal static readonly string[] Algorithms = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"];

    private readonly List<(JsonWebKey Published, SecurityKey Key)> _keys;

    private SigningKeys(List<(JsonWebKey, SecurityKey)> keys) => _keys = keys;

    /// <summary>Why no token can be verified with these keys; null if there is a usable one.</summary>
    public string? WhyUseless => _keys.Count == 0 ? "has no usable key for signatures with RSA, P-256, P-384 or P-521, so all tokens are refused" : null;

    /// <summary>
    /// Reads a key set. Ignores keys that are broken, not for signatures, or of unknown types and curves. Throws <see cref="InvalidDataException"/> if the text is not a key set.
    /// The result may be empty: that is how a provider withdraws its last key.
    /// </summary>
    public static SigningKeys Parse(ReadOnlyMemory<byte> json)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            var keys = document.RootElement.GetProperty("keys");
            if (keys.GetArrayLength() > MaxKeys)
            {
                throw new InvalidDataException($"a key set has at most {MaxKeys} keys, not {keys.GetArrayLength()}");
            }

            // The library would refuse the whole set because of one key that it cannot read.
            return new([.. keys.EnumerateArray().SelectMany(Read)]);
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw new InvalidDataException($"this is not a JSON Web Key Set: {e.Message}", e);
        }
    }

    /// <summary>Verifies a signature with the keys that fit the algorithm and key id.</summary>
    /// <param name="keyId">The key id in the token's header; null tries all keys.</param>
    public bool Verify(string algorithm, string? keyId, ReadOnlySpan<byte> signed, ReadOnlySpan<byte> signature)
    {
        foreach (var key in For(algorithm, keyId ?? "").Where(key => Algorithms.Contains(algorithm) && key.IsSupportedAlgorithm(algorithm)))
        {
            using var provider = new AsymmetricSignatureProvider(key, algorithm, willCreateSignatures: false);
            if (!signed.IsEmpty && !signature.IsEmpty && provider.Verify(signed.ToArray(), signature.ToArray()))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The keys that may have signed a token with this header.</summary>
    /// <param name="keyId">Empty if the header has none.</param>
    internal IEnumerable<SecurityKey> For(string algorithm, string keyId) => _keys
        .Where(key => (keyId.Length == 0 || (key.Published.Kid ?? keyId) == keyId) && (key.Published.Alg ?? algorithm) == algorithm)
        .Select(static key => key.Key);

    private static List<(JsonWebKey, SecurityKey)> Read(JsonElement json)
    {
        try
        {
            var published = new JsonWebKey(json.GetRawText());
            var keys = new JsonWebKeySet { Keys = { published }, SkipUnresolvedJsonWebKeys = true }.GetSigningKeys();
            return [.. keys.Where(static key => key is ECDsaSecurityKey or AsymmetricSecurityKey { KeySize: >= MinRsaBits }).Select(key => (published, key))];
        }
        catch (Exception e) when (e is ArgumentException or JsonException or InvalidOperationException or FormatException or CryptographicException)
        {
            return [];
        }
    }
}
