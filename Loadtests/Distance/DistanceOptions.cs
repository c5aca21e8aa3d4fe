namespace Loadtests.Distance;

/// <summary>What `distance` measures. With the defaults, each column takes about a minute on two processors.</summary>
internal sealed record DistanceOptions
{
    /// <summary>The network of each column.</summary>
    public IReadOnlyList<(double RoundTripMs, double LossPercent)> Columns { get; init; } = [(30, 0), (100, 0), (200, 0), (100, 0.1)];

    /// <summary>The size of the backlog.</summary>
    public double Megabytes { get; init; } = 600;

    public int Partitions { get; init; } = 8;

    /// <summary>How long small writes are measured without a backlog.</summary>
    public double Seconds { get; init; } = 8;

    /// <summary>Throws <see cref="ArgumentException"/> with the reason if it cannot read an option.</summary>
    public static DistanceOptions Parse(string[] arguments)
    {
        var options = new DistanceOptions();
        foreach (var (name, value) in OptionPairs.Read(arguments))
        {
            options = name switch
            {
                "--columns" => options with { Columns = [.. value.Split(',').Select(column => ColumnOf(name, column))] },
                "--mb" => options with { Megabytes = Within(name, value, 1, 100_000) },
                "--partitions" => options with { Partitions = (int)Within(name, value, 1, 1000) },
                "--seconds" => options with { Seconds = Within(name, value, 1, 600) },
                _ => throw new ArgumentException($"{name} is not an option of distance"),
            };
        }

        return options;
    }

    private static (double, double) ColumnOf(string name, string text)
    {
        var parts = text.Split(':', 2);
        return (Within(name, parts[0], 0, 1000), parts is [_, var loss] ? Within(name, loss, 0, 10) : 0);
    }

    private static double Within(string name, string text, int min, int max) =>
        OptionPairs.Number(name, text) is var number && number >= min && number <= max
            ? number
            : throw new ArgumentException($"{name}: '{text}' is not between {min} and {max}");
}
