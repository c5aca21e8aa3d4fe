namespace Loadtests.Registry;

/// <summary>How many schemas the registry has, and how long it is measured.</summary>
internal sealed record RegistryBenchOptions
{
    /// <summary>How many schemas it holds, one table for each.</summary>
    public int[] Schemas { get; init; } = [10, 1_000, 100_000];

    /// <summary>Duration of each measurement, after its warm-up.</summary>
    public double Seconds { get; init; } = 3;

    /// <summary>Duration of the load before each measurement.</summary>
    public double WarmUpSeconds { get; init; } = 1.5;

    /// <summary>How often all is measured, in turn; the table has the medians.</summary>
    public int Rounds { get; init; } = 3;

    /// <summary>Connections with one request under way each.</summary>
    public int Connections { get; init; } = 8;

    /// <summary>Throws <see cref="ArgumentException"/> with the reason if it cannot read an option.</summary>
    public static RegistryBenchOptions Parse(string[] arguments)
    {
        var options = new RegistryBenchOptions();
        foreach (var (name, value) in OptionPairs.Read(arguments))
        {
            options = name switch
            {
                "--schemas" => options with { Schemas = [.. value.Split(',').Select(n => Math.Max(SchemaSet.VersionsPerSubject, (int)OptionPairs.Number(name, n)))] },
                "--seconds" => options with { Seconds = OptionPairs.Number(name, value) },
                "--warmup" => options with { WarmUpSeconds = OptionPairs.Number(name, value) },
                "--rounds" => options with { Rounds = Math.Max(1, (int)OptionPairs.Number(name, value)) },
                "--connections" => options with { Connections = Math.Max(1, (int)OptionPairs.Number(name, value)) },
                _ => throw new ArgumentException($"{name} is not an option of registry"),
            };
        }

        return options;
    }
}
