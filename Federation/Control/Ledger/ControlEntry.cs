using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization;
using Federation.Control.Quorum;
using Federation.Core.Homes;

namespace Federation.Control.Ledger;

/// <summary>
/// Entries of the control log as JSON: an object with one member, whose name is the kind of record. Kinds are added, never changed. For copies of the ledger, there is also
/// an entry with the whole state, in place of the records that led to it.
/// </summary>
internal static class ControlEntry
{
    private static readonly ControlCodec Images = new();

    // Each kind is serialized by itself: the serializer needs 0.1 s to prepare all of them, and a new federation starts with one.
    private static readonly (string Name, Type Type)[] Kinds =
    [
        ("regionJoined", typeof(FederationRecord.RegionJoined)),
        ("topicCreated", typeof(FederationRecord.TopicCreated)),
        ("homeMade", typeof(FederationRecord.HomeMade)),
        ("topicLeaving", typeof(FederationRecord.TopicLeaving)),
        ("topicDeleted", typeof(FederationRecord.TopicDeleted)),
        ("tenant", typeof(FederationRecord.OfTenant)),
        ("move", typeof(FederationRecord.OfMove)),
        ("activeActive", typeof(FederationRecord.OfActiveActive)),
        ("mirrorAdded", typeof(FederationRecord.MirrorAdded)),
        ("partitionsAdded", typeof(FederationRecord.PartitionsAdded)),
        ("topicRemoved", typeof(FederationRecord.TopicRemoved)),
        ("nodeAnnounced", typeof(FederationRecord.NodeAnnounced)),
        ("nodeRemoved", typeof(FederationRecord.NodeRemoved)),
        ("rolesClaimed", typeof(FederationRecord.RolesClaimed)),
        ("linkProcessesChanged", typeof(FederationRecord.LinkProcessesChanged)),
        ("keyFingerprintsChanged", typeof(FederationRecord.KeyFingerprintsChanged)),
        ("linkLimitSet", typeof(FederationRecord.LinkLimitSet)),
        ("grantSet", typeof(FederationRecord.GrantSet)),
        ("grantEnded", typeof(FederationRecord.GrantEnded)),
        ("signInRulesChanged", typeof(FederationRecord.SignInRulesChanged)),
        ("signInsChanged", typeof(FederationRecord.SignInsChanged)),
        ("sessionEnded", typeof(FederationRecord.SessionEnded)),
        ("quotaChanged", typeof(FederationRecord.QuotaChanged)),
        ("settingsChanged", typeof(FederationRecord.SettingsChanged)),
        ("onboardingStarted", typeof(FederationRecord.OnboardingStarted)),
        ("regionVerified", typeof(FederationRecord.RegionVerified)),
        ("onboardingCompleted", typeof(FederationRecord.OnboardingCompleted)),
        ("events", typeof(FederationRecord.OfEvents)),
        ("leaseRenewed", typeof(FederationRecord.LeaseRenewed)),
        ("tenantsUsed", typeof(FederationRecord.TenantsUsed)),
        ("sequencesNoted", typeof(FederationRecord.SequencesNoted)),
        ("recordsSkipped", typeof(FederationRecord.RecordsSkipped)),
        ("clusterLostData", typeof(FederationRecord.ClusterLostData)),
        ("lostChanges", typeof(FederationRecord.LostChangesNoted)),
        ("stamp", typeof(FederationRecord.StampNoted)),
        ("localLosses", typeof(FederationRecord.LocalLossesNoted)),
        ("removal", typeof(FederationRecord.OfRemoval)),
        ("bundleSet", typeof(FederationRecord.BundleSet)),
        ("cluster", typeof(FederationRecord.OfCluster)),
        ("tenantMove", typeof(FederationRecord.OfTenantMove)),
    ];

    private static ReadOnlySpan<byte> ImageStart => """{"image":"""u8;

