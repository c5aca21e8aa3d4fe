using System.Text.Json.Serialization;
using SchemaRegistry.Core.Keys;

namespace Federation.Cli.Schemas;

/// <summary>
/// A KEK or a DEK of /dek-registry. It has no member for the plain key that Confluent's registry returns for a shared KEK, so no file
/// gets that.
/// </summary>
internal sealed record ExportedKey
{
    public const string Keks = "dek-registry/v1/keks";

    public string? Name { get; init; }

    public string? KmsType { get; init; }

    public string? KmsKeyId { get; init; }

    public Dictionary<string, string>? KmsProps { get; init; }

    public string? Doc { get; init; }

    public bool? Shared { get; init; }

    public string? KekName { get; init; }

    public string? Subject { get; init; }

    public int? Version { get; init; }

    public string? Algorithm { get; init; }

    public string? EncryptedKeyMaterial { get; init; }

    public long? Ts { get; init; }

    public bool Deleted { get; init; }

    [JsonIgnore]
    public bool IsKek => KekName is null;

    [JsonIgnore]
    public bool IsComplete => this is { KekName: null, Subject: null, Name.Length: > 0, KmsType: not null, KmsKeyId: not null }
        or { KekName.Length: > 0, Subject.Length: > 0, Version: > 0, Algorithm: not null, EncryptedKeyMaterial: not null };

    /// <summary>The key without credentials for the key service. Tells the user which ones it had.</summary>
    /// <param name="advice">Follows their names.</param>
    public ExportedKey WithoutSecrets(Action<string> say, string advice)
    {
        var secrets = KmsSecrets.Among(KmsProps?.AsEnumerable() ?? []);
        if (secrets is [])
        {
            return this;
        }

        say($"{this}: the secrets {string.Join(", ", secrets)} are left out of its kmsProps. {advice}");
        return this with { KmsProps = KmsProps!.ExceptBy(secrets, static property => property.Key).ToDictionary() };
    }

    public string PathToCreate() => IsKek ? Keks : $"{Keks}/{Uri.EscapeDataString(KekName!)}/deks/{SubjectText.Segment(Subject!)}";

    public string PathToRead() => IsKek
        ? $"{Keks}/{Uri.EscapeDataString(Name!)}?deleted=true"
        : $"{PathToCreate()}/versions/{Version}?algorithm={Uri.EscapeDataString(Algorithm!)}&deleted=true";

    public override string ToString() => IsKek ? $"KEK {Name}" : $"DEK {Subject} version {Version} ({Algorithm}) of KEK {KekName}";
}
