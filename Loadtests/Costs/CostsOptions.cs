namespace Loadtests.Costs;

/// <summary>Which rows of the table are measured, and for how long.</summary>
internal sealed record CostsOptions
{
    /// <summary>The names of all rows, in the order of the table.</summary>
    public static readonly IReadOnlyList<string> AllRows = ["produce", "fetch", "tls", "connections", "brokers", "partitions", "up", "registry"];

    /// <summary>The rows to measure.</summary>
    public IReadOnlyList<string> Rows { get; init; } = AllRows;

    /// <summary>How often each figure is measured; the table has the medians.</summary>
    public int Rounds { get; init; } = 3;

    /// <summary>Duration of each measurement of throughput. Those of processor time take twice as long.</summary>
    public double Seconds { get; init; } = 1;

    /// <summary>For how long Apache Kafka gets each kind of load before it is measured, so that its JIT compiler has finished. Federation gets a third of it.</summary>
    public double WarmUpSeconds { get; init; } = 9;

    /// <summary>False: only Federation is measured, and figures that are compared with Apache Kafka have no ratio.</summary>
    public bool HasKafka { get; init; } = true;

    /// <summary>How many schemas the registry gets.</summary>
    public int Schemas { get; init; } = 100_000;

    /// <summary>The folder with <c>race/kload</c> and <c>kafka/bin/cluster</c>.</summary>
    public string Peers { get; init; } = Path.Combine("..", "shared", "peers");

    /// <summary>Throws <see cref="ArgumentException"/> with the reason if it cannot read an option.</summary>
    public static CostsOptions Parse(string[] arguments)
    {
        var options = new CostsOptions();
        foreach (var (name, value) in OptionPairs.Read(arguments))
        {
            options = name switch
            {
                "--rows" => options with { Rows = [.. value.Split(',').Select(Row)] },
                "--rounds" => options with { Rounds = Math.Max(1, (int)OptionPairs.Number(name, value)) },
                "--seconds" => options with { Seconds = Math.Max(0.1, OptionPairs.Number(name, value)) },
                "--warmup" => options with { WarmUpSeconds = OptionPairs.Number(name, value) },
                "--kafka" => options with { HasKafka = OptionPairs.Either(name, value, "yes", "no") == "yes" },
                "--schemas" => options with { Schemas = Math.Max(100, (int)OptionPairs.Number(name, value)) },
                "--peers" => options with { Peers = value },
                _ => throw new ArgumentException($"{name} is not an option of costs"),
            };
        }

        return options;
    }

    /// <summary>The warm-up of Apache Kafka or of Federation, in seconds.</summary>
    internal double WarmUpOf(bool isKafka) => isKafka ? WarmUpSeconds : WarmUpSeconds / 3;

    private static string Row(string name) => AllRows.Contains(name) ? name : throw new ArgumentException($"--rows: '{name}' is none of {string.Join(", ", AllRows)}");
}
