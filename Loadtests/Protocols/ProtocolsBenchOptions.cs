namespace Loadtests.Protocols;

/// <summary>How long HTTP and gRPC are measured. The defaults take about two minutes.</summary>
internal sealed record ProtocolsBenchOptions
{
    /// <summary>A batch of 100 such values fits Kafka's default max.message.bytes.</summary>
    private const int MaxValueBytes = 10_000;

    /// <summary>How often everything is measured, in turn; the tables have the medians.</summary>
    public int Rounds { get; init; } = 3;

    /// <summary>The duration of each measurement.</summary>
    public TimeSpan Measured { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The duration of the load before each measurement.</summary>
    public TimeSpan WarmUp { get; init; } = TimeSpan.FromSeconds(2);

    public int ValueBytes { get; init; } = 1024;

    /// <summary>When a record counts as stored: batch or os. With os, the disk is not the limit.</summary>
    public string Flush { get; init; } = "os";

    /// <summary>Throws <see cref="ArgumentException"/> with the reason if it cannot read an option.</summary>
    public static ProtocolsBenchOptions Parse(string[] arguments)
    {
        var options = new ProtocolsBenchOptions();
        foreach (var (name, value) in OptionPairs.Read(arguments))
        {
            options = name switch
            {
                "--rounds" => options with { Rounds = Math.Max(1, (int)OptionPairs.Number(name, value)) },
                "--seconds" => options with { Measured = TimeSpan.FromSeconds(Math.Max(0.1, OptionPairs.Number(name, value))) },
                "--warmup" => options with { WarmUp = TimeSpan.FromSeconds(OptionPairs.Number(name, value)) },
                "--size" when OptionPairs.Number(name, value) is >= sizeof(long) and <= MaxValueBytes and var size => options with { ValueBytes = (int)size },
                "--size" => throw new ArgumentException($"{name} is {sizeof(long)} to {MaxValueBytes}"),
                "--flush" => options with { Flush = OptionPairs.Either(name, value, "batch", "os") },
                _ => throw new ArgumentException($"{name} is not an option of protocols"),
            };
        }

        return options;
    }
}
