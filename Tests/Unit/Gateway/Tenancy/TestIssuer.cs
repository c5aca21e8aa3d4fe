using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;

namespace Tests.Unit.Tenancy;

/// <summary>An identity provider with one key. It signs tokens without the library that verifies them.</summary>
internal sealed class TestIssuer(string keyId, bool hasRsa = false) : IDisposable
{
    private readonly AsymmetricAlgorithm _key = hasRsa ? RSA.Create(2048) : ECDsa.Create(ECCurve.NamedCurves.nistP256);

    /// <summary>The public key as a JSON Web Key.</summary>
    public string PublicKey => _key is RSA rsa
        ? $$"""{"kty":"RSA","kid":"{{keyId}}","n":"{{Encode(rsa.ExportParameters(false).Modulus!)}}","e":"AQAB"}"""
        : $$"""{"kty":"EC","kid":"{{keyId}}","use":"sig","crv":"P-256","x":"{{Encode(Point.X!)}}","y":"{{Encode(Point.Y!)}}"}""";

    private ECPoint Point => ((ECDsa)_key).ExportParameters(false).Q;

    public static string KeySet(params string[] keys) => $$"""{"keys":[{{string.Join(',', keys)}}]}""";

    /// <summary>A token of the principal service-7 of the tenant acme.</summary>
    /// <param name="expires">In seconds since the Unix epoch.</param>
    /// <param name="claims">A JSON object with further claims, which replace the usual ones. The value null removes a claim.</param>
    /// <param name="header">The same for the header.</param>
    public string Token(long expires, string claims = "{}", string header = "{}")
    {
        var head = Merge($$"""{"alg":"{{(hasRsa ? "RS256" : "ES256")}}","kid":"{{keyId}}"}""", header);
        var body = Merge($$"""{"iss":"https://issuer","aud":"federation","tenant":"acme","sub":"service-7","exp":{{expires}}}""", claims);
        var signed = $"{Encode(Encoding.UTF8.GetBytes(head.ToJsonString()))}.{Encode(Encoding.UTF8.GetBytes(body.ToJsonString()))}";
        var bytes = Encoding.ASCII.GetBytes(signed);
        return $"{signed}." + Encode((string?)head["alg"] switch
        {
            "RS256" => ((RSA)_key).SignData(bytes, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1),
            "PS512" => ((RSA)_key).SignData(bytes, HashAlgorithmName.SHA512, RSASignaturePadding.Pss),
            "ES256" => ((ECDsa)_key).SignData(bytes, HashAlgorithmName.SHA256),
            "HS256" => HMACSHA256.HashData(_key.ExportSubjectPublicKeyInfo(), bytes),
            _ => [],
        });
    }

    public void Dispose() => _key.Dispose();

    private static string Encode(byte[] bytes) => Base64Url.EncodeToString(bytes);

    private static JsonObject Merge(string usual, string changes)
    {
        var merged = JsonNode.Parse(usual)!.AsObject();
        foreach (var (name, value) in JsonNode.Parse(changes)!.AsObject())
        {
            merged.Remove(name);
            if (value is not null)
            {
                merged[name] = value.DeepClone();
            }
        }

        return merged;
    }
}
