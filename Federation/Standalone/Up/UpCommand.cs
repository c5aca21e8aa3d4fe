using System.CommandLine;
using System.CommandLine.Help;
using Broker.Node;
using Federation.Cli;
using Federation.Control.Topics;
using Federation.Standalone.Regions;
using Federation.Standalone.Run;
using Kernel.Ids;

namespace Federation.Standalone.Up;

/// <summary>`fed up`: reads what is asked, starts the federation, says where it is, and stops it on Ctrl+C or SIGTERM.</summary>
internal static class UpCommand
{
    public const int UsageError = 2;

    // More brokers could collide with other ports, and have no benefit on one machine.
    public const int MaxBrokers = 9;
    public const int MaxClusters = 9;

    private static readonly Option<string> Regions = new("--regions")
    {
        Description = "The regions, separated by commas (default: eu,us, or those in the data folder)",
    };

    private static readonly Option<int> Brokers = new("--brokers")
    {
        Description = "Brokers in each region's cluster, up to 9. Three survive the loss of one (default: as in the data folder, or 1)",
        CustomParser = NumberOption.Read,
    };

    private static readonly Option<int> Clusters = new("--clusters")
    {
        Description = "Clusters in each region. Those after the first are named as eu-2, and new tenants go to the least loaded one "
            + "(default: as in the data folder, or 1)",
        CustomParser = NumberOption.Read,
    };

    private static readonly Option<string> Data = new("--data")
    {
        Description = "The folder for all data",
        DefaultValueFactory = _ => ".federation",
    };

    private static readonly Option<int> PortOffset = new("--port-offset") { Description = "A number that is added to every port", CustomParser = NumberOption.Read };

    private static readonly Option<string> Flush = new Option<string>("--flush")
    {
        Description = "When a record counts as stored. batch: when it is on disk. os: when the operating system has it, as in Apache Kafka",
        DefaultValueFactory = _ => "batch",
    }.OneOf("batch", "os");

    private static readonly Option<string> RoundTrip = new("--distance")
    {
        Description = "A round trip between the regions, as 100ms. It delays mirrors and forwarded writes, but not commands",
    };

    private static readonly Option<string[]> Set = new("--set") { Description = "A broker property with Kafka's name, as name=value. Repeatable" };

    private static readonly Option<string?> Tenants = new("--tenants")
    {
        Description = "File with tenants of the schema registry, their credentials and permissions. Without it, everybody may use the schemas of the tenant demo",
    };

    private static readonly Option<string[]> Origin = new("--origin") { Description = "Lets web pages of this origin read and write records, as http://localhost:3000. Repeatable" };

    private static readonly Option<string?> SignOn = new("--sign-on")
    {
        Description = "YAML file with `control.sign-on` and `control.operators`, as for `fed run`. Operators then have to sign in",
    };

    private static readonly Option<bool> Verbose = new("--verbose") { Description = "More log lines" };

    public static ParseResult Parse(string[] args) => Build().Parse(CommandWords.WithoutComment(args), CommandWords.Parser);

    private static Command Build()
    {
        var up = new Command("up", "Runs several regions in one process. Each has brokers, a gateway for Kafka clients, a schema registry and an HTTP address")
        {
            Regions, Brokers, Clusters, Data, PortOffset, Flush, RoundTrip, Set, Tenants, Origin, SignOn, Verbose,
        };
        up.SetAction((parsed, cancel) => RunAsync(parsed, cancel));

        // Not a RootCommand: that one is named after the file, which nobody types.
        return new Command("fed", "Federation in one process. Exit codes: 0 stopped, 1 cannot start or continue, 2 wrong options.")
        {
            new HelpOption(), new VersionOption(), up, RunCommand.Build(), ControlCommand.Build(),
        };
    }

    private static async Task<int> RunAsync(ParseResult parsed, CancellationToken cancel)
    {
        var stored = UpFolder.Read(parsed.GetValue(Data)!);
        if (Read(parsed, stored, out var wrong) is not { } options)
        {
            await Console.Error.WriteLineAsync($"fed up: {wrong}").ConfigureAwait(false);
            return UsageError;
        }

        var (process, mistakes) = ReportingReader.Read(
            Environment.GetEnvironmentVariables(),
            new FederationOptions
            {
                DataFolder = options.DataFolder, Regions = UpRegions.Of(options), TenantsFile = options.TenantsFile,
                MaxRoundTrip = options.Distance,
            });
        if (process is not null && parsed.GetValue(SignOn) is { } file)
        {
            var read = SignOnReader.Read(file, Environment.GetEnvironmentVariables(), process);
            (process, mistakes) = read;
        }

        if (process is null)
        {
            await Console.Error.WriteLineAsync($"fed up: {string.Join("; ", mistakes)}").ConfigureAwait(false);
            return UsageError;
        }

        var missing = string.Join(' ', stored.OptionsMissingIn(options));
        var warning = missing.Length == 0 ? "" : $"{Environment.NewLine}warning: a part of this federation is not started: use {missing}";
        return await ServeCommand.RunAsync(
            "fed up",

            // The routes that stop regions ask for no token.
            process with { IsDemo = parsed.GetValue(SignOn) is null },
            parsed.GetValue(Verbose),
            ready => $"ready in {ready.TotalSeconds:F1} s; data in {options.DataFolder}; flush {options.Flush.ToString().ToLowerInvariant()}; Ctrl+C stops"
                + $"{Environment.NewLine}console: {UpRegions.ConsoleUrl(options)}",
            UpRegions.Table(options, isNarrow: !Console.IsOutputRedirected) + warning,
            cancel).ConfigureAwait(false);
    }

