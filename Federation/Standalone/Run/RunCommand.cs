using System.CommandLine;
using Federation.Standalone.Up;
using Hosting;
using Protocol.Transport;

namespace Federation.Standalone.Run;

/// <summary>`fed run`: runs the roles in a configuration file, as one process of a federation on several machines.</summary>
internal static class RunCommand
{
    private const int MinThreads = 32;

    private static readonly Option<string> Config = new("--config", "-c") { Description = "The configuration file", DefaultValueFactory = _ => "region.yaml" };

    private static readonly Option<bool> Check = new("--check") { Description = "Only check the configuration" };

    private static readonly Option<bool> Verbose = new("--verbose") { Description = "More log lines" };

    /// <summary>Whether the command has the process for itself, and so may size it. Tests run it within theirs.</summary>
    public static bool OwnsProcess { get; set; }

    public static Command Build()
    {
        var run = new Command("run", "Runs a region, or some of its roles, from a file. Exit codes: 0 stopped, 1 cannot start or continue, 2 wrong configuration") { Config, Check, Verbose };
        run.SetAction((parsed, cancel) => RunAsync(parsed, cancel));
        return run;
    }

    private static async Task<int> RunAsync(ParseResult parsed, CancellationToken cancel)
    {
        var path = parsed.GetValue(Config)!;
        if (!parsed.GetValue(Check))
        {
            await ServiceData.UntilMountedAsync(ConfigFile.Read(path, Environment.GetEnvironmentVariables()), cancel).ConfigureAwait(false);
        }

        var file = ConfigFile.Read(path, Environment.GetEnvironmentVariables());
        var (options, mistakes) = RegionFile.Read(file);
        if (OwnsProcess && options is not null && !parsed.GetValue(Check))
        {
            Heaps.RestartWith(options.Size.Heaps);
            options = options with { Size = options.Size with { Heaps = Heaps.Count } };
            ThisProcess.Size = options.Size;
        }

        var overrides = file.Overridden.Count == 0 ? null
            : $"{path}: {string.Join(", ", file.Overridden.Select(static name => $"{ConfigFile.VariableOf(name)} overrides `{name}`"))}";
        foreach (var mistake in mistakes)
        {
            await Console.Error.WriteLineAsync(mistake.ToString()).ConfigureAwait(false);
        }

        if (options is null || (parsed.GetValue(Check) && mistakes.Count > 0))
        {
            await Console.Error.WriteLineAsync($"fed run: {mistakes.Count} mistake{(mistakes.Count == 1 ? "" : "s")} in {path}").ConfigureAwait(false);
            return UpCommand.UsageError;
        }

        if (parsed.GetValue(Check))
        {
            if (overrides is not null)
            {
                await Console.Error.WriteLineAsync(overrides).ConfigureAwait(false);
            }

            Console.Out.WriteLine($"{path}: region {options.Regions[0].Region}, no mistakes");
            return 0;
        }

        // A DNS lookup for an unreachable machine can block a thread for seconds. More threads keep this from delaying requests.
        ThreadPool.GetMinThreads(out var workers, out var ports);
        ThreadPool.SetMinThreads(Math.Max(workers, MinThreads), ports);
        return await ServeCommand.RunAsync(
            "fed run", options, parsed.GetValue(Verbose), ready => Describe(options, ready), overrides, cancel).ConfigureAwait(false);
    }

    private static string Describe(FederationOptions options, TimeSpan ready)
    {
        var region = options.Regions[0];
        if (options.Witness is { } witness)
        {
            return $"the witness {region.Region} is ready in {ready.TotalSeconds:F1} s: other control nodes {witness.Address}; data in {options.DataFolder}";
        }

        var listeners = region.Listeners.Select(static pair => $"{pair.Use} {pair.Listener.Address}");
        var what = region.Brokers is [{ Cluster: { } further } broker] ? $"node {broker.NodeId} of cluster {further.Name} in region" : "region";
        return $"{what} {region.Region} is ready in {ready.TotalSeconds:F1} s: {string.Join(", ", listeners)}; data in {options.DataFolder}";
    }
}
