using System.Buffers.Binary;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Kernel;

namespace Federation.Bridge.Sessions;

/// <summary>
/// Tickets with which a browser reads one topic for a limited time: EventSource cannot send a credential. A ticket is the credential, encrypted with the federation's secret. So it
/// is valid in all regions, and ends when the credential is revoked. Thread-safe.
/// </summary>
internal sealed class ReadTickets
{
    private readonly byte[] _key = new byte[32];

    public ReadTickets(ReadOnlySpan<byte> secret) => HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, _key, salt: [], info: "read-ticket"u8);

    /// <param name="expiresMs">In milliseconds since the Unix epoch.</param>
    public string Issue(Caller caller, string topic, long expiresMs)
    {
        byte[] content = [.. new byte[sizeof(long)], .. Encoding.UTF8.GetBytes($"{caller.Tenant}\n{caller.Authorization}")];
        BinaryPrimitives.WriteInt64BigEndian(content, expiresMs);
        var nonce = RandomNumberGenerator.GetBytes(Envelope.NonceBytes);
        return Base64Url.EncodeToString(Envelope.Seal(_key, nonce, content, Encoding.UTF8.GetBytes(topic)));
    }

    /// <summary>What a ticket has. Throws <see cref="ProblemException"/> if it is not one for this topic, or if it has expired.</summary>
    public (string Authorization, string Tenant, long ExpiresMs) Open(string text, string topic, long nowMs)
    {
        byte[] content;
        try
        {
            content = Envelope.Open(_key, Base64Url.DecodeFromChars(text), Encoding.UTF8.GetBytes(topic));
        }
        catch (Exception e) when (e is CryptographicException or FormatException)
        {
            throw ProblemKind.Unauthenticated.Error("the ticket is damaged, or it is for another topic or another federation");
        }

        var expiresMs = BinaryPrimitives.ReadInt64BigEndian(content);
        var parts = Encoding.UTF8.GetString(content.AsSpan(sizeof(long))).Split('\n', 2);
        return nowMs < expiresMs ? (parts[1], parts[0], expiresMs) : throw Expired();
    }

    public static ProblemException Expired() => ProblemKind.Unauthenticated.Error("the ticket has expired");
}
