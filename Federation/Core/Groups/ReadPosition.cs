namespace Federation.Core.Groups;

/// <summary>How far a partition of another region's __consumer_offsets has been read.</summary>
/// <param name="Offset">The next offset to read.</param>
/// <param name="ReadUntilMs">
/// All commits until this time have been read, in milliseconds since the Unix epoch by the clock of that region's brokers; 0 if the end of the partition was never
/// reached.
/// </param>
public readonly record struct ReadPosition(long Offset, long ReadUntilMs)
{
    /// <summary>The leader epoch of the record before <see cref="Offset"/>, which shows whether the log was truncated since; null if it is unknown.</summary>
    public int? LastEpoch { get; init; }
}
