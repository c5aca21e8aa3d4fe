using System.Buffers.Text;
using System.Text;

namespace Federation.Core.Tenancy;

/// <summary>
/// A consumer's regular expression as its coordinator stores it: in a form that matches no topic. A cluster would match the expression itself against the topics of all tenants.
/// It is stored at all because a consumer sends it only once, and may then reach another gateway. The form is <c>#[BASE64]</c>: no topic's name has the first character, and
/// a class of characters is simple for any engine, however long it is.
/// </summary>
public static class StoredPattern
{
    /// <summary>Encodes a regular expression for the coordinator. An empty string means that the consumer has none, and is not encoded.</summary>
    public static string Write(string pattern) => pattern.Length == 0 ? "" : $"#[{Convert.ToBase64String(Encoding.UTF8.GetBytes(pattern))}]";

    /// <summary>The consumer's expression; empty if there is none, or if no gateway has stored it.</summary>
    public static string Read(string? stored) =>
        stored is ['#', '[', .. var text, ']'] && Base64.IsValid(text) ? Encoding.UTF8.GetString(Convert.FromBase64String(text)) : "";
}
