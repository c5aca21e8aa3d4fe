namespace SchemaRegistry.Serdes;

/// <summary>What a field with a date or a time means.</summary>
public enum TimeKind
{
    None,
    Date,
    TimeOfDay,

    /// <summary>A date and a time without a time zone.</summary>
    Local,
    Instant,
}

/// <summary>What a schema expects in a field, for input without types such as CSV.</summary>
public sealed record FieldShape(JsonKinds Kinds)
{
    /// <summary>Whether its numbers have no fraction.</summary>
    public bool IsWhole { get; init; }

    /// <summary>Whether it is for decimals, in which every digit counts.</summary>
    public bool IsDecimal { get; init; }

    /// <summary>Whether it takes names as well as numbers, as Protobuf's enums do.</summary>
    public bool HasNames { get; init; }

    /// <summary>A field with a date or a time takes a string in ISO 8601.</summary>
    public TimeKind Time { get; init; }

    /// <summary>The branch for times, in an Avro union that also takes other values than null.</summary>
    public string? TimeBranch { get; init; }

    /// <summary>The nanoseconds in one unit of a time that is stored as a number; 0 for others.</summary>
    public long NanosPerUnit { get; init; }

    /// <summary>Whether a time is stored as it is spelled.</summary>
    public bool KeepsText { get; init; }
}
