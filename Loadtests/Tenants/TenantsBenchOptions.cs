namespace Loadtests.Tenants;

/// <summary>How many tenants are measured, and for how long. The defaults take about three minutes on two processors.</summary>
internal sealed record TenantsBenchOptions
{
    /// <summary>The number of tenants on one side, and of clients on both sides.</summary>
    public int Tenants { get; init; } = 1_000;

    /// <summary>Topics for each tenant, or for each client of the single tenant.</summary>
    public int Topics { get; init; } = 10;

    /// <summary>How often everything is measured, in turn; the table has the medians.</summary>
    public int Rounds { get; init; } = 3;

    /// <summary>The duration of each load.</summary>
    public double Seconds { get; init; } = 3;

    /// <summary>Throws <see cref="ArgumentException"/> with the reason if it cannot read an option.</summary>
    public static TenantsBenchOptions Parse(string[] arguments)
    {
        var options = new TenantsBenchOptions();
        foreach (var (name, value) in OptionPairs.Read(arguments))
        {
            options = name switch
            {
                "--tenants" => options with { Tenants = Math.Max(1, (int)OptionPairs.Number(name, value)) },
                "--topics" => options with { Topics = Math.Max(1, (int)OptionPairs.Number(name, value)) },
                "--rounds" => options with { Rounds = Math.Max(1, (int)OptionPairs.Number(name, value)) },
                "--seconds" => options with { Seconds = OptionPairs.Number(name, value) },
                _ => throw new ArgumentException($"{name} is not an option of tenants"),
            };
        }

        return options;
    }
}
