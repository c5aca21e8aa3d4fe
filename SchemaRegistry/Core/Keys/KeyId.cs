using System.Security.Cryptography;
using System.Text;
using SchemaRegistry.Core.Subjects;

namespace SchemaRegistry.Core.Keys;

/// <summary>Identifies a key encryption key (KEK) by its name alone, or a data encryption key (DEK) by all four members.</summary>
/// <param name="Subject">With its context.</param>
internal readonly record struct KeyId(string Kek, string Subject = "", string Algorithm = "", int Version = 0)
{
    public const string DefaultAlgorithm = "AES256_GCM";
    public const int MaxNameChars = 256;

    private const int DigestBytes = 12;

    /// <summary>Each KEK precedes its DEKs, and the versions of a DEK follow each other.</summary>
    public static readonly Comparer<KeyId> Order = Comparer<KeyId>.Create(static (one, other) =>
    {
        var order = string.CompareOrdinal(one.Kek, other.Kek);
        order = order != 0 ? order : string.CompareOrdinal(one.Subject, other.Subject);
        order = order != 0 ? order : string.CompareOrdinal(one.Algorithm, other.Algorithm);
        return order != 0 ? order : one.Version.CompareTo(other.Version);
    });

    public bool IsKek => Algorithm.Length == 0;

    /// <summary>The control ledger stores this hash instead of the id, because it is also outside the tenant's regions.</summary>
    public string Digest => DigestOf(FormattableString.Invariant($"{Kek}\n{Subject}\n{Algorithm}\n{Version}"));

    /// <summary>The id of a DEK, with defaults for null. Throws <see cref="RegistryException"/> 42271.</summary>
    public static KeyId OfDek(string kek, string subject, string? algorithm, int? version) =>
        algorithm is null or "" or DefaultAlgorithm or "AES128_GCM" or "AES256_SIV"
            ? new(kek, subject, string.IsNullOrEmpty(algorithm) ? DefaultAlgorithm : algorithm, version ?? 1)
            : throw KeyErrors.Invalid("algorithm must be AES256_GCM, AES128_GCM or AES256_SIV");

    /// <summary>A short hash. Logs and the control ledger store it, so it must never change.</summary>
    public static string DigestOf(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, DigestBytes);

    public override string ToString() => (IsKek, Version) switch
    {
        (true, _) => $"Key '{Kek}'",
        (_, <= 0) => $"Key '{Subject}' ({Algorithm}) of '{Kek}'",
        _ => $"Key '{Subject}' version {Version} ({Algorithm}) of '{Kek}'",
    };
}
