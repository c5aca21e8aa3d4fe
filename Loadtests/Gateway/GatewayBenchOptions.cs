namespace Loadtests.Gateway;

/// <summary>How long the gateway is measured. The defaults take about four minutes on two processors.</summary>
internal sealed record GatewayBenchOptions
{
    /// <summary>How often everything is measured, in turn; the table has the medians.</summary>
    public int Rounds { get; init; } = 3;

    /// <summary>The duration of each load.</summary>
    public double Seconds { get; init; } = 3;

    /// <summary>How many connections are opened in each round.</summary>
    public int Connections { get; init; } = 2_000;

    /// <summary>When a record counts as stored: batch or os.</summary>
    public string Flush { get; init; } = "batch";

    /// <summary>Throws <see cref="ArgumentException"/> with the reason if it cannot read an option.</summary>
    public static GatewayBenchOptions Parse(string[] arguments)
    {
        var options = new GatewayBenchOptions();
        foreach (var (name, value) in OptionPairs.Read(arguments))
        {
            options = name switch
            {
                "--rounds" => options with { Rounds = Math.Max(1, (int)OptionPairs.Number(name, value)) },
                "--seconds" => options with { Seconds = OptionPairs.Number(name, value) },
                "--connections" => options with { Connections = Math.Max(1, (int)OptionPairs.Number(name, value)) },
                "--flush" => options with { Flush = OptionPairs.Either(name, value, "batch", "os") },
                _ => throw new ArgumentException($"{name} is not an option of gateway"),
            };
        }

        return options;
    }
}
