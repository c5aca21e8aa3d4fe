namespace Loadtests.Quotas;

/// <summary>How long and with what load quotas are measured. The defaults take about three minutes.</summary>
internal sealed record QuotasBenchOptions
{
    /// <summary>How often everything is measured, in turn; the table has the medians.</summary>
    public int Rounds { get; init; } = 5;

    /// <summary>The duration of each load.</summary>
    public double Seconds { get; init; } = 5;

    /// <summary>Records per second that the measured tenant writes.</summary>
    public double Rate { get; init; } = 1_000;

    /// <summary>When a record counts as stored: batch or os. With os, slow disk syncs do not hide what quotas cost.</summary>
    public string Flush { get; init; } = "os";

    /// <summary>Throws <see cref="ArgumentException"/> with the reason if it cannot read an option.</summary>
    public static QuotasBenchOptions Parse(string[] arguments)
    {
        var options = new QuotasBenchOptions();
        foreach (var (name, value) in OptionPairs.Read(arguments))
        {
            options = name switch
            {
                "--rounds" => options with { Rounds = Math.Max(1, (int)OptionPairs.Number(name, value)) },
                "--seconds" => options with { Seconds = Math.Max(1, OptionPairs.Number(name, value)) },
                "--rate" => options with { Rate = Math.Max(1, OptionPairs.Number(name, value)) },
                "--flush" => options with { Flush = OptionPairs.Either(name, value, "batch", "os") },
                _ => throw new ArgumentException($"{name} is not an option of quotas"),
            };
        }

        return options;
    }
}
