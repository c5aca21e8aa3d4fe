using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Acls;

namespace Federation.Control.Ledger;

/// <summary>
/// Reads an image of the ledger fast, because a control node does it at each start. The serializer needs a tenth of a second to prepare all types of an image by
/// reflection. So this uses the types' descriptions from the compiler, and prepares only those of the parts that are not empty.
/// </summary>
internal static class ImageReader
{
    private static readonly JsonSerializerOptions Options = new(LedgerJson.Options) { TypeInfoResolver = ImageJson.Default.WithAddedModifier(RequireMembers) };

    /// <summary>The image; null if it lacks a member, because an older version wrote it, or if it is damaged. Then read it with <see cref="LedgerJson.Options"/>.</summary>
    public static FederationImage? TryRead(ReadOnlySpan<byte> json)
    {
        try
        {
            return Read(json);
        }
        catch (Exception e) when (e is JsonException or NotSupportedException or InvalidOperationException)
        {
            return null;
        }
    }

    private static FederationImage? Read(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json);
        if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject)
        {
            return null;
        }

        var image = FederationImage.Empty;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.GetString();
            reader.Read();
            switch (name)
            {
                case nameof(FederationImage.Version):
                    image = image with { Version = reader.GetInt64() };
                    break;
                case nameof(FederationImage.Regions):
                    image = image with { Regions = ReadPart(ref reader, image.Regions) };
                    break;
                case nameof(FederationImage.RemovedRegions):
                    image = image with { RemovedRegions = ReadPart(ref reader, image.RemovedRegions) };
                    break;
                case nameof(FederationImage.SlotRanges):
                    image = image with { SlotRanges = ReadPart(ref reader, image.SlotRanges) };
                    break;
                case nameof(FederationImage.Leftovers):
                    image = image with { Leftovers = ReadPart(ref reader, image.Leftovers) };
                    break;
                case nameof(FederationImage.DeletedTopics):
                    image = image with { DeletedTopics = ReadPart(ref reader, image.DeletedTopics) };
                    break;
                case nameof(FederationImage.Clusters):
                    image = image with { Clusters = ReadPart(ref reader, image.Clusters) };
                    break;
                case nameof(FederationImage.Placements):
                    image = image with { Placements = ReadPart(ref reader, image.Placements) };
                    break;
                case nameof(FederationImage.Tenants):
                    image = image with { Tenants = ReadPart(ref reader, image.Tenants) };
                    break;
                case nameof(FederationImage.Grants):
                    image = image with { Grants = ReadPart(ref reader, image.Grants) };
                    break;
                case nameof(FederationImage.SignInRules):
                    image = image with { SignInRules = ReadPart(ref reader, image.SignInRules) };
                    break;
                case nameof(FederationImage.SignIns):
                    image = image with { SignIns = ReadPart(ref reader, image.SignIns) };
                    break;
                case nameof(FederationImage.LastUses):
                    image = image with { LastUses = ReadPart(ref reader, image.LastUses) };
                    break;
                case nameof(FederationImage.Nodes):
                    image = image with { Nodes = ReadPart(ref reader, image.Nodes) };
                    break;
                case nameof(FederationImage.Holders):
                    image = image with { Holders = ReadPart(ref reader, image.Holders) };
                    break;
                case nameof(FederationImage.LinkProcesses):
                    image = image with { LinkProcesses = ReadPart(ref reader, image.LinkProcesses) };
                    break;
                case nameof(FederationImage.KeyFingerprints):
                    image = image with { KeyFingerprints = ReadPart(ref reader, image.KeyFingerprints) };
                    break;
                case nameof(FederationImage.LinkLimits):
                    image = image with { LinkLimits = ReadPart(ref reader, image.LinkLimits) };
                    break;
                case nameof(FederationImage.MovedTenants):
                    image = image with { MovedTenants = ReadPart(ref reader, image.MovedTenants) };
                    break;
                case nameof(FederationImage.SharedCopies):
                    image = image with { SharedCopies = ReadPart(ref reader, image.SharedCopies) };
                    break;
                case nameof(FederationImage.Leaving):
                    image = image with { Leaving = ReadPart(ref reader, image.Leaving) };
                    break;
                case nameof(FederationImage.Onboardings):
                    image = image with { Onboardings = ReadPart(ref reader, image.Onboardings) };
                    break;
                case nameof(FederationImage.Quotas):
                    image = image with { Quotas = ReadPart(ref reader, image.Quotas) };
                    break;
                case nameof(FederationImage.ActiveActive):
                    image = image with { ActiveActive = ReadPart(ref reader, image.ActiveActive) };
                    break;
                case nameof(FederationImage.Bundles):
                    image = image with { Bundles = ReadPart(ref reader, image.Bundles) };
                    break;
                case nameof(FederationImage.Events):
                    image = image with { Events = ReadPart(ref reader, image.Events) };
                    break;
                case nameof(FederationImage.Leases):
                    image = image with { Leases = ReadPart(ref reader, image.Leases) };
                    break;
                case nameof(FederationImage.CompletedCommands):
                    image = image with { CompletedCommands = ReadPart(ref reader, image.CompletedCommands) };
                    break;
                case nameof(FederationImage.Topics):
                    image = image with { Topics = ReadPart(ref reader, image.Topics) };
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return image;
    }

    private static T ReadPart<T>(ref Utf8JsonReader reader, T empty)
    {
        var next = reader;
        if (reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray && next.Read() && next.TokenType is JsonTokenType.EndObject or JsonTokenType.EndArray)
        {
            reader = next;
            return empty;
        }

        return JsonSerializer.Deserialize<T>(ref reader, Options) ?? throw new JsonException("a part of the image is null");
    }

    /// <summary>
    /// Refuses objects that lack a member. With descriptions from the compiler, the serializer would set a missing member to null or zero instead of the value that
    /// its type gives it.
    /// </summary>
    private static void RequireMembers(JsonTypeInfo type)
    {
        if (type.Kind == JsonTypeInfoKind.Object)
        {
            foreach (var member in type.Properties)
            {
                member.IsRequired = member.Set is not null;
            }
        }
    }
}

/// <summary>The arrays are for the converters of <see cref="LedgerJson"/>.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(FederationImage))]
[JsonSerializable(typeof(Acl[]))]
[JsonSerializable(typeof(string[]))]
internal sealed partial class ImageJson : JsonSerializerContext;
