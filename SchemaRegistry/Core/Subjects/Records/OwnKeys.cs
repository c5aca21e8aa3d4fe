using System.Text.Json;
using SchemaRegistry.Core.Keys;
using SchemaRegistry.Core.Subjects.Contracts;

namespace SchemaRegistry.Core.Subjects.Records;

/// <summary>
/// Keys of the record kinds that only this registry has. Confluent's registry stops reading at an unknown key type. Therefore these keys have the type NOOP, which
/// every registry skips, and an extra member with the real kind. Earlier versions of this registry wrote separate key types. They are
/// still read, and the next write to the log replaces them.
/// </summary>
internal static class OwnKeys
{
    /// <summary>The member with the real kind of a NOOP record.</summary>
    private const string Kind = "federation";

    private const string HighestId = "HIGHEST_ID";
    private const string Failover = "FAILOVER";
    private const string ImportMark = "IMPORT_MARK";
    private const string Encryption = "ENCRYPTION_KEY";
    private const string Exporter = "EXPORTER";
    private const string Progress = "EXPORTER_STATUS";

    /// <summary>Writes the members of a key. False if the record's kind is not one of ours.</summary>
    public static bool TryWrite(Utf8JsonWriter writer, RegistryRecord record)
    {
        var (kind, member, name) = record switch
        {
            HighestIdRecord highest => (HighestId, "context", highest.Context),
            FailoverRecord failover => (Failover, "context", failover.Context),
            ImportMarkRecord mark => (ImportMark, "name", mark.Name),
            ExporterRecord exporter => (Exporter, "name", exporter.Name),
            ExporterProgressRecord progress => (Progress, "name", progress.Name),
            KeyRecord => (Encryption, "", ""),
            _ => default,
        };
        if (kind is null)
        {
            return false;
        }

        writer.WriteString("keytype"u8, "NOOP"u8);
        writer.WriteNumber("magic"u8, 0);
        writer.WriteString(Kind, kind);
        if (record is KeyRecord key)
        {
            KeyJson.WriteId(writer, key.Id);
        }
        else
        {
            writer.WriteString(member, name);
        }

        return true;
    }

    /// <summary>Reads a record of one of our kinds; null for any other record.</summary>
    /// <param name="keyType">The key's type.</param>
    public static RegistryRecord? Read(string? keyType, JsonElement key, JsonElement? value)
    {
        var kind = keyType == "NOOP" ? ContractsJson.Text(key, Kind) : keyType;
        if (kind == Encryption)
        {
            return KeyJson.ReadStored(key, value);
        }

        if (kind == HighestId)
        {
            return ContractsJson.Text(key, "context") is { } context
                ? new HighestIdRecord(context, value is { } highest ? ContractsJson.Number(highest, "id") ?? 0 : 0)
                : null;
        }

        if (kind == Failover)
        {
            return ContractsJson.Text(key, "context") is { } context
                ? new FailoverRecord(context, value is { } failover ? Math.Max(0, ContractsJson.LongNumber(failover, "fencingEpoch") ?? 0) : 0)
                : null;
        }

        if (kind is not (Exporter or Progress or ImportMark) || ContractsJson.Text(key, "name") is not { } name)
        {
            return null;
        }

        if (kind == ImportMark)
        {
            return new ImportMarkRecord(name, value is { } mark ? ContractsJson.LongNumber(mark, "value") : null);
        }

        return kind == Exporter
            ? new ExporterRecord(name, value is { } exporter ? ExporterJson.Read(name, exporter) : null)
            : new ExporterProgressRecord(name, value is { } status ? ReadProgress(name, status) : null);
    }

    private static ExporterProgress ReadProgress(string name, JsonElement json) => new(
        name, ContractsJson.Number(json, "generation") ?? 0, ContractsJson.LongNumber(json, "offset") ?? -1, ContractsJson.LongNumber(json, "ts") ?? 0);
}
