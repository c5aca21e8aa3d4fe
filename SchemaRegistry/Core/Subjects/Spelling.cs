using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace SchemaRegistry.Core.Subjects;

/// <summary>
/// Identifies how a client wrote a schema. Clients send the same text at each start, and it is rarely the canonical one. A version remembers the last spelling with
/// which it was found, so that this text need not be parsed again, however many schemas the registry has.
/// </summary>
/// <param name="Digest">The first half of the text's SHA-256.</param>
/// <param name="Type">As the client wrote it.</param>
internal sealed record Spelling(Guid Digest, string? Type, bool IsNormalized)
{
    /// <summary>Null if the schema's identity depends on more than its text.</summary>
    public static Spelling? Of(SchemaRequest request, bool normalize)
    {
        if (request is not { Text: { } text, References.Count: 0, Metadata: null, Rules: null })
        {
            return null;
        }

        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(MemoryMarshal.AsBytes(text.AsSpan()), hash);
        return new(new Guid(hash[..(SHA256.HashSizeInBytes / 2)]), request.Type, normalize);
    }
}
