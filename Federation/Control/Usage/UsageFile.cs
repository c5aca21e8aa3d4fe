using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Federation.Core.Usage;
using Kernel;

namespace Federation.Control.Usage;

/// <summary>The content of a sheet's file. Its name has the rest.</summary>
internal sealed record UsageFile(int Format, IReadOnlyDictionary<string, TenantUsage> Tenants)
{
    private const int PresentFormat = 1;

    /// <summary>The CRC-32C of the names and numbers. A file without it is not checked.</summary>
    public uint? Checksum { get; init; }

    /// <summary>The same for the bytes between regions.</summary>
    public uint? LinkChecksum { get; init; }

    /// <summary>The same for the bytes between zones.</summary>
    public uint? ZoneChecksum { get; init; }

    public static byte[] Write(UsageSheet sheet) => JsonSerializer.SerializeToUtf8Bytes(
        new(PresentFormat, sheet.Tenants)
        {
            Checksum = ChecksumOf(sheet),
            LinkChecksum = ChecksumOf(sheet, static used => used.LinkBytes),
            ZoneChecksum = ChecksumOf(sheet, static used => used.ZoneBytes),
        },
        UsageFileJson.Default.UsageFile);

    /// <summary>Throws <see cref="InvalidDataException"/> and <see cref="IOException"/>.</summary>
    public static UsageSheet Read(Stream file, SheetVersion named)
    {
        try
        {
            var content = file.Length <= Limits.MaxUsageSheetBytes ? JsonSerializer.Deserialize(file, UsageFileJson.Default.UsageFile)
                : throw new InvalidDataException($"it has more than {Limits.MaxUsageSheetBytes} bytes");
            return content is { Format: not PresentFormat } ? throw new InvalidDataException($"it has format {content.Format}, and this version reads format {PresentFormat}")
                : content is not null && new UsageSheet(named.Id, named.Version, content.Tenants) is var sheet && sheet.IsLegal()
                    ? content.Matches(sheet) ? sheet : throw new InvalidDataException("its checksum is wrong")
                : throw new InvalidDataException("it has an invalid name or number");
        }
        catch (JsonException e)
        {
            throw new InvalidDataException(e.Message, e);
        }
    }

    private bool Matches(UsageSheet sheet) =>
        (Checksum is null || Checksum == ChecksumOf(sheet))
        && (LinkChecksum is null || LinkChecksum == ChecksumOf(sheet, static used => used.LinkBytes))
        && (ZoneChecksum is null || ZoneChecksum == ChecksumOf(sheet, static used => used.ZoneBytes));

    private static uint ChecksumOf(UsageSheet sheet, Func<TenantUsage, long> figure) => Crc32C.Compute(Encoding.UTF8.GetBytes(string.Join(
        ' ', sheet.Tenants.OrderBy(static tenant => tenant.Key, StringComparer.Ordinal).Select(tenant => figure(tenant.Value)))));

    private static uint ChecksumOf(UsageSheet sheet) => Crc32C.Compute(Encoding.UTF8.GetBytes(string.Concat(
        from tenant in sheet.Tenants.OrderBy(static tenant => tenant.Key, StringComparer.Ordinal)
        let used = tenant.Value
        select $"{tenant.Key} {used.BytesIn} {used.RecordsIn} {used.BytesOut} {used.StoredBytes} {used.RemoteBytes}\n")));
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectRequiredConstructorParameters = true, AllowDuplicateProperties = false)]
[JsonSerializable(typeof(UsageFile))]
internal sealed partial class UsageFileJson : JsonSerializerContext;
