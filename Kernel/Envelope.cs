using System.Security.Cryptography;

namespace Kernel;

/// <summary>Encrypts secrets with AES-GCM. The layout is stored: the nonce, the tag, and the encrypted bytes. Pure.</summary>
public static class Envelope
{
    public const int NonceBytes = 12;

    private const int TagBytes = 16;
    private const int HeadBytes = NonceBytes + TagBytes;

    /// <param name="nonce">Must differ for different contents with the same key.</param>
    /// <param name="purpose">The envelope opens only with the same bytes.</param>
    public static byte[] Seal(byte[] key, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> content, ReadOnlySpan<byte> purpose = default)
    {
        var bytes = new byte[HeadBytes + content.Length];
        nonce.CopyTo(bytes);
        using var aes = new AesGcm(key, TagBytes);
        aes.Encrypt(nonce, content, bytes.AsSpan(HeadBytes), bytes.AsSpan(NonceBytes, TagBytes), purpose);
        return bytes;
    }

    /// <summary>Throws <see cref="CryptographicException"/> if the bytes are damaged, or for another key or purpose.</summary>
    public static byte[] Open(byte[] key, ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> purpose = default)
    {
        var content = bytes.Length >= HeadBytes ? new byte[bytes.Length - HeadBytes] : throw new CryptographicException("too few bytes");
        using var aes = new AesGcm(key, TagBytes);
        aes.Decrypt(bytes[..NonceBytes], bytes[HeadBytes..], bytes[NonceBytes..HeadBytes], content, purpose);
        return content;
    }
}
