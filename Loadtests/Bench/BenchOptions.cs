namespace Loadtests.Bench;

/// <summary>Which servers are measured, with what load, and for how long.</summary>
internal sealed record BenchOptions
{
    /// <summary>The broker itself. Null: the bench starts two regions of its own on a temporary folder.</summary>
    public string? Direct { get; init; }

    /// <summary>The gateway before that broker.</summary>
    public string? Gateway { get; init; }

    /// <summary>The gateway of the region that holds the mirror.</summary>
    public string? Mirror { get; init; }

    /// <summary>HTTP address through which topics are made.</summary>
    public string? Url { get; init; }

    /// <summary>Server processes whose CPU and memory count.</summary>
    public int[] Pids { get; init; } = [];

    /// <summary>Size of a record's value.</summary>
    public int ValueBytes { get; init; } = 1024;

    /// <summary>Partitions of each topic.</summary>
    public int Partitions { get; init; } = 6;

    /// <summary>Duration of each measurement, after its warm-up.</summary>
    public double Seconds { get; init; } = 8;

    /// <summary>Duration of the load before each measurement.</summary>
    public double WarmUpSeconds { get; init; } = 2;

    /// <summary>Open-loop rate, records/s. 0: half of the slower of the two flat-out runs.</summary>
    public double Rate { get; init; }

    /// <summary>How often the open loop is run in each place, in turn.</summary>
    public int Rounds { get; init; } = 5;

    /// <summary>Rate of the mirror's lag run, in MB/s of values.</summary>
    public double MirrorMegabytes { get; init; } = 20;

    /// <summary>Flush mode of the regions that the bench starts: batch or os.</summary>
    public string Flush { get; init; } = "batch";

    /// <summary>Throws <see cref="ArgumentException"/> with the reason if it cannot read an option.</summary>
    public static BenchOptions Parse(string[] arguments)
    {
        var options = new BenchOptions();
        foreach (var (name, value) in OptionPairs.Read(arguments))
        {
            options = name switch
            {
                "--direct" => options with { Direct = value },
                "--gateway" => options with { Gateway = value },
                "--mirror" => options with { Mirror = value },
                "--url" => options with { Url = value },
                "--pid" => options with { Pids = [.. value.Split(',').Select(p => (int)OptionPairs.Number(name, p))] },
                "--size" => options with { ValueBytes = Math.Max(8, (int)OptionPairs.Number(name, value)) },
                "--partitions" => options with { Partitions = Math.Max(1, (int)OptionPairs.Number(name, value)) },
                "--seconds" => options with { Seconds = OptionPairs.Number(name, value) },
                "--warmup" => options with { WarmUpSeconds = OptionPairs.Number(name, value) },
                "--rate" => options with { Rate = OptionPairs.Number(name, value) },
                "--rounds" => options with { Rounds = Math.Max(1, (int)OptionPairs.Number(name, value)) },
                "--mirror-mb" => options with { MirrorMegabytes = OptionPairs.Number(name, value) },
                "--flush" => options with { Flush = OptionPairs.Either(name, value, "batch", "os") },
                _ => throw new ArgumentException($"{name} is not an option of bench"),
            };
        }

        return options;
    }
}
