using System.Buffers.Text;
using System.Text;

namespace Federation.Core.Tenancy;

/// <summary>
/// A consumer's regular expression as its coordinator stores it: in a form that matches no topic. A cluster would match the expression itself against the topics of all tenants.
/// It is stored at all because a consumer sends it only once, and may then reach another gateway.
/// </summary>
public static class StoredPattern
{
    // No topic's name has this character.
    private const char Mark = '#';

    /// <summary>The stored form. The empty expression stands for none, and stays empty.</summary>
    public static string Write(string pattern) => pattern.Length == 0 ? "" : Mark + Base64Url.EncodeToString(Encoding.UTF8.GetBytes(pattern));

    /// <summary>The consumer's expression; empty if there is none, or if no gateway has stored it.</summary>
    public static string Read(string? stored) =>
        stored is [Mark, ..] && Base64Url.IsValid(stored.AsSpan(1)) ? Encoding.UTF8.GetString(Base64Url.DecodeFromChars(stored.AsSpan(1))) : "";
}
