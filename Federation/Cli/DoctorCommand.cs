using System.CommandLine;
using Federation.Cli.Records;
using Federation.Cli.Schemas;
using Federation.Cli.Tenants;
using Protocol.Contracts.Control;

namespace Federation.Cli;

/// <summary>`fed doctor`: the findings of the health checks, and the usual mistakes in how the federation is used.</summary>
internal static class DoctorCommand
{
    private static readonly Option<string?> Tenant = new("--tenant") { Description = "Only what concerns this tenant" };
    private static readonly Option<bool> Check = new("--check") { Description = "End with 9 if there is a warning or a critical finding, for monitoring and scripts" };

    public static Command Build() =>
        new Command(
            "doctor", "Finds what is damaged or at risk, and the usual mistakes of producers, consumers and topics, with their remedies")
            { Tenant, TenantCredential.Option, Check }
            .Runs(async (parsed, cancel) =>
            {
                var report = await ExamineAsync(parsed, cancel).ConfigureAwait(false);
                var output = parsed.InvocationConfiguration.Output;
                if (CommandTree.FormatOf(parsed) == Output.Json)
                {
                    Output.PrintJson(report, TrafficJson.Default.DoctorReport, output);
                }
                else
                {
                    Print(report, output);
                }

                var code = TrafficCommands.SayUnknown(parsed, report.Unknown);
                return parsed.GetValue(Check) && report.Findings.Any(static finding => finding.Severity != "notice") ? ExitCode.Unhealthy : code;
            });

    private static async Task<DoctorReport> ExamineAsync(ParseResult parsed, CancellationToken cancel)
    {
        var (run, tenant, type) = (Invocation.Of(parsed), parsed.GetValue(Tenant), TrafficJson.Default.DoctorReport);
        var isOperator = parsed.GetValue(TenantCredential.Option) is null && OperatorToken.IsIn(run.Variable);
        if (isOperator || await TenantCredential.ReadAsync(parsed, tenant, cancel).ConfigureAwait(false) is not { } credential)
        {
            using var control = run.OpenControl();
            return (await control.SendAsync(TrafficCalls.Doctor(tenant), cancel).ConfigureAwait(false)).Value;
        }

        var password = RegistryAccess.Basic(
            credential.User ?? throw new CliException($"{credential.FileName} has no password", ExitCode.Usage));

        // The address of a registry begins with that of its region.
        using var client = run.NamedUrl is null && credential.RegistryIn(null)?.Split($"{RegistryAccess.AtRegion}/") is [var region, _]
            ? new ControlClient(HttpAddress.Parse(region), password, credential.Authority, run.Variable)
            : run.OpenControl(password, credential.Authority);
        return (await client.SendAsync(ControlCall.Get($"/kafka/doctor", type), cancel).ConfigureAwait(false)).Value;
    }

    /// <summary>Findings that follow each other and have the same remedy share one line for it.</summary>
    private static void Print(DoctorReport report, TextWriter output)
    {
        foreach (var (at, finding) in report.Findings.Index())
        {
            var (region, more) = (finding.Region is null ? "" : $"{finding.Region}: ", finding.More == 0 ? "" : $" (and {finding.More} more of this kind)");
            Output.Line(output, TerminalText.Of($"{finding.Severity}, {finding.Certainty} [{finding.Code}] {region}{finding.Evidence}{more}"), StatusCommand.ColourOf(finding.Severity));
            if (report.Findings.ElementAtOrDefault(at + 1)?.Remedy != finding.Remedy)
            {
                output.WriteLine($"  What to do: {TerminalText.Of(finding.Remedy)}");
            }
        }

        if (report is { Findings: [], Unknown: [] })
        {
            output.WriteLine("The doctor has found nothing.");
        }
    }
}
