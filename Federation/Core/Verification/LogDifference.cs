namespace Federation.Core.Verification;

/// <summary>How a mirror differs from its home.</summary>
public enum DifferenceKind
{
    /// <summary>Both have records at the offset, but not the same.</summary>
    OtherRecords,

    /// <summary>The mirror has a gap where the home has records.</summary>
    MissingInMirror,

    /// <summary>The home has a gap, or its log ends, where the mirror has records.</summary>
    MissingInHome,

    /// <summary>The mirror's batch does not have its checksum.</summary>
    DamagedInMirror,

    /// <summary>The home's batch does not have its checksum.</summary>
    DamagedInHome,
}

/// <summary>The first difference between two logs.</summary>
/// <param name="Offset">The first offset of the batch that differs, or the first compared offset if that is within the batch.</param>
public sealed record LogDifference(DifferenceKind Kind, long Offset)
{
    /// <summary>The difference in words.</summary>
    public string Describe(string home, string mirror) => Kind switch
    {
        DifferenceKind.OtherRecords => $"{home} and {mirror} have different records at offset {Offset}",
        DifferenceKind.MissingInMirror => $"{home} has records at offset {Offset} that {mirror} lacks",
        DifferenceKind.MissingInHome => $"{mirror} has records at offset {Offset} that {home} lacks",
        _ => $"the batch at offset {Offset} is damaged in {(Kind == DifferenceKind.DamagedInHome ? home : mirror)}",
    };
}
