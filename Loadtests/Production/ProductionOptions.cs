namespace Loadtests.Production;

/// <summary>Which program gets which loads, and for how long.</summary>
internal sealed record ProductionOptions
{
    /// <summary>The names of all loads.</summary>
    public static readonly IReadOnlyList<string> AllLoads = [.. ProductionLoad.All.Select(static load => load.Name)];

    public IReadOnlyList<string> Loads { get; init; } = AllLoads;

    /// <summary>An installed `fed`, or the package's Federation.Tool.dll. Null: the Release build of this tree.</summary>
    public string? Program { get; init; }

    /// <summary>How often each figure is measured; the table has the medians.</summary>
    public int Rounds { get; init; } = 3;

    /// <summary>The duration of a round.</summary>
    public double Seconds { get; init; } = 5;

    /// <summary>The duration of one step of the <see cref="WarmUp"/>.</summary>
    public double WarmUpSeconds { get; init; } = 20;

    /// <summary>False: only Federation is measured.</summary>
    public bool HasKafka { get; init; } = true;

    /// <summary>Is added to the ports of the region.</summary>
    public int PortOffset { get; init; } = 1_600;

    /// <summary>The folder with <c>race/kload</c> and <c>kafka/bin/cluster</c>.</summary>
    public string Peers { get; init; } = Path.Combine("..", "shared", "peers");

    /// <summary>Throws <see cref="ArgumentException"/> with the reason if it cannot read an option.</summary>
    /// <param name="refused">The options that the command does not have.</param>
    public static ProductionOptions Parse(string[] arguments, params string[] refused)
    {
        var options = new ProductionOptions();
        foreach (var (name, value) in OptionPairs.Read(arguments))
        {
            options = name switch
            {
                _ when refused.Contains(name) => throw new ArgumentException($"{name} is an option only of production"),
                "--loads" => options with { Loads = [.. value.Split(',').Select(Load)] },
                "--program" when File.Exists(value) => options with { Program = Path.GetFullPath(value) },
                "--program" => throw new ArgumentException($"--program: there is no file {value}"),
                "--rounds" => options with { Rounds = Math.Max(1, (int)OptionPairs.Number(name, value)) },
                "--seconds" => options with { Seconds = Math.Max(0.1, OptionPairs.Number(name, value)) },
                "--warmup" => options with { WarmUpSeconds = OptionPairs.Number(name, value) },
                "--kafka" => options with { HasKafka = OptionPairs.Either(name, value, "yes", "no") == "yes" },
                "--port-offset" => options with { PortOffset = (int)OptionPairs.Number(name, value) },
                "--peers" => options with { Peers = value },
                _ => throw new ArgumentException($"{name} is not an option of production"),
            };
        }

        return options;
    }

    private static string Load(string name) =>
        AllLoads.Contains(name) ? name : throw new ArgumentException($"--loads: '{name}' is none of {string.Join(", ", AllLoads)}");
}
