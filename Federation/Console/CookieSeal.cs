using System.Buffers.Binary;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;

namespace Federation.WebConsole;

/// <summary>Encrypts the value of a cookie together with its expiry. Browsers send a cookie to all ports of a host, so it must not show a secret. Thread-safe.</summary>
internal sealed class CookieSeal(ReadOnlySpan<byte> secret, TimeProvider time)
{
    private const int KeyBytes = 32;
    private const int NonceBytes = 12;
    private const int TagBytes = 16;
    private const int HeadBytes = NonceBytes + TagBytes;

    private readonly byte[] _key = HKDF.DeriveKey(
        HashAlgorithmName.SHA256, secret.IsEmpty ? RandomNumberGenerator.GetBytes(KeyBytes) : secret.ToArray(), KeyBytes, info: "console cookie"u8.ToArray());

    /// <param name="purpose">The value opens only for the same purpose.</param>
    public string Seal(string text, string purpose, DateTimeOffset expires)
    {
        byte[] plain = [.. new byte[sizeof(long)], .. Encoding.UTF8.GetBytes(text)];
        BinaryPrimitives.WriteInt64BigEndian(plain, expires.ToUnixTimeSeconds());
        var bytes = new byte[HeadBytes + plain.Length];
        RandomNumberGenerator.Fill(bytes.AsSpan(0, NonceBytes));
        using var aes = new AesGcm(_key, TagBytes);
        aes.Encrypt(bytes.AsSpan(0, NonceBytes), plain, bytes.AsSpan(HeadBytes), bytes.AsSpan(NonceBytes, TagBytes), Encoding.UTF8.GetBytes(purpose));
        return Base64Url.EncodeToString(bytes);
    }

    /// <summary>The id of a value that opens: its nonce, which is the same however the value is spelled.</summary>
    public static string IdOf(string value) => Convert.ToHexStringLower(Base64Url.DecodeFromChars(value).AsSpan(0, NonceBytes));

    /// <summary>Returns null if the value is missing, changed or expired.</summary>
    public string? Open(string? value, string purpose)
    {
        try
        {
            var bytes = Base64Url.DecodeFromChars(value);
            if (bytes.Length < HeadBytes + sizeof(long))
            {
                return null;
            }

            var plain = new byte[bytes.Length - HeadBytes];
            using var aes = new AesGcm(_key, TagBytes);
            aes.Decrypt(bytes.AsSpan(0, NonceBytes), bytes.AsSpan(HeadBytes), bytes.AsSpan(NonceBytes, TagBytes), plain, Encoding.UTF8.GetBytes(purpose));
            return BinaryPrimitives.ReadInt64BigEndian(plain) > time.GetUtcNow().ToUnixTimeSeconds() ? Encoding.UTF8.GetString(plain.AsSpan(sizeof(long))) : null;
        }
        catch (Exception e) when (e is CryptographicException or FormatException)
        {
            return null;
        }
    }
}
