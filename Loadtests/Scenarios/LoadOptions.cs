using System.Globalization;
using Federation.Cli;
using Kernel;
using QuotaService.Core.Quotas;

namespace Loadtests.Scenarios;

/// <summary>Target and size of the load. The defaults fit `./fed up`.</summary>
public sealed record LoadOptions
{
    /// <summary>The options, for help texts.</summary>
    public const string Help = """
          --url URL (FED_URL, or http://127.0.0.1:8080)   HTTP address of a region
          --region R, --other R   where records are written, and the other region (the first two)
          --credential FILE       sign in with what `fed credential create -o json` printed (else the open development listener)
          --rate N (500)  --seconds S (30)  --warmup S (5)  --size BYTES (1024)  --partitions N (6)
          --lose COMMAND          for region-loss: stops the other region in the middle of the measurement
          --report FILE           an HTML report
          --ignore-timing         only failures set the exit code, not latencies and rates: for a busy machine, such as one that runs CI
        """;

    /// <summary>HTTP address of a region. It returns the addresses of the others.</summary>
    public Uri Url { get; init; } = Address("FED_URL", HttpAddress.FromEnvironment());

    /// <summary>The region where records are written; null for the first region.</summary>
    public string? Region { get; init; }

    /// <summary>The other region; null for the first one that is not <see cref="Region"/>.</summary>
    public string? Other { get; init; }

    /// <summary>File with the output of `fed credential create -o json`; null uses the development listener without authentication.</summary>
    public string? CredentialFile { get; init; }

    /// <summary>Iterations started per second, even if earlier ones have not finished.</summary>
    public int Rate { get; init; } = 500;

    /// <summary>Duration of the measurement, after the warm-up.</summary>
    public int Seconds { get; init; } = 30;

    /// <summary>Duration of the warm-up.</summary>
    public int WarmUpSeconds { get; init; } = 5;

    /// <summary>Size of a record's value.</summary>
    public int ValueBytes { get; init; } = 1024;

    /// <summary>Partitions of the topic.</summary>
    public int Partitions { get; init; } = 6;

    /// <summary>The shell command that stops the other region in <see cref="RegionLossScenario"/>; null: none.</summary>
    public string? LossCommand { get; init; }

    /// <summary>Where `fed load` writes an HTML report. NBomber has its own.</summary>
    public string? ReportFile { get; init; }

    /// <summary>Whether `fed load` ends with 0 although promises about latencies and rates are broken.</summary>
    public bool IgnoresTiming { get; init; }

    /// <summary>Reads the options of a command line, and returns the others, which are for the load generator. Throws <see cref="LoadException"/> for an invalid value.</summary>
    public static (LoadOptions Options, string[] Others) Parse(IReadOnlyList<string> arguments)
    {
        var options = new LoadOptions();
        var rest = new List<string>();
        for (var i = 0; i < arguments.Count; i++)
        {
            if (arguments[i] == "--ignore-timing")
            {
                options = options with { IgnoresTiming = true };
                continue;
            }

            var equals = arguments[i].IndexOf('=', StringComparison.Ordinal);
            var name = equals < 0 ? arguments[i] : arguments[i][..equals];
            if (name is not ("--url" or "--region" or "--other" or "--credential" or "--rate" or "--seconds" or "--warmup" or "--size" or "--partitions" or "--lose" or "--report"))
            {
                rest.Add(arguments[i]);
                continue;
            }

            var value = equals >= 0 ? arguments[i][(equals + 1)..] : ++i < arguments.Count ? arguments[i] : throw new LoadException($"{name} needs a value");
            options = name switch
            {
                "--url" => options with { Url = Address(name, value) },
                "--region" => options with { Region = value.ToLowerInvariant() },
                "--other" => options with { Other = value.ToLowerInvariant() },
                "--credential" => options with { CredentialFile = value },
                "--rate" => options with { Rate = Amount(name, value, isBytes: false, 1, 1_000_000) },
                "--seconds" => options with { Seconds = Duration(name, value, 1, 86_400) },
                "--warmup" => options with { WarmUpSeconds = Duration(name, value, 0, 3_600) },
                "--size" => options with { ValueBytes = Amount(name, value, isBytes: true, 8, 1_000_000) },
                "--partitions" => options with { Partitions = Number(name, value, 1, 1_000) },
                "--lose" => options with { LossCommand = value },
                _ => options with { ReportFile = value },
            };
        }

        return (options, [.. rest]);
    }

    private static Uri Address(string name, string text)
    {
        try
        {
            return HttpAddress.Parse(text);
        }
        catch (InvalidDataException e)
        {
            throw new LoadException($"{name}: {e.Message}", e);
        }
    }

    /// <summary>A size, or else a number per second.</summary>
    private static int Amount(string name, string text, bool isBytes, int least, int most) =>
        Quantity.TryParse(text, isBytes, isRate: !isBytes, out var amount, out _) && amount >= least && amount <= most ? (int)amount : Number(name, text, least, most);

    /// <summary>A duration in seconds.</summary>
    private static int Duration(string name, string text, int least, int most) =>
        Durations.TryParse(text, unitMs: 1000, out var seconds, out _) && seconds >= least && seconds <= most ? (int)seconds : Number(name, text, least, most);

    private static int Number(string name, string text, int least, int most) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number >= least && number <= most
            ? number
            : throw new LoadException($"{name}: '{text}' is not a whole number from {least} to {most}");
}
