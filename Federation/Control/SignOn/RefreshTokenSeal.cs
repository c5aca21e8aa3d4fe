using System.Security.Cryptography;
using System.Text;
using Kernel;

namespace Federation.Control.SignOn;

/// <summary>Encrypts a refresh token with the token of its sign-in. The ledger lacks that, so a copy of it is useless.</summary>
internal static class RefreshTokenSeal
{
    private const int KeyBytes = 32;

    public static string Seal(string refreshToken, string token) => Convert.ToBase64String(
        Envelope.Seal(KeyOf(token), RandomNumberGenerator.GetBytes(Envelope.NonceBytes), Encoding.UTF8.GetBytes(refreshToken)));

    public static string Open(string text, string token) =>
        Encoding.UTF8.GetString(Envelope.Open(KeyOf(token), Convert.FromBase64String(text)));

    private static byte[] KeyOf(string token) =>
        HKDF.DeriveKey(HashAlgorithmName.SHA256, Encoding.UTF8.GetBytes(token), KeyBytes, info: "refresh token"u8.ToArray());
}
