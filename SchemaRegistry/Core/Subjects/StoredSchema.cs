using System.Text;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Core.Subjects.Contracts;

namespace SchemaRegistry.Core.Subjects;

/// <summary>
/// One version of a subject as the log holds it. Immutable but for <see cref="Memo"/> and what look-ups derive from it. Its text is canonical and is not parsed again until a
/// newer version is compared with it.
/// </summary>
/// <param name="subject">Qualified.</param>
/// <param name="id">Unique within the context.</param>
/// <param name="timestampMs">When it was written, ms since the epoch.</param>
public sealed class StoredSchema(
    string subject,
    int version,
    int id,
    Guid guid,
    SchemaType type,
    IReadOnlyList<SchemaReference> references,
    SchemaMetadata? metadata,
    RuleSet? rules,
    string text,
    bool isDeleted,
    long timestampMs)
{
    // The texts are most of a registry's memory, and need half as much in UTF-8.
    private readonly byte[] _text = Encoding.UTF8.GetBytes(text);

    public string Subject { get; } = subject;
    public int Version { get; } = version;
    public int Id { get; } = id;
    public Guid Guid { get; } = guid;
    public SchemaType Type { get; } = type;
    public IReadOnlyList<SchemaReference> References { get; } = references;
    public SchemaMetadata? Metadata { get; } = metadata;
    public RuleSet? Rules { get; } = rules;

    /// <summary>A new string for each call.</summary>
    public string Text => Encoding.UTF8.GetString(_text);

    /// <summary>The text in UTF-8.</summary>
    public ReadOnlySpan<byte> Utf8Text => _text;

    /// <summary>The number of characters in <see cref="Text"/>.</summary>
    public int TextLength { get; } = text.Length;

    /// <summary>Softly: readable by id and on request, no longer part of its subject.</summary>
    public bool IsDeleted { get; } = isDeleted;
    public long TimestampMs { get; } = timestampMs;

    public SchemaKey Key => new(Subject, Version);

    /// <summary>What its reader derived from it, as an encoded answer. Any thread may set it; losing it costs deriving it again.</summary>
    public object? Memo { get; set; }

    /// <summary>What <see cref="ResolvedTexts"/> found out about it. Any thread may set it; losing it costs finding it out again.</summary>
    internal ResolvedDigest? Resolved { get; set; }

    /// <summary>The last spelling that was parsed to exactly this schema. Any thread may set it; losing it costs parsing again.</summary>
    internal Spelling? Spelling { get; set; }

    public StoredSchema AsDeleted() => With(Version, isDeleted: true);

    public StoredSchema AsLive() => With(Version, isDeleted: false);

    /// <summary>The same schema as a softly deleted version with another number.</summary>
    internal StoredSchema AsDeleted(int version) => With(version, isDeleted: true);

    private StoredSchema With(int version, bool isDeleted) =>
        new(Subject, version, Id, Guid, Type, References, Metadata, Rules, Text, isDeleted, TimestampMs) { Resolved = Resolved };
}
