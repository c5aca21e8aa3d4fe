using System.Collections.Immutable;
using SchemaRegistry.Core.Subjects.Records;

namespace SchemaRegistry.Core.Keys;

/// <summary>A KEK, which only names a key in the tenant's key service, or a DEK, which that key has wrapped. Immutable.</summary>
internal sealed record EncryptionKey(KeyId Id)
{
    public static readonly ImmutableSortedDictionary<string, string> NoProperties =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>Only a KEK has this member and the next three.</summary>
    public string? KmsType { get; init; }

    public string? KmsKeyId { get; init; }

    public ImmutableSortedDictionary<string, string> KmsProperties { get; init; } = NoProperties;

    public string? Doc { get; init; }

    /// <summary>The names of the secrets that the log has had in this KEK's properties, until the tenant has rotated them.</summary>
    public IReadOnlyList<string> ExposedSecrets { get; init; } = [];

    /// <summary>The wrapped DEK in base64.</summary>
    public string? Material { get; init; }

    /// <summary>When the key was created. Clients rotate a DEK by its age.</summary>
    public long TimestampMs { get; init; }

    public bool IsDeleted { get; init; }

    /// <summary>The <see cref="ContentDigest"/> with which the key was created. Wrapping it again does not change this.</summary>
    public string Fingerprint { get; init; } = "";

    /// <summary>The offset of the key's record while the log's mirrors may lack the key; null once it is confirmed.</summary>
    public long? PendingAt { get; init; }

    /// <summary>A hash of the key's state in the tenant's old registry at the last merge; null if the key is not from there.</summary>
    public string? Imported { get; init; }

    /// <summary>A hash of what decides whether records can be decrypted.</summary>
    public string ContentDigest => KeyId.DigestOf($"{KmsType}\n{KmsKeyId}\n{Material}");

    /// <summary>See <see cref="KmsSecrets"/>.</summary>
    public EncryptionKey WithoutSecrets() => this with { KmsProperties = KmsProperties.RemoveRange(KmsSecrets.Among(KmsProperties)) };
}

/// <summary>A new or changed key; null deletes it permanently.</summary>
internal sealed record KeyRecord(KeyId Id, EncryptionKey? Key) : RegistryRecord
{
    public static KeyRecord Of(EncryptionKey key) => new(key.Id, key);
}
