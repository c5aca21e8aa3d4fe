namespace Federation.Core.Links;

/// <summary>What has arrived from another region since the link started.</summary>
/// <param name="RecordBytes">The bytes of the record batches.</param>
/// <param name="WireBytes">Their bytes on the link, after compression.</param>
/// <param name="RoundTripMs">The last measured round trip; null if there is none.</param>
public readonly record struct LinkFigures(long RecordBytes, long WireBytes, double? RoundTripMs)
{
    /// <summary>The part of the bytes that compression has saved, from 0 to 1; null before any have arrived.</summary>
    public double? Saving => RecordBytes > 0 ? 1 - ((double)WireBytes / RecordBytes) : null;

    /// <summary>Together with the figures of another stream or process. Of two round trips, the longer one counts.</summary>
    public LinkFigures Plus(LinkFigures other) =>
        new(RecordBytes + other.RecordBytes, WireBytes + other.WireBytes, ((double?[])[RoundTripMs, other.RoundTripMs]).Max());
}
