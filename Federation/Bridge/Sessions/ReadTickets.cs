using System.Buffers.Binary;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;

namespace Federation.Bridge.Sessions;

/// <summary>
/// Tickets with which a browser reads one topic for a limited time: EventSource cannot send a credential. A ticket is the credential, encrypted with the federation's secret. So it
/// is valid in all regions, and ends when the credential is revoked. Thread-safe.
/// </summary>
internal sealed class ReadTickets
{
    private const int NonceBytes = 12;
    private const int TagBytes = 16;
    private const int HeadBytes = NonceBytes + TagBytes;

    private readonly byte[] _key = new byte[32];

    public ReadTickets(ReadOnlySpan<byte> secret) => HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, _key, salt: [], info: "read-ticket"u8);

    /// <param name="expiresMs">In milliseconds since the Unix epoch.</param>
    public string Issue(Caller caller, string topic, long expiresMs)
    {
        byte[] content = [.. new byte[sizeof(long)], .. Encoding.UTF8.GetBytes($"{caller.Tenant}\n{caller.Authorization}")];
        BinaryPrimitives.WriteInt64BigEndian(content, expiresMs);
        var ticket = new byte[HeadBytes + content.Length];
        RandomNumberGenerator.Fill(ticket.AsSpan(0, NonceBytes));
        using var cipher = new AesGcm(_key, TagBytes);
        cipher.Encrypt(ticket.AsSpan(0, NonceBytes), content, ticket.AsSpan(HeadBytes), ticket.AsSpan(NonceBytes, TagBytes), Encoding.UTF8.GetBytes(topic));
        return Base64Url.EncodeToString(ticket);
    }

    /// <summary>What a ticket has. Throws <see cref="ProblemException"/> if it is not one for this topic, or if it has expired.</summary>
    public (string Authorization, string Tenant, long ExpiresMs) Open(string text, string topic, long nowMs)
    {
        if (!Base64Url.IsValid(text, out var length) || length < HeadBytes + sizeof(long))
        {
            throw NotValid();
        }

        var ticket = Base64Url.DecodeFromChars(text);
        var content = new byte[ticket.Length - HeadBytes];
        try
        {
            using var cipher = new AesGcm(_key, TagBytes);
            cipher.Decrypt(ticket.AsSpan(0, NonceBytes), ticket.AsSpan(HeadBytes), ticket.AsSpan(NonceBytes, TagBytes), content, Encoding.UTF8.GetBytes(topic));
        }
        catch (CryptographicException)
        {
            throw NotValid();
        }

        var expiresMs = BinaryPrimitives.ReadInt64BigEndian(content);
        var parts = Encoding.UTF8.GetString(content.AsSpan(sizeof(long))).Split('\n', 2);
        return nowMs < expiresMs ? (parts[1], parts[0], expiresMs) : throw Expired();

        static ProblemException NotValid() => ProblemKind.Unauthenticated.Error("the ticket is damaged, or it is for another topic or another federation");
    }

    public static ProblemException Expired() => ProblemKind.Unauthenticated.Error("the ticket has expired");
}
