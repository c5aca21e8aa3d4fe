namespace Protocol.Wire;

/// <summary>The negative timestamps with which ListOffsets asks for a special offset.</summary>
public static class SpecialTimestamps
{
    public const long Latest = -1;
    public const long Earliest = -2;
    public const long MaxTimestamp = -3;

    /// <summary>The first offset that is not only in tiered storage.</summary>
    public const long EarliestLocal = -4;

    public const long LatestTiered = -5;
    public const long EarliestPendingUpload = -6;
}
