using System.Buffers;
using System.Text.Json;
using Federation.Control.Ledger;
using Federation.Core.Homes;
using Kernel.Machines;

namespace Federation.Control.Quorum;

/// <summary>
/// Writes the control ledger's records and images as JSON. Records are the same as in `federation.log`; an image has all properties that can be set.
/// </summary>
internal sealed class ControlCodec : ILedgerCodec<FederationRecord, FederationImage>
{
    /// <summary>The first feature level at which all processes send a proof with the requests that grant leases, report what mirrors have and import offsets.</summary>
    public const int ApiProofs = 7;

    /// <summary>The first feature level at which several processes of a region share a role.</summary>
    public const int Standbys = 8;

    /// <summary>The first feature level at which homes that lack records, diverged mirrors and an old ledger are repaired, and loss reports can be closed.</summary>
    public const int Repairs = 9;

    /// <summary>The first feature level at which mirrors and regions can be removed, and a deleted tenant's name can be used again.</summary>
    public const int Removals = 10;

    /// <summary>The first feature level at which the ledger keeps events for other systems.</summary>
    public const int Events = 11;

    /// <summary>The first feature level at which the ledger has bundles.</summary>
    public const int Bundles = 12;

    /// <summary>The first feature level at which the ledger has the limits, holds and deletions of consumer groups.</summary>
    public const int Groups = 13;

    /// <summary>The first feature level at which a region can have several clusters.</summary>
    public const int SeveralClusters = 15;

    /// <summary>The first feature level at which planned moves record the transactions for which they wait.</summary>
    public const int Guarantees = 16;

    /// <summary>The first feature level with the records that <see cref="FederationRecord.NeedsSafeDefaults"/> marks.</summary>
    public const int SafeDefaults = 17;

    public int Level => SafeDefaults;

    public int LevelOf(FederationRecord record) => record switch
    {
        { NeedsSafeDefaults: true } => SafeDefaults,
        { NeedsGuards: true } => Guarantees,
        FederationRecord.EpochRaised or FederationRecord.LossClosed or FederationRecord.HomeMoved { IsFailover: true, AtRisk: null, Cause: not null } => Repairs,
        FederationRecord.ClusterLostData or FederationRecord.ForkMissing => Repairs,
        FederationRecord.OfRemoval or FederationRecord.TenantCreated { CreatedMs: > 0 } => Removals,
        FederationRecord.LinkProcessesChanged or FederationRecord.LinkLimitSet => SeveralClusters,
        FederationRecord.PasswordImported or FederationRecord.ClientsRouted => Guarantees,
        FederationRecord.PolicySet { Policy: { Mirrors: not null } or { DataRegions: not null } } => Guarantees,
        FederationRecord.GrantSet or FederationRecord.GrantEnded or FederationRecord.PolicySet { Policy.Sharing: not null } => Guarantees,
        FederationRecord.RolesClaimed => Standbys,
        FederationRecord.SignInRulesChanged or FederationRecord.SignInsChanged => Guarantees,
        FederationRecord.OfDrill or FederationRecord.SlotReused => Guarantees,
        FederationRecord.OfEvents => Events,
        FederationRecord.ClusterAdded added when Core.Clusters.ClusterCredentials.HasTokens(added.Credentials) => Guarantees,
        FederationRecord.ClusterImported { Foreign: not null } => Guarantees,
        FederationRecord.TopicLeaving { KeptIn: not null } or FederationRecord.TenantStateChanged { KeptIn: not null } => Guarantees,
        FederationRecord.BundleSet => Bundles,
        FederationRecord.TransactionAwaited or FederationRecord.HomeFenced { RaisesStart: true } => Guarantees,
        FederationRecord.ClusterImported { Excluded: not null } => Guarantees,
        FederationRecord.TenantMoveBegun { Options.NewTopics: not null } => Guarantees,
        FederationRecord.KeyFingerprintsChanged => Guarantees,
        FederationRecord.GroupChanged => Groups,
        FederationRecord.TenantMoveBegun { Options.Continues: true } => Guarantees,
        FederationRecord.SharedCopyNoted => Guarantees,
        FederationRecord.CopyTakenOver or FederationRecord.SettingsChanged { Defaults: not null } => Guarantees,
        FederationRecord.KafkaReplicaNoted or FederationRecord.ForkKept { IsInPlace: true } => SeveralClusters,
        FederationRecord.OfCluster or FederationRecord.OfTenantMove => SeveralClusters,

        // Version 0.2.0 has level 6, and reads all other records.
        _ => 1,
    };

    public void WriteRecord(IBufferWriter<byte> to, FederationRecord record) => to.Write(ControlEntry.Encode(record));

    public FederationRecord ReadRecord(ReadOnlySpan<byte> bytes) => ControlEntry.Decode(bytes);

    // The serializer needs a tenth of a second to prepare all types of an image. A new federation starts without it.
    private static ReadOnlySpan<byte> EmptyImage => "{}"u8;

    public void WriteImage(IBufferWriter<byte> to, FederationImage image)
    {
        if (ReferenceEquals(image, FederationImage.Empty))
        {
            to.Write(EmptyImage);
            return;
        }

        // A snapshot can have tens of megabytes, so it gets no second buffer.
        using var writer = new Utf8JsonWriter(to);
        JsonSerializer.Serialize(writer, image, LedgerJson.Options);
    }

    public FederationImage ReadImage(ReadOnlySpan<byte> bytes)
    {
        if (bytes.SequenceEqual(EmptyImage))
        {
            return FederationImage.Empty;
        }

        try
        {
            return JsonSerializer.Deserialize<FederationImage>(bytes, LedgerJson.Options)
                ?? throw new InvalidDataException("the control ledger's snapshot is empty");
        }
        catch (Exception e) when (e is JsonException or NotSupportedException or ArgumentException)
        {
            throw new InvalidDataException($"the control ledger's snapshot cannot be read: {e.Message}", e);
        }
    }
}
