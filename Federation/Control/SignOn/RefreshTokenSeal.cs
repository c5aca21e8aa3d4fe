using System.Security.Cryptography;
using System.Text;

namespace Federation.Control.SignOn;

/// <summary>Encrypts a refresh token with the token of its sign-in. The ledger lacks that, so a copy of it is useless.</summary>
internal static class RefreshTokenSeal
{
    private const int KeyBytes = 32;
    private const int NonceBytes = 12;
    private const int TagBytes = 16;
    private const int HeadBytes = NonceBytes + TagBytes;

    public static string Seal(string refreshToken, string token)
    {
        var plain = Encoding.UTF8.GetBytes(refreshToken);
        var bytes = new byte[HeadBytes + plain.Length];
        RandomNumberGenerator.Fill(bytes.AsSpan(0, NonceBytes));
        using var aes = CipherOf(token);
        aes.Encrypt(bytes.AsSpan(0, NonceBytes), plain, bytes.AsSpan(HeadBytes), bytes.AsSpan(NonceBytes, TagBytes));
        return Convert.ToBase64String(bytes);
    }

    public static string Open(string text, string token)
    {
        var bytes = Convert.FromBase64String(text);
        var plain = new byte[bytes.Length - HeadBytes];
        using var aes = CipherOf(token);
        aes.Decrypt(bytes.AsSpan(0, NonceBytes), bytes.AsSpan(HeadBytes), bytes.AsSpan(NonceBytes, TagBytes), plain);
        return Encoding.UTF8.GetString(plain);
    }

    private static AesGcm CipherOf(string token) =>
        new(HKDF.DeriveKey(HashAlgorithmName.SHA256, Encoding.UTF8.GetBytes(token), KeyBytes, info: "refresh token"u8.ToArray()), TagBytes);
}
