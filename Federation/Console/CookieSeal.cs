using System.Buffers.Binary;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Kernel;

namespace Federation.WebConsole;

/// <summary>Encrypts the value of a cookie together with its expiry. Browsers send a cookie to all ports of a host, so it must not show a secret. Thread-safe.</summary>
internal sealed class CookieSeal(ReadOnlySpan<byte> secret, TimeProvider time)
{
    private const int KeyBytes = 32;

    private readonly byte[] _key = HKDF.DeriveKey(
        HashAlgorithmName.SHA256, secret.IsEmpty ? RandomNumberGenerator.GetBytes(KeyBytes) : secret.ToArray(), KeyBytes, info: "console cookie"u8.ToArray());

    /// <param name="purpose">The value opens only for the same purpose.</param>
    public string Seal(string text, string purpose, DateTimeOffset expires)
    {
        byte[] plain = [.. new byte[sizeof(long)], .. Encoding.UTF8.GetBytes(text)];
        BinaryPrimitives.WriteInt64BigEndian(plain, expires.ToUnixTimeSeconds());
        var nonce = RandomNumberGenerator.GetBytes(Envelope.NonceBytes);
        return Base64Url.EncodeToString(Envelope.Seal(_key, nonce, plain, Encoding.UTF8.GetBytes(purpose)));
    }

    /// <summary>The id of a value that opens: its nonce, which is the same however the value is spelled.</summary>
    public static string IdOf(string value) => Convert.ToHexStringLower(Base64Url.DecodeFromChars(value).AsSpan(0, Envelope.NonceBytes));

    /// <summary>Returns null if the value is missing, changed or expired.</summary>
    public string? Open(string? value, string purpose)
    {
        try
        {
            var plain = Envelope.Open(_key, Base64Url.DecodeFromChars(value), Encoding.UTF8.GetBytes(purpose));
            return BinaryPrimitives.ReadInt64BigEndian(plain) > time.GetUtcNow().ToUnixTimeSeconds() ? Encoding.UTF8.GetString(plain.AsSpan(sizeof(long))) : null;
        }
        catch (Exception e) when (e is CryptographicException or FormatException)
        {
            return null;
        }
    }
}
