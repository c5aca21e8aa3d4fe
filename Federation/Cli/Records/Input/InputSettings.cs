using SchemaRegistry.Serdes;

namespace Federation.Cli.Records.Input;

/// <summary>How the input of `fed produce` becomes records. <see cref="ProduceOptions"/> describes the members.</summary>
internal sealed record InputSettings
{
    /// <summary>Null for standard input.</summary>
    public string? FileName { get; init; }

    /// <summary>One of <see cref="InputFormat.Names"/>; null to detect it.</summary>
    public string? Format { get; init; }

    public string? Key { get; init; }
    public string? KeyField { get; init; }
    public string? KeySeparator { get; init; }
    public bool HasTombstones { get; init; }
    public RecordHeader[] Headers { get; init; } = [];
    public int? Partition { get; init; }
    public bool Repartitions { get; init; }
    public RecordSchema? KeySchema { get; init; }
    public RecordSchema? ValueSchema { get; init; }
    public string? Message { get; init; }
    public string? Delimiter { get; init; }
    public string[] Columns { get; init; } = [];
    public string[] Numbers { get; init; } = [];
    public char? DecimalMark { get; init; }

    /// <summary>One of <see cref="TimeCells.Forms"/> for a column; for all others if the column is null.</summary>
    public (string? Column, string Form)[] Dates { get; init; } = [];
    public TimeZoneInfo? TimeZone { get; init; }
    public string[] Nulls { get; init; } = [];
    public bool IsAvroJson { get; init; }
    public string[] SkipColumns { get; init; } = [];
    public int SkipLines { get; init; }
}
