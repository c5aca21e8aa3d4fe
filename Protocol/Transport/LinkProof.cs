using System.Buffers.Binary;
using System.Security.Cryptography;
using Protocol.Wire;

namespace Protocol.Transport;

/// <summary>
/// Proves to a broker that a request that opens, writes or moves a mirror comes from a machine of the federation: only these know the federation's secret. A proof is valid
/// for one topic, until its home moves. It does not protect against an attacker who can read the connection: that needs TLS. Requests about
/// many topics, which grant leases, report what mirrors have or import offsets, have one proof for each API.
/// </summary>
public static class LinkProof
{
    /// <summary>The shortest secret that a broker accepts.</summary>
    public const int MinSecretBytes = 16;

    /// <summary>The reason why a broker refuses a request, for operators.</summary>
    public const string Missing =
        "The broker accepts mirrors only from machines that prove that they know the federation's secret. Upgrade the process with the region's link and control node.";

    private const int GuidBytes = 16;

    // The secret has other uses too. The prefix keeps their results apart.
    private static ReadOnlySpan<byte> Purpose => "mirror/"u8;

    private static ReadOnlySpan<byte> ApiPurpose => "link-api/"u8;

    /// <summary>The proof for a request; empty without a secret.</summary>
    /// <param name="secret">The federation's secret.</param>
    public static byte[] Of(ReadOnlySpan<byte> secret, Guid topicId, long fencingEpoch)
    {
        if (secret.IsEmpty)
        {
            return [];
        }

        Span<byte> message = stackalloc byte[Purpose.Length + GuidBytes + sizeof(long)];
        Purpose.CopyTo(message);
        topicId.TryWriteBytes(message[Purpose.Length..], bigEndian: true, out _);
        BinaryPrimitives.WriteInt64BigEndian(message[(Purpose.Length + GuidBytes)..], fencingEpoch);
        return HMACSHA256.HashData(secret, message);
    }

    /// <summary>The proof for a request that is not about one topic; empty without a secret.</summary>
    /// <param name="secret">The federation's secret.</param>
    public static byte[] Of(ReadOnlySpan<byte> secret, ApiKey api)
    {
        Span<byte> message = stackalloc byte[ApiPurpose.Length + sizeof(short)];
        ApiPurpose.CopyTo(message);
        BinaryPrimitives.WriteInt16BigEndian(message[ApiPurpose.Length..], (short)api);
        return secret.IsEmpty ? [] : HMACSHA256.HashData(secret, message);
    }

    /// <inheritdoc cref="IsValid(ReadOnlySpan{byte}, Guid, long, ReadOnlySpan{byte})"/>
    public static bool IsValid(ReadOnlySpan<byte> secret, ApiKey api, ReadOnlySpan<byte> proof) =>
        secret.IsEmpty || CryptographicOperations.FixedTimeEquals(proof, Of(secret, api));

    /// <summary>Whether a broker with this secret accepts the proof. Without a secret, it accepts every request.</summary>
    /// <param name="secret">The federation's secret; empty if the broker was started without it.</param>
    public static bool IsValid(ReadOnlySpan<byte> secret, Guid topicId, long fencingEpoch, ReadOnlySpan<byte> proof) =>
        secret.IsEmpty || CryptographicOperations.FixedTimeEquals(proof, Of(secret, topicId, fencingEpoch));
}
