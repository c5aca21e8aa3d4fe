using System.Security.Cryptography;

namespace Federation.Control.Peers;

/// <summary>Derives a federation's id from its secret, without revealing the secret.</summary>
internal static class FederationIdentity
{
    private const int Bytes = 16;

    public static byte[] Of(ReadOnlySpan<byte> secret)
    {
        var id = new byte[Bytes];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, id, salt: [], info: "federation-id"u8);
        return id;
    }
}
