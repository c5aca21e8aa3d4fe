using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed status`: the federation on one screen.</summary>
internal static class StatusCommand
{
    private static readonly Option<bool> Ready = new("--ready")
    {
        Description = "Print nothing, and end with 0 if the region at --url can serve clients, or with 7 if it cannot. Needs no token",
    };

    private static readonly Option<bool> Check = new("--check")
    {
        Description = "End with 9 if there is a warning or a critical finding, for monitoring and scripts",
    };

    public static Command Build() =>
        new Command("status", "What runs in each region, which node leads control, what is stuck or damaged, and how to repair it") { Ready, Check }.Does(async (client, parsed, format, cancel) =>
        {
            if (parsed.GetValue(Ready))
            {
                if (parsed.GetValue(Check))
                {
                    throw new CliException("--ready asks one region whether it serves clients, and --check examines the whole federation: use one of them", ExitCode.Usage);
                }

                await client.CheckReadyAsync(cancel).ConfigureAwait(false);
                return ExitCode.Ok;
            }

            var (status, code) = await client.SendAsync(RegionCalls.Status(), cancel).ConfigureAwait(false);
            if (parsed.GetValue(Check) && (status.Advice.Count > 0 || status.Regions.Any(static region => region.State != "ready")))
            {
                code = ExitCode.Unhealthy;
            }

            Output.Print(status, StatusJson.Default.StatusResource, format,
                ["REGION", "STATE", "RUNS", "KAFKA", "HTTP"],
                status.Regions.Select(static r => new[]
                {
                    r.Name, r.Since is { } since ? $"{r.State} since {since:yyyy-MM-dd HH:mm:ss} UTC" : r.State, string.Join(' ', r.Runs), r.Kafka ?? r.SignIn ?? "-", r.Http ?? "-",
                }));
            if (format == Output.Json)
            {
                return code;
            }

            if (status.Control is { } control)
            {
                Console.Out.WriteLine(control.Leader is null
                    ? $"control: no leader since {control.Since:yyyy-MM-dd HH:mm:ss} UTC"
                    : $"control: {control.Leader} leads since {control.Since:yyyy-MM-dd HH:mm:ss} UTC, {control.Nodes.Count(static n => n.Role != "observer")} control nodes");
            }

            Print(status.Findings ?? []);
            return code;
        });

    /// <summary>The colour of a finding in a terminal; null for none.</summary>
    public static string? ColourOf(string severity) => severity switch { "critical" => "red", "warning" => "yellow", _ => null };

    /// <summary>Findings that follow each other and have the same remedy share one line for it.</summary>
    private static void Print(IReadOnlyList<FindingResource> findings)
    {
        foreach (var (at, finding) in findings.Index())
        {
            var (region, more) = (finding.Region is null ? "" : $"{finding.Region}: ", finding.More == 0 ? "" : $" (and {finding.More} more of this kind)");
            Output.Line(Console.Out, $"{finding.Severity} [{finding.Code}] {region}{finding.Evidence}{more}", ColourOf(finding.Severity));
            if (findings.ElementAtOrDefault(at + 1)?.Remedy != finding.Remedy)
            {
                Console.Out.WriteLine($"  What to do: {finding.Remedy}");
            }
        }

        if (findings.Count == 0)
        {
            Console.Out.WriteLine("Nothing needs to be done.");
        }
    }
}
