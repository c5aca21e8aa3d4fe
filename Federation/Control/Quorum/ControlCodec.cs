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
    /// <summary>The first feature level with the records that <see cref="FederationRecord.NeedsSafeDefaults"/> marks.</summary>
    public const int SafeDefaults = 17;

    public int Level => SafeDefaults;

    /// <summary>The level of release d0d43aa.</summary>
    public int OldestLevel => 16;

    public int LevelOf(FederationRecord record) => record.NeedsSafeDefaults || record.Begins is not null ? SafeDefaults : 1;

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
