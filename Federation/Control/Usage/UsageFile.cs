using System.Text.Json;
using System.Text.Json.Serialization;
using Federation.Core.Usage;
using Kernel;

namespace Federation.Control.Usage;

/// <summary>The content of a sheet's file. Its name has the rest.</summary>
internal sealed record UsageFile(int Format, IReadOnlyDictionary<string, TenantUsage> Tenants)
{
    private const int PresentFormat = 1;

    public static byte[] Write(UsageSheet sheet) => JsonSerializer.SerializeToUtf8Bytes(new(PresentFormat, sheet.Tenants), UsageFileJson.Default.UsageFile);

    /// <summary>Throws <see cref="InvalidDataException"/> and <see cref="IOException"/>.</summary>
    public static UsageSheet Read(Stream file, SheetVersion named)
    {
        try
        {
            var content = file.Length <= Limits.MaxUsageSheetBytes ? JsonSerializer.Deserialize(file, UsageFileJson.Default.UsageFile)
                : throw new InvalidDataException($"it has more than {Limits.MaxUsageSheetBytes} bytes");
            return content is { Format: not PresentFormat } ? throw new InvalidDataException($"it has format {content.Format}, and this version reads format {PresentFormat}")
                : content is not null && new UsageSheet(named.Id, named.Version, content.Tenants) is var sheet && sheet.IsLegal() ? sheet
                : throw new InvalidDataException("it has an invalid name or number");
        }
        catch (JsonException e)
        {
            throw new InvalidDataException(e.Message, e);
        }
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectRequiredConstructorParameters = true, AllowDuplicateProperties = false)]
[JsonSerializable(typeof(UsageFile))]
internal sealed partial class UsageFileJson : JsonSerializerContext;
