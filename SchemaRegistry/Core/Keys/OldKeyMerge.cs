using System.Text;
using System.Text.Json;
using SchemaRegistry.Core.Subjects.Records;

namespace SchemaRegistry.Core.Keys;

/// <summary>Plans the records that bring an old registry's keys into a tenant's. It replaces none of the tenant's own. Pure.</summary>
internal static class OldKeyMerge
{
    /// <summary>Applies a record of Confluent's topic for keys. Records that cannot be read are skipped.</summary>
    public static KeySet Apply(KeySet old, byte[] key, byte[]? value, long timestampMs)
    {
        try
        {
            using var keyJson = JsonDocument.Parse(key);
            using var valueJson = value is { Length: > 0 } ? JsonDocument.Parse(value) : null;
            return KeyJson.ReadRecord(keyJson.RootElement, valueJson?.RootElement) switch
            {
                // Confluent's registry answers with the time of the record.
                { Key: { } read } => old.With(KeyRecord.Of(read with { TimestampMs = timestampMs, PendingAt = null })),
                { } deletion => old.With(deletion),
                null => old,
            };
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return old;
        }
    }

    /// <summary>The keys are not pending, because clients use them already. Permanent deletions are not followed.</summary>
    public static IEnumerable<KeyRecord> Plan(KeySet own, KeySet old) =>
        from key in old.All
        let present = own.Find(key.Id)
        let state = KeyId.DigestOf(Encoding.UTF8.GetString(RecordCodec.EncodeValue(KeyRecord.Of(key))!))
        where present?.Imported != state && !Collides(own, key)
        select KeyRecord.Of(key.WithoutSecrets() with
        {
            Imported = state, Fingerprint = present?.Fingerprint ?? key.ContentDigest, ExposedSecrets = present?.ExposedSecrets ?? [],
        });

    /// <summary>Whether the tenant has created another key with the id of an old one.</summary>
    public static bool Collides(KeySet own, EncryptionKey old) =>
        own.Find(old.Id) is { Imported: null } present && present.ContentDigest != old.ContentDigest;
}