    private static UpOptions? Read(ParseResult parsed, UpFolder stored, out string wrong)
    {
        wrong = "";
        var names = parsed.GetValue(Regions)?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            ?? [.. stored.DefaultRegions];
        if (names.Length == 0 || names.Length > Kernel.Limits.MaxRegions || names.Distinct().Count() != names.Length)
        {
            wrong = $"--regions takes 1 to {Kernel.Limits.MaxRegions} different names, separated by commas";
            return null;
        }

        if (names.FirstOrDefault(n => !RegionId.IsLegal(n)) is { } illegal)
        {
            wrong = $"'{illegal}' is not a region's name: 1 to 32 of a-z, 0-9 and '-', beginning with a letter";
            return null;
        }

        if (string.IsNullOrWhiteSpace(parsed.GetValue(Data)))
        {
            wrong = "--data takes a folder";
            return null;
        }

        if (parsed.GetValue(SignOn) is "")
        {
            wrong = "--sign-on takes a file";
            return null;
        }

        var brokers = parsed.GetResult(Brokers) is null ? stored.Brokers : parsed.GetValue(Brokers);
        if (brokers is < 1 or > MaxBrokers)
        {
            wrong = $"--brokers takes 1 to {MaxBrokers}; with 3, the loss of any one is tolerated";
            return null;
        }

        var clusters = parsed.GetResult(Clusters) is null ? stored.Clusters : parsed.GetValue(Clusters);
        if (clusters is < 1 or > MaxClusters)
        {
            wrong = $"--clusters takes 1 to {MaxClusters}";
            return null;
        }

        var offset = parsed.GetValue(PortOffset);
        if (!new Ports(0, offset).AreLegal || !new Ports(names.Length - 1, offset).AreLegal
            || new Ports(names.Length - 1, offset).BrokerOf(clusters) > System.Net.IPEndPoint.MaxPort)
        {
            wrong = $"--port-offset {offset}: {names.Length} regions would get port numbers that are not valid";
            return null;
        }

        if (!Kernel.Durations.TryParse(parsed.GetValue(RoundTrip) ?? "0", out var distanceMs, out _) || distanceMs > Distance.MaxMs)
        {
            wrong = $"--distance takes a round trip from 0 to {Kernel.Durations.Text(Distance.MaxMs)}, with a unit, as 100ms";
            return null;
        }

        var properties = new Dictionary<string, string>();
        foreach (var pair in parsed.GetValue(Set) ?? [])
        {
            var at = pair.IndexOf('=', StringComparison.Ordinal);
            if (at <= 0)
            {
                wrong = $"--set {pair}: name=value is expected";
                return null;
            }

            (properties[pair[..at]], var why) = SettingUnits.Convert(pair[..at], pair[(at + 1)..]);
            why ??= BrokerProperties.WhyRefused(pair[..at], properties[pair[..at]], wrongUnit: null);
            if (why is not null)
            {
                wrong = $"--set {pair[..at]}: {why}";
                return null;
            }
        }

        var origins = parsed.GetValue(Origin) ?? [];
        if (Array.Find(origins, static origin => HttpRole.ParseOrigin(origin) is null) is { } noOrigin)
        {
            wrong = $"--origin {noOrigin}: a scheme, a host and an optional port are expected, as http://localhost:3000";
            return null;
        }

        return new UpOptions
        {
            Regions = [.. names.Select(n => new RegionId(n))],
            Brokers = brokers,
            Clusters = clusters,
            DataFolder = Path.GetFullPath(parsed.GetValue(Data)!),
            PortOffset = offset,
            Distance = TimeSpan.FromMilliseconds(distanceMs),
            Flush = parsed.GetValue(Flush) == "os" ? FlushMode.Os : FlushMode.Batch,
            Properties = properties,
            Origins = [.. origins.Select(static origin => HttpRole.ParseOrigin(origin)!)],
            TenantsFile = parsed.GetValue(Tenants) is { } file ? Path.GetFullPath(file) : null,
        };
    }
}
