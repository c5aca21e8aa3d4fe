using System.Collections.Immutable;
using System.Text.Json;
using SchemaRegistry.Core.Subjects;
using static SchemaRegistry.Core.Subjects.Contracts.ContractsJson;

namespace SchemaRegistry.Core.Keys;

/// <summary>Keys in requests, answers and logs. Readers throw <see cref="JsonException"/> for members of another type.</summary>
internal static class KeyJson
{
    public static void WriteId(Utf8JsonWriter writer, KeyId id)
    {
        writer.WriteString(id.IsKek ? "name" : "kekName", id.Kek);
        if (!id.IsKek)
        {
            writer.WriteString("subject", id.Subject);
            writer.WriteNumber("version", id.Version);
            writer.WriteString("algorithm", id.Algorithm);
        }
    }

    /// <summary>Writes the members that clients see.</summary>
    public static void Write(Utf8JsonWriter writer, EncryptionKey key)
    {
        WriteId(writer, key.Id);
        WriteText(writer, "kmsType", key.KmsType);
        WriteText(writer, "kmsKeyId", key.KmsKeyId);
        WriteMap(writer, "kmsProps", key.KmsProperties);
        WriteText(writer, "doc", key.Doc);
        WriteText(writer, "encryptedKeyMaterial", key.Material);
        if (key.Id.IsKek)
        {
            writer.WriteBoolean("shared", false);
        }

        writer.WriteNumber("ts", key.TimestampMs);
        writer.WriteBoolean("deleted", key.IsDeleted);
    }

    public static void WriteStored(Utf8JsonWriter writer, EncryptionKey key)
    {
        Write(writer, key);
        writer.WriteString("fingerprint", key.Fingerprint);
        WriteText(writer, "imported", key.Imported);
        WriteTexts(writer, "exposedSecrets", key.ExposedSecrets);
        if (key.PendingAt is { } offset)
        {
            writer.WriteNumber("pendingAt", offset);
        }
    }

    /// <summary>Reads the members that clients can set.</summary>
    public static EncryptionKey Read(KeyId id, JsonElement json)
    {
        var key = new EncryptionKey(id) { TimestampMs = LongNumber(json, "ts") ?? 0, IsDeleted = Flag(json, "deleted") == true };
        return !id.IsKek ? key with { Material = Text(json, "encryptedKeyMaterial") } : key with
        {
            KmsType = Text(json, "kmsType"),
            KmsKeyId = Text(json, "kmsKeyId"),
            KmsProperties = ReadProperties(json),
            Doc = Text(json, "doc"),
        };
    }

    public static ImmutableSortedDictionary<string, string> ReadProperties(JsonElement json) =>
        EncryptionKey.NoProperties.SetItems(ReadMap(json, "kmsProps"));

    /// <summary>Reads a record of our log. Earlier releases stored secrets, of which only the names are kept.</summary>
    public static KeyRecord? ReadStored(JsonElement key, JsonElement? value)
    {
        var record = ReadRecord(key, value);
        if (record?.Key is not { } read)
        {
            return record;
        }

        var known = TryMember(value!.Value, "exposedSecrets", out var names) ? Texts(names) : [];
        string[] exposed = [.. known.Union(KmsSecrets.Among(read.KmsProperties))];
        return exposed is [] ? record : KeyRecord.Of(read.WithoutSecrets() with { ExposedSecrets = exposed });
    }

    /// <summary>Reads a record of our log, or of Confluent's topic for keys; null if it names no key.</summary>
    public static KeyRecord? ReadRecord(JsonElement key, JsonElement? value)
    {
        if (ReadId(key) is not { } id)
        {
            return null;
        }

        return value is not { } json ? new(id, null) : KeyRecord.Of(Read(id, json) with
        {
            Fingerprint = Text(json, "fingerprint") ?? "",
            Imported = Text(json, "imported"),
            PendingAt = LongNumber(json, "pendingAt"),
        });
    }

    private static KeyId? ReadId(JsonElement json)
    {
        if (Text(json, "kekName") is { } kek && Text(json, "subject") is { } subject)
        {
            var algorithm = Text(json, "algorithm") is { Length: > 0 } named ? named : KeyId.DefaultAlgorithm;
            return new(kek, SubjectName.Parse(subject).ToString(), algorithm, Number(json, "version") ?? 1);
        }

        return Text(json, "name") is { } name ? new(name) : null;
    }
}