    /// <summary>The entry with a whole state.</summary>
    public static byte[] Encode(FederationImage image)
    {
        var bytes = new ArrayBufferWriter<byte>(4096);
        bytes.Write(ImageStart);
        Images.WriteImage(bytes, image);
        bytes.Write("}"u8);
        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>Brings a ledger to the state after an entry. Throws <see cref="InvalidDataException"/> as <see cref="Decode"/> does.</summary>
    public static void Apply(FederationLedger ledger, ReadOnlySpan<byte> entry)
    {
        if (entry.StartsWith(ImageStart))
        {
            ledger.Return(Images.ReadImage(entry[ImageStart.Length..^1]));
        }
        else
        {
            ledger.Apply(Decode(entry));
        }
    }

    /// <summary>The entry's bytes.</summary>
    public static byte[] Encode(FederationRecord record)
    {
        var (name, type) = Array.Find(Kinds, kind => kind.Type.IsInstanceOfType(record));
        if (name is null)
        {
            throw new ArgumentException($"{record.GetType().Name} cannot be written to the control log", nameof(record));
        }

        var bytes = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(bytes))
        {
            writer.WriteStartObject();
            writer.WritePropertyName(name);
            JsonSerializer.Serialize(writer, record, ControlEntryJson.Default.GetTypeInfo(type)!);
            writer.WriteEndObject();
        }

        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>The record of an entry whose checksum was right. Throws <see cref="InvalidDataException"/> for a kind that this version does not know.</summary>
    public static FederationRecord Decode(ReadOnlySpan<byte> bytes)
    {
        try
        {
            var reader = new Utf8JsonReader(bytes);
            FederationRecord? record = null;
            reader.Read();
            if (reader.TokenType != JsonTokenType.StartObject)
            {
                throw new InvalidDataException("an entry that cannot be read: it is not an object");
            }

            while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
            {
                var name = reader.GetString();
                var (_, type) = Array.Find(Kinds, kind => kind.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
                reader.Read();
                if (type is null)
                {
                    reader.Skip();
                }
                else
                {
                    // The last one counts: version 0.2.0 wrote a record that changes nothing before some kinds.
                    record = (FederationRecord?)JsonSerializer.Deserialize(ref reader, ControlEntryJson.Default.GetTypeInfo(type)!) ?? record;
                }
            }

            return record ?? throw new InvalidDataException("an entry of a kind that this version does not know; was it written by a newer one?");
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"an entry that cannot be read: {e.Message}", e);
        }
    }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(FederationRecord.RegionJoined))]
[JsonSerializable(typeof(FederationRecord.TopicCreated))]
[JsonSerializable(typeof(FederationRecord.HomeMade))]
[JsonSerializable(typeof(FederationRecord.TopicLeaving))]
[JsonSerializable(typeof(FederationRecord.TopicDeleted))]
[JsonSerializable(typeof(FederationRecord.OfTenant))]
[JsonSerializable(typeof(FederationRecord.OfMove))]
[JsonSerializable(typeof(FederationRecord.OfActiveActive))]
[JsonSerializable(typeof(FederationRecord.MirrorAdded))]
[JsonSerializable(typeof(FederationRecord.PartitionsAdded))]
[JsonSerializable(typeof(FederationRecord.TopicRemoved))]
[JsonSerializable(typeof(FederationRecord.NodeAnnounced))]
[JsonSerializable(typeof(FederationRecord.NodeRemoved))]
[JsonSerializable(typeof(FederationRecord.RolesClaimed))]
[JsonSerializable(typeof(FederationRecord.LinkProcessesChanged))]
[JsonSerializable(typeof(FederationRecord.KeyFingerprintsChanged))]
[JsonSerializable(typeof(FederationRecord.LinkLimitSet))]
[JsonSerializable(typeof(FederationRecord.GrantSet))]
[JsonSerializable(typeof(FederationRecord.GrantEnded))]
[JsonSerializable(typeof(FederationRecord.SignInRulesChanged))]
[JsonSerializable(typeof(FederationRecord.SignInsChanged))]
[JsonSerializable(typeof(FederationRecord.SessionEnded))]
[JsonSerializable(typeof(FederationRecord.QuotaChanged))]
[JsonSerializable(typeof(FederationRecord.SettingsChanged))]
[JsonSerializable(typeof(FederationRecord.OnboardingStarted))]
[JsonSerializable(typeof(FederationRecord.RegionVerified))]
[JsonSerializable(typeof(FederationRecord.OnboardingCompleted))]
[JsonSerializable(typeof(FederationRecord.OfEvents))]
[JsonSerializable(typeof(FederationRecord.LeaseRenewed))]
[JsonSerializable(typeof(FederationRecord.TenantsUsed))]
[JsonSerializable(typeof(FederationRecord.SequencesNoted))]
[JsonSerializable(typeof(FederationRecord.RecordsSkipped))]
[JsonSerializable(typeof(FederationRecord.ClusterLostData))]
[JsonSerializable(typeof(FederationRecord.LostChangesNoted))]
[JsonSerializable(typeof(FederationRecord.StampNoted))]
[JsonSerializable(typeof(FederationRecord.LocalLossesNoted))]
[JsonSerializable(typeof(FederationRecord.OfRemoval))]
[JsonSerializable(typeof(FederationRecord.BundleSet))]
[JsonSerializable(typeof(FederationRecord.OfCluster))]
[JsonSerializable(typeof(FederationRecord.OfTenantMove))]
internal sealed partial class ControlEntryJson : JsonSerializerContext;
